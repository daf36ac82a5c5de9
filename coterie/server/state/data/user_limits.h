// The limits of users (docs/secure/quotas.md). They are replicated so that one command sets them
// everywhere, but no entry depends on them: each node enforces them on its own connections
// (server/connection/access/tenants.h). They go by the name alone, so they can be set before the user
// exists, and stay when it is deleted.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "coterie/base/digest.h"
#include "coterie/base/result.h"
#include "coterie/base/text/networks.h"

namespace coterie::state {

struct StateData;
namespace snapshot {
class FrameReader;
class FrameWriter;
}  // namespace snapshot

inline constexpr int64_t limit_number_max = 100'000'000;  // of connections, and of a rate

struct UserLimit {
  int64_t connections_max = 0;  // 0: no limit
  int64_t request_rate = 0;     // a second; 0: no limit
  AllowList from;
  bool order_per_group = false;  // as COTERIE ORDER GROUP

  bool operator==(const UserLimit&) const = default;
};

// Never changed once it is part of a state, and never empty.
class UserLimits {
 public:
  static constexpr size_t count_max = 4'096;
  static constexpr size_t name_bytes_max = 256;
  static constexpr size_t list_bytes_max = 1'024;

  std::map<std::string, UserLimit, std::less<>> by_name;  // each has some limit

  const UserLimit* find(std::string_view user) const;  // nullptr: it has none
};

// `options`: [CONNECTIONS count] [RATE requests] [FROM networks] [ORDER STRICT|GROUP], at least one.
// What they do not name stays as in `limit`. An error has its code.
Result<UserLimit> changed_limit(UserLimit limit, std::span<const std::string_view> options,
                                uint16_t level);
// `words`: the user, then those options. After an error nothing has changed.
Result<void> set_user_limits(StateData& state, std::span<const std::string_view> words);
bool delete_user_limits(StateData& state, std::string_view user);  // false: it has none

// For snapshots and digests (docs/formats/state-snapshot.md).
void write_user_limits(const StateData& state, snapshot::FrameWriter& frame);  // if there are any
bool read_user_limits(StateData& state, snapshot::FrameReader& in);            // false: malformed
void add_user_limits_to(Digest& digest, const StateData& state);

}  // namespace coterie::state
