// A read that cannot be split by key: a read-only script or MULTI, or a command such as SUNION. It is
// executed speculatively as a transaction is (transaction_speculation.h), but on what reads without locks have brought.
//
// A reply counts only if its pass has needed nothing but one *snapshot*: all that is wanted so far, read as
// of one moment. A script whose reads depend on each other first *explores*: it is given one missing
// thing after the other, and then runs again on a snapshot of them all.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coterie/server/shard/router/read_method.h"
#include "coterie/server/shard/speculation/resumable_speculation.h"
#include "coterie/server/state/data/transaction.h"

namespace coterie::shard {

// A pipeline gets one snapshot, which has only small values. REQUIRES: its commands only name keys
class SpeculativeRead final : public ReadMethod {
 public:
  using ReadMethod::ReadMethod;

 private:
  // A command that the owner of a large value executes.
  struct Question {
    GroupId group;
    Payload command;
    std::optional<state::Crossing> crossing;
  };
  struct Wanted {
    std::set<std::string> keys, whole_keys;
    std::map<uint64_t, Question> questions;  // by a hash
  };

  ReadStep begin() override;
  ReadStep join(const Parts& parts) override;
  Outcome outcome_of(Failure failure, const Reply& error) const override;

  ReadStep take_snapshot();
  Parts parts_for(const Wanted& wanted) const;
  void begin_speculation(const Parts& parts);
  bool learn(const Parts& parts);
  ReadStep continue_speculation();
  bool note_missing(const Speculated& speculated);
  ReadStep finish(const Speculated& speculated);

  std::vector<Payload> unguarded_;  // the requests
  std::vector<state::Guard> guards_;
  bool reads_all_keys_ = false;
  Wanted wanted_, missing_;
  bool explores_ = false;  // it has asked for more since the last snapshot
  unsigned snapshots_ = 0, explorations_ = 0;
  Knowledge known_;
  SeenKeys absent_;       // of a blocking pop, which waits only for keys that are absent
  int64_t begun_ms_ = 0;  // log time at the first snapshot
  std::map<uint64_t, Reply> answers_;  // to the questions
  std::unique_ptr<ResumableSpeculation> speculation_;
};

}  // namespace coterie::shard
