// See read_part.h.
#include "coterie/server/state/read_part.h"

#include <algorithm>
#include <memory>
#include <span>
#include <utility>

#include "coterie/base/codec.h"
#include "coterie/base/random.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/crossing.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/sharding/admission.h"

namespace coterie::state {

namespace {

constexpr char part_answer_sign = '&';
constexpr std::string_view malformed_part = "ERR malformed part of a read";

// Calls visit(definition, database, arguments) until it returns false. False: it has, or one is no read.
template <class Visit>
bool each_read_in(std::string_view commands, Visit&& visit) {
  std::vector<std::string_view> args;
  while (!commands.empty()) {
    const auto view = CommandView::check(commands);
    const CommandDefinition* command = view ? command_by_number(view->command()) : nullptr;
    if (command == nullptr || command->reach == Reach::script) return false;
    commands.remove_prefix(view->size_bytes());
    view->args(args);
    if (!visit(*command, view->db(), args)) return false;
  }
  return true;
}

const Crossing* crossing_at(const ReadPart& part, size_t position) {
  const auto found = std::ranges::lower_bound(part.crossings, position, {}, &Crossing::position);
  return found != part.crossings.end() && found->position == position ? &*found : nullptr;
}

// Calls visit(database, key) for the keys of its commands. False: one is malformed.
template <class Visit>
bool each_key_of_commands(const ReadPart& part, Visit&& visit) {
  std::vector<std::string_view> keys;
  size_t position = 0;
  return each_read_in(part.commands.view(), [&](const auto& command, uint8_t db, const auto& args) {
    keys.clear();
    if (crossing_at(part, position++) == nullptr) add_named_keys(command, args, keys);
    for (const std::string_view key : keys) visit(db, key);
    return true;
  });
}

// Finds out whether keys are as they were at a mark.
class MarkComparison {
 public:
  MarkComparison(const StateData& state, const ReadMark& since) : state_(state), since_(since) {}

  void add(uint8_t db, const KeyPlace& place) {
    const Record* record = state_.keyspace.find(db, place, state_.now_ms);
    if (record == nullptr) {
      changed_ |= since_.fingerprint && state_.creations.since(db, place, since_.revision);
      add_unrevised(place.hash + db);
      return;
    }
    changed_ |= std::max(record->revision, state_.creations.last_swap(db)) > since_.revision;
    next_deadline_ms_ = std::min(next_deadline_ms_, record->deadline_ms());
    if (record->value.is(ValueType::stream)) add_unrevised(record->value.digest());
    if (record->has_expired_fields(state_.now_ms)) {
      add_unrevised(record->value.hash().expired(state_.now_ms));
    } else if (record->has_field_deadlines()) {
      next_deadline_ms_ = std::min(next_deadline_ms_, record->value.field_deadlines().first_ms);
    }
  }

  void add_all_keys() {
    changed_ |= state_.revision != since_.revision;
    for (uint8_t db = 0; db < databases; ++db) {
      add_unrevised(state_.keyspace.size(db, state_.now_ms));
      for (const DeadlineIndex* deadlines : state_.keyspace.due_indexes(db)) {
        if (const auto next = deadlines->first_from(state_.now_ms + 1, {}))
          next_deadline_ms_ = std::min(next_deadline_ms_, next->deadline_ms);
      }
    }
    // A field that expires changes no count.
    add_unrevised(static_cast<uint64_t>(next_deadline_ms_));
  }

  PartAnswer answer() const {
    const ShardState& shard = *state_.shard;
    const bool is_comparable = since_.applied && since_.applied <= state_.applied &&
                               shard.slots_arrived <= since_.revision;
    const bool is_equal = !changed_ && since_.fingerprint.value_or(0) == fingerprint_;
    return {.unchanged = is_comparable && (is_equal || since_.applied == state_.applied),
            .mark = {state_.applied, state_.revision, fingerprint_},
            .has_locks = shard.locks.holds_any(),
            .time_ms = state_.now_ms,
            .estimated_ms = state_.activity != nullptr ? state_.activity->now_ms : 0,
            .next_deadline_ms = next_deadline_ms_,
            .catalog = shard.catalog_version,
            .told_us = state_.told_us};
  }

 private:
  void add_unrevised(uint64_t fact) { fingerprint_ = mix_seed(fingerprint_, fact) | 1; }

  const StateData& state_;
  const ReadMark& since_;
  bool changed_ = false;
  uint64_t fingerprint_ = 0;  // 0: revisions tell all
  int64_t next_deadline_ms_ = INT64_MAX;
};

Obstacle obstacle_to_part(const StateData& state, const ReadPart& part,
                          std::span<const std::string_view> keys) {
  if (obstacle_to_keys(state, keys).refusal == Refusal::moved) return {Refusal::moved};
  if (part.ignores_locks) return {};
  if (part.extent != ReadPart::Extent::all_keys) return obstacle_to_reading(state, keys);
  for (const auto& [id, holder] : state.shard->locks.all()) {
    if (holder.stage == GroupTransaction::Stage::holding && !holder.shared)
      return {Refusal::locked, &holder};
  }
  return {};
}

// Returns an error if the replies are too large.
Reply execute_part(const StateData& state, const ReadPart& part, uint64_t chance,
                   PartAnswer::Contents& contents) {
  Activity unobserved;
  Activity& activity = state.activity != nullptr ? *state.activity : unobserved;
  const Activity::Counters before = activity.counters;
  ReplyBuilder all(256, std::min<uint64_t>(part.reply_bytes_max, reply_bytes_max));
  each_read_in(part.commands.view(), [&](const auto& command, uint8_t db, const auto& args) {
    const size_t number = contents.reply_ends.size(), listed = activity.accesses.size();
    // With the part's smaller limit, a command would refuse a reply that it can give when it is alone.
    ReplyBuilder own(0);
    std::unique_ptr<StateData> with_lent;
    if (const Crossing* crossing = crossing_at(part, number)) {
      with_lent = std::make_unique<StateData>(state);
      with_lent->activity = nullptr;
      put_records(crossing->lent.view(), with_lent->keyspace);
    }
    run_read(with_lent ? *with_lent : state, mix_seed(chance, number), command, db, args, own);
    all.append(own);
    contents.reply_ends.push_back(static_cast<uint32_t>(all.size()));
    const uint64_t position = number < part.positions.size() ? part.positions[number] : 0;
    for (KeyAccess& access : std::span(activity.accesses).subspan(listed))
      access.origin.number |= position << routed_position_shift;
    return !all.too_large();
  });
  // A part may be executed again, so the client's node counts them.
  contents.hits = static_cast<uint32_t>(activity.counters.hits - before.hits);
  contents.misses = static_cast<uint32_t>(activity.counters.misses - before.misses);
  activity.counters = before;
  if (all.too_large()) return all.take();
  contents.replies = all.take();
  return {};
}

Fetched fetch_for_part(const StateData& state, std::span<const std::string> keys, uint64_t bytes) {
  if (keys.empty()) return {};
  note_uses(state, keys);
  for (const std::string& key : keys) {
    if (state.activity != nullptr) state.activity->list(KeyAccess::Kind::read, key);
  }
  return fetch_records(state.keyspace, keys, bytes, state.now_ms);
}

}  // namespace

Reply PartAnswer::Contents::reply(size_t command) const {
  if (command >= reply_ends.size()) return reply_error(malformed_part);
  const size_t begin = command == 0 ? 0 : reply_ends[command - 1], end = reply_ends[command];
  return begin < end && end <= replies.size() ? replies.slice(begin, end - begin)
                                              : reply_error(malformed_part);
}

Payload encode(const ReadPart& part) { return to_wire(part); }

std::vector<std::string> keys_of(const ReadPart& part) {
  std::vector<std::string_view> keys(part.keys.begin(), part.keys.end());
  keys.insert(keys.end(), part.whole_keys.begin(), part.whole_keys.end());
  each_key_of_commands(part, [&](uint8_t /*db*/, std::string_view key) { keys.push_back(key); });
  return {keys.begin(), keys.end()};
}

std::optional<PartAnswer> decode_part_answer(const Reply& reply) {
  if (!reply.view().starts_with(part_answer_sign)) return std::nullopt;
  Result<PartAnswer> answer = from_wire<PartAnswer>(reply.slice(1, reply.size() - 1));
  return answer ? std::optional(*std::move(answer)) : std::nullopt;
}

Reply answer_read_part(const StateData& state, std::string_view request, uint64_t chance) {
  if (state.shard == nullptr) return refusal_answer(Refusal::behind);
  const Result<ReadPart> part = from_wire<ReadPart>(Payload::copy_of(request));
  if (!part) return reply_error(malformed_part);
  MarkComparison comparison(state, part->since);
  std::vector<std::string_view> keys(part->keys.begin(), part->keys.end());
  keys.insert(keys.end(), part->whole_keys.begin(), part->whole_keys.end());
  for (const std::string_view key : keys) {
    const KeyPlace place(key);
    for (uint8_t db = 0; db < databases; ++db) comparison.add(db, place);
  }
  const auto compare = [&](uint8_t db, std::string_view key) {
    comparison.add(db, KeyPlace(keys.emplace_back(key)));
  };
  if (!each_key_of_commands(*part, compare)) return reply_error(malformed_part);
  if (const Obstacle obstacle = obstacle_to_part(state, *part, keys))
    return refusal_of_read(obstacle);
  if (part->extent == ReadPart::Extent::all_keys) comparison.add_all_keys();
  PartAnswer answer = comparison.answer();
  if (part->extent != ReadPart::Extent::keys) answer.owned = ranges_of(state.shard->owned);
  answer.prefix_rules = version_of(state.keyspace.prefix_rules());
  PartAnswer::Contents& contents = answer.contents;
  if (!answer.unchanged || !part->since.fingerprint) {
    if (Reply error = execute_part(state, *part, chance, contents); !error.empty()) return error;
    contents.fetched = fetch_for_part(state, part->keys, part->fetch_bytes);
    contents.whole = fetch_for_part(state, part->whole_keys, part->whole_bytes);
    const GuardOutcome verdict = judge_guards(state, part->guards);
    contents.guards_hold = verdict == GuardOutcome::holds;
    contents.guards_in_doubt = verdict == GuardOutcome::in_doubt;
  }
  PayloadBuilder out(192 + contents.replies.size());
  out.push(part_answer_sign);
  wire::encode(out, answer);
  return out.take();
}

}  // namespace coterie::state
