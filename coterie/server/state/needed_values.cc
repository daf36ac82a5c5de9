// See needed_values.h.
#include "coterie/server/state/needed_values.h"

#include <algorithm>
#include <string>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/commands/stream_handlers.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/index_definitions.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/format/limits.h"
#include "coterie/server/state/lost_values.h"
#include "coterie/server/state/needed_elements.h"
#include "coterie/server/state/read_part.h"
#include "coterie/server/state/sharding/parallel_commit.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/values/collection_trees.h"
#include "coterie/server/state/values/value_content.h"

namespace coterie::state {

bool uses_contents(const CommandDefinition& command, std::span<const std::string_view> args) {
  if (command.needs == Needs::value_by_option) {
    return std::ranges::any_of(args.subspan(2), [](std::string_view word) {
      return same_word(word, "get") || same_word(word.substr(0, 2), "if");
    });
  }
  if (command.needs == Needs::key_only) return false;
  return std::ranges::any_of(command.keys, [](const KeySpecification& keys) {
    return (keys.flags & (key_ow | key_not_key)) == 0;
  });
}

namespace {

// By a feed or an index, as after EXPIRE or RENAME.
bool is_recorded_with_value(const StateData& state, const CommandDefinition& command, uint8_t db,
                            std::span<const std::string_view> args) {
  if (!command.has(flag_write) || command.needs != Needs::key_only ||
      (command.keys.front().flags & (key_ow | key_rm)) != 0)
    return false;
  if (command.keys.size() > 1 && !state.keyspace.indexes().empty()) return true;
  return state.feeds != nullptr && std::ranges::any_of(state.feeds->all, [&](const Feed& feed) {
           return feed.db == db && (feed.has_prefix_of(args[0]) ||
                                    (command.keys.size() > 1 && feed.has_prefix_of(args[1])));
         });
}

// A script uses its keys one after the other.
bool reads_named_values(const CommandDefinition& command, std::span<const std::string_view> args) {
  return !command.keys.empty() && command.reach == Reach::keys &&
         arity_fits(command, args.size() + command.name_words) && uses_contents(command, args);
}

bool takes_any_number_of_keys(const CommandDefinition& command) {
  return !command.keys.empty() && (command.keys.back().last != 0 || command.keys.back().counted);
}

// Calls visit(record, argument, keys) for the keys that exist. `keys`: how many there are in their run.
template <class Visit>
void visit_named_records(const StateData& state, const CommandDefinition& command, uint8_t db,
                         std::span<const std::string_view> args, const Visit& visit) {
  for (const ArgumentRun& run : keys_of_request(command, args).keys) {
    for (size_t i = 0, at = run.first; i < run.count; ++i, at += run.step) {
      if (const Record* record = state.keyspace.find(db, KeyPlace(args[at]), state.now_ms))
        visit(*record, at, run.count);
    }
  }
}

// What XREADGROUP delivers again if it is given an id instead of `>`.
void want_history(const Stream& stream, const StreamConsumer* consumer, Result<StreamId> after,
                  uint64_t count, WantedValues& wanted) {
  constexpr uint64_t entries_max = 1'024;  // the rest is loaded when it is needed
  if (consumer == nullptr || !after) return;
  uint64_t left = std::min(count, entries_max);
  consumer->pending.visit(consumer->pending.rank_of(*after), [&](StreamId id) {
    if (id != *after) want_blocks(stream.entries, {id, id}, StreamOrder::rising, 1, wanted);
    return left-- > 0;
  });
}

// `id_at`: where XREAD and XREADGROUP have the id for this stream.
void want_for_stream(const Stream& stream, Needs needs, std::span<const std::string_view> args,
                     size_t id_at, WantedValues& wanted) {
  using enum StreamOrder;
  if (stream.entries.size() == 0 || needs == Needs::stream_header) return;
  uint64_t count = UINT64_MAX;
  for (size_t i = 0; i + 1 < args.size() && i < 8; ++i) {
    if (same_word(args[i], "count")) parse_unsigned(args[i + 1], count);
  }
  if (needs == Needs::rising_range || needs == Needs::falling_range) {
    if (args.size() < 3) return;  // BITCOUNT needs no range, and may name a stream
    const bool rises = needs == Needs::rising_range;
    if (const auto range = streams::parse_range(args[rises ? 1 : 2], args[rises ? 2 : 1]))
      want_blocks(stream.entries, *range, rises ? rising : falling, count, wanted);
    return;
  }
  want_blocks(stream.entries, {}, rising, 1, wanted);
  want_blocks(stream.entries, {}, falling, 1, wanted);
  if ((needs != Needs::later_entries && needs != Needs::group_entries) || id_at >= args.size())
    return;
  const StreamGroup* group =
      needs == Needs::later_entries ? nullptr : stream.groups.all().find(args[1]);
  if (group != nullptr && args[id_at] != ">") {
    return want_history(stream, group->consumers().find(args[2]), streams::parse_id(args[id_at]),
                        count, wanted);
  }
  const auto after =
      group != nullptr ? Result<StreamId>(group->last_delivered) : streams::parse_id(args[id_at]);
  if (after) want_blocks(stream.entries, StreamRange::after(*after), rising, count, wanted);
}

// For removing its first fields.
void want_expiring(const Value& hash, WantedValues& wanted) {
  constexpr uint64_t usual_fields = 16;
  if (hash.is_stored()) wanted.add(hash.stored());
  if (hash.has_stored_leaves()) CollectionTrees::of(hash).want_ranks(0, usual_fields, wanted);
}

// A transaction, also one within a routed request, nests no deeper than this.
void want_for_commands(const StateData& state, std::string_view commands, WantedValues& wanted,
                       bool opens_transactions) {
  std::vector<std::string_view> args;
  while (!commands.empty()) {
    const auto inner = CommandView::check(commands);
    const CommandDefinition* command = inner ? command_by_number(inner->command()) : nullptr;
    if (command == nullptr) return;
    commands.remove_prefix(inner->size_bytes());
    if (command->kind != CommandClass::internal ||
        (opens_transactions && command->number == number::exec))
      want_values(state, *inner, wanted, args);
  }
}

void want_for_steps(const StateData& state, std::span<const Step> steps, WantedValues& wanted) {
  for (const Step& step : steps) {
    if (const auto* command = std::get_if<CommandStep>(&step))
      want_for_commands(state, command->command.view(), wanted, false);
  }
}

// A transaction across groups fetches a key in all databases.
void want_fetched(const StateData& state, std::span<const std::string> keys, uint64_t bytes_max,
                  WantedValues& wanted) {
  for (const std::string& key : keys) {
    const KeyPlace place(key);
    for (uint8_t db = 0; db < databases; ++db) {
      const Record* record = state.keyspace.find(db, place, state.now_ms);
      if (record != nullptr && record->value.footprint().nominal <= bytes_max)
        want_content(record->value, 0, bytes_max, wanted);
    }
  }
}

void want_for_operation(const StateData& state, const Operation& operation, WantedValues& wanted) {
  if (const auto* lock = std::get_if<Lock>(&operation); lock != nullptr && !lock->shared)
    want_fetched(state, lock->keys, lock->fetch_bytes, wanted);
  if (const auto* commit = std::get_if<Commit>(&operation))
    want_for_steps(state, commit->own.steps, wanted);
  if (const auto* finish = std::get_if<Finish>(&operation))
    want_for_steps(state, finish->part.steps, wanted);
}

void want_for_decisions(const StateData& state, const FinishPrepared& settle,
                        WantedValues& wanted) {
  for (const CommitDecision& decision : settle.decisions) {
    const GroupTransaction* prepared = state.shard->locks.find(decision.id);
    if (decision.commits && prepared != nullptr && prepared->is_prepared())
      want_for_steps(state, part_of(decode_prepared_part(prepared->parts), decision).steps, wanted);
  }
}

void want_for_internal(const StateData& state, uint16_t command,
                       std::span<const std::string_view> args, WantedValues& wanted) {
  if (args.size() == 2 &&
      (command == number::exec || command == number::routed || command == number::parallel_commit))
    return want_for_commands(state, args[1], wanted, command != number::exec);
  if (args.size() != 1 || state.shard == nullptr) return;
  const auto bytes = [&] { return Payload::copy_of(args[0]); };
  if (command == number::read_part) {
    const ReadPart part = from_wire<ReadPart>(bytes()).value_or(ReadPart());
    want_for_commands(state, part.commands.view(), wanted, true);
    want_fetched(state, part.keys, part.fetch_bytes, wanted);
    want_fetched(state, part.whole_keys, part.whole_bytes, wanted);
  } else if (command == number::shard_operation) {
    if (const auto operation = decode_request<Operation>(bytes()))
      want_for_operation(state, *operation, wanted);
  } else if (command == number::speculate || command == number::speculate_on_copy) {
    const Speculate request = decode_request<Speculate>(bytes()).value_or(Speculate());
    want_fetched(state, request.keys, request.fetch_bytes, wanted);
    want_for_steps(state, request.steps, wanted);
  }
}

}  // namespace

void want_values(const StateData& state, const CommandView& request, WantedValues& wanted,
                 std::vector<std::string_view>& args) {
  const CommandDefinition* command = command_by_number(request.command());
  if (command == nullptr) return;
  request.args(args);
  if (command->number == number::parallel_commit && args.size() == 1 && state.shard != nullptr) {
    const auto operation = parallel_commit_operation_of(request);
    if (const auto* settle = operation ? std::get_if<FinishPrepared>(&*operation) : nullptr)
      want_for_decisions(state, *settle, wanted);
    if (const auto* delegate = operation ? std::get_if<Delegate>(&*operation) : nullptr)
      want_for_decisions(state, {{{delegate->id, true, delegate->others}}}, wanted);
  }
  want_values(state, *command, request.db(), args, wanted);
}

void want_values(const StateData& state, const CommandDefinition& command, uint8_t db,
                 std::span<const std::string_view> args, WantedValues& wanted) {
  if (command.kind == CommandClass::internal)
    return want_for_internal(state, command.number, args, wanted);
  const CommandDefinition* inner = &command;
  while ((inner->number == number::once || inner->number == number::fence) &&
         args.size() > arguments_before_nested) {
    inner = command_table().find(args.subspan(arguments_before_nested));
    if (inner == nullptr) return;
    args = args.subspan(arguments_before_nested + inner->name_words);
  }
  if (!arity_fits(*inner, args.size() + inner->name_words)) return;
  if (inner->wants_values != nullptr) return inner->wants_values(state, db, args, wanted);
  if (inner->keys.empty() ||
      !(uses_contents(*inner, args) || is_recorded_with_value(state, *inner, db, args)))
    return;
  visit_named_records(state, *inner, db, args, [&](const Record& record, size_t at, size_t keys) {
    if (record.value.is_stored()) wanted.add(record.value.stored());
    if (record.value.is(ValueType::stream))
      want_for_stream(record.value.stream().get(), inner->needs, args, at + keys, wanted);
    if (!record.value.has_stored_leaves()) return;
    want_elements(record.value, *inner, args.subspan(at), wanted);
    // What a request cannot foresee must not end the process, so one lost block makes the whole key unusable.
    if (state.stored_values != nullptr && state.stored_values->is_beyond_repair) {
      if (StoredValue* lost = CollectionTrees::of(record.value).missing_block()) wanted.add(*lost);
    }
  });
}

void visit_expiring_hashes(const StateData& state, const Entry& entry,
                           const std::function<void(const Value&)>& visit) {
  const int64_t now_ms = std::max(state.now_ms, entry.stamp_ms);
  if (const auto listed = ExpiringHashList::of(state, entry)) {
    return listed->visit_due(state, now_ms, [&](uint8_t, const Record& hash) {
      if (!hash.expired(now_ms)) visit(hash.value);
    });
  }
  uint64_t left = Limits::expired_fields_removed_per_entry_max;
  for (uint8_t db = 0; db < databases; ++db) {
    const DeadlineIndex& hashes = *state.keyspace.due_indexes(db).back();
    if (hashes.empty() || hashes.first_ms() > now_ms) continue;
    for (auto due = hashes.first_from(INT64_MIN, {}); due && due->deadline_ms <= now_ms && left > 0;
         --left) {
      if (!due->record->expired(now_ms)) visit(due->record->value);
      due = hashes.first_from(due->deadline_ms, std::string(due->record->key()) + '\0');
    }
  }
}

void want_for_any_entry(const StateData& state, const Entry& entry, WantedValues& wanted) {
  const bool has_stops = !EntrySteps::listed_in(state, entry).empty();
  if (!has_stops || !state.has(Feature::lone_lost_values))
    visit_expiring_hashes(state, entry, [&](const Value& hash) { want_expiring(hash, wanted); });
  if (is_indexing(state) && may_build_indexes(state, entry) && !has_stops)
    state.keyspace.visit_next_to_index(build_rules(state), [&](const Record& record) {
      want_content(record.value, 0, 0, wanted);
    });
  if (state.feeds == nullptr) return;
  for (const Feed& feed : state.feeds->all) {
    const Stream* stream = stream_of(state, feed);
    if (stream == nullptr || stream->entries.blocks().empty()) continue;
    const BlockBytes& last =
        stream->entries.blocks().at(stream->entries.blocks().size() - 1)->packed;
    // A lost one must not hold up the entry that drops the feed.
    if (last.is_stored() && !last.stored().is_missing) wanted.add(last.stored());
  }
}

std::vector<ValuePin> pin_named_values(const StateData& state, const CommandDefinition& command,
                                       uint8_t db, std::span<const std::string_view> args) {
  std::vector<ValuePin> pins;
  if ((command.keys.size() < 2 && !takes_any_number_of_keys(command)) ||
      command.has(trait_reads_in_turn) || !reads_named_values(command, args))
    return pins;
  for (const ArgumentRun& run : keys_of_request(command, args).keys) {
    for (size_t i = 0, at = run.first; i < run.count; ++i, at += run.step) {
      // An import also sees expired keys.
      const Record* record = state.keyspace.find(db, KeyPlace(args[at]), INT64_MIN);
      if (record != nullptr && record->value.is_stored()) pins.emplace_back(record->value);
    }
  }
  return pins;
}

uint64_t storable_bytes_of_keys(const StateData& state, const CommandDefinition& command,
                                uint8_t db, std::span<const std::string_view> args) {
  if (!takes_any_number_of_keys(command) || !reads_named_values(command, args) ||
      (command.has(trait_reads_in_turn) && !state.predates(Old::bounded_loads)))
    return 0;
  uint64_t bytes = 0;
  visit_named_records(state, command, db, args, [&](const Record& record, size_t, size_t) {
    if (record.value.can_be_stored()) bytes += record.footprint().storable_at(state.feature_level);
  });
  return bytes;
}

}  // namespace coterie::state
