// See greeting.h.
#include "coterie/server/connection/sync_clients/greeting.h"

#include <algorithm>
#include <ranges>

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
    take_announcement(value);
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

// Words that + joins, of which one may be a real address. So is the name of a host such as redis-7.
void SyncGreeting::take_announcement(std::string_view text) {
  constexpr size_t host_bytes_max = 255;
  // Anything else could add a field to INFO.
  const auto is_of_host = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           std::string_view(".-_:%").contains(c);
  };
  has_json_ = accepts_loss_ = false;
  announced_host_.clear(), announced_target_.clear();
  for (const auto range : std::views::split(text, '+')) {
    const std::string_view word(range);
    if (word == accept_loss_word) {
      accepts_loss_ = true;
    } else if (word == "json") {
      has_json_ = true;
    } else if (word.size() > host_bytes_max || !std::ranges::all_of(word, is_of_host)) {
      continue;
    } else if (word.contains('.') && state::rdb::Target::parse(word)) {
      announced_target_ = word;
    } else if (!word.empty()) {
      announced_host_ = word;
    }
  }
}

FollowerIdentity SyncGreeting::identity(std::string_view remote) const {
  std::string_view host = remote.substr(0, remote.rfind(':'));
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  std::string name = !announced_target_.empty() ? announced_target_
                     : !valkey_version_.empty() ? "valkey-" + valkey_version_
                     : is_redis_8_              ? "redis-8.0"
                                                : "redis-7.0";
  if (has_json_) name += state::rdb::Target::json_suffix;
  return {announced_host_.empty() ? std::string(host) : announced_host_, port_.value_or(0),
          std::move(name), accepts_loss_};
}

std::string FollowerIdentity::address() const {
  return host.contains(':') ? fmt::format("[{}]:{}", host, port) : fmt::format("{}:{}", host, port);
}

Result<state::rdb::Target> FollowerIdentity::target() const {
  const auto parsed = state::rdb::Target::parse(target_name);
  if (parsed && parsed->has_functions()) return *parsed;
  return fail(Fault::invalid,
              fmt::format("ERR '{}' cannot follow: use Redis from 7.0 on or Valkey, and name it in "
                          "replica-announce-ip, such as valkey-9.1",
                          target_name));
}

}  // namespace coterie::server
