// A user of Redis 7's access control lists (https://redis.io/docs/management/security/acl/): whether
// it may log in, and with which passwords, and its selectors. A request is allowed if one selector
// allows all of it (execution/permission.h). Rules make and change users (rules.h).
//
// A user names commands and categories, and knows no table of commands. It therefore means the same
// to every version, whatever commands that version has.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace coterie::state::acl {

// In the order of the bits of AclCategory (execution/command_traits.h).
inline constexpr std::string_view category_names[] = {
    "keyspace",   "read",        "write",     "set",         "sortedset", "list",
    "hash",       "string",      "bitmap",    "hyperloglog", "geo",       "stream",
    "pubsub",     "admin",       "fast",      "slow",        "blocking",  "dangerous",
    "connection", "transaction", "scripting", "json",        "search",    "bloom"};
// The bit of a category, whose name may be in any case. 0: there is no such category.
uint32_t category_bit(std::string_view name);

// What a pattern grants, or what a request needs. A request that needs `none`, such as EXISTS, is
// satisfied by any pattern that matches its key.
enum class Access : uint8_t { none = 0, read = 1, write = 2, read_write = 3 };

constexpr bool grants(Access granted, Access needed) {
  return (static_cast<uint8_t>(needed) & ~static_cast<uint8_t>(granted)) == 0;
}

// A glob pattern (text/glob.h) for keys or channels.
class Pattern {
 public:
  // For one request. Patterns with a * before their end are charged their worst case.
  static constexpr uint64_t steps_max = uint64_t{1} << 26;

  explicit Pattern(std::string_view text, Access granted = Access::read_write);

  const std::string& text() const { return text_; }
  // Adds the cost to `steps`. False, without trying, if that takes them beyond steps_max.
  bool matches(std::string_view name, uint64_t& steps) const {
    ++steps;
    if (!name.starts_with(std::string_view(text_.data(), literal_bytes_))) return false;
    return is_prefix_ || rest_matches(name, steps);
  }
  bool operator==(const Pattern&) const = default;

  Access access;

 private:
  bool rest_matches(std::string_view name, uint64_t& steps) const;

  bool is_prefix_;          // literal bytes, then one *
  size_t literal_bytes_;    // at its beginning
  size_t searching_bytes_;  // behind the first *, without those at the end
  std::string text_;
};

struct CommandRule {
  bool allows = false;
  uint32_t category = 0;  // its bit. 0: the rule names a command
  // In lower case: "get", "config|get", "select|0" (a first argument) or "@read".
  std::string name;

  bool operator==(const CommandRule&) const = default;
};

struct Selector {
  bool all_keys = false;      // then `keys` is empty
  bool all_channels = false;  // then `channels` is empty
  // The last of `commands` that applies to a command decides. If none does, this does.
  bool all_commands = false;
  std::vector<CommandRule> commands;
  std::vector<Pattern> keys, channels;

  bool operator==(const Selector&) const = default;
};

// A new user is off, has no passwords, and may do nothing.
struct User {
  // Only kept and shown: RESTORE always checks its payload.
  enum class Sanitize : uint8_t { unset, always, skip };

  bool on = false;
  bool nopass = false;  // then `passwords` is empty
  Sanitize sanitize = Sanitize::unset;
  std::vector<std::string> passwords;  // SHA-256, as 64 lower-case hexadecimal digits
  Selector root;
  std::vector<Selector> selectors;  // the further ones

  bool operator==(const User&) const = default;
};

// "on nopass ~* &* +@all"
User unrestricted_user();
// Whether the root selector allows every request.
inline bool is_unrestricted(const User& user) {
  const Selector& root = user.root;
  return root.all_commands && root.all_keys && root.all_channels && root.commands.empty();
}

// Whether the user is on, and has nopass or this hash. The time does not depend on the digits.
bool accepts_password(const User& user, std::string_view hash);

// Of one selector. `steps`: as for Pattern::matches.
bool allows_key(const Selector& selector, std::string_view key, Access needed, uint64_t& steps);
bool allows_every_key(const Selector& selector, Access needed);
// The pattern of a PSUBSCRIBE must be one of the selector's, byte for byte.
bool allows_channel(const Selector& selector, std::string_view channel, bool is_pattern,
                    uint64_t& steps);

// Of any selector, whatever its commands: for subscriptions that exist, and for invalidations.
bool allows_key(const User& user, std::string_view key, Access needed);
bool allows_every_key(const User& user, Access needed);
bool allows_channel(const User& user, std::string_view channel, bool is_pattern);

// The fields of ACL GETUSER.
std::vector<std::string_view> flags_of(const User& user);
std::string commands_text(const Selector& selector);
std::string keys_text(const Selector& selector);
std::string channels_text(const Selector& selector);

// What ACL LIST and an ACL file have behind "user NAME ". parse_user (rules.h) makes an equal user
// of it, so it also serves to store and to compare users. It has no line break or zero byte.
std::string describe(const User& user);

}  // namespace coterie::state::acl
