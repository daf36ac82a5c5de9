// See pipeline.h.
#include "coterie/server/connection/clients/pipeline.h"

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/connection/clients/audit.h"
#include "coterie/server/connection/clients/loading.h"
#include "coterie/server/connection/primaries/primaries.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::server {

using state::CommandDefinition;

namespace {

RequestKind request_kind_of(const PendingReply& reply) {
  if (reply.blocking) return RequestKind::blocking;
  if (reply.route == Route::none) return RequestKind::other;
  const bool reads = reply.route == Route::read || reply.timed->has(state::flag_readonly);
  return reads ? RequestKind::read : RequestKind::write;
}

node::Asker asker_of(const Primaries& primaries, const ClientInfo& client) {
  // An import replaces and compares the keys of all groups, at whichever port.
  if (client.reads_import) [[unlikely]]
    return {client.id, false, false, {}, &client.bounded_reads};
  std::span<const GroupId> shown;
  if (client.only_groups != nullptr) shown = *client.only_groups;
  return {client.id, client.direct || !shown.empty(), client.has_order_per_group(),
          client.direct ? primaries.groups_here() : shown, &client.bounded_reads};
}

}  // namespace

// Returns the sequence number of the reply.
uint64_t Pipeline::owe_reply(Words args) {
  size_t bytes = 0;
  for (std::string_view word : args) bytes += word.size() + sizeof(uint32_t);
  const uint64_t sequence = replies_.push(bytes, owner_.info().protocol, owner_.info().silent());
  PendingReply& reply = replies_.at(sequence);
  reply.timed = std::exchange(timed_, nullptr);
  reply.asked_at = input_at_;
  return sequence;
}

void Pipeline::end_timing_at_once(bool done) {
  if (done) shared_.measurements.response_times.add(*timed_, RequestKind::other, input_at_);
  timed_ = nullptr;
}

void Pipeline::expect(uint64_t sequence, node::Ticket ticket, Route route) {
  replies_.sent(sequence, ticket, route);
  shared_.requests.expect(ticket, client_, sequence, owner_.info().no_touch);
}

void Pipeline::decide_reads(Route route) {
  auto& [reads, words] = shared_.requests.undecided_reads();
  if (reads.empty()) return;
  Words rest = words;
  const node::Asker asker = asker_of(shared_.primaries, owner_.info());
  for (const UndecidedReads::Read& read : reads) {
    const Words args = rest.first(read.words_count);
    rest = rest.subspan(read.words_count);
    const node::Ticket ticket =
        route == Route::log
            ? shared_.context.gateway().write(asker, *read.command, read.db, args, read.caller)
            : shared_.context.gateway().read(asker, *read.command, read.db, args, read.stale,
                                             read.caller);
    expect(read.sequence, ticket, route);
  }
  reads.clear();
  words.clear();
  constexpr size_t words_kept = 4'096;  // a read of a million keys must not leave its room behind
  if (words.capacity() > words_kept) words.shrink_to_fit();
}

void Pipeline::answer(Reply reply) {
  if (Audit* audit = shared_.context.settings().audit) [[unlikely]]
    audit->answered(client_, replies_.end_sequence(), reply.view(), false);
  if (is_error(reply)) shared_.measurements.count_error(reply.view().substr(1));
  if (waiting()) return replies_.answered(owe_reply(), std::move(reply));
  if (!owner_.info().silent() && !owner_.closed()) outbox_.push(reply, owner_.info().protocol);
}

void Pipeline::defer_read(const CommandDefinition& command, Words args) {
  auto& [reads, words] = shared_.requests.undecided_reads();
  const ClientInfo& info = owner_.info();
  reads.emplace_back() = {&command,    info.db,         info.stale_reads,
                          args.size(), owe_reply(args), shared_.known_users.caller(info)};
  for (const std::string_view& word : args) words.emplace_back(word.data(), word.size());
}

void Pipeline::block_in_log(const CommandDefinition& command, Words args) {
  if (owner_.input_ended()) return owner_.close_after_replies();  // it would be withdrawn at once
  ask_log(command, owner_.info().db, args);
  barrier_ = blocking_ = replies_.at(replies_.end_sequence() - 1).blocking = true;
}

void Pipeline::ask_log(const CommandDefinition& command, uint8_t db, Words args,
                       std::unique_ptr<ReplyPlan> plan) {
  COTERIE_ASSERT(replies_.reads_under_way() == 0);
  decide_reads(Route::log);
  if (plan != nullptr) owner_.begin_plan(replies_.end_sequence(), *plan);
  const uint64_t sequence = owe_reply(args);
  largest_write_bytes_ = std::max<uint64_t>(largest_write_bytes_, replies_.back().request_bytes);
  if (plan != nullptr) replies_.at(sequence).plan = std::move(plan);
  const state::Caller caller = shared_.known_users.caller(owner_.info());
  const node::Asker asker = asker_of(shared_.primaries, owner_.info());
  expect(sequence, shared_.context.gateway().write(asker, command, db, args, caller), Route::log);
}

// A sharded node has no keys here, and needs no guess: its router hands writes back too.
ReplyForecast::Guess Pipeline::guess_reply(const CommandDefinition& read, uint8_t db,
                                           Words args) const {
  const auto bytes = shared_.context.gateway().estimate_reply(read, db, args, largest_write_bytes_);
  return bytes ? shared_.requests.forecast().guess(read.number, *bytes) : ReplyForecast::Guess();
}

bool Pipeline::read_through_log(const CommandDefinition& command, Words args,
                                uint64_t window_bytes) {
  if (!shared_.context.gateway().logs_reads()) {  // a guess would look each key up once more
    ask_log(command, owner_.info().db, args);
    return true;
  }
  const ReplyForecast::Guess guess = guess_reply(command, owner_.info().db, args);
  if (replies_.guessed_bytes() + guess.bytes > window_bytes) return false;
  ask_log(command, owner_.info().db, args);
  replies_.set_guess(replies_.end_sequence() - 1, guess);
  return true;
}

void Pipeline::keep_large_reads_apart(uint64_t window_bytes) {
  const auto& [reads, words] = shared_.requests.undecided_reads();
  Words rest = words;
  for (const UndecidedReads::Read& read : reads) {
    replies_.set_guess(read.sequence,
                       guess_reply(*read.command, read.db, rest.first(read.words_count)));
    rest = rest.subspan(read.words_count);
    if (replies_.guessed_bytes() > window_bytes) return decide_reads(Route::read);
  }
}

void Pipeline::recall() {
  uint64_t sequence = recalled_.empty() ? replies_.end_sequence() : recalled_.back().first;
  while (sequence-- > replies_.begin_sequence()) {
    PendingReply& reply = replies_.at(sequence);
    // With order per group, a command that has overtaken others belongs to another group.
    if (reply.ready && (reply.route == Route::none || owner_.info().has_order_per_group()))
      continue;
    if (reply.ready || reply.route == Route::none) return;
    const auto* exec = std::get_if<ExecPlan>(reply.plan.get());
    if (exec != nullptr && !exec->answer.empty()) return;  // it has been executed
    std::optional<node::Recalled> request = shared_.context.gateway().recall(reply.ticket);
    if (!request) return;
    shared_.requests.forget(std::exchange(reply.ticket, 0));
    replies_.set_guess(sequence, {});
    recalled_.emplace_back(sequence, *std::move(request));
  }
}

void Pipeline::ask_next_recalled() {
  const auto [sequence, request] = std::move(recalled_.back());
  recalled_.pop_back();
  if (recalled_.empty()) recalled_.shrink_to_fit();
  const auto view = state::CommandView::trusted(request.command.view());
  const CommandDefinition& command = *state::command_by_number(view.command());
  std::vector<std::string_view> args;
  view.args(args);
  const node::Asker asker = asker_of(shared_.primaries, owner_.info());
  node::Gateway& gateway = shared_.context.gateway();
  PendingReply& reply = replies_.at(sequence);
  reply.ticket = reply.route == Route::log
                     ? gateway.write(asker, command, view.db(), args, view.caller())
                     : gateway.read(asker, command, view.db(), args, request.stale, view.caller());
  shared_.requests.expect(reply.ticket, client_, sequence, owner_.info().no_touch);
}

void Pipeline::ask_read(const CommandDefinition& command, uint8_t db, Words args, bool stale,
                        std::unique_ptr<ReplyPlan> plan,
                        const std::shared_ptr<const node::ReadBounds>& bounds) {
  COTERIE_ASSERT(replies_.log_under_way() == 0);
  decide_reads(Route::read);
  if (plan != nullptr) owner_.begin_plan(replies_.end_sequence(), *plan);
  holds_stale_reads_ = holds_stale_reads_ || !stale;
  const uint64_t sequence = owe_reply(args);
  replies_.at(sequence).plan = std::move(plan);
  const state::Caller caller = shared_.known_users.caller(owner_.info());
  node::Asker asker = asker_of(shared_.primaries, owner_.info());
  if (bounds != nullptr) asker.bounds = &bounds;
  expect(sequence, shared_.context.gateway().read(asker, command, db, args, stale, caller),
         Route::read);
}

uint64_t Pipeline::answer_later(node::Ticket ticket, std::unique_ptr<ReplyPlan> plan) {
  const uint64_t sequence = owe_reply();
  replies_.at(sequence).plan = std::move(plan);
  if (ticket != 0) expect(sequence, ticket, Route::none);
  barrier_ = true;
  return sequence;
}

void Pipeline::block_on(node::Ticket ticket) {
  if (owner_.input_ended()) {
    owner_.close_after_replies();
    return shared_.context.gateway().cancel(ticket);
  }
  answer_later(ticket);
  blocking_ = replies_.at(replies_.end_sequence() - 1).blocking = true;
}

void Pipeline::answer_by(node::Ticket ticket, Words args) {
  expect(owe_reply(args), ticket, Route::none);
}

// The log decides: what was given to the command before the entry that ends it is its reply.
bool Pipeline::unblock(Reply reply, std::function<void(bool)> tell) {
  if (!blocking_) return false;
  PendingReply& waiting = replies_.at(replies_.end_sequence() - 1);
  if (waiting.ready || waiting.plan != nullptr ||
      !shared_.context.gateway().unblock(waiting.ticket))
    return false;
  // WAIT is given nothing, and ends with its count.
  const bool counts = waiting.route != Route::log;
  waiting.plan = std::make_unique<ReplyPlan>(
      FunctionPlan{[counts, reply = std::move(reply), tell = std::move(tell)](Reply answer) {
        const bool withdrawn = node::Response(answer).failure() == node::Failure::withdrawn;
        if (tell) tell(withdrawn || counts);
        return withdrawn || (counts && is_error(reply)) ? reply : answer;
      }});
  return true;
}

// See TransactionItem::of_group. False: none is left, and `answer` is that of the transaction.
bool Pipeline::ask_next_read_of_exec(uint64_t sequence, Reply& answer) {
  PendingReply& pending = replies_.at(sequence);
  auto* exec = std::get_if<ExecPlan>(pending.plan.get());
  if (exec == nullptr || (exec->answer.empty() && !state::array_elements(answer.view())))
    return false;
  (exec->answer.empty() ? exec->answer : exec->items[exec->reading++].of_group) = answer;
  while (exec->reading < exec->items.size() && exec->items[exec->reading].of_group.empty())
    ++exec->reading;
  answer = exec->answer;
  if (exec->reading == exec->items.size()) return false;
  const auto read = state::CommandView::trusted(exec->items[exec->reading].of_group.view());
  std::vector<std::string_view> args;
  read.args(args);
  pending.ticket = shared_.context.gateway().read(
      asker_of(shared_.primaries, owner_.info()), *state::command_by_number(read.command()),
      read.db(), args, false, shared_.known_users.caller(owner_.info()));
  shared_.requests.expect(pending.ticket, client_, sequence, false);
  return true;
}

bool Pipeline::is_kept_from_import(uint64_t sequence) {
  const PendingReply& pending = replies_.at(sequence);
  const state::CommandDefinition* command = pending.timed;
  if (command == nullptr || owner_.info().reads_import || !shows_data(*command)) return false;
  // A script in the log may have written before the import began.
  return pending.route == Route::read || command->has(state::flag_readonly);
}

bool Pipeline::take_answer(uint64_t sequence, node::Response&& reply) {
  PendingReply& pending = replies_.at(sequence);
  if (pending.plan != nullptr) {
    if (ask_next_read_of_exec(sequence, reply)) return false;
    const std::unique_ptr<ReplyPlan> plan = std::move(pending.plan);
    if (!owner_.end_plan(sequence, *plan, reply)) return false;
  }
  if (owner_.info().share != nullptr && reply.size() >= PipelineOwner::charged_bytes)
    owner_.charge_reply(reply.size());
  if (Audit* audit = shared_.context.settings().audit) [[unlikely]]
    audit->answered(client_, sequence, reply.view(), reply.failure() == node::Failure::unknown);
  const size_t bound = shared_.context.limits().output_bytes_max;
  if (reply.size() > bound) {
    COTERIE_COVERAGE_MARK("a reply larger than may wait for a client");
    reply = reply_error(fmt::format(
        "ERR the reply has {} bytes, and at most {} are sent: ask for less at a time. The command "
        "has been carried out",
        reply.size(), bound));
  }
  if (is_error(reply)) shared_.measurements.count_error(reply.view().substr(1));
  usual_reply_bytes_ = usual_size_after(usual_reply_bytes_, reply.size());
  if (const ReplyForecast::Guess guess = replies_.at(sequence).guess;
      guess.bytes > 0 && !is_error(reply))
    shared_.requests.forecast().learn(guess, reply.size());
  replies_.answered(sequence, std::move(reply));
  output_ready_replies();
  return true;
}

void Pipeline::output_ready_replies() {
  while (PendingReply* reply = replies_.front_ready()) {
    if (!reply->silent && !owner_.closed()) outbox_.add(reply->reply, reply->protocol);
    if (reply->timed != nullptr) {
      ResponseTimes& times = shared_.measurements.response_times;
      times.add(*reply->timed, request_kind_of(*reply), reply->asked_at);
      if (reply->blocking) input_at_ = times.time();  // the client has chosen to wait until now
    }
    replies_.pop_front();
    if (owner_.info().tracking) owner_.on_tracked_reply();
  }
}

void Pipeline::flush() {
  output_ready_replies();
  if (waiting()) return;
  if (barrier_)
    owner_.info().last_active = shared_.context.now().monotonic;  // it was waiting, not idle
  barrier_ = blocking_ = holds_stale_reads_ = false;
  largest_write_bytes_ = 0;
}

void Pipeline::withdraw(node::Ticket ticket) {
  shared_.requests.forget(ticket);
  shared_.context.gateway().cancel(ticket);
}

void Pipeline::withdraw_blocked() {
  withdraw(replies_.back().ticket);
  replies_.drop_back();
  blocking_ = false;
}

void Pipeline::withdraw_all() {
  replies_.each_ticket([this](node::Ticket ticket) { withdraw(ticket); });
  replies_.clear();
  recalled_.clear();
}

}  // namespace coterie::server
