// See greeting.h.
#include "coterie/server/connection/sync_clients/greeting.h"

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

bool SyncGreeting::take(std::string_view option, std::string_view value) {
  using state::same_word;
  constexpr size_t name_bytes_max = 32;
  if (same_word(option, "listening-port")) {
    port_ = state::parse_integer(value);
  } else if (same_word(option, "ip-address")) {
    // Anything else is a real address. So is the name of a host such as redis-7.
    if (value.find('.') != value.npos && state::rdb::Target::parse(value)) announced_ = value;
  } else if (same_word(option, "version")) {
    valkey_version_ = readable(value, name_bytes_max);
  } else if (same_word(option, "capa")) {
    takes_mark_ |= same_word(value, "eof");
    takes_new_id_ |= same_word(value, "psync2");
    is_redis_8_ |= same_word(value, "rdb-channel-repl");
  } else {
    return false;
  }
  return true;
}

std::string SyncGreeting::address(std::string_view remote) const {
  return fmt::format("{}:{}", remote.substr(0, remote.rfind(':')), port_.value_or(0));
}

std::string SyncGreeting::target_name() const {
  if (!announced_.empty()) return announced_;
  if (!valkey_version_.empty()) return "valkey-" + valkey_version_;
  return is_redis_8_ ? "redis-8.0" : "redis-7.0";
}

Result<state::rdb::Target> SyncGreeting::target() const {
  const auto parsed = state::rdb::Target::parse(target_name());
  if (parsed && parsed->has_functions()) return *parsed;
  return fail(Fault::invalid,
              fmt::format("ERR '{}' cannot follow: use Redis from 7.0 on or Valkey, and name it in "
                          "replica-announce-ip, such as valkey-9.1",
                          target_name()));
}

}  // namespace coterie::server
