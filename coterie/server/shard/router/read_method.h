// What differs between reads across groups: what to ask each group, and how to join the answers. A method
// makes no calls and keeps no timers. Each of its functions returns the next step for the ReadDriver.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "coterie/server/shard/router/read_validation.h"
#include "coterie/server/shard/router/routing.h"
#include "coterie/server/shard/router/run.h"

namespace coterie::shard {

namespace read_step {
struct AskGroups {  // join() follows
  ReadValidation::Parts parts;
  Moment moment = Moment::common;
  uint64_t reply_bytes_max =
      0;  // of all parts together, as in ReadValidation; 0: each has its own limit
};
// Asks the replicas that have given the last answers, without validation. resume() gets the replies.
struct AskSnapshots {
  const state::CommandDefinition* command = nullptr;
  std::map<GroupId, std::vector<std::string>> args = {};
};
struct AwaitWrites {};  // as in earlier_writes.h; resume() follows
struct Yield {
};  // resume() follows in the next turn. The groups have done their part, so no deadline applies
}  // namespace read_step

using ReadStep = std::variant<read_step::AskGroups, read_step::AskSnapshots, read_step::AwaitWrites,
                              read_step::Yield, Run::Outcome>;

class ReadMethod {
 public:
  using Parts = ReadValidation::Parts;
  using Outcome = Run::Outcome;
  using Replies = std::map<GroupId, RoutedReply>;

  // Both outlive it.
  ReadMethod(Routing& routing, const Run::Plan& plan) : routing_(routing), plan_(plan) {}
  virtual ~ReadMethod() = default;

  virtual ReadStep begin() = 0;  // again when slots have moved
  virtual ReadStep join(const Parts& parts) = 0;
  virtual ReadStep resume(const Replies& /*replies*/) { return begin(); }
  // A group has answered its part with an error.
  virtual Outcome outcome_of(Failure failure, const Reply& error) const {
    return Outcome::one_by_one(failure, error);
  }

  std::vector<GroupId> all_groups() const;  // for a command about all keys

 protected:
  // Checks the permissions and the size, and tells the statistics. Returns the reply for the client.
  Reply report(size_t request, std::span<const std::string_view> args, Reply reply);

  Routing& routing_;
  const Run::Plan& plan_;
};

}  // namespace coterie::shard
