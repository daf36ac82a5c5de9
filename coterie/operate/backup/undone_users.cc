// See undone_users.h.
#include "coterie/operate/backup/undone_users.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/operate/backup/logged_commands.h"
#include "coterie/operate/backup/replay.h"
#include "coterie/server/state/commands/admin/user_changes.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::backup {

namespace {

Result<std::shared_ptr<const state::Users>> users_in_snapshot(object_store::ObjectStore& store,
                                                              const Chain& chain, Reading reading) {
  state::reclaim_all();  // the restored state
  reading.needs_keys = false;
  COTERIE_TRY(in, store.open(part_name(chain.name, PartKind::snapshot)));
  COTERIE_TRY(loaded, load_snapshot(*in, reading, chain.stored_bytes));
  return loaded.state.users();
}

// Takes `state.users` as far as it can. Only the changes of users are applied, because the rest of the
// log may be the very reason for the restore.
Result<void> follow_users(object_store::ObjectStore& store, Chain chain,
                          const RestoredPoint& restored, const Reading& reading,
                          state::StateData& state) {
  COTERIE_CHECK(list_chain(store, chain));
  if (chain.name == restored.chain) {
    chain.manifest->position = restored.position;
  } else {
    COTERIE_TRY(users, users_in_snapshot(store, chain, reading));
    state.users = std::move(users);
  }
  std::vector<std::string_view> args;
  const auto change = [&](const state::CommandView& command) {
    if (command.command() != state::number::change_users || command.argc() == 0) return;
    command.args(args);
    ReplyBuilder ignored;
    state::change_users(state, args, ignored);
  };
  const auto look = [&](const Entry& entry, const node::StateDigest*) {
    state.feature_level = entry.feature_level;
    each_logged_command(entry, change);
    return true;
  };
  COTERIE_TRY(walk, walk_log(store, chain, reading, look));
  if (walk.last.index >= chain.head.position.index) return {};
  return fail(Fault::corrupt,
              fmt::format("its log cannot be read beyond entry {}", walk.last.index));
}

std::string user_change_text(const state::Account& before, const state::Account& after) {
  const state::acl::User &old = before.rules, &now = after.rules;
  std::vector<std::string_view> changes;
  if (old.on != now.on) changes.emplace_back(now.on ? "was switched on" : "was switched off");
  if (old.nopass != now.nopass || old.passwords != now.passwords)
    changes.emplace_back("got other passwords");
  if (old.root != now.root || old.selectors != now.selectors)
    changes.emplace_back("got other permissions");
  return fmt::to_string(fmt::join(changes, " and "));
}

std::vector<UndoneUser> differences_of_users(const state::Users& restored,
                                             const state::Users& later) {
  std::vector<UndoneUser> undone;
  for (const state::SharedAccount& account : restored.all()) {
    const state::SharedAccount after = later.named(account->name);
    std::string change = after == nullptr ? "was deleted" : user_change_text(*account, *after);
    if (!change.empty()) undone.push_back({account->name, std::move(change)});
  }
  for (const state::SharedAccount& account : later.all()) {
    if (restored.named(account->name) == nullptr) undone.push_back({account->name, "was created"});
  }
  return undone;
}

}  // namespace

UndoneUsers find_undone_users(object_store::ObjectStore& store, std::vector<Chain> chains,
                              const RestoredPoint& restored, const Reading& reading) {
  std::erase_if(chains, [&](const Chain& chain) {
    return !chain.manifest || chain.manifest->cluster != restored.cluster;
  });
  const auto newest = chains_for(chains, {});
  if (!newest) return {{}, newest.error().message};
  state::StateData later;
  later.users = restored.users;
  const Result<void> followed = follow_users(store, *newest->front(), restored, reading, later);
  const state::Users& initial = state::Users::initial();
  return {differences_of_users(restored.users ? *restored.users : initial,
                               later.users ? *later.users : initial),
          followed ? "" : fmt::format("{}: {}", newest->front()->name, followed.error().message)};
}

}  // namespace coterie::backup
