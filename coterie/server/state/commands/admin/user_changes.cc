// See user_changes.h.
#include "coterie/server/state/commands/admin/user_changes.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "coterie/base/features.h"
#include "coterie/server/hashing/sha256.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/data/user_limits.h"
#include "coterie/server/state/execution/permission.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/text/keywords.h"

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

// A user that the file names keeps its id, and so its connections.
Result<void> load_users(Users& users, ChangeArgs pairs, uint16_t feature_level) {
  if (pairs.size() % 2 != 0) return fail(Fault::invalid, std::string(malformed_change));
  std::set<std::string_view> names;
  for (size_t i = 0; i < pairs.size(); i += 2) names.insert(pairs[i]);
  const std::vector<SharedAccount> before(users.all().rbegin(), users.all().rend());
  for (const SharedAccount& account : before) {
    if (names.contains(account->name)) continue;
    if (account->id != 0) {
      users.remove(account->name);
    } else {
      COTERIE_CHECK(replace_user(users, default_user_name, acl::unrestricted_user()));
    }
  }
  for (size_t i = 0; i < pairs.size(); i += 2) {
    COTERIE_TRY(rules, acl::parse_user(pairs[i + 1], feature_level));
    COTERIE_CHECK(replace_user(users, pairs[i], std::move(rules)));
  }
  return {};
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
  if (entry.kind != EntryKind::commands || !level_has(entry.feature_level, Feature::users))
    return false;
  bool found = false;
  const Payload body = entry.body();
  // What follows a malformed block is not applied either.
  static_cast<void>(each_block(body.view(), [&](const BlockView& block) {
    block.each([&](uint64_t, const CommandView& command) { found |= holds_user_change(command); });
  }));
  return found;
}

std::string password_hash(std::string_view password) { return hashing::sha256(password); }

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
