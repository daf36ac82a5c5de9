// The records of ONCE and FENCE that a transaction across groups needs. Each record is with the owner of a key
// (state::Scope::Wrapper), which locks it, says what it knows of it, and gets the step that changes it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/operations.h"
#include "coterie/server/state/sharding/scope.h"

namespace coterie::shard {

state::NameQuestion question_of(const state::Scope::Wrapper& wrapper, uint32_t user);

class NameKnowledge {
 public:
  bool empty() const { return records_.empty(); }
  void add(const state::Scope& scope, uint32_t user);
  // Adds the names and the questions to the first locks of an attempt.
  void ask(std::map<GroupId, state::Lock>& locks,
           const std::function<GroupId(std::string_view key)>& owner_of);
  void learn(GroupId group, const state::Locked& locked);

  void assume_in(state::StateData& scratch) const;
  // The group that keeps the record of an OnceStep or a FenceStep. 0: the step changes no known record.
  GroupId group_of(const state::Step& step) const;

 private:
  struct Record {
    std::string key;
    GroupId group = {};
    state::NameAnswer answer = {};
  };

  std::map<state::NameQuestion, Record> records_;
};

}  // namespace coterie::shard
