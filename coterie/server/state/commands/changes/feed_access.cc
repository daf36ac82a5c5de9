// See feed_access.h.
#include "coterie/server/state/commands/changes/feed_access.h"

#include <algorithm>

#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/execution/request_keys.h"

namespace coterie::state {

namespace {

bool guards_feeds(const StateData& state) {
  return state.users != nullptr && !state.predates(Old::tenants);
}

bool allows_all_with(const acl::Selector& selector, std::string_view prefix, acl::Access needed) {
  const auto covers = [&](const acl::Pattern& pattern) {
    const std::string_view text = pattern.text();
    return acl::grants(pattern.access, needed) && text.ends_with('*') &&
           prefix.starts_with(text.substr(0, text.size() - 1)) &&
           text.find_first_of("*?[\\") == text.size() - 1;
  };
  return selector.all_keys || std::ranges::any_of(selector.keys, covers);
}

bool may_use_all_keys(const StateData& state, uint32_t user) {
  const Account* account = state.users->find(user);
  return account != nullptr && acl::allows_every_key(account->rules, acl::Access::read_write);
}

Denial denial_of_feed(const StateData& state, uint32_t user, const CommandDefinition& command,
                      const Feed& feed) {
  if (!may_read_prefixes(state, user, feed)) return Denial::feed_prefixes;
  const bool removes = command.has(trait_shortens_feed);
  return removes && !may_manage_feed(state, user, feed) ? Denial::feed_owner : Denial::none;
}

}  // namespace

bool may_read_prefixes(const StateData& state, uint32_t user, const Feed& feed) {
  return may_use_prefixes(state, user, feed.prefixes, acl::Access::read);
}

bool may_use_prefixes(const StateData& state, uint32_t user, std::span<const std::string> prefixes,
                      acl::Access needed) {
  if (state.users == nullptr) return true;
  const Account* account = state.users->find(user);
  return account != nullptr && std::ranges::all_of(prefixes, [&](const std::string& prefix) {
           const auto allows = [&](const acl::Selector& one) {
             return allows_all_with(one, prefix, needed);
           };
           return allows(account->rules.root) ||
                  std::ranges::any_of(account->rules.selectors, allows);
         });
}

bool may_read_feed(const StateData& state, uint32_t user, const Feed& feed) {
  return !guards_feeds(state) ||
         (may_read_prefixes(state, user, feed) &&
          acl::allows_key(state.users->find(user)->rules, feed.name, acl::Access::read));
}

// The feeds of a deleted user pass to whoever may use their keys.
bool may_manage_feed(const StateData& state, uint32_t user, const Feed& feed) {
  return !guards_feeds(state) || !feed.owner || feed.owner == user ||
         state.users->find(*feed.owner) == nullptr || may_use_all_keys(state, user);
}

std::optional<uint32_t> owner_of_new_feed(const StateData& state, uint32_t user) {
  if (!guards_feeds(state) || may_use_all_keys(state, user)) return std::nullopt;
  return user;
}

bool has_share_for_feed(const StateData& state, uint32_t owner) {
  if (state.feeds == nullptr) return true;
  const std::vector<Feed>& all = state.feeds->all;
  const auto owned = std::ranges::count(all, std::optional(owner), &Feed::owner);
  return 3 * static_cast<size_t>(owned) + all.size() < Feeds::feeds_max;
}

Permission check_feed_permission(const CommandTable& commands, const StateData& state,
                                 uint32_t user, const CommandDefinition& command, uint8_t db,
                                 std::span<const std::string_view> args) {
  if (state.feeds == nullptr || !guards_feeds(state) ||
      !arity_fits(command, args.size() + command.name_words, state.feature_level))
    return {};
  if (holds_a_command(command)) {
    const auto words = args.subspan(command.nested_at - 1u);
    const CommandDefinition* inner = commands.find(words);
    if (inner == nullptr || !is_known_at(*inner, state.feature_level) ||
        !nesting_error(command, *inner).empty())
      return {};
    return check_feed_permission(commands, state, user, *inner, db,
                                 words.subspan(inner->name_words));
  }
  // Each feed is checked once, however often a request names it.
  const RequestKeys keys = keys_of_request(command, args);
  for (const Feed& feed : state.feeds->all) {
    for (const ArgumentRun& run : keys.keys) {
      size_t i = 0;
      while (i < run.count && args[run.first + i * run.step] != feed.name) ++i;
      if (i == run.count || feed.db != db) continue;
      if (const Denial denial = denial_of_feed(state, user, command, feed); denial != Denial::none)
        return {denial, args[run.first + i * run.step]};
    }
  }
  return {};
}

}  // namespace coterie::state
