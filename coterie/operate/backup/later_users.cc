// See later_users.h.
#include "coterie/operate/backup/later_users.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/operate/backup/logged_commands.h"
#include "coterie/server/node/group/ancestry.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/commands/admin/limit_changes.h"
#include "coterie/server/state/commands/admin/user_changes.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/data/user_limits.h"
#include "coterie/server/state/execution/imported_commands.h"
#include "coterie/server/state/sharding/catalog.h"

namespace coterie::backup {

namespace {

namespace acl = state::acl;

const state::Users& users_of(const state::StateData& data) {
  return data.users != nullptr ? *data.users : state::Users::initial();
}

// From where the user may log in later, if that is another limit than before. Empty: it is not.
std::string new_networks(const std::string& user, const state::StateData& before,
                         const state::StateData& later) {
  const auto networks = [&](const state::StateData& data) {
    const auto* limit = data.user_limits != nullptr ? data.user_limits->find(user) : nullptr;
    return limit != nullptr ? limit->from.text() : std::string();
  };
  return networks(later) == networks(before) ? "" : networks(later);
}

bool have_same_permissions(const acl::User& one, const acl::User& other) {
  return one.root == other.root && one.selectors == other.selectors;
}

bool has_login(const acl::User& user) { return user.nopass || !user.passwords.empty(); }

bool has_administrator(const state::StateData& data) {
  return std::ranges::any_of(users_of(data).all(), [](const state::SharedAccount& account) {
    return account->rules.on && has_login(account->rules) && account->unrestricted();
  });
}

std::string user_change_text(const acl::User& old, const acl::User& now, bool has_new_networks) {
  std::vector<std::string_view> changes;
  if (old.on != now.on) changes.emplace_back(now.on ? "was switched on" : "was switched off");
  if (old.nopass != now.nopass || old.passwords != now.passwords)
    changes.emplace_back("got other passwords");
  if (!have_same_permissions(old, now)) changes.emplace_back("got other permissions");
  if (has_new_networks) changes.emplace_back("got other networks");
  return fmt::to_string(fmt::join(changes, " and "));
}

std::vector<ChangedUser> changed_users(const state::StateData& restored,
                                       const state::StateData& later) {
  std::vector<ChangedUser> changed;
  for (const state::SharedAccount& account : users_of(restored).all()) {
    const state::SharedAccount after = users_of(later).named(account->name);
    std::string change =
        after == nullptr ? "was deleted"
                         : user_change_text(account->rules, after->rules,
                                            !new_networks(account->name, restored, later).empty());
    if (!change.empty()) changed.push_back({account->name, std::move(change)});
  }
  for (const state::SharedAccount& account : users_of(later).all()) {
    if (users_of(restored).named(account->name) == nullptr)
      changed.push_back({account->name, "was created"});
  }
  return changed;
}

// The later rules may be the very mistake that the restore undoes, and patterns have no intersection. So a user
// with other permissions is switched off. It gets the later ones, so that `on` alone revives nothing.
acl::User common_rules(const acl::User& old, const acl::User& now, bool has_new_networks) {
  acl::User user = old;
  user.nopass = old.nopass && now.nopass;
  std::erase_if(user.passwords, [&](const std::string& one) {
    return std::ranges::count(now.passwords, one) == 0;
  });
  const bool keeps_permissions = have_same_permissions(old, now) || acl::is_unrestricted(now);
  if (!keeps_permissions) user.root = now.root, user.selectors = now.selectors;
  user.on = old.on && now.on && keeps_permissions && !has_new_networks &&
            has_login(user) == has_login(old);
  return user;
}

// Otherwise a node would take its ACL file for changed, and bring back a user that was deleted since.
void carry_configurations(const state::StateData& later, state::StateData& data) {
  const state::ConfiguredLogins& configured = users_of(later).configured();
  if (data.users == nullptr || !data.has(Feature::configured_logins) || configured.nodes.empty())
    return;
  auto users = std::make_shared<state::Users>(*data.users);
  users->configured() = configured;
  data.users = std::move(users);
}

Result<void> carry_users(const state::StateData& later, UsersFrom choice, state::StateData& data) {
  const state::StateData before = data;
  state::Users users = users_of(choice == UsersFrom::latest ? later : before);
  for (const state::SharedAccount& after : users_of(later).all()) {
    const state::SharedAccount account = users.named(after->name);
    if (account == nullptr) continue;
    const std::string networks = new_networks(after->name, before, later);
    const std::string_view limit[] = {after->name, "FROM", networks};
    if (!networks.empty()) COTERIE_CHECK(state::set_user_limits(data, limit));
    if (choice == UsersFrom::latest) continue;
    state::Account common = *account;
    common.rules = common_rules(account->rules, after->rules, !networks.empty());
    COTERIE_CHECK(users.put(std::move(common)));
  }
  for (const state::SharedAccount& account : users_of(before).all()) {
    if (users_of(later).named(account->name) == nullptr) users.remove(account->name);
  }
  data.users = std::make_shared<const state::Users>(std::move(users));
  return {};
}

// A standby gets its users in the steps of its import.
void apply_to_users(uint16_t number, state::ImportWords args, state::StateData& data) {
  constexpr size_t words_before_commands = 4;
  if (args.empty()) return;
  if (number == state::number::change_users) {
    ReplyBuilder ignored;
    state::change_users(data, args, ignored);
  } else if (number == state::change_limits_number && args.size() > 1) {
    ReplyBuilder ignored;
    state::change_limits(data, args, ignored);
  } else if (number == state::standby_catalog_number) {
    state::install_standby_catalog(data, Payload::copy_of(args[0]));
  } else if (number == state::import_number && args.size() > words_before_commands) {
    const auto commands = state::imported_commands(
        state::command_table(), args.subspan(words_before_commands), data.feature_level, true);
    for (size_t i = 0; commands && i < commands->size(); ++i) {
      const state::ImportedCommand& one = (*commands)[i];
      if (one.command != nullptr) apply_to_users(one.command->number, one.args(), data);
    }
  }
}

}  // namespace

LaterUsers::LaterUsers(object_store::ObjectStore& store, const std::vector<Chain>& ends,
                       const std::vector<const Chain*>& chosen, const Reading& reading)
    : store_(store), chosen_(chosen), reading_(reading) {
  const Chain& first = *chosen.front();
  for (const Chain* last : last_chain_of_each_cluster(ends)) {
    const ClusterId cluster = last->manifest->cluster;
    const bool is_later = cluster == first.manifest->cluster
                              ? last->name != first.name || chosen.size() > 1
                              : node::are_related(cluster, first.manifest->cluster) &&
                                    last->end_ms() >= first.begin_ms();
    if (is_later) note(*last, read_chain(*last));
    state::reclaim_all();
  }
}

void LaterUsers::note(const Chain& chain, const Result<void>& read) {
  if (!read && problem_.empty()) problem_ = chain.name + ": " + read.error().message;
}

Result<void> LaterUsers::read_chain(const Chain& chain) {
  COTERIE_TRY(in, store_.open(part_name(chain.name, PartKind::snapshot)));
  COTERIE_TRY(loaded, load_snapshot(*in, {reading_.keys, reading_.progress, false}));
  return follow_log(chain, chain.manifest->position, loaded.state.data());
}

// Only the changes of users are applied, because the rest of the log may be the very reason for the restore.
Result<void> LaterUsers::follow_log(Chain chain, const LogPosition& after,
                                    const state::StateData& from) {
  known_.push_back({chain.manifest->cluster, chain.end_ms()});
  state::StateData& later = known_.back().state;
  later.users = from.users;
  later.user_limits = from.user_limits;
  later.settings = from.settings;
  COTERIE_CHECK(list_chain(store_, chain));
  chain.manifest->position = after;
  std::vector<std::string_view> args;
  const auto change = [&](const state::CommandView& command) {
    command.args(args);
    apply_to_users(command.command(), args, later);
  };
  const auto look = [&](const Entry& entry, const node::StateDigest*) {
    later.feature_level = entry.feature_level;
    each_logged_command(entry, change);
    return true;
  };
  COTERIE_TRY(walk, walk_log(store_, chain, reading_, look));
  if (walk.last.index >= chain.head.position.index) return {};
  return fail(Fault::corrupt,
              fmt::format("its log cannot be read beyond entry {}", walk.last.index));
}

Result<std::vector<ChangedUser>> LaterUsers::carry_into(state::StateData& data,
                                                        const Replayed& replayed,
                                                        UsersFrom choice) {
  const ClusterId own = replayed.snapshot.cluster;
  if (std::ranges::count(known_, own, &Known::cluster) == 0) {
    const Chain& chain = **std::ranges::find(chosen_, replayed.snapshot.chain, &Chain::name);
    note(chain, follow_log(chain, {data.applied, data.applied_term, 0, data.now_ms}, data));
  }
  std::erase_if(known_, [&](const Known& one) {
    return one.cluster != own && one.until_ms < replayed.until_ms;
  });
  std::ranges::sort(known_, {}, &Known::until_ms);
  const bool had_administrator = has_administrator(data);
  const state::StateData restored = data;
  std::vector<ChangedUser> all;
  for (const Known& later : known_) {
    for (ChangedUser& user : changed_users(restored, later.state)) {
      std::erase_if(all, [&](const ChangedUser& one) { return one.name == user.name; });
      all.push_back(std::move(user));
    }
    carry_configurations(later.state, data);
    if (all.empty() || choice == UsersFrom::restored) continue;
    if (data.predates(Old::users)) {
      problem_ = "the restored moment is from before the cluster could have users";
      continue;
    }
    COTERIE_CHECK(carry_users(later.state, choice, data));
  }
  if (choice != UsersFrom::both || !had_administrator || has_administrator(data)) return all;
  return fail(Fault::refused,
              "every user with all permissions was changed after that moment, so none could log "
              "in. Add --users latest for the users at the end of the backup, or --users restored "
              "to bring back those of that moment, with any login that was revoked later");
}

}  // namespace coterie::backup
