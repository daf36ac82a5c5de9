// See group_executor.h: the steps of a committed transaction.
#include <algorithm>

#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/commands/search/search_commands.h"
#include "coterie/server/state/crossing.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/data/index_definitions.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/name_limits.h"
#include "coterie/server/state/execution/observer.h"
#include "coterie/server/state/execution/quota_checks.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/group_executor.h"
#include "coterie/server/state/requests/name_records.h"
#include "coterie/server/state/search/index.h"
#include "coterie/server/state/sharding/admission.h"
#include "coterie/server/state/sharding/after_loss.h"
#include "coterie/server/state/sharding/prefix_changes.h"
#include "coterie/server/state/sharding/reservations.h"
#include "coterie/server/state/sharding/scope.h"
#include "coterie/server/state/sharding/slot_import.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

// While it exists, the state has the time and the revision of a step, and no limit can refuse the step.
// Both can be lower than the state's own, but not lower than those of the step's keys, which have been
// locked since the speculation.
class StepConditions {
 public:
  StepConditions(StateData& state, int64_t time_ms, Revision revision)
      : state_(state),
        now_ms_(std::exchange(state.now_ms, std::max<int64_t>(time_ms, 0))),
        revision_(std::exchange(state.revision, revision)),
        maxmemory_(std::exchange(state.settings.maxmemory, 0)),
        ceiling_(std::exchange(state.settings.memory_ceiling, 0)),
        ahead_ms_(std::exchange(state.settings.time_resets.ahead_ms, 0)),
        quotas_(std::exchange(state.quotas, nullptr)) {}
  void keep_memory_limits() {
    state_.settings.maxmemory = maxmemory_;
    state_.settings.memory_ceiling = ceiling_;
  }
  ~StepConditions() {
    state_.now_ms = std::max(state_.now_ms, now_ms_);
    state_.revision = std::max(state_.revision, revision_);
    state_.settings.maxmemory = maxmemory_;
    state_.settings.memory_ceiling = ceiling_;
    state_.settings.time_resets.ahead_ms = ahead_ms_;
    state_.quotas = std::move(quotas_);
  }
  StepConditions(const StepConditions&) = delete;
  StepConditions& operator=(const StepConditions&) = delete;

 private:
  StateData& state_;
  int64_t now_ms_;
  Revision revision_;
  int64_t maxmemory_;
  uint64_t ceiling_;
  int64_t ahead_ms_;
  std::shared_ptr<const Quotas> quotas_;
};

void keep_reply_of_step(StateData& state, const OnceStep& step) {
  const int64_t now_ms = state.steady_ms();
  const OnceRetention retention = once_retention(state, count_users(state.users));
  if (state.once.ask(step.client, step.number, now_ms).fate == OnceTable::Fate::fresh) {
    state.once.keep(step.client, step.number, Payload::copy_of(step.reply.view()), now_ms,
                    retention, step.command);
  } else if (!state.predates(Old::names_in_slots)) {
    // The lock keeps seals out, but not one that comes with the tables of another group.
    state.once.merge({step.client, 0, now_ms, {{step.number, step.reply, step.command}}}, now_ms,
                     retention);
  }
}

// Of the feeds that miss a change of this key, or of all keys of the database. Their readers are overtaken.
void break_feeds(StateData& state, uint8_t db, std::optional<std::string_view> key) {
  if (state.feeds == nullptr) return;
  ShardState& shard = shard_for_write(state);
  for (const Feed& feed : state.feeds->all) {
    if (feed.db != db || (key && !feed.has_prefix_of(*key))) continue;
    FeedOutbox& outbox = shard.outboxes[{feed.db, feed.name}] = {};
    outbox.lost_until = shard.feed_clock;
  }
}

}  // namespace

void GroupExecutor::apply_part(const TransactionId& id, const Part& part, bool is_decided) {
  // The client's node has counted the commands when it executed them speculatively.
  if (state_.observer != nullptr) state_.observer->clear_origin();
  state_.now_ms = std::max(state_.now_ms, part.time_ms);
  raise_told_time(state_, part.told_us);
  state_.revision = std::max(state_.revision, part.revision);
  if (part.clock > state_.shard->feed_clock) shard_for_write(state_).feed_clock = part.clock;
  if (part.time_ms != 0) end_claim_of(state_, id);
  for (const Step& step : part.steps) {
    Reply reply;
    const auto run = [&] { reply = run_step(step); };
    if (!is_decided) {
      run();
    } else if (!run_inner_step(run)) {
      if (lose_keys_of(step)) continue;
      run();
    }
    const auto* command = std::get_if<CommandStep>(&step);
    if (command != nullptr && command->reply_hash != 0 &&
        command->reply_hash != hash_of(reply.view()))
      ++shard_for_write(state_).mismatches;
  }
  const auto record = [&] { executor_.feeds().end_part(id, part.clock); };
  if (!is_decided || state_.feeds == nullptr) return record();
  if (run_inner_step(record)) return;
  executor_.journal()->visit([&](const ChangeNote& note) {
    const bool is_of_key = note.kind == ChangeNote::Kind::key;
    break_feeds(state_, note.db, is_of_key ? std::optional(note.key.view()) : std::nullopt);
  });
  executor_.journal()->clear();
}

// For a step that the entry stops. Other groups have applied their parts, so the old values must not be seen
// again. False: the step names no keys, and can be executed now without a lost value.
bool GroupExecutor::lose_keys_of(const Step& step) {
  if (const auto* result = std::get_if<ResultStep>(&step); result && result->db < databases)
    return lose_key(result->db, result->key, result->time_ms, result->revision), true;
  if (std::holds_alternative<RehashStep>(step) || std::holds_alternative<AdoptStep>(step)) {
    // They read the keys that they move only to index them.
    for (size_t i = 0; i < state_.keyspace.indexes().size(); ++i) state_.keyspace.defer_index(i);
  }
  const auto* one = std::get_if<CommandStep>(&step);
  if (one == nullptr) return false;
  const auto request = CommandView::check(one->command.view());
  const CommandDefinition* command = request ? executor_.known(request->command()) : nullptr;
  if (command == nullptr) return false;
  std::vector<std::string_view> args;
  request->args(args);
  if (!arity_fits(*command, args.size() + command->name_words)) return false;
  if (command->number == search::delete_documents_number) lose_unreadable_documents(*one, args);
  if (command->reach != Reach::keys || command->keys.empty()) return false;
  if (command->quota == QuotaUse::moved_key || command->has(trait_names_database))
    return lose_copy(*one, *command, request->db(), args), true;
  for (const ArgumentRun& keys : keys_of_request(*command, args).keys) {
    for (size_t i = 0; i < keys.count && keys.needed != acl::Access::read; ++i)
      lose_key(request->db(), args[keys.first + i * keys.step], one->time_ms, one->revision);
  }
  return true;
}

void GroupExecutor::lose_key(uint8_t db, std::string_view key, int64_t time_ms, Revision revision) {
  if (state_.stored_values == nullptr) state_.stored_values = std::make_shared<StoredValues>();
  const StepConditions conditions(state_, time_ms, revision);
  const CommandDefinition& set = *command_by_number(number::set);
  const std::string_view args[] = {key, ""};
  ReplyBuilder reply;
  Execution x(executor_.context(set), set, db, args, reply);
  x.context().journal = nullptr;  // it would read the value
  x.put(key, Value(state_.stored_values->unknown()));
  break_feeds(state_, db, key);
}

// COPY and MOVE. A target that is in their way shows that they would have changed nothing.
void GroupExecutor::lose_copy(const CommandStep& step, const CommandDefinition& command, uint8_t db,
                              std::span<const std::string_view> args) {
  const bool moves = command.quota == QuotaUse::moved_key;
  const int64_t named =
      moves ? parse_integer(args[1]).value_or(-1) : database_added_to(command, db, args);
  if (named < 0 || named >= databases) return;
  const auto target_db = static_cast<uint8_t>(named);
  const std::string_view key = args[moves ? 0 : 1];
  const bool replaces = std::ranges::any_of(
      args.subspan(2), [](std::string_view word) { return same_word(word, "replace"); });
  const Record* target = state_.keyspace.find(target_db, KeyPlace(key), step.time_ms);
  if (target != nullptr && !replaces && !is_unknown(target->value)) return;
  lose_key(target_db, key, step.time_ms, step.revision);
  if (moves) lose_key(db, key, step.time_ms, step.revision);
}

// FT.DROPINDEX DD spares the keys that its index refuses, so it reads those that the index has not seen as they
// are now. Each of them is a step here, so that the entry can name the unreadable ones.
void GroupExecutor::lose_unreadable_documents(const CommandStep& step,
                                              std::span<const std::string_view> args) {
  const auto schema = search::Schema::parse(args);
  if (!schema) return;
  const Keyspace& keys = state_.keyspace;
  const auto index = keys.index_with(*schema);
  std::vector<std::string> unreadable;
  for (uint16_t slot = 0; slot < slots; slot = keys.next_used_slot(0, slot)) {
    keys.visit_slot(0, slot, 0, [&](const Record& record) {
      const bool is_read = index->backlog.has(slot, RecordTraits::place({record.key()})) ||
                           index->widening.added > 0 || record.has_expired_fields(step.time_ms);
      const auto read = [&] {
        search::Document::of(**schema, record.key(), record.value, step.time_ms);
        if (state_.stored_values != nullptr) state_.stored_values->trim();
      };
      if (is_read && index->is_about(record) && !run_inner_step(read))
        unreadable.emplace_back(record.key());
      return true;
    });
  }
  for (const std::string& key : unreadable) lose_key(0, key, step.time_ms, step.revision);
}

Reply GroupExecutor::run_step(const Step& step) {
  const IndexCharge charge(state_, state_.keyspace, IndexCharge::Excess::deferred);
  if (const auto* command = std::get_if<CommandStep>(&step)) return run_command_step(*command);
  if (const auto* result = std::get_if<ResultStep>(&step)) {
    run_result_step(*result);
  } else if (const auto* once = std::get_if<OnceStep>(&step)) {
    keep_reply_of_step(state_, *once);
  } else if (const auto* fence = std::get_if<FenceStep>(&step)) {
    const uint64_t token = std::max(fence->token, state_.fences.threshold(fence->resource).token);
    state_.fences.raise(fence->resource, token, fence_table_bytes(state_));
  } else if (const auto* leaving = std::get_if<GiveUpStep>(&step)) {
    give_up_slots(state_, slot_set_of(leaving->slots));
    shard_for_write(state_).data_groups = leaving->data_groups;
    share_maxmemory(state_);
    slots_left_ = true;
    // News of their next changes would come from another group, and could overtake that of a read here.
    if (state_.activity != nullptr) state_.activity->list(KeyAccess::Kind::all_changed);
  } else if (const auto* arriving = std::get_if<AdoptStep>(&step)) {
    adopt_slots(state_, arriving->import);
    claim_slots(state_, arriving->claimed);
    install_feed_rules(state_, arriving->feed_rules);
    shard_for_write(state_).data_groups = arriving->data_groups;
    share_maxmemory(state_);
    note_arrival(state_, arriving->creations);
  } else if (const auto* rehash = std::get_if<RehashStep>(&step)) {
    apply_rehash(state_, *rehash);
    slots_left_ = !rehash->from.empty();
  } else if (const auto* rules = std::get_if<FeedRulesStep>(&step)) {
    run_feed_rules_step(*rules);
  } else if (const auto* collected = std::get_if<AppendStep>(&step)) {
    executor_.feeds().append_collected(*collected);
  } else if (const auto* drained = std::get_if<DrainStep>(&step)) {
    drain_outbox(state_, *drained);
  } else if (const auto* opening = std::get_if<OpenViewStep>(&step)) {
    run_open_view_step(*opening);
  } else if (const auto* renewal = std::get_if<RenewViewStep>(&step)) {
    run_renew_view_step(*renewal);
  } else if (const auto* moved = std::get_if<ReassignStep>(&step); moved && state_.shard->map) {
    ShardMap map = *state_.shard->map;
    map.reassign(slot_set_of(moved->slots), moved->to);
    shard_for_write(state_).map = std::make_shared<const ShardMap>(std::move(map));
  }
  return reply_ok();
}

Reply GroupExecutor::run_command_step(const CommandStep& step) {
  const auto request = CommandView::check(step.command.view());
  const CommandDefinition* command = request ? executor_.known(request->command()) : nullptr;
  if (command == nullptr || command->number >= number::routed)
    return reply_error("ERR malformed step");
  ReplyBuilder reply;
  std::optional<StepConditions> conditions;
  if (command->reach != Reach::control) conditions.emplace(state_, step.time_ms, step.revision);
  executor_.set_importing(step.imported);
  if (conditions && is_speculating_) conditions->keep_memory_limits();
  executor_.execute_step(*command, *request, step.chance, reply);
  executor_.set_importing(false);
  return reply.take();
}

void GroupExecutor::run_result_step(const ResultStep& step) {
  if (step.db >= databases) return;
  const StepConditions conditions(state_, step.time_ms, step.revision);
  apply_result(executor_.context(*command_by_number(number::set)), step);
  if (!step.imported) set_import_shared(state_, true);
}

}  // namespace coterie::state
