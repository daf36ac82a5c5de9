// See moments.h.
#include "coterie/tools/trial/checks/moments.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <span>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/search/index.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/checks/transactions.h"

namespace coterie::trial {

namespace {

using MomentSpan = std::span<const std::shared_ptr<const Moment>>;

bool is_being_written(const state::StateData& group, const state::KeyPlace& place) {
  return group.shard->locks.writer_of(state::lock_of_key(group.keyspace, place)) != nullptr;
}

// The target of a handover may already serve a key that the source still holds locked.
const state::StateData* owner_at(const Moment& moment, std::string_view key) {
  const state::StateData* owner = nullptr;
  for (const auto& group : moment.groups) {
    if (group->shard == nullptr || !group->shard->owned[group->keyspace.slot_of(key)]) continue;
    if (owner == nullptr || is_being_written(*owner, state::KeyPlace(key))) owner = group.get();
  }
  return owner;
}

// A locked key may be outdated by a committed transaction, unless it is unlocked later without a change.
bool is_current(MomentSpan from, const std::string& key) {
  const state::KeyPlace place(key);
  const state::StateData* first = owner_at(*from[0], key);
  for (const auto& moment : from) {
    const state::StateData* owner = owner_at(*moment, key);
    if (owner == nullptr) return false;
    for (uint8_t db = 0; db < state::databases; ++db) {
      if (owner->keyspace.revision(db, place, owner->now_ms) !=
          first->keyspace.revision(db, place, first->now_ms))
        return false;
    }
    if (!is_being_written(*owner, place)) return true;
  }
  return false;
}

std::set<std::string> keys_at(const Moment& moment, uint8_t db, std::string_view pattern) {
  std::set<std::string> keys;
  for (const auto& group : moment.groups) {
    if (group->keyspace.records(db) == 0) continue;
    ReplyBuilder reply;
    state::run_read(*group, 0, *state::find_command("keys"), db, {&pattern, 1}, reply);
    for (const resp::Value& key : as_received(reply.view()).elements) keys.insert(key.text);
  }
  return keys;
}

// At how many of the moments each was there.
std::map<std::string, size_t> times_of_keys(MomentSpan moments, uint8_t db,
                                            std::string_view pattern) {
  std::map<std::string, size_t> times;
  for (const auto& moment : moments) {
    for (const std::string& key : keys_at(*moment, db, pattern)) ++times[key];
  }
  return times;
}

// The list has no key that was never there, and none twice. If it is whole, it has each that was there throughout.
bool is_list_of_keys(MomentSpan moments, uint8_t db, std::string_view pattern,
                     const resp::Value& list, bool is_whole) {
  auto times = times_of_keys(moments, db, pattern);
  for (const resp::Value& key : list.elements) {
    if (times.erase(key.text) == 0) return false;
  }
  return !is_whole || !std::ranges::contains(std::views::values(times), moments.size());
}

// Of KEYS or DBSIZE.
bool is_census(MomentSpan moments, const state::CommandView& request, const resp::Value& reply) {
  if (request.argc() > 0)
    return is_list_of_keys(moments, request.db(), request.arg(0), reply, true);
  const auto times = times_of_keys(moments, request.db(), "*");
  return reply.integer >= std::ranges::count(std::views::values(times), moments.size()) &&
         reply.integer <= std::ssize(times);
}

// The same for a SCAN that joins the pages of several groups. Unless it is whole, it may leave keys out.
bool is_joined_scan(MomentSpan moments, const state::CommandView& request,
                    const resp::Value& reply) {
  if (reply.elements.size() != 2) return false;
  std::string_view pattern = "*";
  bool is_whole = request.arg(0) == "0" && reply.elements[0].text == "0";
  for (uint32_t i = 1; i + 1 < request.argc(); i += 2) {
    if (request.arg(i) == "MATCH") pattern = request.arg(i + 1);
    is_whole &= request.arg(i) != "TYPE";
  }
  return is_list_of_keys(moments, request.db(), pattern, reply.elements[1], is_whole);
}

// A change of the indexes takes effect between its entry in the control group and its arrival in the data
// groups, for which its reply waits.
std::vector<const state::StateData*> holders_of_indexes(const Moment& moment) {
  const state::StateData& control = *moment.groups[0];
  const state::StateData* owner = owner_at(moment, "any key");
  if (owner == nullptr || owner->shard->catalog_version == control.shard->catalog_version)
    return {&control};
  return {&control, owner};
}

// None: one of the keys is not current.
std::optional<state::StateData> server_with(MomentSpan from, const state::StateData& indexed,
                                            const std::set<std::string>& keys) {
  const state::StateData& control = *from.back()->groups[0];
  state::StateData data;
  data.feature_level = control.feature_level;
  data.settings = control.settings;
  data.scripts = control.scripts;
  data.libraries = control.libraries;
  // They are empty, so a search examines every key.
  data.keyspace.set_indexes(indexed.keyspace.empty_indexes());
  data.feeds = control.feeds;
  for (const std::string& key : keys) {
    if (!is_current(from, key)) return std::nullopt;
    const state::StateData& owner = *owner_at(*from[0], key);
    const state::KeyPlace place(key);
    data.now_ms = std::max(data.now_ms, owner.now_ms);
    for (uint8_t db = 0; db < state::databases; ++db) {
      if (const state::Record* record = owner.keyspace.find(db, place, owner.now_ms))
        data.keyspace.put(db, place, record->value, record->revision, record->deadline_ms());
    }
  }
  return data;
}

// It is executed again for as long as it comes upon further keys.
std::optional<resp::Value> reply_at(MomentSpan from, const state::StateData& indexed,
                                    const state::CommandView& request, std::set<std::string> keys,
                                    resp::Protocol protocol) {
  for (;;) {
    std::optional<state::StateData> data = server_with(from, indexed, keys);
    if (!data) return std::nullopt;
    state::Activity activity;
    activity.lists_accesses = true;
    data->activity = &activity;
    resp::Value reply = reply_of_one_server(*data, request, protocol);
    const size_t known = keys.size();
    for (const state::KeyAccess& access : activity.accesses) keys.insert(access.key);
    if (keys.size() == known)
      return data->revision ? std::nullopt : std::optional(std::move(reply));
  }
}

}  // namespace

std::optional<uint64_t> explain_read(const Moments& moments, const Payload& request,
                                     const resp::Value* reply, resp::Protocol protocol,
                                     uint64_t least) {
  const auto view = state::CommandView::trusted(request.view());
  const auto [command, own_db, args] = parts_of_request(request.view());
  MomentSpan from = moments;
  while (from.size() > 1 && from[1]->position <= least) from = from.subspan(1);
  if (command.reach == state::Reach::everything && command.split != state::Split::findings)
    return reply == nullptr || is_census(from, view, *reply) ? std::optional(least) : std::nullopt;
  if (command.reach == state::Reach::cursor && reply != nullptr &&
      is_joined_scan(from, view, *reply))
    return least;
  state::Scope scope;
  scope.assign(state::command_table(), command, args);
  const auto explains = [&](bool with_all) {
    std::set<std::string> keys(scope.keys.begin(), scope.keys.end());
    for (uint8_t db = 0; with_all && db < state::databases; ++db)
      keys.merge(keys_at(*from[0], db, "*"));
    const auto agrees = [&](const state::StateData* indexed) {
      const std::optional<resp::Value> expected = reply_at(from, *indexed, view, keys, protocol);
      return expected && (reply == nullptr || replies_agree(*expected, *reply, !with_all));
    };
    return std::ranges::any_of(holders_of_indexes(*from[0]), agrees);
  };
  const bool has_scripts = command.reach == state::Reach::script || !scope.sources.empty();
  for (; !from.empty() && !scope.cursor_slot; from = from.subspan(1)) {
    if (explains(scope.everything) || (has_scripts && explains(true)))
      return std::max(least, from[0]->position);
  }
  return std::nullopt;
}

}  // namespace coterie::trial
