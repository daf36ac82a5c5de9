// See replica.h.
#include "coterie/course/algorithms/viewstamped/replica.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/majority.h"

namespace coterie::viewstamped {

using Kind = Message::Kind;

const char* kind_name(Message::Kind kind) {
  static constexpr const char* names[] = {"prepare",           "prepare ok",        "commit",
                                          "start view change", "do view change",    "start view",
                                          "recovery",          "recovery response", "get state",
                                          "new state"};
  return names[static_cast<size_t>(kind)];
}

Replica::Replica(const Options& options, std::optional<Restart> restart, Now now)
    : options_(options), may_ask_at_(now.monotonic) {
  COTERIE_ASSERT(options.replicas >= 3 && options.self && options.self.value <= options.replicas);
  COTERIE_ASSERT(options.heartbeat_interval.ns > 0 && options.heartbeat_interval < options.timeout);
  if (restart) {
    status_ = Status::recovering;
    view_ = stored_view_ = restart->view;
    nonce_ = restart->nonce;
  }
  if (restart || leads()) {
    repeat_at_ = now.monotonic;
  } else {
    suspect_at_ = now.monotonic + options.timeout;
  }
}

void Replica::step(Input&& input, Now now, Effects& out) {
  const Turn turn{now.monotonic, out};
  if (const auto* received = std::get_if<Received<Message>>(&input)) {
    if (received->from && received->from.value <= options_.replicas)
      receive(received->from, received->message, turn);
  } else if (auto* request = std::get_if<Request>(&input)) {
    take_request(std::move(*request), turn);
  } else if (suspect_at_ <= turn.now) {
    start_view_change(view_ + 1, turn);
  } else if (repeat_at_ <= turn.now) {
    repeat(turn);
  }
}

Instant Replica::next_deadline() const { return std::min(suspect_at_, repeat_at_); }

void Replica::receive(NodeId from, const Message& message, const Turn& turn) {
  if (status_ == Status::recovering) return collect_recovery_response(from, message, turn);
  if (message.view < view_ && message.kind != Kind::recovery) return;
  const bool later = message.view > view_;
  switch (message.kind) {
    case Kind::prepare:
    case Kind::commit:
    case Kind::start_view:
    case Kind::new_state:
      if (later) leave_for(message.view, turn);
      return follow(message, turn);
    case Kind::prepare_ok:
      if (leads() && !later) count_prepare_ok(from, message.last, turn);
      return;
    case Kind::get_state:
      if (leads() && !later)
        turn.out.messages.push_back({from, with_entries(Kind::new_state, message.commit)});
      return;
    case Kind::start_view_change:
    case Kind::do_view_change:
      if (later) start_view_change(message.view, turn);
      if (status_ != Status::view_change) return;
      if (changing_.insert(from).second && stored_view_ < view_) send_log_if_agreed(turn);
      if (message.kind == Kind::do_view_change) collect_log(from, message, turn);
      return;
    case Kind::recovery:
      if (later) return start_view_change(message.view, turn);  // it cannot come back to ours
      return answer_recovery(from, message.nonce, turn);
    case Kind::recovery_response:
      return;  // it has recovered already
  }
}

void Replica::repeat(const Turn& turn) {
  repeat_at_ = turn.now + options_.heartbeat_interval;
  if (status_ == Status::recovering) {
    Message recovery = make(Kind::recovery);
    recovery.nonce = nonce_;
    broadcast(recovery, turn);
  } else if (status_ == Status::view_change) {
    broadcast(make(Kind::start_view_change), turn);
    send_log_if_agreed(turn);
  } else {
    // The last entry is enough: a backup acknowledges all that it has, or asks for what it lacks.
    const bool overdue = commit_ < std::exchange(last_at_heartbeat_, last());
    broadcast(overdue ? with_entries(Kind::prepare, last().previous()) : make(Kind::commit), turn);
  }
}

// Normal operation and state transfer ---------------------------------------------------------

void Replica::take_request(Request&& request, const Turn& turn) {
  if (!leads()) return turn.out.refused.push_back(std::move(request));
  if (const auto known = client_table_.find(request.client); known != client_table_.end()) {
    const Request& newest = entry(known->second);
    if (request.number == newest.number && known->second <= commit_)
      turn.out.repeated.push_back({known->second, newest});
    if (request.number <= newest.number) return;
  }
  if (log_.size() >= options_.log_max) return turn.out.refused.push_back(std::move(request));
  append(std::move(request));
  broadcast(with_entries(Kind::prepare, last().previous()), turn);
}

// Any message of this view's primary. Of a log from an earlier view only the committed part is known
// to be the primary's too.
void Replica::follow(const Message& message, const Turn& turn) {
  suspect_at_ = turn.now + options_.timeout;
  const bool normal = status_ == Status::normal;
  if (message.before_entries() > (normal ? last() : commit_)) {
    if (turn.now < may_ask_at_) return;
    if (!normal) COTERIE_COVERAGE_MARK("viewstamped: state transfer after a missed view change");
    may_ask_at_ = turn.now + options_.heartbeat_interval;
    return turn.out.messages.push_back({primary(), make(Kind::get_state)});
  }
  if (normal) {
    append_missing(message);
  } else {
    enter_view(message, turn);
  }
  commit_up_to(message.commit, turn);
  if (message.kind != Kind::commit && message.commit < last())
    turn.out.messages.push_back({primary(), make(Kind::prepare_ok)});
}

void Replica::count_prepare_ok(NodeId from, Index last, const Turn& turn) {
  acknowledged_[from] = std::max(acknowledged_[from], last);
  const auto majority_has = [&](Index index) {
    size_t copies = 1;
    for (const auto& [backup, acknowledged] : acknowledged_)
      copies += acknowledged >= index ? 1 : 0;
    return copies >= quorum::majority(options_.replicas);
  };
  Index held = commit_;
  while (majority_has(held.next())) held = held.next();
  commit_up_to(held, turn);
}

void Replica::commit_up_to(Index index, const Turn& turn) {
  while (commit_ < std::min(index, last())) {
    commit_ = commit_.next();
    turn.out.committed.push_back({commit_, entry(commit_)});
  }
}

void Replica::append(Request request) {
  client_table_[request.client] = last().next();
  log_.push_back(std::move(request));
}

// REQUIRES: message.before_entries() <= last()
void Replica::append_missing(const Message& message) {
  while (last() < message.last)
    append(message.entries[static_cast<size_t>(last() - message.before_entries())]);
}

// View change ---------------------------------------------------------------------------------

void Replica::leave_for(uint64_t view, const Turn& turn) {
  status_ = Status::view_change;
  view_ = view;
  acknowledged_.clear();
  changing_.clear();
  collected_.clear();
  suspect_at_ = turn.now + options_.timeout;
  repeat_at_ = Instant::never();
}

void Replica::start_view_change(uint64_t view, const Turn& turn) {
  leave_for(view, turn);
  repeat(turn);
}

void Replica::send_log_if_agreed(const Turn& turn) {
  if (changing_.size() + 1 < quorum::majority(options_.replicas)) return;
  if (stored_view_ < view_) turn.out.store_view = stored_view_ = view_;
  Message message = with_entries(Kind::do_view_change, Index());
  if (primary() == options_.self) return collect_log(options_.self, message, turn);
  turn.out.messages.push_back({primary(), std::move(message)});
}

// One of any majority has each committed request. The log of the latest view has all of them, though
// that of an earlier one may be longer.
void Replica::collect_log(NodeId from, const Message& message, const Turn& turn) {
  collected_[from] = message;
  if (collected_.size() < quorum::majority(options_.replicas)) return;
  const std::map<NodeId, Message> logs = std::exchange(collected_, {});
  const Message* newest = &message;
  Index commit;
  for (const auto& [sender, log] : logs) {
    if (std::tie(log.last_normal_view, log.last) > std::tie(newest->last_normal_view, newest->last))
      newest = &log;
    commit = std::max(commit, log.commit);
  }
  enter_view(*newest, turn);
  commit_up_to(commit, turn);
  broadcast(with_entries(Kind::start_view, Index()), turn);
}

// Replaces all that is not committed. REQUIRES: source.before_entries() <= commit_
void Replica::enter_view(const Message& source, const Turn& turn) {
  if (source.last < last()) COTERIE_COVERAGE_MARK("viewstamped: a view change drops requests");
  log_.resize(static_cast<size_t>(commit_.value));
  // The table must forget a dropped request, or its client would never be served.
  client_table_.clear();
  for (Index index(1); index <= commit_; index = index.next())
    client_table_[entry(index).client] = index;
  append_missing(source);
  status_ = Status::normal;
  last_normal_view_ = view_;
  last_at_heartbeat_ = last();
  suspect_at_ = leads() ? Instant::never() : turn.now + options_.timeout;
  repeat_at_ = leads() ? turn.now + options_.heartbeat_interval : Instant::never();
}

// Recovery ------------------------------------------------------------------------------------

void Replica::answer_recovery(NodeId from, uint64_t nonce, const Turn& turn) const {
  if (status_ != Status::normal) return;
  Message response = with_entries(Kind::recovery_response, leads() ? Index() : last());
  response.nonce = nonce;
  turn.out.messages.push_back({from, std::move(response)});
}

// A majority knows of the latest view, and its primary has all that this replica ever acknowledged.
void Replica::collect_recovery_response(NodeId from, const Message& message, const Turn& turn) {
  if (message.kind != Kind::recovery_response || message.nonce != nonce_) return;
  if (message.view >= collected_[from].view) collected_[from] = message;
  view_ = std::max(view_, message.view);
  if (collected_.size() < quorum::majority(options_.replicas)) return;
  const auto found = collected_.find(primary());
  if (found == collected_.end() || found->second.view != view_) {
    COTERIE_COVERAGE_MARK("viewstamped: recovery waits for the primary of the latest view");
    return;
  }
  follow(found->second, turn);
  collected_.clear();
}

// Messages ------------------------------------------------------------------------------------

Message Replica::make(Message::Kind kind) const {
  return {kind, view_, last_normal_view_, last(), commit_};
}

Message Replica::with_entries(Message::Kind kind, Index above) const {
  Message message = make(kind);
  if (above < last())
    message.entries.assign(log_.begin() + static_cast<std::ptrdiff_t>(above.value), log_.end());
  return message;
}

void Replica::broadcast(const Message& message, const Turn& turn) const {
  for (NodeId to(1); to.value <= options_.replicas; to = to.next())
    if (to != options_.self) turn.out.messages.push_back({to, message});
}

}  // namespace coterie::viewstamped
