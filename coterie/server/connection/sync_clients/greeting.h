// What a Redis says about itself with REPLCONF before it asks to follow, and which data it can hold.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/server/state/rdb/target.h"

namespace coterie::server {

class SyncGreeting {
 public:
  bool take(std::string_view option, std::string_view value);  // false: it is none of a replica

  // An import does not say a port. It is refused, and then copies all types with DUMP.
  bool is_of_replica() const { return port_ && takes_mark_ && takes_new_id_; }
  std::string address(std::string_view remote) const;  // with the port on which it listens
  // As for `coterie export --for`. Redis does not tell its version, so this is the oldest that it can be,
  // unless the operator has put the name into replica-announce-ip.
  std::string target_name() const;
  Result<state::rdb::Target> target() const;

 private:
  std::optional<int64_t> port_;
  bool takes_mark_ = false, takes_new_id_ = false, is_redis_8_ = false;
  std::string announced_, valkey_version_;
};

}  // namespace coterie::server
