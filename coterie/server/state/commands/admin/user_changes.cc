// See user_changes.h.
#include "coterie/server/state/commands/admin/user_changes.h"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>

#include "coterie/base/digest.h"
#include "coterie/base/features.h"
#include "coterie/server/hashing/sha256.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/data/user_limits.h"
#include "coterie/server/state/execution/permission.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

using ChangeArgs = std::span<const std::string_view>;

constexpr std::string_view malformed_change = "ERR malformed change of users";

// With acl-pubsub-default allchannels, that is how a new user, a reset one and a selector begin.
std::vector<std::string> with_all_channels(ChangeArgs rules, bool is_new) {
  std::vector<std::string> all;
  if (is_new) all.emplace_back("allchannels");
  for (const std::string_view rule : rules) {
    all.push_back(rule.starts_with('(') ? fmt::format("(allchannels {}", rule.substr(1))
                                        : std::string(rule));
    if (same_word(rule, "reset")) all.emplace_back("allchannels");
  }
  return all;
}

Result<void> set_user(Users& users, std::string_view name, ChangeArgs rules, bool all_channels,
                      uint16_t feature_level) {
  COTERIE_CHECK(acl::check_user_name(name));
  const SharedAccount before = users.named(name);
  Account account = before != nullptr ? *before : Account{.name = std::string(name), .rules = {}};
  const std::vector<std::string> widened =
      all_channels ? with_all_channels(rules, before == nullptr) : std::vector<std::string>();
  const std::vector<std::string_view> views(widened.begin(), widened.end());
  COTERIE_TRY(changed, acl::apply_rules(account.rules, all_channels ? ChangeArgs(views) : rules,
                                        feature_level));
  account.rules = std::move(changed);
  return users.put(std::move(account));
}

Result<void> replace_user(Users& users, std::string_view name, acl::User rules) {
  COTERIE_CHECK(acl::check_user_name(name));
  return users.put({.name = std::string(name), .rules = std::move(rules)});
}

// The default user cannot go, and becomes what it was at first.
Result<void> drop_user(Users& users, const Account& account) {
  if (account.id == 0) return replace_user(users, default_user_name, acl::unrestricted_user());
  users.remove(account.name);
  return {};
}

using FileLines = std::map<uint64_t, uint64_t>;  // as ConfiguredLogins::lines

FileLines lines_applied_last(const Users& users) {
  FileLines lines;
  for (const auto& [name, rules] : users.configured().lines) lines.emplace(name, rules);
  return lines;
}

// `lines` count before those of the file.
void note_lines(Users& users, ChangeArgs pairs, FileLines lines = {}) {
  for (size_t i = 0; i < pairs.size() && lines.size() < 2 * Users::users_max; i += 2)
    lines.emplace(hash_of(pairs[i]), hash_of(pairs[i + 1]));
  users.configured().lines.clear();
  for (const auto& [name, rules] : lines) users.configured().lines.push_back({name, rules});
}

void note_node(Users& users, const ConfiguredLogins::OfNode& now) {
  auto& nodes = users.configured().nodes;
  std::erase_if(nodes, [&](const auto& one) { return one.node == now.node; });
  if (nodes.size() >= ConfiguredLogins::nodes_max) nodes.erase(nodes.begin());
  nodes.push_back(now);
}

// A user that the file names keeps its id, and so its connections. With `earlier`, only the users are
// touched whose lines differ from those.
Result<void> load_users(Users& users, ChangeArgs pairs, uint16_t feature_level,
                        const FileLines* earlier = nullptr) {
  if (pairs.size() % 2 != 0) return fail(Fault::invalid, std::string(malformed_change));
  std::set<std::string_view> names;
  for (size_t i = 0; i < pairs.size(); i += 2) names.insert(pairs[i]);
  const std::vector<SharedAccount> before(users.all().rbegin(), users.all().rend());
  for (const SharedAccount& account : before) {
    if (names.contains(account->name)) continue;
    if (earlier == nullptr || earlier->contains(hash_of(account->name)))
      COTERIE_CHECK(drop_user(users, *account));
  }
  for (size_t i = 0; i < pairs.size(); i += 2) {
    if (earlier != nullptr) {
      const auto line = earlier->find(hash_of(pairs[i]));
      if (line != earlier->end() && line->second == hash_of(pairs[i + 1])) continue;
    }
    COTERIE_TRY(rules, acl::parse_user(pairs[i + 1], feature_level));
    COTERIE_CHECK(replace_user(users, pairs[i], std::move(rules)));
  }
  return {};
}

Result<void> follow_password(Users& users, uint64_t password, std::string_view hash,
                             uint16_t feature_level) {
  const bool is_new = std::exchange(users.configured().password, password) != password;
  if (!is_new || hash.empty() || users.default_user()->rules.nopass) return {};
  const std::string added = fmt::format("#{}", hash);
  const std::string_view rules[] = {"resetpass", added};
  return set_user(users, default_user_name, rules, false, feature_level);
}

// A node whose last start is not known may have an old configuration, which must undo no revocation.
Result<bool> start_node(const StateData& state, Users& users, uint64_t node, ChangeArgs args) {
  const auto password =
      args.size() % 2 == 1 && args.size() >= 3 ? parse_integer(args[1]) : std::nullopt;
  if (!password) return fail(Fault::invalid, std::string(malformed_change));
  const bool has_file = args[0] != start_with::no_file, is_first = state.users == nullptr;
  if (is_first && !has_file) return false;
  const ChangeArgs pairs = args.subspan(3);
  const ConfiguredLogins::OfNode* before = is_first ? nullptr : state.users->configured().of(node);
  ConfiguredLogins::OfNode now{node, before != nullptr ? before->file : 0,
                               static_cast<uint64_t>(*password)};
  if (has_file) now.file = digest_of_users(pairs);
  if (before != nullptr && *before == now) return false;
  const FileLines earlier = lines_applied_last(users);
  const bool is_whole = is_first || (before == nullptr && args[0] == start_with::whole_file);
  if (is_whole || (before != nullptr && before->file != now.file)) {
    COTERIE_CHECK(load_users(users, pairs, state.feature_level, is_whole ? nullptr : &earlier));
    note_lines(users, pairs);
  } else if (before == nullptr) {
    note_lines(users, pairs, earlier);
  }
  if (before != nullptr && before->password != now.password)
    COTERIE_CHECK(follow_password(users, now.password, args[2], state.feature_level));
  note_node(users, now);
  return true;
}

// `args` begin with the node.
Result<bool> change_by_node(const StateData& state, Users& users, std::string_view how,
                            ChangeArgs args) {
  const auto number = args.empty() ? std::nullopt : parse_integer(args[0]);
  if (!number) return fail(Fault::invalid, std::string(malformed_change));
  const auto node = static_cast<uint64_t>(*number);
  const ChangeArgs pairs = args.subspan(1);
  if (how == user_change::start) return start_node(state, users, node, pairs);
  if (pairs.size() % 2 != 0) return fail(Fault::invalid, std::string(malformed_change));
  if (how == user_change::load_at) COTERIE_CHECK(load_users(users, pairs, state.feature_level));
  const ConfiguredLogins::OfNode* before = users.configured().of(node);
  if (before == nullptr) return how == user_change::load_at;  // its `start` is still to come
  note_lines(users, pairs);
  note_node(users, {node, digest_of_users(pairs), before->password});
  return true;
}

// False: there was nothing to do.
Result<bool> make_change(StateData& state, Users& users, std::string_view how, ChangeArgs args) {
  if (how == user_change::set && !args.empty()) {
    COTERIE_CHECK(set_user(users, args[0], args.subspan(1), state.settings.acl_pubsub_default != 0,
                           state.feature_level));
  } else if (how == user_change::load || how == user_change::seed) {
    if (how == user_change::seed && state.users != nullptr) return false;
    COTERIE_CHECK(load_users(users, args, state.feature_level));
  } else if (how == user_change::reset && args.size() == 1) {
    if (users.was_reset_by(args[0])) return false;
    COTERIE_CHECK(replace_user(users, default_user_name, acl::unrestricted_user()));
    delete_user_limits(state, default_user_name);  // a FROM list can lock everybody out too
    users.note_reset(args[0]);
  } else if (state.has(Feature::configured_logins) &&
             (how == user_change::start || how == user_change::load_at ||
              how == user_change::saved)) {
    return change_by_node(state, users, how, args);
  } else {
    return fail(Fault::invalid, std::string(malformed_change));
  }
  return true;
}

bool delete_users(Users& users, ChangeArgs names, ReplyBuilder& reply) {
  if (std::ranges::find(names, default_user_name) != names.end()) {
    reply.error("ERR The 'default' user cannot be removed");
    return false;
  }
  int64_t deleted = 0;
  for (const std::string_view name : names) deleted += users.remove(name) ? 1 : 0;
  reply.integer(deleted);
  return deleted > 0;
}

bool holds_user_change(const CommandView& command) {
  if (command.command() != number::exec || command.argc() != 2)
    return command.command() == number::change_users;
  for (std::string_view rest = command.arg(1); !rest.empty();) {
    const auto queued = CommandView::check(rest);
    if (!queued) return false;
    if (queued->command() == number::change_users) return true;
    rest.remove_prefix(queued->size_bytes());
  }
  return false;
}

}  // namespace

bool change_users(StateData& state, std::span<const std::string_view> args, ReplyBuilder& reply) {
  auto users = std::make_shared<Users>(state.users != nullptr ? *state.users : Users::initial());
  bool changed = false;
  if (args[0] == user_change::remove) {
    changed = delete_users(*users, args.subspan(1), reply);
  } else {
    const Result<bool> made = make_change(state, *users, args[0], args.subspan(1));
    made ? reply.simple("OK") : reply.error(made.error().message);
    changed = made && *made;
  }
  if (changed) state.users = std::move(users);
  return changed;
}

bool changes_users(const Entry& entry) {
  if (entry.kind != EntryKind::commands) return false;
  bool found = false;
  const Payload body = entry.body();
  // What follows a malformed block is not applied either.
  static_cast<void>(each_section(body.view(), [&](const SectionView& block) {
    block.each([&](uint64_t, const CommandView& command) { found |= holds_user_change(command); });
  }));
  return found;
}

std::string password_hash(std::string_view password) { return hashing::sha256(password); }

// Through SHA-256, because hash_of() is no obstacle to finding the password.
uint64_t digest_of_password(std::string_view password) {
  return password.empty()
             ? 0
             : (hash_of(password_hash(fmt::format("requirepass {}", password))) >> 1) | 1;
}

uint64_t digest_of_users(std::span<const std::string_view> pairs) {
  uint64_t sum = 0;  // the order of the lines means nothing
  for (size_t i = 1; i < pairs.size(); i += 2) sum += hash_of(pairs[i], hash_of(pairs[i - 1]));
  return (sum << 1) | 1;
}

acl::Preparation rule_preparation(const CommandTable& commands) {
  return {.shape_of = [&commands](std::string_view name) { return command_shape(commands, name); },
          .hash = password_hash};
}

Result<std::vector<std::string>> users_in_file(std::string_view text, std::string_view path,
                                               const CommandTable& commands) {
  COTERIE_TRY(named, acl::parse_acl_file(text, path, rule_preparation(commands)));
  Users trial;
  std::vector<std::string> pairs;
  for (acl::NamedUser& one : named) {
    // ACL LIST shows the default user so on a node with --requirepass.
    if (one.name == default_user_name && one.user.on && !one.user.nopass &&
        one.user.passwords.empty()) {
      return fail(
          Fault::invalid,
          fmt::format("{}: the user 'default' is on, but no password would log it in. Give it "
                      "'nopass', which keeps --requirepass in force, or a password, or 'off'.",
                      path));
    }
    pairs.insert(pairs.end(), {one.name, acl::describe(one.user)});
    if (const auto fits = replace_user(trial, one.name, std::move(one.user)); !fits) {
      return fail(Fault::invalid,
                  fmt::format("{}: {}", path, std::string_view(fits.error().message).substr(4)));
    }
  }
  return pairs;
}

}  // namespace coterie::state
