// See rules.h.
#include "coterie/server/state/acl/rules.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/base/features.h"
#include "coterie/server/state/acl/missing_commands.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state::acl {

namespace {

using Rules = std::span<const std::string_view>;
// Why a rule is refused. Empty: it has been applied.
using Complaint = std::string_view;

constexpr Complaint syntax_error = "Syntax error";
constexpr Complaint unknown_name = "Unknown command or category name in ACL";
constexpr Complaint after_all_keys =
    "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have "
    "any effect. Try 'resetkeys' to start with an empty list of patterns";
constexpr Complaint after_all_channels =
    "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not "
    "have any effect. Try 'resetchannels' to start with an empty list of channels";
constexpr Complaint no_such_password =
    "The password you are trying to remove from the user does not exist";
constexpr Complaint malformed_hash =
    "The password hash must be exactly 64 characters and contain only lowercase hexadecimal "
    "characters";
constexpr Complaint argument_of_subcommand = "Allowing first-arg of a subcommand is not supported";
constexpr Complaint long_pattern = "A pattern can have at most 512 bytes";
constexpr Complaint many_selectors = "A user can have at most 64 selectors";
static_assert(pattern_bytes_max == 512 && selectors_max == 64);
// Such a selector would be saved as text that means something else.
constexpr Complaint ambiguous_in_selector =
    "A rule in a selector cannot contain quotes or end with ')'. In a pattern, use ? or [)] "
    "instead";

constexpr Complaint rule_for_databases =
    "Valkey's rules for databases are not supported, except alldbs: tell the data apart by a "
    "prefix of their keys";
constexpr Complaint rule_for_roles =
    "Valkey's roles are not supported: give each user the rules of its roles, as selectors";

// What decides which names a rule may have.
struct KnownNames {
  const Preparation* preparation = nullptr;  // nullptr: any command
  uint16_t feature_level = feature_level_known;
};

constexpr std::string_view white_space = " \t\n\v\f\r";
constexpr size_t quoted_bytes_max = 256;

bool has_space(std::string_view text) {
  return text.find_first_of(white_space) != text.npos || text.find('\0') != text.npos;
}

std::vector<std::string_view> split_at_spaces(std::string_view text) {
  std::vector<std::string_view> words;
  for (size_t at = text.find_first_not_of(white_space); at != text.npos;) {
    const size_t end = std::min(text.find_first_of(white_space, at), text.size());
    words.push_back(text.substr(at, end - at));
    at = text.find_first_not_of(white_space, end);
  }
  return words;
}

// For a message of one line.
std::string quotable(std::string_view text) {
  std::string line(text.substr(0, quoted_bytes_max));
  std::ranges::replace_if(
      line, [](char c) { return static_cast<unsigned char>(c) < ' '; }, ' ');
  return line;
}

Complaint add_pattern(std::vector<Pattern>& patterns, std::string_view text, Access access) {
  if (has_space(text)) return syntax_error;
  if (text.size() > pattern_bytes_max) return long_pattern;
  const auto same = std::ranges::find(patterns, text, &Pattern::text);
  if (same == patterns.end()) {
    patterns.emplace_back(text, access);
  } else if (same->access != access) {
    same->access = Access::read_write;
  }
  return {};
}

Complaint add_key_pattern(Selector& selector, std::string_view rule) {
  if (selector.all_keys) return after_all_keys;
  const size_t tilde = std::min(rule.find('~'), rule.size());
  const std::string_view letters = rule.substr(0, tilde);
  const std::string_view text = rule.substr(std::min(tilde + 1, rule.size()));
  if (same_word(letters, "%R")) return add_pattern(selector.keys, text, Access::read);
  if (same_word(letters, "%W")) return add_pattern(selector.keys, text, Access::write);
  if (!letters.empty() && !same_word(letters, "%RW") && !same_word(letters, "%WR"))
    return syntax_error;
  return add_pattern(selector.keys, text, Access::read_write);
}

Complaint check_command_name(std::string_view name, bool allows, const Preparation& preparation) {
  const size_t bar = name.rfind('|');
  if (allows && bar != name.npos) {
    const CommandShape outer = preparation.shape_of(name.substr(0, bar));
    if (outer == CommandShape::unknown) return unknown_name;
    if (outer == CommandShape::subcommand) return argument_of_subcommand;
    if (bar + 1 == name.size()) return syntax_error;
    if (outer == CommandShape::plain) return {};  // with a first argument
  }
  return preparation.shape_of(name) == CommandShape::unknown ? unknown_name : Complaint();
}

Complaint add_command_rule(Selector& selector, std::string_view text, const KnownNames& known) {
  CommandRule rule{.allows = text[0] == '+', .name = std::string(text.substr(1))};
  for (char& c : rule.name) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c;
  if (rule.name.starts_with('@')) {
    rule.category = category_bit(text.substr(2));
    // Without a bit, a rule applies to nothing, because no command has its name.
    const bool is_newer = (rule.name == "@pathhash" || rule.name == "@ratelimit") &&
                          level_has(known.feature_level, Feature::redis_8_results);
    if ((is_missing_category(rule.name.substr(1))
             ? predates(known.feature_level, Old::missing_categories)
             : rule.category == 0 && !is_newer) ||
        (rule.name == "@json" && predates(known.feature_level, Old::json)))
      return unknown_name;
  } else if (known.preparation != nullptr) {
    const Complaint complaint = check_command_name(rule.name, rule.allows, *known.preparation);
    if (!complaint.empty()) return complaint;
  }
  if (has_space(rule.name)) return syntax_error;
  // The list keeps no rule that a later one hides, and begins with one that changes something.
  std::vector<CommandRule>& rules = selector.commands;
  std::erase_if(rules, [&](const CommandRule& earlier) {
    return earlier.name.starts_with(rule.name) &&
           (earlier.name.size() == rule.name.size() || earlier.name[rule.name.size()] == '|');
  });
  rules.push_back(std::move(rule));
  rules.erase(rules.begin(),
              std::ranges::find(rules, !selector.all_commands, &CommandRule::allows));
  return {};
}

// REQUIRES: `rule` is not empty
Complaint change_selector(Selector& selector, std::string_view rule, const KnownNames& known) {
  const bool all_keys = same_word(rule, "allkeys") || rule == "~*";
  const bool all_channels = same_word(rule, "allchannels") || rule == "&*";
  const bool all_commands = same_word(rule, "allcommands") || same_word(rule, "+@all");
  if (all_keys || same_word(rule, "resetkeys")) {
    selector.all_keys = all_keys;
    selector.keys.clear();
  } else if (all_channels || same_word(rule, "resetchannels")) {
    selector.all_channels = all_channels;
    selector.channels.clear();
  } else if (all_commands || same_word(rule, "nocommands") || same_word(rule, "-@all")) {
    selector.all_commands = all_commands;
    selector.commands.clear();
  } else if (rule[0] == '~' || rule[0] == '%') {
    return add_key_pattern(selector, rule);
  } else if (rule[0] == '&') {
    if (selector.all_channels) return after_all_channels;
    return add_pattern(selector.channels, rule.substr(1), Access::read_write);
  } else if (rule[0] == '+' || rule[0] == '-') {
    return add_command_rule(selector, rule, known);
  } else if (known.preparation != nullptr &&
             (same_word(rule, "resetdbs") || same_word(rule.substr(0, 3), "db="))) {
    return rule_for_databases;
  } else if (known.preparation != nullptr && same_word(rule.substr(0, 5), "role=")) {
    return rule_for_roles;
  } else {
    return syntax_error;
  }
  return {};
}

Complaint add_selector(User& user, std::string_view rules, const KnownNames& known) {
  Selector selector;
  for (const std::string_view rule : split_at_spaces(rules)) {
    const Complaint complaint = change_selector(selector, rule, known);
    if (!complaint.empty()) return complaint;
    if (rule.ends_with(')') || rule.find_first_of("\"'") != rule.npos) return ambiguous_in_selector;
  }
  if (user.selectors.size() == selectors_max) return many_selectors;
  user.selectors.push_back(std::move(selector));
  return {};
}

Complaint change_password(User& user, bool adds, std::string_view hash) {
  if (hash.size() != 64 || hash.find_first_not_of("0123456789abcdef") != hash.npos)
    return malformed_hash;
  const auto same = std::ranges::find(user.passwords, hash);
  if (adds) {
    if (same == user.passwords.end()) user.passwords.emplace_back(hash);
    user.nopass = false;
  } else if (same == user.passwords.end()) {
    return no_such_password;
  } else {
    user.passwords.erase(same);
  }
  return {};
}

Complaint change_user(User& user, std::string_view rule, const KnownNames& known) {
  if (rule.empty()) return {};
  if (same_word(rule, "on") || same_word(rule, "off")) {
    user.on = same_word(rule, "on");
  } else if (same_word(rule, "sanitize-payload")) {
    user.sanitize = User::Sanitize::always;
  } else if (same_word(rule, "skip-sanitize-payload")) {
    user.sanitize = User::Sanitize::skip;
  } else if (same_word(rule, "nopass") || same_word(rule, "resetpass")) {
    user.nopass = same_word(rule, "nopass");
    user.passwords.clear();
  } else if (same_word(rule, "clearselectors")) {
    user.selectors.clear();
  } else if (same_word(rule, "reset")) {
    user = User();
    user.sanitize = User::Sanitize::always;
  } else if (rule[0] == '#' || rule[0] == '!') {
    return change_password(user, rule[0] == '#', rule.substr(1));
  } else if (rule[0] == '(' && rule.ends_with(')')) {
    return add_selector(user, rule.substr(1, rule.size() - 2), known);
  } else {
    return change_selector(user.root, rule, known);
  }
  return {};
}

struct Refusal {
  std::string_view complaint;
  // The rule that is to blame. None: all of them together.
  std::optional<std::string> rule = std::nullopt;
};

constexpr Complaint unmatched_parenthesis = "Unmatched parenthesis in selector definition";
constexpr Complaint many_rules =
    "A user can have at most 2048 rules, of 65536 bytes together. Use fewer and broader patterns, "
    "or several users";
static_assert(user_words_max == 2'048 && user_bytes_max == 65'536);

// Valkey writes `alldbs` for each user and selector. It says what always holds here, so it stays out of the log.
std::string without_all_databases(std::string_view rule) {
  const auto is_idle = [](std::string_view word) { return same_word(word, "alldbs"); };
  if (!rule.starts_with('(')) return is_idle(rule) ? "" : std::string(rule);
  std::vector<std::string_view> words = split_at_spaces(rule.substr(1, rule.size() - 2));
  if (std::erase_if(words, is_idle) == 0) return std::string(rule);
  return fmt::format("({})", fmt::join(words, " "));
}

// Makes one rule of each selector, and with `preparation` a hash of each password.
std::expected<std::vector<std::string>, Refusal> join_rules(Rules rules,
                                                            const Preparation* preparation) {
  std::vector<std::string> joined;
  size_t words = 0, bytes = 0;
  const std::string_view* open = nullptr;
  for (const std::string_view& rule : rules) {
    const bool is_password = open == nullptr && (rule.starts_with('>') || rule.starts_with('<'));
    bytes += is_password && preparation != nullptr ? 65 : rule.size();
    if (bytes > 2 * user_bytes_max) return std::unexpected(Refusal{many_rules});
    words += is_password ? 1 : std::max<size_t>(split_at_spaces(rule).size(), 1);
    if (words > 2 * user_words_max) return std::unexpected(Refusal{many_rules});
    if (open != nullptr) {
      joined.back().append(" ").append(rule);
    } else if (is_password && preparation != nullptr) {
      joined.push_back((rule[0] == '>' ? "#" : "!") + preparation->hash(rule.substr(1)));
    } else {
      joined.emplace_back(rule);
      if (rule.starts_with('(')) open = &rule;
    }
    if (rule.ends_with(')')) open = nullptr;
  }
  if (open != nullptr) return std::unexpected(Refusal{unmatched_parenthesis, std::string(*open)});
  if (preparation != nullptr) std::ranges::transform(joined, joined.begin(), without_all_databases);
  return joined;
}

// `user_is_known`: false if `user` stands for any user, who may have any password.
std::optional<Refusal> apply_joined(User& user, const std::vector<std::string>& rules,
                                    const KnownNames& known, bool user_is_known) {
  for (const std::string& rule : rules) {
    const Complaint complaint = change_user(user, rule, known);
    if (!complaint.empty() && (user_is_known || complaint != no_such_password))
      return Refusal{complaint, rule};
  }
  const std::string text = describe(user);
  const auto words = static_cast<size_t>(std::ranges::count(text, ' ')) + 1;
  if (text.size() > user_bytes_max || words > user_words_max) return Refusal{many_rules};
  return std::nullopt;
}

std::unexpected<Error> reply_to(const Refusal& refusal) {
  if (!refusal.rule) return fail(Fault::invalid, fmt::format("ERR {}", refusal.complaint));
  const std::string rule = quotable(*refusal.rule);
  if (refusal.complaint == unmatched_parenthesis) {
    return fail(Fault::invalid,
                fmt::format("ERR Unmatched parenthesis in acl selector starting at '{}'.", rule));
  }
  return fail(Fault::invalid,
              fmt::format("ERR Error in ACL SETUSER modifier '{}': {}", rule, refusal.complaint));
}

// The rule may be a password that lacks its >, so it is named by its place. Only a key pattern such as
// shop:* is quoted.
std::string about_syntax_error(const std::vector<std::string>& rules, const std::string& rule) {
  const auto place = std::ranges::find(rules, rule) - rules.begin() + 1;
  if (rule.ends_with(":*") &&
      rule.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789:._-") == rule.size() - 1)
    return fmt::format("{} in rule {}: write a key pattern as ~{}", syntax_error, place,
                       quotable(rule));
  return fmt::format(
      "{} in rule {}: a password begins with >, a key pattern with ~, a channel with &, and a "
      "command or @category with + or -",
      syntax_error, place);
}

// The error is what follows "FILE:LINE: ".
Result<NamedUser> parse_line(Rules words, const Preparation& preparation) {
  if (words[0] == "role") return fail(Fault::invalid, std::string(rule_for_roles));
  if (words[0] != "user" || words.size() < 2)
    return fail(Fault::invalid, "should start with user keyword followed by the username");
  if (const auto name = check_user_name(words[1]); !name)
    return fail(Fault::invalid, name.error().message.substr(4));
  NamedUser named{std::string(words[1]), User()};
  const auto rules = join_rules(words.subspan(2), &preparation);
  const auto refusal =
      rules ? apply_joined(named.user, *rules, {&preparation}, true) : std::optional(rules.error());
  if (!refusal) return named;
  if (refusal->complaint == syntax_error)
    return fail(Fault::invalid, about_syntax_error(*rules, *refusal->rule));
  // Any other wrong rule may be a password, and a selector may hold one.
  if (refusal->complaint != unknown_name || refusal->rule->starts_with('('))
    return fail(Fault::invalid, std::string(refusal->complaint));
  return fail(Fault::invalid, fmt::format("Error in applying operation '{}': {}",
                                          quotable(*refusal->rule), refusal->complaint));
}

}  // namespace

Result<void> check_user_name(std::string_view name) {
  if (has_space(name))
    return fail(Fault::invalid, "ERR Usernames can't contain spaces or null characters");
  if (name.empty() || name.size() > name_bytes_max)
    return fail(Fault::invalid, fmt::format("ERR Usernames have 1 to {} bytes", name_bytes_max));
  return {};
}

Result<std::vector<std::string>> prepare_rules(Rules rules, const Preparation& preparation) {
  auto joined = join_rules(rules, &preparation);
  if (!joined) return reply_to(joined.error());
  User any;
  if (const auto refusal = apply_joined(any, *joined, {&preparation}, false))
    return reply_to(*refusal);
  return *std::move(joined);
}

Result<User> apply_rules(User user, Rules rules, uint16_t feature_level) {
  const auto joined = join_rules(rules, nullptr);
  if (!joined) return reply_to(joined.error());
  if (const auto refusal = apply_joined(user, *joined, {nullptr, feature_level}, true))
    return reply_to(*refusal);
  return user;
}

Result<User> parse_user(std::string_view description, uint16_t feature_level) {
  if (description.size() > user_bytes_max) return reply_to({many_rules});
  return apply_rules(User(), split_at_spaces(description), feature_level);
}

std::string acl_file_with_all_channels(std::string_view text) {
  std::string widened;
  while (!text.empty()) {
    const size_t end = std::min(text.find('\n'), text.size());
    const auto words = split_at_spaces(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    for (size_t i = 0; i < words.size(); ++i) {
      if (i > 1 && words[i].starts_with('(')) {
        widened += fmt::format("(allchannels {} ", words[i].substr(1));
      } else {
        const bool begins = i == 1 || (i > 1 && same_word(words[i], "reset"));
        widened += fmt::format("{}{} ", words[i], begins ? " allchannels" : "");
      }
    }
    widened += '\n';
  }
  return widened;
}

Result<std::vector<NamedUser>> parse_acl_file(std::string_view text, std::string_view file_name,
                                              const Preparation& preparation) {
  constexpr size_t errors_max = 10;
  std::vector<NamedUser> users;
  std::set<std::string> names;
  std::string errors;
  for (size_t line = 1, wrong = 0; !text.empty() && wrong < errors_max; ++line) {
    // Files that were put one behind the other bring their marks along.
    if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
    const size_t end = std::min(text.find('\n'), text.size());
    const auto words = split_at_spaces(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (words.empty() || words[0].starts_with('#')) continue;
    auto named = parse_line(words, preparation);
    if (named && names.insert(named->name).second) {
      users.push_back(*std::move(named));
      continue;
    }
    ++wrong;
    errors += fmt::format("{}:{}: {}. ", quotable(file_name), line,
                          named ? fmt::format("Duplicate user '{}' found", quotable(named->name))
                                : named.error().message);
  }
  if (errors.empty()) return users;
  return fail(Fault::invalid, errors +
                                  "WARNING: ACL errors detected, no change to the previously "
                                  "active ACL rules was performed");
}

}  // namespace coterie::state::acl
