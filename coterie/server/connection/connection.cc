// See connection.h.
#include "coterie/server/connection/connection.h"

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/connection/access/logins.h"
#include "coterie/server/connection/access/tenants.h"
#include "coterie/server/connection/admission.h"
#include "coterie/server/connection/clients/audit.h"
#include "coterie/server/connection/clients/bounded_reads.h"
#include "coterie/server/connection/clients/rdb_transfer.h"
#include "coterie/server/connection/dispatch.h"
#include "coterie/server/connection/pubsub/tracking.h"
#include "coterie/server/connection/services/recorder.h"
#include "coterie/server/connection/services/reply_plans.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/connection/sync_clients/sync_clients.h"

namespace coterie::server {

namespace {

// A request that is too large before AUTH may be fine once the node knows the users.
std::string parsing_error(const Logins& logins, const resp::RequestParser& parser) {
  if (logins.users_pending() && parser.lacks_login()) return logins.users_unknown_error();
  return "ERR " + parser.error();
}

// The writes that make up the load may themselves be waiting for a backup to be read.
bool waits_for_load(const Services& services, const ClientInfo& client) {
  return services.scheduler().overloaded() && !client.reads_backup;
}

}  // namespace

Connection::Connection(Services& services, ClientInfo info, StreamHost& host)
    : Client(services.of_pipelines(), services.clients(), services.watched_keys(), std::move(info),
             host),
      services_(services) {}

void Connection::on_disconnect() {
  if (disconnected_) return;
  disconnected_ = true;
  if (Audit* audit = services_.settings().audit) audit->left(*this);
  pipeline_.withdraw_all();
  if (info_.reads_backup) services_.durability().end_backup(info_.id);
  services_.logins().log_out(*this);
  services_.tracking().stop(*this);
  services_.pubsub().abandon(*this);
  services_.recorder().set_monitor(info_, false);
  release_memory();
  services_.counters().output_bytes += outbox_.total_bytes();
  services_.other_nodes().forget(info_.id);
  services_.followers().forget(info_.id);
  services_.failovers().forget(info_.id);
  services_.bounded_reads().forget(*this);
  services_.tenants().left(*this);
  services_.clients().remove(info_.id);
  ending_ = closed_ = true;
}

bool Connection::wants_input() const {
  if (ending_ || closed_ || end_of_input_ || waits_for_load(services_, info_)) return false;
  // What it waits for may be done by its own client, once all that follows here is written.
  if (pipeline_.blocked()) return true;
  if (is_throttled(info_)) return false;
  // It may read only after it has written all.
  if (input_waits() && services_.clients().output().waiting().contains(info_.id))
    return may_hold_more_input();
  const size_t waiting_bytes = parser_.waiting_bytes();
  if (!services_.clients().input().may_read(info_.id, waiting_bytes)) return false;
  return !input_waits() || waiting_bytes < services_.limits().held_input_bytes_max;
}

// Thousands of clients must not each bring a full buffer before their requests turn out to be large.
size_t Connection::input_bytes_wanted() const {
  if (services_.clients().input().may_read(info_.id, SIZE_MAX)) return SIZE_MAX;
  const size_t free_bytes = services_.limits().input.free_bytes, held = parser_.waiting_bytes();
  return (held <= free_bytes ? free_bytes - held : free_bytes) + 1;
}

void Connection::turn_away(std::string_view error) {
  outbox_.add(reply_error(error), info_.protocol);
  ending_ = closed_ = true;
}

void Connection::on_bytes(std::string_view bytes) {
  COTERIE_ASSERT(!closed_ && !end_of_input_ && !disconnected_);
  services_.counters().input_bytes += bytes.size();
  info_.last_active = services_.now().monotonic;
  if (ending_) return;
  // A refresh of the users holds only for the requests that had arrived when it began.
  info_.input_after_refresh = info_.refresh == ClientInfo::Refresh::awaited;
  if (!info_.input_after_refresh) info_.refresh = ClientInfo::Refresh::none;
  pipeline_.input_arrived(services_.measurements().response_times.time_of_input());
  if (info_.bounded_reads) [[unlikely]]
    services_.bounded_reads().on_input(*this);
  services_.scheduler().pause_after_clock_step();
  parser_.feed(bytes);
  process();
  const size_t bound = services_.limits().blocked_input_bytes_max;
  if (pipeline_.blocked() && parser_.waiting_bytes() > bound) {
    COTERIE_COVERAGE_MARK("a client sends too much behind a command that waits");
    ++services_.counters().input_limit_closed;
    close_for(fmt::format("it has sent {} bytes behind a command that waits; the limit is {} bytes",
                          parser_.waiting_bytes(), bound));
  }
}

// Before EXEC. A client that has sent it together with MULTI cannot be waiting for the replies in
// between, so they can share one send with its result.
void Connection::note_transaction_output() {
  constexpr std::string_view ok = "+OK\r\n", queued = "+QUEUED\r\n";
  const size_t bytes = ok.size() + transaction().commands() * queued.size();
  if (!pipeline_.waiting() && outbox_.size_bytes() == bytes)
    awaited_exec_ = {pipeline_.replies().end_sequence(), outbox_.total_bytes()};
}

bool Connection::output_waits_for_exec() const {
  return awaited_exec_.sequence == pipeline_.replies().begin_sequence() && pipeline_.waiting() &&
         awaited_exec_.output_total_bytes == outbox_.total_bytes() && !pipeline_.blocked() &&
         !ending_;
}

std::vector<Payload>& Connection::output() {
  if (output_waits_for_exec()) {
    static std::vector<Payload> nothing;  // callers only take from it
    return nothing;
  }
  RdbTransfer* transfer = info_.rdb_transfer.get();
  if (transfer != nullptr && transfer->under_way() && !cut_off_ && outbox_.size_bytes() == 0)
      [[unlikely]] {
    if (transfer->is_relayed()) transfer->ask_for_piece(*this, services_.durability());
    if (transfer->has_piece()) {
      if (transfer->has_pauses()) services_.want_turn();
      outbox_.push_bytes(transfer->next_piece());
    }
  }
  return outbox_.next_pieces();
}

void Connection::on_sent() {
  note_reading();
  if (info_.follows) services_.want_turn();
}

void Connection::on_end_of_input() {
  end_of_input_ = true;
  if (pipeline_.blocked()) {
    // Nobody else's element may be given to a client that is about to go.
    COTERIE_COVERAGE_MARK("a client leaves while its command waits");
    pipeline_.withdraw_blocked();
    ending_ = true;
    flush();
  } else if (!input_waits() || paused()) {
    ending_ = true;
  }
  finish();
}

void Connection::begin_plan(uint64_t sequence, const ReplyPlan& plan) {
  services_.other_nodes().ask({info_.id, sequence}, plan);
}

bool Connection::end_plan(uint64_t sequence, ReplyPlan& plan, Reply& answer) {
  answer = resolve(services_, *this, plan, std::move(answer));
  return services_.other_nodes().complete({info_.id, sequence}, answer);
}

void Connection::charge_reply(size_t bytes) {
  services_.tenants().charge_work(*this, bytes / Tenants::bytes_per_request);
}

void Connection::on_tracked_reply() { services_.tracking().replied(info_.id); }

void Connection::resume_next_turn() { services_.scheduler().schedule(*this); }

void Connection::resume() {
  if (closed_) return;
  if (has_asked_too_much()) recall_commands();
  if (pipeline_.has_recalled()) ask_recalled();
  if (ending_) return;
  process();
  touch();
}

// If so, the client is resumed when that has changed.
bool Connection::lacks_room_for_replies() {
  OutputBudget& budget = services_.clients().output();
  if (!budget.tight()) return false;
  account_memory();
  if (budget.need_of(backlog()) == OutputBudget::Need::nothing) return false;
  budget.waiting().insert(info_.id);
  return true;
}

void Connection::ask_recalled() {
  while (pipeline_.has_recalled() && !waits_for_load(services_, info_) &&
         pipeline_.expected_bytes() < services_.limits().output.window_bytes &&
         !lacks_room_for_replies())
    pipeline_.ask_next_recalled();
  account_memory();
}

// Parses and starts what is there, as far as it may be.
void Connection::process() {
  COTERIE_ASSERT(services_.requests().undecided_reads().reads.empty());
  size_t commands_left = services_.limits().commands_per_turn_max;
  wait_ = Wait::nothing;
  // The request that has asked for a refresh stays the first until that refresh has ended.
  if (info_.refresh == ClientInfo::Refresh::awaited ||
      (!info_.authenticated && parser_.waiting_bytes() > 0 &&
       services_.logins().holds_input(*this)))
    wait_ = Wait::users;
  while (!ending_ && !input_waits()) {
    if (services_.clients().output().tight() && parser_.waiting_bytes() > 0 &&
        lacks_room_for_replies()) {
      wait_ = Wait::output;
      break;
    }
    if (waits_for_load(services_, info_) || !pipeline_.has_room(services_.limits())) {
      if (parser_.waiting_bytes() > 0)
        wait_ = waits_for_load(services_, info_) ? Wait::load : Wait::replies;
      break;
    }
    if (!info_.authenticated) parser_.set_authenticated(services_.logins().may_need_no_auth(*this));
    const auto found = parser_.next();
    if (found == resp::RequestParser::Outcome::incomplete) {
      admit_incomplete(services_, *this);
      break;
    }
    if (found == resp::RequestParser::Outcome::malformed) {
      ++services_.counters().protocol_errors;
      pipeline_.answer(reply_error(parsing_error(services_.logins(), parser_)));
      ending_ = true;
      break;
    }
    if (commands_left-- == 0) {
      COTERIE_COVERAGE_MARK("a pipeline goes on in the next turn");
      wait_ = Wait::turn;
      resume_next_turn();
      break;
    }
    if (execute(parser_.words()) == Outcome::held) {
      if (!input_waits()) wait_ = Wait::replies;
      break;
    }
    if (info_.share != nullptr) services_.tenants().charge_request(*this, parser_.words());
    command_done();
    services_.clients().input().completed(info_.id);
    parser_.consume();
  }
  // No write is known to follow, or it is held back until these reads are answered.
  pipeline_.decide_reads(Route::read);
  parser_.keep_rest();
  if (parser_.waiting_bytes() > 0 &&
      services_.view().memory_pressure() != node::MemoryPressure::none)
    parser_.trim();
  account_input();
  if (end_of_input_ && (!input_waits() || paused())) ending_ = true;
  // What is held back has somebody who will take it up.
  COTERIE_ASSERT(wait_ != Wait::replies || pipeline_.waiting());
  services_.scheduler().check_load();
  flush();
  finish();
}

Outcome Connection::execute(Words words) {
  std::vector<std::string_view> renamed;
  const auto [disposition, command] = admit(services_, *this, words, renamed);
  switch (disposition) {
    case Disposition::execute: {
      if (command->has(state::flag_runs_transaction)) note_transaction_output();
      pipeline_.begin_timing(*command);
      const Outcome outcome = services_.settings().audit == nullptr
                                  ? dispatch(services_, *this, *command, words)
                                  : dispatch_audited(services_, *this, *command, words);
      pipeline_.end_timing(outcome == Outcome::done);
      return outcome;
    }
    case Disposition::queue:
      queue_in_transaction(services_, *this, *command, words);
      return Outcome::done;
    case Disposition::refused:
      return Outcome::done;
    case Disposition::held:
      break;
  }
  return Outcome::held;
}

void Connection::command_done() {
  if (info_.input_after_refresh) [[unlikely]] {  // the next request may be newer than the refresh
    info_.input_after_refresh = false;
    info_.refresh = ClientInfo::Refresh::none;
  }
  if (info_.bounded_reads) services_.bounded_reads().command_done(*this);
  if (info_.caching_given) services_.tracking().command_done(*this);
  ++services_.counters().commands;
  if (info_.replies == ClientInfo::Replies::skip_this) info_.replies = ClientInfo::Replies::on;
  if (info_.replies == ClientInfo::Replies::skip_next)
    info_.replies = ClientInfo::Replies::skip_this;
}

}  // namespace coterie::server
