// Applies an entry to the state (state.h), in this order, so that it is the same everywhere: time
// moves; the feature level rises if it does; views and waiters whose time is over end; some of what
// has expired is removed; some keys are counted for new quotas; feeds are trimmed; then the commands; and after many
// changes, more of what has expired.
//
// Whatever the bytes of an entry, every replica does the same with it: a malformed block ends the
// entry, an unknown session's block is passed over, a number that was applied is not applied again,
// and behind a gap nothing is.
#include <algorithm>
#include <string_view>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/changes/view_copies.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/data/index_definitions.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/name_limits.h"
#include "coterie/server/state/data/quotas.h"
#include "coterie/server/state/data/revision_skip.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/eviction.h"
#include "coterie/server/state/execution/observer.h"
#include "coterie/server/state/group_executor.h"
#include "coterie/server/state/keyspace/value_sweep.h"
#include "coterie/server/state/lost_values.h"
#include "coterie/server/state/salvage.h"
#include "coterie/server/state/scripting/script_speculation.h"
#include "coterie/server/state/sharding/after_loss.h"
#include "coterie/server/state/sharding/expiry_sweep.h"
#include "coterie/server/state/sharding/name_operations.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/sharding/speculation_copies.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/time_reset.h"

namespace coterie::state {

namespace {

constexpr uint64_t once_expired_per_entry_max = 16;
constexpr uint64_t changes_counted_max = 32'768;  // of one entry, for keep_up_with_expiry()

Salvage* salvage_of(const StateData& state) {
  return state.stored_values != nullptr ? state.stored_values->salvage : nullptr;
}

class Application {
 public:
  Application(const State& whole, StateData& state, ApplyEffects& effects,
              const State::BeforeRequest& before, const Entry& entry)
      : whole_(whole),
        state_(state),
        effects_(effects),
        before_(before),
        stamp_ms_(entry.stamp_ms),
        listed_hashes_(ExpiringHashList::of(state, entry)),
        salvage_(salvage_of(state)),
        counts_steps_(salvage_ != nullptr ? salvage_->counts_steps()
                                          : state.has(Feature::lone_lost_values)),
        may_build_indexes_(may_build_indexes(state, entry)),
        executor_(state, effects) {}

  EntrySteps& entry_steps() { return executor_.entry_steps(); }
  // That is running, apart from the calls of scripts.
  uint64_t step() const {
    if (!counts_steps_) return UINT64_MAX;
    return group_.inner_step() != 0 ? group_.inner_step() : step_;
  }

  void run(const Entry& entry, std::vector<uint64_t> stopped_steps) {
    if (salvage_ != nullptr) salvage_->begin_entry(state_);
    entry_steps().stop_at(std::move(stopped_steps));
    time_moved();
    reclaim_some();
    if (entry.kind != EntryKind::commands) return;
    const Payload body = entry.body();
    const Revision before = state_.revision;
    if (!each_section(body.view(), [&](const SectionView& one) { block(one); })) {
      COTERIE_COVERAGE_MARK("apply: a malformed block");
    }
    keep_up_with_expiry(state_.revision.value - before.value);
  }

 private:
  // False: the entry stops it (lost_values.h).
  bool begin_step() {
    if (!counts_steps_) return true;
    step_ = entry_steps().count() + 1;
    return !entry_steps().stops_next();
  }

  void time_moved() {
    const bool builds_indexes = begin_step() && may_build_indexes_;
    expires_ = begin_step();
    const bool keeps_names = state_.shard != nullptr && state_.shard->keeps_names;
    // First, because no snapshot holds this number, and every check of memory depends on it.
    if (keeps_names && state_.shard->map == nullptr)
      state_.groups_with_names = std::max<uint64_t>(state_.shard->data_groups, 1);
    if (state_.shard != nullptr && disown_lapsed_import(state_))
      ++shard_for_write(state_).catalog_version;
    if (state_.views != nullptr) remove_expired_views(state_);
    while (const auto id = state_.waiters.due(state_.now_ms)) time_out(*id);
    if (expires_)
      remove_expired(Limits::expired_removed_per_entry_max,
                     Limits::expired_fields_removed_per_entry_max);
    if (keeps_names) state_.once.follow_time(state_.steady_ms());
    state_.once.expire(state_.steady_ms(), once_expired_per_entry_max);
    if (!state_.once.retired().empty())
      state_.once.shrink(state_.applied.value, state_.steady_ms(), once_retention(state_));
    if (state_.fences.size() > 0)
      state_.fences.shrink(state_.applied.value, fence_table_bytes(state_));
    if (state_.quotas != nullptr && is_counting(state_.keyspace)) state_.keyspace.count_for_meter();
    step_ = EntrySteps::indexing_step;
    if (builds_indexes && is_indexing(state_)) continue_indexing(state_, build_rules(state_));
    step_ = EntrySteps::expiry_step;
    if (expires_ && state_.feeds != nullptr) trim_feeds(state_);
    executor_.serve_waiters();
  }

  void time_out(uint64_t id) {
    if (expires_ || !waits_to_claim(*state_.waiters.find(id))) return executor_.time_out(id);
    executor_.answer(Waiter(*state_.waiters.find(id)), reply_error(unreadable_value_error));
  }

  // An entry of many changes may have set many deadlines. With a fixed number of removals for each
  // entry, expired keys would pile up for as long as clients keep the log busy.
  void keep_up_with_expiry(uint64_t changes) {
    const uint64_t most = 2 * std::min(changes, changes_counted_max);
    if (!expires_ || state_.predates(Old::faster_expiry) ||
        most <= Limits::expired_removed_per_entry_max)
      return;
    step_ = EntrySteps::expiry_step;
    if (state_.activity != nullptr) state_.activity->origin = {};
    remove_expired(most, most);
    executor_.serve_waiters();
  }

  void block(const SectionView& block) {
    const SectionHeader header = block.header();
    if (!header.session) {
      block.each([this](uint64_t, const CommandView& command) { without_session(command); });
      executor_.serve_waiters();
      return;
    }
    session_id_ = header.session;
    session_ = state_.sessions.find(header.session);
    if (session_ == nullptr) {
      COTERIE_COVERAGE_MARK("apply: a block of a session that is not open");
      return;
    }
    session_->heard_ms = state_.now_ms;
    session_->acknowledge(header.acknowledged);
    stopped_ = false;
    window_bytes_ = session_window_bytes(state_);
    CommandView group[State::prefetch_commands_max];
    size_t count = 0;
    block.each([&](uint64_t number, const CommandView& command) {
      group[count++] = command;
      if (count < std::size(group) && number + 1 < header.first_number + header.count) return;
      requests(number + 1 - count, {group, count});
      count = 0;
    });
    if (state_.observer != nullptr) state_.observer->clear_origin();
  }

  void remove_expired(uint64_t keys_max, uint64_t fields_max) {
    if (import_holds_expiry(state_)) return;
    // A key may enter an index when it loses a field of the wrong type.
    const IndexCharge charge(state_, state_.keyspace, IndexCharge::Excess::deferred);
    const int64_t until_ms = removal_time_ms(state_);
    state_.keyspace.remove_expired(until_ms, keys_max, [this](uint8_t db, std::string_view key) {
      announce(db, key, Keyspace::Loss::expired_key);
    });
    uint64_t fields_before = 0;
    const auto on_loss = [&](uint8_t db, std::string_view key, Keyspace::Loss loss) {
      if (loss != Keyspace::Loss::expired_key && state_.activity != nullptr)
        state_.activity->counters.expired_fields += fields_before - stored_fields(db, key);
      announce(db, key, loss);
      make_room_between_keys(state_.stored_values.get(), &state_.keyspace);
    };
    const auto before_loss = [&](uint8_t db, std::string_view key) {
      fields_before = stored_fields(db, key);
      if (ChangeJournal* journal = executor_.journal()) journal->before_change(db, KeyPlace(key));
    };
    if (listed_hashes_) {
      return listed_hashes_->visit_due(state_, until_ms, [&](uint8_t db, const Record& hash) {
        // The leader has not read a hash that ends by now.
        if (fields_max == 0 || hash.expired(until_ms) != hash.expired(state_.now_ms)) return;
        const Bytes key(hash.key());
        before_loss(db, key.view());
        on_loss(db, key.view(),
                state_.keyspace.remove_due(db, key.view(), until_ms, fields_max, state_.revision));
      });
    }
    state_.keyspace.remove_expired_fields(until_ms, fields_max, state_.revision, on_loss,
                                          before_loss);
    if (until_ms < state_.now_ms) sweep_expired(state_, keys_max, on_loss, before_loss);
  }

  uint64_t stored_fields(uint8_t db, std::string_view key) const {
    const Record* hash = state_.keyspace.find(db, KeyPlace(key), INT64_MIN);
    return hash == nullptr ? 0 : hash->value.elements();
  }

  void announce(uint8_t db, std::string_view key, Keyspace::Loss loss) {
    if (executor_.journal() != nullptr)
      executor_.journal()->note_loss(db, key,
                                     loss == Keyspace::Loss::expired_key ? "expired" : "hexpired");
    if (loss == Keyspace::Loss::expired_key)
      return announce_change(state_, effects_, EventClass::expired, "expired", db, key);
    announce_change(state_, effects_, EventClass::hash, "hexpired", db, key);
    if (loss == Keyspace::Loss::all_fields)
      announce_change(state_, effects_, EventClass::generic, "del", db, key);
  }

  void requests(uint64_t first_number, std::span<const CommandView> commands) {
    if (!stopped_) whole_.prefetch(commands);
    for (size_t i = 0; i < commands.size() && !stopped_; ++i)
      request(first_number + i, commands[i]);
  }

  void request(uint64_t number, const CommandView& command) {
    if (number <= session_->last_applied) {
      COTERIE_COVERAGE_MARK("apply: a request that was applied before");
      return;
    }
    if (number != session_->last_applied + 1) {
      COTERIE_COVERAGE_MARK("apply: a gap in a session's numbers");
      stopped_ = true;
      return;
    }
    if (session_->window_is_full(window_bytes_, state_.feature_level)) {
      COTERIE_COVERAGE_MARK("apply: a session's window is full");
      if (salvage_ != nullptr) salvage_->note_doubt("later requests may have been put off");
      stopped_ = true;
      return;
    }
    // The leader proposes it again. In a sharded group that is up to the router, since the next
    // request of this session may be the one that unlocks the keys to evict.
    if (state_.shard == nullptr && awaits_eviction(state_)) {
      stopped_ = true;
      return;
    }
    if (before_ && effects_.wants_replies_of(session_id_)) before_(number);
    if (state_.activity != nullptr) state_.activity->origin = {session_id_, number};
    if (Observer* observer = state_.observer) {
      observer->set_origin(
          {session_->node, number, session_id_ == observer->own_session, command.caller().user});
    }
    if (effects_.current_command != nullptr) *effects_.current_command = command.command();
    executor_.set_sender(session_id_);
    Reply outcome = begin_step() ? group_.execute(session_id_, number, command)
                                 : reply_error(unreadable_value_error);
    if (executor_.script_terms().is_set_aside()) [[unlikely]]
      return set_aside(number, command);
    const Reply& reply = session_->applied(std::move(outcome));
    if (!reply.empty() && effects_.wants_replies_of(session_id_))
      effects_.replies.push_back({session_id_, number, reply});
    executor_.serve_waiters();
    executor_.set_sender({});
    if (salvage_ != nullptr) salvage_->after_request(state_, command);
  }

  void set_aside(uint64_t number, const CommandView& command) {
    const ScriptTally& tally = executor_.script_terms().of_last_request();
    effects_.set_aside.push_back(
        {session_id_, number, Payload::copy_of(command.bytes()), tally.begun, tally.function_call});
    executor_.script_terms().end_set_aside();
    executor_.set_sender({});
    stopped_ = true;
  }

  void take_ending(const CommandView& command) {
    const std::optional<ScriptEnding> ending = ScriptEnding::decode(command);
    if (!ending || state_.predates(Old::script_kills)) return;
    executor_.script_terms().impose(*ending);
    effects_.ending_for = ending->session;
  }

  void without_session(const CommandView& command) {
    switch (command.command()) {
      case number::open_session:
        return open(command);
      case number::close_session:
        return close(command);
      case number::evict:
      case number::out_of_memory:
        if (begin_step()) apply_eviction(state_, command, effects_, executor_.journal());
        return;
      case number::memory_ceiling:
        return set_ceiling(command);
      case number::tiering:
        if (!state_.predates(Old::tiering) && command.argc() == 1)
          state_.settings.tiering = command.arg(0) == "1";
        return;
      case limit_rewrites_number:
        return executor_.rewrites().limit_by(state_, command);
      case stop_calls_number:  // these two are read before time moves
      case expire_hashes_number:
        return;
      case skip_revisions_number:
        return skip_revisions(command);
      case control_recovered_number:
        return note_control_recovered(state_, command);
      case script_ending_number:
        return take_ending(command);
      case note_time_ahead_number:
        return note_time_ahead(state_, command);
      case reset_time_number:
        return reset_time(state_, command, stamp_ms_);
      default:
        COTERIE_COVERAGE_MARK("apply: a command that needs a session has none");
    }
  }

  void skip_revisions(const CommandView& command) {
    if (state_.predates(Old::revision_skips)) return;
    const Revision before = state_.revision;
    apply_revision_skip(command, state_.revision);
    excuse_revisions_to_import(state_, before);
    begin_feed_epochs(state_);
  }

  void set_ceiling(const CommandView& command) {
    uint64_t bytes = 0;
    if (!state_.predates(Old::memory_limits) && command.argc() == 1 &&
        parse_unsigned(command.arg(0), bytes) && bytes <= INT64_MAX) {
      state_.settings.memory_ceiling = bytes;
      state_.settings.ceiling_is_nominal = false;
    }
  }

  void open(const CommandView& command) {
    uint64_t node = 0, nonce = 0;
    ReplicaId replica;
    if (command.argc() != 3 || !parse_unsigned(command.arg(0), node) ||
        command.arg(1).size() != 32 ||
        !parse_unsigned(command.arg(1).substr(0, 16), replica.high, 16) ||
        !parse_unsigned(command.arg(1).substr(16), replica.low, 16) ||
        !parse_unsigned(command.arg(2), nonce)) {
      COTERIE_COVERAGE_MARK("apply: a malformed open_session");
      return;
    }
    const auto opened =
        state_.sessions.open(NodeId(node), replica, nonce, state_.applied, state_.now_ms);
    if (opened.closed) session_closed(*opened.closed);
    if (opened.id) effects_.opened.push_back({opened.id, NodeId(node), replica, nonce});
  }

  void close(const CommandView& command) {
    uint64_t id = 0;
    if (command.argc() != 1 || !parse_unsigned(command.arg(0), id)) {
      COTERIE_COVERAGE_MARK("apply: a malformed close_session");
      return;
    }
    if (state_.sessions.close(SessionId(id))) session_closed(SessionId(id));
  }

  void session_closed(SessionId id) {
    for (uint64_t waiter : state_.waiters.of_session(id)) executor_.remove_waiter(waiter);
    state_.subscribers.drop(id);
    effects_.closed.push_back(id);
  }

  const State& whole_;
  StateData& state_;
  ApplyEffects& effects_;
  const State::BeforeRequest& before_;
  const int64_t stamp_ms_;
  const std::optional<ExpiringHashList> listed_hashes_;
  Salvage* const salvage_;  // null: the entry is applied as it is
  const bool counts_steps_, may_build_indexes_;
  bool expires_ = true;
  uint64_t step_ = 0;
  Executor executor_;
  GroupExecutor group_{state_, executor_};
  SessionId session_id_;
  Session* session_ = nullptr;
  uint64_t window_bytes_ = 0;
  bool stopped_ = false;
};

// No group of a sharded cluster knows the credit of all, so there it lasts until the operator ends it.
void convert_remains(StateData& state) {
  state.fences.forget_names(UINT64_MAX);  // later entries shrink the table to its share
  if (state.settings.memory_credit == 0 || state.shard != nullptr) return;
  int64_t& maxmemory = state.settings.maxmemory;
  if (maxmemory > 0)
    maxmemory += std::min(static_cast<int64_t>(credit_bytes(state)), INT64_MAX - maxmemory);
  raise_quotas_by_credit(state);
  state.settings.memory_credit = 0;
}

// Whatever a level brings begins with its first entry. What it keeps of the past begins empty.
void raise_level(StateData& state, uint16_t level) {
  if (level <= state.feature_level) return;
  if (state.predates(Old::creations)) state.creations.begin(state.revision);
  if (state.shard != nullptr && !state.has(Feature::exact_watches) &&
      level_has(level, Feature::exact_watches))
    state.creations.adopt({state.shard->slots_arrived});
  if (state.predates(Old::true_estimate) && !predates(level, Old::true_estimate)) {
    grant_memory_credit(state);
    state.settings.ceiling_is_nominal = state.settings.memory_ceiling > 0;
  }
  // Programs that already use the cluster keep what their documents and libraries do.
  const int64_t deleted_empty = state.settings.json_delete_empty;
  state.settings.raise_to(level);
  const bool had_charged_indexing = state.has(Feature::charged_indexing);
  if (!state.predates(Old::json)) state.settings.json_delete_empty = deleted_empty;
  if (!state.has(Feature::stateless_libraries) && level_has(level, Feature::stateless_libraries))
    state.settings.functions_forget_state = state.libraries.size() > 0 ? 1 : 0;
  const bool converts =
      !state.has(Feature::converted_remains) && level_has(level, Feature::converted_remains);
  state.feature_level = level;
  if (converts) convert_remains(state);
  if (!had_charged_indexing && state.has(Feature::charged_indexing)) defer_outgrown_indexes(state);
  if (state.shard != nullptr && !state.predates(Old::memory_by_need)) share_maxmemory(state);
  if (state.shard != nullptr) trim_outboxes(state);
}

// A full table takes over a megabyte, and each group has one. The numbers are format.
void trim_creations(StateData& state) {
  constexpr uint64_t bucket_bytes = 144, buckets_least = RecentCreations::count_max * 3 / 2;
  const uint64_t buckets = state.creations.buckets();
  if (buckets <= buckets_least || !state.has(Feature::bounded_outboxes) ||
      buckets * bucket_bytes <= 2 * working_bytes_of_group(state))
    return;
  Creations newest;
  newest.adopt(state.creations.recent());
  for (uint8_t db = 0; db < databases; ++db) newest.note_swap(db, state.creations.last_swap(db));
  state.creations = std::move(newest);
}

void advance_to(StateData& state, const Entry& entry) {
  state.applied = entry.index;
  state.applied_term = entry.term;
  state.now_ms = std::max(state.now_ms, entry.stamp_ms);
  raise_level(state, entry.feature_level);
}

}  // namespace

void State::apply(const Entry& entry, ApplyEffects& out) { apply(entry, out, {}); }

void State::apply(const Entry& entry, ApplyEffects& out, const BeforeRequest& before_request) {
  COTERIE_ASSERT(!impl_->keys_dropped);
  COTERIE_ASSERT(entry.index == impl_->applied.next() || !impl_->applied);
  const int64_t before_ms = impl_->now_ms;
  const Revision revision_before = impl_->revision;
  advance_to(*impl_, entry);
  if (impl_->activity != nullptr) {
    impl_->activity->now_ms = impl_->now_ms;
    impl_->activity->origin = {};
  }
  const std::shared_ptr<ViewCopies>& copies = impl_->view_copies;
  if (copies != nullptr && !copies->empty()) watch_for_views(*impl_);
  const size_t published_before = out.published.size();
  const Salvage* salvage = salvage_of(*impl_);
  Application(*this, *impl_, out, before_request, entry)
      .run(entry,
           salvage != nullptr ? salvage->stopped_steps() : EntrySteps::listed_in(*impl_, entry));
  if (impl_->shard != nullptr && out.published.size() > published_before) note_published(*impl_);
  if (impl_->shard != nullptr) trim_creations(*impl_);
  note_time_passed(*impl_, before_ms, revision_before);
  if (copies != nullptr && copies->is_watching()) copies->settle();
  if (speculation_copies_ != nullptr) speculation_copies_->drop_ended(*impl_);
}

uint64_t State::first_step_meeting_lost_value(const Entry& entry,
                                              const std::vector<uint64_t>& stopped) const {
  StateData copy = unobserved_copy(*impl_);
  advance_to(copy, entry);
  ApplyEffects effects;
  const BeforeRequest nothing;
  Application application(*this, copy, effects, nothing, entry);
  const bool is_complete =
      completes_without_loss(impl_->stored_values, [&] { application.run(entry, stopped); });
  if (const uint64_t call = application.entry_steps().first_broken_off()) return call;
  return is_complete ? 0 : application.step();
}

// A step that is broken off leaves the copy in disorder, so each try begins anew.
std::vector<uint64_t> State::steps_meeting_lost_values(const Entry& entry) const {
  std::vector<uint64_t> stopped;
  if (is_indexing_held_up(*impl_)) stopped.push_back(EntrySteps::indexing_step);
  while (true) {
    const uint64_t step = first_step_meeting_lost_value(entry, stopped);
    if (step == 0 || step == UINT64_MAX || std::ranges::binary_search(stopped, step))
      return stopped;
    // Without this step, the later ones may have other numbers.
    std::erase_if(stopped, [&](uint64_t other) { return other > step; });
    stopped.push_back(step);
  }
}

}  // namespace coterie::state
