// Below feature level 13 the control group has all records of ONCE and FENCE. They do not tell which keys
// they concern, so after the upgrade the leader of the control group copies them to every data group:
//
// 1. The control group waits for the transactions that still hold its names. It grants no further ones.
// 2. Each data group gets the tables. Until then it executes neither ONCE, nor FENCE, nor PUBLISH.
// 3. The control group drops its tables, once it has no slots.
//
// A new leader asks each group whether it has them. A group that gets its first slots needs none of this,
// since the tables come with those.
#pragma once

#include <map>
#include <memory>

#include "coterie/server/shard/moves/name_transfer.h"

namespace coterie::shard {

class NameInheritance {
 public:
  // `groups` outlives it.
  NameInheritance(Groups& groups, size_t piece_work) : groups_(groups), piece_work_(piece_work) {}

  void turn(Instant now);  // REQUIRES: groups.map() != nullptr
  Instant next_deadline() const;

 private:
  struct Heir {
    enum class Stage : uint8_t { unknown, asked, lacking, served } stage = Stage::unknown;
    ClusterId identity;
    std::unique_ptr<NameTransfer> transfer;
  };

  void look(const state::StateData& control);
  void serve(const state::GroupRecord& group, const state::StateData& control);
  void ask_control_group(const state::Operation& operation);

  Groups& groups_;
  const size_t piece_work_;
  std::map<GroupId, std::shared_ptr<Heir>> heirs_;
  std::weak_ptr<bool> control_call_;  // its callback keeps this alive
  Instant look_at_{INT64_MIN};
  bool is_sending_ = false;
};

}  // namespace coterie::shard
