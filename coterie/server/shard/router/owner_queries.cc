// See owner_queries.h.
#include "coterie/server/shard/router/owner_queries.h"

#include <algorithm>
#include <bit>

#include "coterie/base/assert.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/sharding/speculation_copies.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

OwnerQueries::~OwnerQueries() {
  if (routing_.coordinator.is_closed()) return;
  for (const auto& [group, call] : calls_) routing_.groups.cancel(call);
}

GroupId OwnerQueries::owner_of(const std::string& key) const {
  if (const auto found = known_.keys.find(key); found != known_.keys.end())
    return found->second.group;
  const uint16_t slot = routing_.slot_of(key);
  for (const auto& [group, ranges] : known_.whole_groups) {
    if (state::has_slot(ranges, slot)) return group;
  }
  return {};
}

uint64_t OwnerQueries::bytes_left() const {
  const uint64_t bytes_max = fetched_bytes_max(routing_.control(), known_.budget);
  return bytes_max - std::min(bytes_max, known_.fetched_bytes);
}

std::map<GroupId, OwnerQueries::Query> OwnerQueries::queries_for(const Speculated& missing) const {
  constexpr uint64_t guessed_bytes_least = 64u << 10;
  std::map<GroupId, Query> queries;
  const bool whole = missing.unknown_keys.empty();
  // When half of the budget is used, further small values stay with their owners too.
  const uint64_t small_bytes =
      bytes_left() > known_.fetched_bytes
          ? small_key_bytes(routing_.control(), missing.unknown_keys.size())
          : 0;
  // Each group keeps to the limit by itself, so all must refuse values that are far too large together.
  const bool may_fit = known_.bytes_of(missing.whole_values) <= 2 * bytes_left();
  for (const std::string& key : whole ? missing.whole_values : missing.unknown_keys) {
    Query& query = queries[owner_of(key)];
    query.request.keys.push_back(key);
    query.request.fetch_bytes = !whole ? small_bytes : may_fit ? bytes_left() : 0;
    query.must_fit = whole;
  }
  for (const auto& [group, owner_speculation] : missing.owner_speculations) {
    Query& query = queries[group];
    query.request.steps = owner_speculation.steps;
    query.hashes = owner_speculation.hashes;
    if (owner_speculation.is_guessed)
      query.request.reply_bytes_max =
          std::max(state::working_bytes(routing_.control()) / missing.owner_speculations.size(),
                   guessed_bytes_least);
    if (!known_.owners_keep_speculations) continue;
    query.keeps = owner_speculation.keeps;
    query.request.continues = owner_speculation.continues;
    query.request.keep_as = owner_speculation.keeps.hash;
    query.request.certain = owner_speculation.certain;
    query.request.needed = owner_speculation.needed;
    query.request.crossings = owner_speculation.crossings;
  }
  for (auto& [group, query] : queries) {
    query.request.id = attempt_.id();
    query.request.locks = attempt_.locks_in(group);
    query.request.divisible = divisible_;
    if (known_.budget.allowed.contains(group))
      query.request.budget = known_.budget.budget_in(group);
  }
  return queries;
}

bool OwnerQueries::replica_has_locks(GroupId group) const {
  return routing_.groups.summary(group).has_keys &&
         state::holds_locks(routing_.groups.snapshot(group)->data(), attempt_.id(),
                            attempt_.locks_in(group));
}

bool OwnerQueries::answer_here(const Speculated& missing) {
  const std::map<GroupId, Query> queries = queries_for(missing);
  for (const auto& [group, query] : queries) {
    if (!replica_has_locks(group)) return false;
  }
  for (const auto& [group, query] : queries)
    take(group, query, routing_.groups.speculate(group, query.request));
  return true;
}

// A value is fetched when the fan-outs have cost more than that would, so that a later pass needs none.
void OwnerQueries::fetch_busy_values(std::map<GroupId, Query>& queries) {
  constexpr uint64_t fanouts_least = 8, bytes_of_a_fanout = 4'096;
  const uint64_t bytes = ++fanouts_ * bytes_of_a_fanout;
  if (fanouts_ < fanouts_least || !std::has_single_bit(fanouts_) ||
      bytes_left() < known_.fetched_bytes + 2 * bytes)
    return;
  for (auto& [group, query] : queries) {
    if (!query.request.keys.empty()) continue;
    query.request.fetch_bytes = bytes;
    for (const auto& [name, key] : known_.keys) {
      if (key.large && key.group == group && key.bytes <= bytes) query.request.keys.push_back(name);
    }
  }
}

void OwnerQueries::ask(const Speculated& missing, const std::function<void()>& done) {
  std::map<GroupId, Query> queries = queries_for(missing);
  COTERIE_ASSERT(calls_.empty() && !trouble_ && !queries.empty());
  fetch_busy_values(queries);
  const state::CommandDefinition* command =
      state::command_by_number(known_.owners_keep_speculations ? state::number::speculate_on_copy
                                                               : state::number::speculate);
  for (auto& [group, query] : queries) {
    const Payload bytes = state::encode(query.request);
    const std::string_view argument = bytes.view();
    calls_[group] = routing_.groups.read(
        group, {.command = command, .args = {&argument, 1}},
        [this, done, asked = group, sent = std::move(query)](const Response& reply) {
          calls_.erase(asked);
          take(asked, sent, reply);
          if (calls_.empty() || trouble_) done();
        });
  }
}

void OwnerQueries::take(GroupId group, const Query& query, const Response& reply) {
  using Kind = Trouble::Kind;
  constexpr uint64_t bytes_of_any_reply = 192;
  const GroupReply<state::Speculated> got(reply);
  if (!got.answer) {
    const bool is_refused = got.failure == Failure::rejected ||
                            got.failure == Failure::out_of_memory ||
                            reply.cause() == node::Cause::damaged_value;
    trouble_ = {is_refused ? Kind::refused : Kind::unreachable, group,
                static_cast<const Reply&>(reply), got.failure};
    return;
  }
  const state::Speculated& answer = *got.answer;
  if (!answer.holds_locks) {
    trouble_ = {Kind::locks_lost, group};
    return;
  }
  if (query.must_fit &&
      (!answer.fetched.large.empty() || answer.fetched.records.size() > bytes_left())) {
    trouble_ = {Kind::too_large, group};
    return;
  }
  known_.learn(group, attempt_.revision(), query.request.keys, answer.fetched);
  routing_.counters.fetched_bytes += answer.fetched.records.size();
  if (query.hashes.empty()) return;
  // Without replies the snapshot was not there, and the speculation asks again with all steps.
  known_.kept[group] = answer.replies.empty() ? KeptSnapshot() : query.keeps;
  routing_.counters.tried_steps += answer.replies.size();
  for (size_t i = 0; i < std::min(query.hashes.size(), answer.replies.size()); ++i) {
    if (query.hashes[i] == 0) continue;
    known_.tried[query.hashes[i]] = answer.replies[i];
    if (i < answer.growth.size()) known_.tried_growth[query.hashes[i]] = answer.growth[i];
    known_.tried_bytes += answer.replies[i].size() + bytes_of_any_reply;
  }
}

}  // namespace coterie::shard
