// See session.h.
#include "coterie/server/node/requests/session.h"

#include <algorithm>
#include <string>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/element_reservations.h"
#include "coterie/server/state/format/cancellation.h"
#include "coterie/server/state/sharding/operations.h"

namespace coterie::node {

namespace {
constexpr std::string_view not_executed = "CLUSTERDOWN not executed: no majority";
constexpr std::string_view unblocked =
    "UNBLOCKED the session of this node was closed while the client was waiting";
constexpr Duration open_interval = milliseconds(500);
// Of a section, which is what a frame holds, but one request at least. Small, so that on a slow link
// something arrives within resend_interval.
constexpr size_t section_bytes_max = 1u << 20;
constexpr unsigned resends_slower_max = 3;  // resend_interval is doubled so often
constexpr Duration replies_full_interval = milliseconds(20);

// A command of the session's own about the request with this number.
void submit_about(Session& session, uint16_t command, uint64_t number, uint8_t db, Now now) {
  const std::string text = std::to_string(number);
  const std::string_view argument = text;
  const state::CommandDefinition* definition = state::command_by_number(command);
  COTERIE_ASSERT(definition != nullptr);
  session.submit(0, *definition, db, {&argument, 1}, now);
}

// Whether it is a client's blocking command, which is alone if it is routed to a group.
bool is_blocking_command(std::string_view encoded) {
  const auto request = state::CommandView::check(encoded);
  if (!request) return false;
  if (request->command() == state::number::routed) return is_blocking_command(request->arg(1));
  const state::CommandDefinition* command = state::command_by_number(request->command());
  std::vector<std::string_view> args;
  request->args(args);
  return command != nullptr && class_of_request(*command, args) == state::CommandClass::blocking;
}
}  // namespace

Session::Session(const SessionOptions& options) : options_(options) {}

void Session::submit(Ticket ticket, const state::CommandDefinition& definition, uint8_t db,
                     std::span<const std::string_view> args, Now now, state::Caller caller) {
  if (turn_.size() == 0) begin_turn();
  const size_t size_bytes = state::encode_command(turn_, definition.number, db, args, caller);
  if (ticket != 0) last_ticket_ = ticket;
  Request& request = requests_.emplace_back();
  request.ticket = last_ticket_;
  request.own = ticket == 0;
  request.size_bytes = static_cast<uint32_t>(size_bytes);
  const state::CommandClass kind = class_of_request(definition, args);
  request.blocking =
      kind == state::CommandClass::blocking ||
      (kind == state::CommandClass::internal && definition.has(state::flag_blocking));
  request.wanted = ticket != 0;
  request.deadline = now.monotonic + options_.request_timeout;
  if (request.wanted) pending_bytes_ += memory_of(request);
}

void Session::cancel(Ticket ticket, Now now) {
  const auto found = std::lower_bound(
      requests_.begin(), requests_.end(), ticket,
      [](const Request& request, Ticket wanted) { return request.ticket < wanted; });
  if (found != requests_.end() && found->ticket == ticket && !found->own && found->wanted) {
    const auto position = static_cast<size_t>(found - requests_.begin());
    if (position >= sent_) return forget_unsent(position);
    release(*found);
    if (found->blocking) withdraw(first_number_ + position, now);
    return;
  }
  for (auto& [number, waiting] : waiting_) {
    if (waiting != ticket) continue;
    waiting = 0;
    return withdraw(number, now);
  }
}

bool Session::unblock(Ticket ticket, Now now) {
  const auto found = std::ranges::find_if(waiting_, [&](auto one) { return one.second == ticket; });
  if (ticket == 0 || found == waiting_.end()) return false;
  submit_about(*this, state::number::cancel_request, found->first, state::db_of_unblocking, now);
  return true;
}

size_t Session::waiting() const {
  return static_cast<size_t>(
      std::ranges::count_if(waiting_, [](auto one) { return one.second != 0; }));
}

Ticket Session::ticket_of(uint64_t number) const {
  if (number < first_number_) {
    const auto waiting = waiting_.find(number);
    return waiting != waiting_.end() ? waiting->second : 0;
  }
  const uint64_t position = number - first_number_;
  return position < requests_.size() && requests_[position].wanted ? requests_[position].ticket : 0;
}

Ticket Session::last_ticket_up_to(uint64_t number) const {
  if (sent_ == 0 || number < first_number_) return 0;
  return requests_[std::min<uint64_t>(number - first_number_, sent_ - 1)].ticket;
}

void Session::release(Request& request) {
  if (std::exchange(request.wanted, false)) pending_bytes_ -= memory_of(request);
}

void Session::forget_unsent(size_t position) {
  seal_turn();
  release(requests_[position]);
  requests_.erase(requests_.begin() + static_cast<std::ptrdiff_t>(position));
}

// The request, or its acceptance of a reservation, may have been lost on the way. Then it must not be sent
// again, since it would take an element for nobody. So the cancellation takes its place too.
void Session::withdraw(uint64_t number, Now now) {
  submit_about(*this, state::number::cancel_request, number, 0, now);
  if (requests_.size() > sent_ + 1 && !COTERIE_MUTANT("offer-cancellation-comes-last")) {
    seal_turn();
    Request cancellation = std::move(requests_.back());
    requests_.pop_back();
    cancellation.ticket = sent_ > 0 ? requests_[sent_ - 1].ticket : 0;
    requests_.insert(requests_.begin() + static_cast<std::ptrdiff_t>(sent_),
                     std::move(cancellation));
  }
  for (size_t i = 0; i < sent_ && !COTERIE_MUTANT("offer-withdrawn-request-resent"); ++i) {
    Request& request = requests_[i];
    const bool takes = request.accepts_for == number ||
                       (first_number_ + i == number && is_blocking_command(request.bytes.view()));
    if (!takes) continue;
    seal_turn();
    const Request& cancellation = requests_[sent_];
    sent_bytes_ = sent_bytes_ - request.size_bytes + cancellation.size_bytes;
    request.bytes = cancellation.bytes;
    request.size_bytes = cancellation.size_bytes;
  }
}

void Session::accept_reservation(uint64_t number, Now now) {
  if (ticket_of(number) == 0) return;  // its cancellation is on the way
  submit_about(*this, state::accept_reservation_number, number, 0, now);
  requests_.back().accepts_for = number;
}

Session::Request* Session::find(uint64_t number) {
  if (number == first_number_ && !requests_.empty()) return &requests_.front();
  if (number < first_number_ || number - first_number_ >= requests_.size()) return nullptr;
  return &requests_[number - first_number_];
}

void Session::answer(Request& request, Response reply) {
  if (request.wanted) answers_.emplace_back(request.ticket, std::move(reply));
  release(request);
}

void Session::answer(Request& request, std::string_view error) {
  if (request.wanted) answer(request, reply_error(error));
}

void Session::drop_answered() {
  while (!requests_.empty() && sent_ > 0 && requests_.front().answered) {
    sent_bytes_ -= requests_.front().size_bytes;
    requests_.pop_front();
    --sent_;
    ++first_number_;
    if (turn_first_ > 0) --turn_first_;
    if (resend_from_ != SIZE_MAX && resend_from_ > 0) --resend_from_;
  }
}

// With room for as much as recent turns brought, so that the slab is seldom copied to grow.
void Session::begin_turn() {
  turn_.extend(std::min(usual_turn_bytes_, section_bytes_max));
  turn_.clear();
  turn_.extend(state::section_header_bytes);
  turn_first_ = requests_.size();
}

// Ends the collecting of this turn's commands: each request gets its slice of the slab.
Payload Session::seal_turn() {
  if (turn_.size() == 0) return {};
  Payload slab = turn_.take();
  size_t offset = state::section_header_bytes;
  const auto first = requests_.begin() + static_cast<std::ptrdiff_t>(turn_first_);
  for (auto request = first; request != requests_.end(); ++request) {
    request->bytes = slab.slice(offset, request->size_bytes);
    offset += request->size_bytes;
  }
  COTERIE_ASSERT(offset == slab.size());
  usual_turn_bytes_ = std::max(slab.size(), std::min(usual_turn_bytes_, section_bytes_max) / 8 * 7);
  return slab;
}

Payload Session::open_section(Now now) {
  open_again_ = now.monotonic + open_interval;
  const std::string node = std::to_string(options_.node.value);
  const std::string replica = options_.replica.text();
  const std::string nonce = std::to_string(options_.nonce);
  const std::string_view args[] = {node, replica, nonce};
  PayloadBuilder command;
  const size_t size_bytes = state::encode_command(command, state::number::open_session, 0, args);
  PayloadBuilder out(state::section_header_bytes + size_bytes);
  state::encode_section_header(
      out, {.session = SessionId(0), .first_number = 0, .acknowledged = 0, .count = 1}, size_bytes);
  out.append(command.view());
  return out.take();
}

// How many requests may have been sent in all, by the window.
size_t Session::may_send() const {
  const uint64_t most = std::min<uint64_t>(requests_.size(), options_.window);
  if (sent_ >= most || sent_bytes_ >= window_bytes_) return sent_;
  size_t count = sent_;
  uint64_t bytes = sent_bytes_;
  for (auto next = requests_.begin() + static_cast<std::ptrdiff_t>(sent_); count < most; ++next) {
    bytes += next->size_bytes;
    if (count > sent_ && bytes > window_bytes_) break;
    ++count;
  }
  return count;
}

// The common case: all that is unsent came in this turn and fits the window. Its slab becomes the
// section.
Payload Session::turn_section() {
  PayloadBuilder header(state::section_header_bytes);
  state::encode_section_header(
      header,
      {.session = id_,
       .first_number = next_number(),
       .acknowledged = acknowledged() + (COTERIE_MUTANT("acknowledges-one-too-many") ? 1 : 0),
       .count = static_cast<uint32_t>(requests_.size() - sent_)},
      turn_.size() - state::section_header_bytes);
  turn_.overwrite(0, header.view());
  sent_bytes_ += turn_.size() - state::section_header_bytes;
  sent_ = requests_.size();
  return seal_turn();
}

// One section of the requests in [first, end).
void Session::encode_section(PayloadBuilder& out, size_t first, size_t end) const {
  size_t bytes = 0;
  for (size_t i = first; i < end; ++i) bytes += requests_[i].size_bytes;
  state::encode_section_header(out,
                               {.session = id_,
                                .first_number = first_number_ + first,
                                .acknowledged = acknowledged(),
                                .count = static_cast<uint32_t>(end - first)},
                               bytes);
  for (size_t i = first; i < end; ++i) out.append(requests_[i].bytes.view());
}

// A section of the requests from position `first` on, as far as one should go; the rest follows.
Payload Session::section_from(size_t first) {
  const size_t end = std::max(sent_, may_send());
  size_t stop = first;
  size_t bytes = 0;
  while (stop < end && (stop == first || bytes + requests_[stop].size_bytes <= section_bytes_max)) {
    bytes += requests_[stop++].size_bytes;
  }
  PayloadBuilder out(state::section_header_bytes + bytes);
  encode_section(out, first, stop);
  for (size_t i = sent_; i < stop; ++i) sent_bytes_ += requests_[i].size_bytes;
  if (stop < sent_) {
    resend_from_ = stop;
  } else {
    sent_ = stop;
  }
  return out.take();
}

Payload Session::flush(Now now) {
  if (!id_) {
    seal_turn();
    return now.monotonic >= open_again_ ? open_section(now) : Payload{};
  }
  const bool idle = now.monotonic - section_sent_ >= options_.keepalive_interval;
  if (resend_from_ == SIZE_MAX && requests_.size() == sent_ && !idle) return {};
  const bool only_turn = resend_from_ == SIZE_MAX && turn_.size() > 0 && turn_first_ == sent_;
  const bool fits = turn_.size() <= section_bytes_max || requests_.size() == sent_ + 1;
  if (only_turn && fits && may_send() == requests_.size()) {
    progress_ = section_sent_ = now.monotonic;
    return turn_section();
  }
  seal_turn();
  const size_t first = std::min(resend_from_, sent_);
  resend_from_ = SIZE_MAX;
  if (first == sent_ && may_send() == sent_ && !idle) return {};
  progress_ = section_sent_ = now.monotonic;
  return section_from(first);
}

void Session::send_again() {
  ++pass_;
  open_again_ = {0};
  const uint64_t from = std::max(last_applied_ + 1, first_number_);
  const size_t position = from - first_number_;
  if (position < sent_) {
    COTERIE_COVERAGE_MARK("session: requests sent again");
    resend_from_ = std::min(resend_from_, position);
  }
}

void Session::refused(const SessionId& session, uint64_t expected, uint64_t pass) {
  if (pass != pass_ || session != id_ || !id_ || expected == 0) return;
  if (expected < first_number_ || expected - first_number_ >= sent_) return;
  COTERIE_COVERAGE_MARK("session: a gap was refused");
  resend_from_ = std::min<size_t>(resend_from_, expected - first_number_);
  ++pass_;
}

void Session::opened(const state::SessionOpened& opened) {
  if (opened.node != options_.node || opened.replica != options_.replica ||
      opened.nonce != options_.nonce)
    return;
  if (opened.session == id_) return;  // asked twice
  id_ = opened.session;
  last_applied_ = 0;
  first_number_ = 1;
  COTERIE_ASSERT(sent_ == 0);
}

// The session was closed by an entry that this node has now applied. What was not applied before it
// never will be: it goes into the next session, under new numbers, exactly once still. Whose
// outcome was given up is not asked again.
void Session::closed(SessionId session) {
  if (session != id_ || !id_) return;
  COTERIE_COVERAGE_MARK("session: closed and opened anew");
  for (const auto& [number, ticket] : waiting_) {
    if (ticket != 0) answers_.emplace_back(ticket, reply_error(unblocked));
  }
  for (size_t i = 0; i < sent_; ++i) {
    if (!requests_[i].wanted) requests_[i].answered = true;
  }
  start_session_anew();
}

void Session::start_session_anew() {
  seal_turn();
  std::erase_if(requests_, [](const Request& request) { return request.answered || request.own; });
  waiting_.clear();
  id_ = SessionId(0);
  ++options_.nonce;
  sent_ = 0;
  sent_bytes_ = 0;
  first_number_ = 1;
  last_applied_ = 0;
  resend_from_ = SIZE_MAX;
  turn_first_ = 0;
  resends_ = 0;
  replies_full_ = false;
  open_again_ = {0};
  ++pass_;
}

std::vector<uint64_t> Session::awaited() const {
  std::vector<uint64_t> numbers;
  for (const auto& [number, ticket] : waiting_) {
    if (ticket != 0) numbers.push_back(number);
  }
  for (size_t i = 0; i < sent_; ++i) {
    if (requests_[i].wanted) numbers.push_back(first_number_ + i);
  }
  return numbers;
}

void Session::replied(const state::SessionReply& reply, Now now) {
  if (reply.session != id_ || !id_) return;
  if (reply.reply.view() == state::reservation_notice) return accept_reservation(reply.number, now);
  progress_ = now.monotonic;
  resends_ = 0;
  if (auto waiting = waiting_.find(reply.number); waiting != waiting_.end()) {
    if (waiting->second != 0) answers_.emplace_back(waiting->second, reply.reply);
    waiting_.erase(waiting);
    return;
  }
  if (reply.number > last_applied_) replies_full_ = false;
  last_applied_ = std::max(last_applied_, reply.number);
  Request* request = find(reply.number);
  if (request == nullptr || request->answered) return;
  if (answers_.empty()) answers_.reserve(sent_);
  answer(*request, reply.reply);
  request->answered = true;
  drop_answered();
}

// A request that was applied and has no reply yet waits in the state. It no longer counts as under
// way.
void Session::set_aside(size_t position) {
  Request& request = requests_[position];
  waiting_[first_number_ + position] = request.wanted ? request.ticket : 0;
  release(request);
  request.answered = true;
}

void Session::advanced(const state::State& state, Now now) {
  if (!id_) return;
  if (const auto view = state.session(id_)) advanced(view->last_applied, view->replies_full, now);
}

void Session::advanced(uint64_t last_applied, bool replies_full, Now now) {
  // A later section can have emptied the window, but what was passed over must still be sent again.
  replies_full_ = replies_full || (replies_full_ && last_applied <= last_applied_);
  if (last_applied < first_number_) return;
  if (last_applied > last_applied_) progress_ = now.monotonic;
  last_applied_ = std::max(last_applied_, last_applied);
  for (size_t i = 0; i < sent_ && first_number_ + i <= last_applied_; ++i) {
    if (!requests_[i].answered) set_aside(i);
  }
  drop_answered();
}

void Session::reconcile(const state::State& state, Now now) {
  const auto view = state.session(id_);
  const auto kept = [&](uint64_t number) { return state::outcome_so_far(state, id_, number); };
  reconcile(view ? std::optional(view->last_applied) : std::nullopt, kept, now);
}

void Session::reconcile(std::optional<uint64_t> last_applied,
                        const std::function<std::optional<Reply>(uint64_t)>& kept, Now now) {
  if (!id_) return;
  if (!last_applied) {
    // Closed somewhere in what the snapshot skipped: what had been sent may or may not have been
    // applied.
    COTERIE_COVERAGE_MARK("session: found closed in a snapshot");
    for (const auto& [number, ticket] : waiting_) {
      if (ticket != 0) answers_.emplace_back(ticket, Response::unknown());
    }
    for (size_t i = 0; i < sent_; ++i) {
      answer(requests_[i], Response::unknown());
      requests_[i].answered = !COTERIE_MUTANT("unseen-close-sends-again");
    }
    start_session_anew();
    return;
  }
  COTERIE_COVERAGE_MARK("session: replies taken from a snapshot");
  last_applied_ = std::max(last_applied_, *last_applied);
  progress_ = now.monotonic;
  for (size_t i = 0; i < sent_ && first_number_ + i <= last_applied_; ++i) {
    if (!requests_[i].answered) set_aside(i);
  }
  drop_answered();
  std::vector<uint64_t> offered;
  std::erase_if(waiting_, [&](const auto& one) {
    const auto& [number, ticket] = one;
    std::optional<Reply> reply = kept(number);
    const bool has_reservation = reply && reply->view() == state::reservation_notice;
    if (has_reservation) offered.push_back(number);
    if (has_reservation || (reply && reply->empty())) return false;
    if (ticket != 0)
      answers_.emplace_back(ticket, reply ? Response(*std::move(reply)) : Response::unknown());
    return true;
  });
  for (const uint64_t number : offered) accept_reservation(number, now);
}

// How long to wait for progress. Apply passes over what is sent while the state keeps too many
// replies; the next section tells it which ones have arrived.
Duration Session::patience() const {
  if (replies_full_) return replies_full_interval;
  return options_.resend_interval * (int64_t{1} << resends_);
}

void Session::tick(Now now) {
  if (unapplied() && now.monotonic - progress_ >= patience()) {
    progress_ = now.monotonic;
    resends_ = std::min(resends_ + 1, resends_slower_max);
    send_again();
  }
  // The deadlines of clients rise with the position; what waits in the state has none.
  for (size_t i = 0; i < requests_.size(); ++i) {
    Request& request = requests_[i];
    if (!request.wanted) continue;
    if (request.deadline > now.monotonic) break;
    answer(request, i < sent_ && !COTERIE_MUTANT("unknown-told-as-failed")
                        ? Response::unknown()
                        : Response(Failure::unreachable, reply_error(not_executed)));
    if (i >= sent_) {
      forget_unsent(i--);
      continue;
    }
    COTERIE_COVERAGE_MARK("session: outcome given up as unknown");
    if (request.blocking) withdraw(first_number_ + i, now);
  }
}

void Session::extend_deadlines(Duration time, Now now) {
  extend_limits(time, now);
  progress_ = std::min(progress_ + time, now.monotonic);
}

void Session::extend_limits(Duration time, Now now) {
  const Instant latest = now.monotonic + options_.request_timeout;
  for (Request& request : requests_) request.deadline = std::min(request.deadline + time, latest);
}

void Session::answer_unsent(std::string_view error) {
  seal_turn();
  const auto unsent = requests_.begin() + static_cast<std::ptrdiff_t>(sent_);
  for (auto request = unsent; request != requests_.end(); ++request) answer(*request, error);
  // Waiters depend on the session's own requests.
  const auto is_of_client = [](const Request& request) { return !request.own; };
  requests_.erase(std::remove_if(unsent, requests_.end(), is_of_client), requests_.end());
}

void Session::refuse_unsent(std::string_view error,
                            const std::function<bool(std::string_view)>& refuses) {
  seal_turn();
  const auto refuse = [&](Request& request) {
    if (request.own || !refuses(request.bytes.view())) return false;
    answer(request, error);
    return true;
  };
  const auto unsent = requests_.begin() + static_cast<std::ptrdiff_t>(sent_);
  requests_.erase(std::remove_if(unsent, requests_.end(), refuse), requests_.end());
}

Instant Session::next_deadline(bool leader_known) const {
  Instant next = Instant::never();
  if (leader_known) next = id_ ? section_sent_ + options_.keepalive_interval : open_again_;
  for (const Request& request : requests_) {
    if (!request.wanted) continue;
    next = std::min(next, request.deadline);
    break;
  }
  if (unapplied()) next = std::min(next, progress_ + patience());
  return next;
}

}  // namespace coterie::node
