// What LockedWork and its LockPlan ask a TwoPhaseCommit to do next. They make no calls themselves.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <variant>

#include "coterie/server/shard/router/run.h"
#include "coterie/server/shard/speculation/transaction_speculation.h"

namespace coterie::shard {

namespace write_step {
struct Retry {
  enum class Cause : uint8_t {
    conflict,
    suspicion,  // a resolver has aborted the attempt, so the next one asks for more patience
    moved_slots,
    eviction,  // its own locks may be in the way
  } cause = Cause::conflict;
};
struct AwaitGroup {  // retries when it has answered a read, and holds no locks meanwhile
  GroupId group;
};
struct RaiseBudget {
  BudgetNeed need;
};
struct LockMore {
  std::set<std::string> keys;
};
struct AskOwners {
  Speculated missing;
};
struct Yield {};  // a long script goes on in a later turn
struct Commit {
  Instant not_before{INT64_MIN};
};
}  // namespace write_step

struct WriteStep {
  std::variant<write_step::Retry, write_step::AwaitGroup, write_step::RaiseBudget,
               write_step::LockMore, write_step::AskOwners, write_step::Yield, write_step::Commit,
               Run::Outcome>
      action;
  GroupId obstacle = {};  // the group that has made it necessary, if any
};

}  // namespace coterie::shard
