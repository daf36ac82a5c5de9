// The rules of ACL SETUSER and of ACL files, with the meaning and the error texts of Redis 7.
//
// Rules take two steps. Before the log, prepare_rules replaces passwords by their hashes, and checks
// the names of commands. When the entry is applied, apply_rules changes the user. That step knows
// neither commands nor a hash function, so it does the same on every version. What it does, and its
// limits, are part of the format.
#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/entry.h"
#include "coterie/base/result.h"
#include "coterie/server/state/acl/user.h"

namespace coterie::state::acl {

inline constexpr size_t name_bytes_max = 256;
inline constexpr size_t pattern_bytes_max = 512;
inline constexpr size_t selectors_max = 64;
// Of describe(user). One call may bring twice as much, since rules can replace each other.
inline constexpr size_t user_words_max = 2'048;
inline constexpr size_t user_bytes_max = 64u << 10;

enum class CommandShape : uint8_t { unknown, plain, with_subcommands, subcommand };

// What is known only before the log.
struct Preparation {
  // `name` is in lower case: "get", "config|get". See command_shape in execution/permission.h.
  std::function<CommandShape(std::string_view name)> shape_of;
  // SHA-256, as 64 lower-case hexadecimal digits.
  std::function<std::string(std::string_view password)> hash;
};

// The errors of the next four functions are whole replies, "ERR ...", in one line.

Result<void> check_user_name(std::string_view name);

// The rules for the log: ">password" has become "#hash" and "<password" "!hash", and a selector that
// was spread over several arguments is one rule. Fails if the rules would fail for every user.
Result<std::vector<std::string>> prepare_rules(std::span<const std::string_view> rules,
                                               const Preparation& preparation);

// Applies the rules from left to right. Takes any bytes; a password in clear text is an error, and
// so is a category that the feature level does not have.
Result<User> apply_rules(User user, std::span<const std::string_view> rules,
                         uint16_t feature_level = feature_level_known);

// The inverse of describe(). Takes any bytes.
Result<User> parse_user(std::string_view description, uint16_t feature_level = feature_level_known);

struct NamedUser {
  std::string name;
  User user;
};

// The users of an ACL file, in its order. Each line is "user NAME RULE ...", empty, or a comment that
// begins with #. A byte order mark and CRLF are accepted. The error has no "ERR "; it names the first
// wrong lines as `file_name`:NUMBER, and quotes no rule but commands and patterns such as shop:*,
// because any other could be a password.
Result<std::vector<NamedUser>> parse_acl_file(std::string_view text, std::string_view file_name,
                                              const Preparation& preparation);

// The same lines, as Redis reads them under `acl-pubsub-default allchannels`: each user and each selector
// begins with all channels, and so does a user after `reset`.
std::string acl_file_with_all_channels(std::string_view text);

}  // namespace coterie::state::acl
