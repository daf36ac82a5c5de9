// See executor.h: requests that wait (requests/waiters.h), and the reservations that are made for them (element_reservations.h).
#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/state/access.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/commands/changes/feed_access.h"
#include "coterie/server/state/commands/stream_claims.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/data/group_budget.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/element_reservations.h"
#include "coterie/server/state/execution/observer.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/format/cancellation.h"
#include "coterie/server/state/sharding/admission.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::state {

namespace {

constexpr uint64_t late_reply_bytes_least = 1'024;

// The keys of a blocking command, each once: a waiter stands once in the line of a key.
std::vector<Bytes> distinct_keys(const std::vector<std::string_view>& keys) {
  std::vector<std::string_view> sorted(keys);
  std::sort(sorted.begin(), sorted.end());
  sorted.erase(std::unique(sorted.begin(), sorted.end()), sorted.end());
  return {sorted.begin(), sorted.end()};
}

Payload with_args(const CommandView& command, const std::vector<std::string>& args) {
  PayloadBuilder out;
  encode_command(out, command.command(), command.db(),
                 std::vector<std::string_view>(args.begin(), args.end()), command.caller());
  return out.take();
}

// The number that a cancellation or an acceptance names.
std::optional<uint64_t> named_request(std::span<const std::string_view> args) {
  const auto number = args.size() == 1 ? parse_integer(args[0]) : std::nullopt;
  return number && *number >= 0 ? std::optional(static_cast<uint64_t>(*number)) : std::nullopt;
}

Reply reply_of_timeout() {
  ReplyBuilder reply(8);
  reply.null_array();
  return reply.take();
}

// One write can wake thousands of readers, and the state keeps a reply for each of them.
uint64_t late_reply_bytes_max(const StateData& state, SessionId session) {
  const uint64_t most = working_bytes(state);
  if (state.predates(Old::memory_limits)) return most;
  const uint64_t kept = state.sessions.find(session)->kept_bytes;
  const uint64_t beyond_window = kept - std::min(kept, session_window_bytes(state));
  return std::max(most - std::min(most, beyond_window), late_reply_bytes_least);
}

// That bound holds in each group, and the reader's node may be gone. A reader has changed nothing, so what
// exceeds the group's part is left to the node to ask for again. None: the waiter cannot be sent back.
std::optional<uint64_t> reader_reply_bytes_max(const StateData& state, SessionId session,
                                               const CommandDefinition& command) {
  if (state.shard == nullptr || !command.has(flag_readonly) ||
      !state.has(Feature::bounded_outboxes))
    return std::nullopt;
  const uint64_t kept = state.sessions.find(session)->late_bytes;
  return std::max(bytes_above(working_bytes_of_group(state), kept), late_reply_bytes_least);
}

bool is_refused_for_size(const ReplyBuilder& reply) {
  return reply.too_large() || (has_failed(reply.view()) &&
                               reply.view().contains(reply_refused_error(reply.bytes_max())));
}

// It makes the waiter's node send the request again.
Reply reply_of_interruption(const Waiter& waiter) {
  RoutedOutcome outcome{.refusal = Refusal::interrupted, .command = waiter.command};
  // The deadline of a consumer that claims idle entries is that of its next look.
  if (!waits_to_claim(waiter)) outcome.deadline_ms = waiter.deadline_ms;
  return encode_answer(outcome);
}

}  // namespace

bool waits_to_claim(const Waiter& waiter) {
  if (!waiter.needs_streams) return false;
  std::vector<std::string_view> args;
  const auto command = CommandView::check(waiter.command.view());
  if (command_by_number(command->command())->has(trait_of_feeds)) return false;
  command->args(args);
  return streams::waits_to_claim(args);
}

void Executor::wait(SessionId session, uint64_t number, const CommandView& command,
                    const Execution::BlockingRequest& request) {
  Waiter waiter;
  waiter.session = session;
  waiter.number = number;
  waiter.deadline_ms = request.deadline_ms;
  waiter.command =
      request.args.empty() ? Payload::copy_of(command.bytes()) : with_args(command, request.args);
  waiter.keys = distinct_keys(request.keys);
  waiter.db = command.db();
  waiter.needs_streams = (known(command.command())->flags & flag_needs_streams) != 0;
  state_.waiters.add(std::move(waiter));
}

void Executor::answer(const Waiter& waiter, Reply reply) {
  deliver(waiter, std::move(reply));
  remove_waiter(waiter.id);
}

void Executor::remove_waiter(uint64_t waiter_id) {
  const Waiter& waiter = *state_.waiters.find(waiter_id);
  if (waiter.reservation) pushed_.emplace_back(waiter.db, waiter.reservation->key);
  state_.waiters.remove(waiter_id);
}

void Executor::deliver(const Waiter& waiter, Reply reply) {
  Session* session = state_.sessions.find(waiter.session);
  COTERIE_ASSERT(session != nullptr);  // a session takes its waiters with it
  session->answered(waiter.number, reply);
  tell_node(waiter, std::move(reply));
}

void Executor::tell_node(const Waiter& waiter, Reply reply) {
  effects_.unblocked.push_back(state_.sessions.find(waiter.session)->node);
  if (effects_.wants_replies_of(waiter.session))
    effects_.replies.push_back({waiter.session, waiter.number, std::move(reply)});
}

void Executor::time_out(uint64_t waiter_id) {
  const Waiter waiter = *state_.waiters.find(waiter_id);
  if (waiter.reservation) {
    COTERIE_COVERAGE_MARK("waiter: an offer lapses");
    state_.waiters.set_reservation(
        waiter_id, ElementReservation{waiter.reservation->key, waiter.reservation->group});
    pushed_.emplace_back(waiter.db, waiter.reservation->key);
    return;
  }
  // It must not be told that there was nothing while its keys hold reserved elements.
  if (!state_.predates(Old::element_reservations)) {
    if (const auto supply = supply_for(state_, waiter, waiter.keys))
      return reserve_element(waiter, *supply);
  }
  if (waits_to_claim(waiter)) {
    ask_again(waiter, "");
    const Waiter* still = state_.waiters.find(waiter_id);
    if (still == nullptr || still->deadline_ms > state_.now_ms) return;
  }
  answer(waiter, reply_of_timeout());
}

void Executor::reserve_element(const Waiter& waiter, const Supply& supply) {
  const bool is_silent = state_.waiters.has_lapsed_reservation(waiter.session);
  const int64_t until_ms =
      is_silent ? ElementReservation::lapsed : state_.now_ms + reservation_holds_ms;
  state_.waiters.set_reservation(waiter.id, ElementReservation{supply.key, supply.group, until_ms});
  tell_node(waiter, Payload::copy_of(reservation_notice));
}

void Executor::accept_reservation(SessionId session, std::span<const std::string_view> args,
                                  ReplyBuilder& reply) {
  const auto number = named_request(args);
  if (!number) return reply.error("ERR malformed acceptance of an offer");
  const auto id = state_.waiters.of_request(session, *number);
  const Waiter* waiter = id ? state_.waiters.find(*id) : nullptr;
  if (waiter == nullptr || !waiter->reservation) return reply.integer(0);
  accepted_ = waiter->id;
  pushed_.emplace_back(waiter->db, waiter->reservation->key);
  reply.integer(1);
}

// What was reserved may be gone, and its other keys may have been filled while it stood in no line.
void Executor::serve_accepted(uint64_t waiter_id) {
  const Bytes offered = state_.waiters.find(waiter_id)->reservation->key;
  state_.waiters.set_reservation(waiter_id, std::nullopt);
  const Waiter waiter = *state_.waiters.find(waiter_id);
  const auto still_waits_after = [&](const Bytes& key) {
    if (!is_intercepted(waiter, key.view())) run_waiter(waiter, key.view());
    return state_.waiters.find(waiter_id) != nullptr;
  };
  if (!still_waits_after(offered)) return;
  COTERIE_COVERAGE_MARK("waiter: what was offered is gone");
  if (!waiter.needs_streams && !std::ranges::all_of(waiter.keys, still_waits_after)) return;
  if (state_.waiters.find(waiter_id)->deadline_ms <= state_.now_ms)
    answer(waiter, reply_of_timeout());
}

// Waiters stay with the number of their database, so SWAPDB may have brought any of their keys.
void Executor::push_swapped_keys() {
  state_.waiters.visit(0, [&](const Waiter& waiter) {
    if (waiter.reservation || state_.creations.last_swap(waiter.db) <= swap_served_) return true;
    for (const Bytes& key : waiter.keys) {
      const bool first_in_line = state_.waiters.next(waiter.db, key.view(), 0)->id == waiter.id;
      if (first_in_line) pushed_.emplace_back(waiter.db, key);
    }
    return true;
  });
  swap_served_ = state_.creations.last_swap();
}

// Before any waiter is served, so that one whose user has lost its key takes nothing. A cluster that has
// begun to bar writers sends away those that would write.
void Executor::refuse_revoked_waiters() {
  std::vector<std::pair<Waiter, Reply>> refused;
  std::vector<std::string_view> args;
  state_.waiters.visit(0, [&](const Waiter& waiter) {
    const auto command = CommandView::trusted(waiter.command.view());
    command.args(args);
    if (Observer* observer = state_.observer) {
      observer->set_origin({state_.sessions.find(waiter.session)->node, waiter.number,
                            waiter.session == observer->own_session});
    }
    ReplyBuilder reply(0);
    const CommandDefinition& waiting = *command_by_number(command.command());
    if (bars_writers(state_) && waiting.kind == CommandClass::blocking && waiting.has(flag_write)) {
      refused.emplace_back(waiter, reply_error(barred_write_error(state_)));
    } else if (state_.users != nullptr &&
               refuse_command(state_, command.caller().user, waiting, waiter.db, args,
                              DeniedRequest::Context::toplevel, reply)) {
      refused.emplace_back(waiter, reply.take());
    }
    return true;
  });
  if (state_.observer != nullptr) state_.observer->clear_origin();
  for (auto& [waiter, reply] : refused) answer(waiter, std::move(reply));
}

void Executor::serve_concerned_waiters() {
  if (std::exchange(users_changed_, false) && (state_.users != nullptr || bars_writers(state_)))
    refuse_revoked_waiters();
  if (state_.creations.last_swap() > swap_served_) push_swapped_keys();
  if (accepted_ != 0) {
    if (state_.observer != nullptr) state_.observer->clear_origin();
    serve_accepted(std::exchange(accepted_, 0));
  }
  // Serving may push in turn, as a command that moves between lists does.
  for (size_t i = 0; i < pushed_.size(); ++i) {
    const auto [db, key] = pushed_[i];
    if (state_.observer != nullptr) state_.observer->clear_origin();
    serve_key(db, key.view());
  }
  pushed_.clear();
  if (!state_.keyspace.has_removed_streams()) return;
  for (const auto& removed : state_.keyspace.take_removed_streams()) serve_removed(removed);
}

void Executor::serve_removed(const Keyspace::RemovedStream& removed) {
  std::vector<Waiter> concerned;
  const auto consider = [&](const Waiter& waiter) {
    if (waiter.db == removed.db && waiter.needs_streams && !waiter.reservation)
      concerned.push_back(waiter);
    return true;
  };
  const std::string_view key = removed.key ? removed.key->view() : "";
  if (removed.key) {
    for (uint64_t id = 0; const Waiter* next = state_.waiters.next(removed.db, key, id);
         id = next->id) {
      consider(*next);
    }
  } else {
    state_.waiters.visit(0, consider);
  }
  for (Waiter& waiter : concerned) ask_again(std::move(waiter), key);
}

void Executor::serve_key(uint8_t db, std::string_view key) {
  const KeyPlace place(key);
  uint64_t last_asked = 0;
  awaiters_woken_ = 0;
  while (const Waiter* next = state_.waiters.next(db, key, last_asked)) {
    const Record* record = state_.keyspace.find(db, place, state_.now_ms);
    if (record == nullptr) return;
    const bool is_popped =
        record->value.is(ValueType::list) || record->value.is(ValueType::sorted_set);
    if (is_popped && record->value.elements() <= state_.waiters.reserved(db, key)) return;
    last_asked = next->id;
    ask_again(*next, key);
  }
}

bool Executor::interrupt_if_obstructed(const Waiter& waiter) {
  const auto request = CommandView::trusted(waiter.command.view());
  std::vector<std::string_view> args, keys;
  request.args(args);
  add_named_keys(*command_by_number(request.command()), args, keys);
  if (!obstacle_to_keys(state_, keys)) return false;
  answer(waiter, reply_of_interruption(waiter));
  return true;
}

bool Executor::is_intercepted(const Waiter& waiter, std::string_view key) {
  if (state_.shard == nullptr) return false;
  const auto request = CommandView::trusted(waiter.command.view());
  if (request.command() < number::routed) return interrupt_if_obstructed(waiter);
  const std::optional<Operation> operation = operation_of(request);
  const Await* await = operation ? std::get_if<Await>(&*operation) : nullptr;
  if (await == nullptr) return true;
  // No more are woken than can be served. Each one wakes the next when it unlocks the key.
  const Record* record = state_.keyspace.find(waiter.db, KeyPlace(key), state_.now_ms);
  if (record == nullptr ||
      (!record->value.is(ValueType::stream) && awaiters_woken_ >= record->value.elements()))
    return true;
  const std::vector<Guard> guards = *decode_guards(await->guards.view());
  if (std::ranges::all_of(
          guards, [&](const Guard& one) { return one.key != key || unchanged(state_, one); }))
    return true;
  ++awaiters_woken_;
  answer(waiter, reply_ok());
  return true;
}

void Executor::ask_again(Waiter waiter, std::string_view key) {
  if (is_intercepted(waiter, key)) return;
  if (!state_.predates(Old::element_reservations)) {
    // A consumer reads all its streams whenever it is asked.
    const Bytes pushed(key);
    const auto supply = supply_for(
        state_, waiter,
        waiter.needs_streams ? std::span<const Bytes>(waiter.keys) : std::span(&pushed, 1));
    if (supply && supply->reserved) return;
    if (supply && waiter.session != sender_) return reserve_element(waiter, *supply);
  }
  run_waiter(waiter, key);
}

void Executor::run_waiter(const Waiter& waiter, std::string_view key) {
  const auto command = CommandView::check(waiter.command.view());
  COTERIE_ASSERT(command.has_value());
  const CommandDefinition* definition = command_by_number(command->command());
  COTERIE_ASSERT(definition != nullptr);
  std::vector<std::string_view> args;
  command->args(args);
  // Its key may have become a feed since it began to wait.
  if (const Permission permission = check_feed_permission(
          command_table(), state_, command->caller().user, *definition, waiter.db, args);
      !permission.allowed())
    return answer(waiter, reply_error(permission_error(permission)));
  // In a group it is a step of its own, since the end of a transaction may be what serves it.
  const bool is_step = state_.shard != nullptr && state_.has(Feature::lone_lost_values);
  if (is_step && entry_steps_.stops_next())
    return answer(waiter, reply_error(unreadable_value_error));
  const auto reader_bytes_max = reader_reply_bytes_max(state_, waiter.session, *definition);
  ReplyBuilder reply(64, reader_bytes_max.value_or(late_reply_bytes_max(state_, waiter.session)));
  if (state_.activity != nullptr) state_.activity->origin = {waiter.session, waiter.number};
  Execution::Context serving = context(*definition);
  serving.serving_key = key;
  Execution execution(serving, *definition, waiter.db, args, reply);
  const auto run = [&] { run_write(execution), feeds_.end_transaction(); };
  if (!is_step || state_.stored_values == nullptr || !state_.stored_values->trap.is_set()) {
    run();
  } else if (!entry_steps_.completes(state_.stored_values, run)) {
    state_.stored_values->trap.spring();
  }
  if (execution.would_block()) {
    COTERIE_COVERAGE_MARK("waiter: pushed to, and nothing for it");
    if (waits_to_claim(waiter))
      state_.waiters.set_deadline(waiter.id, streams::next_claim_ms(execution));
    return;
  }
  if (reader_bytes_max && is_refused_for_size(reply))
    return answer(waiter, reply_of_interruption(waiter));
  const bool own = state_.observer != nullptr && state_.observer->own_session == waiter.session;
  if (own && has_failed(reply.view())) state_.observer->failed_late(*definition);
  answer(waiter, reply.take());
}

void Executor::cancel(SessionId session, uint8_t db, std::span<const std::string_view> args,
                      ReplyBuilder& reply) {
  const auto number = named_request(args);
  if (!number) return reply.error("ERR malformed cancellation");
  // The next requests may cancel further waiters of the node, so this one vouches for none.
  sender_ = {};
  const auto id = state_.waiters.of_request(session, *number);
  if (id) {
    const Waiter waiter = *state_.waiters.find(*id);
    answer(waiter, reply_error("UNBLOCKED the request was cancelled"));
  }
  if (db != db_of_unblocking || state_.predates(Old::unblocking))
    state_.sessions.find(session)->drop_late(*number);
  reply.integer(id ? 1 : 0);
}

}  // namespace coterie::state
