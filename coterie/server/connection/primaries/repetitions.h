// Cluster clients send a change of libraries or indexes to every primary, and need all to succeed. But these
// belong to the cluster: the first request makes the change, and the state refuses the others.
//
// So each node notes what changes in its catalog. It turns a refusal into a success if the same change has
// been made within `window`, and none of its own clients has been told so. As in a Redis Cluster, a change
// therefore succeeds once at each node, and the removal of something that never existed fails.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/base/reply.h"
#include "coterie/base/time.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/command_traits.h"

namespace coterie::server {

class Repetitions {
 public:
  static constexpr Duration window = seconds(10);

  // Cheap unless the catalog has changed. It does nothing unless the cluster is sharded.
  void follow(const state::StateData& catalog, Instant now);
  // The reply for a client whose request the state has just answered. REQUIRES: `args` fit its arity
  Reply reply_to(state::AtClusterPort meaning, std::span<const std::string> args, Reply answer,
                 const state::StateData& catalog, Instant now);

  enum class Kind : uint8_t { library, index, fields, alias };
  using Name = std::pair<Kind, std::string>;

 private:
  std::optional<uint64_t> version_;
  std::map<Name, uint64_t> contents_;  // a number that changes with each
  std::map<Name, Instant> changed_at_;
};

}  // namespace coterie::server
