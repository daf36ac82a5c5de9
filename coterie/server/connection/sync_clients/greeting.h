// What a Redis says about itself with REPLCONF before it asks to follow, and which data it can hold.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/server/state/rdb/target.h"

namespace coterie::server {

// A word of replica-announce-ip.
inline constexpr std::string_view accept_loss_word = "accept-loss";

struct FollowerIdentity {
  std::string host;  // these two: where it listens
  int64_t port = 0;
  // As for `coterie export --for`. Redis does not tell its version, so this is the oldest that it can be,
  // unless the operator has put the name into replica-announce-ip.
  std::string target_name;
  bool accepts_loss = false;

  std::string address() const;
  Result<state::rdb::Target> target() const;
  bool operator==(const FollowerIdentity&) const = default;
};

class SyncGreeting {
 public:
  bool take(std::string_view option, std::string_view value);  // false: it is none of a replica

  // An import does not say a port. It is refused, and then copies all types with DUMP.
  bool is_of_replica() const { return port_ && takes_mark_ && takes_new_id_; }
  FollowerIdentity identity(std::string_view remote) const;

 private:
  void take_announcement(std::string_view text);

  std::optional<int64_t> port_;
  bool takes_mark_ = false, takes_new_id_ = false, is_redis_8_ = false;
  bool has_json_ = false, accepts_loss_ = false;
  std::string announced_host_, announced_target_, valkey_version_;
};

}  // namespace coterie::server
