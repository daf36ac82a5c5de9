// See eventual_writes.h.
#include "coterie/server/node/eventual/eventual_writes.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/features.h"
#include "coterie/server/node/replica/replica.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/eventual/eventual_marks.h"
#include "coterie/server/state/format/eventual_write.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::node {

namespace {
// Of one request, but one write at least.
constexpr size_t eventual_request_writes_max = 1'024;
constexpr size_t eventual_request_bytes_max = 256u << 10;
constexpr Duration eventual_retry = milliseconds(500);
constexpr Duration eventual_save_interval = seconds(10);

// A node that starts while it is cut off applies nothing of its log. But an entry of a level, even
// one that is not committed, shows that no older version will open this directory.
bool has_baseline(const Replica& replica) {
  const Entry* last = replica.raft().entry_at(replica.raft().last_index());
  return replica.state().has(Feature::baseline) ||
         (last != nullptr && level_has(last->feature_level, Feature::baseline));
}
}  // namespace

Ticket EventualWrites::accept(const Replica* replica, const state::CommandDefinition& definition,
                              uint8_t db, std::span<const std::string_view> args,
                              state::Caller caller, std::string_view user,
                              uint64_t backlog_bytes_max) {
  const Ticket ticket = tickets_.take();
  const auto refuse = [&](std::string_view error) {
    answers_.emplace_back(ticket, reply_error(error));
    return ticket;
  };
  if (stopping_) return refuse("TRYAGAIN not stored: this node is stopping");
  if (world_.now().monotonic < paused_until_)
    return refuse("TRYAGAIN not stored: this node is about to be removed. Use another node");
  if (replica == nullptr) return refuse("LOADING not stored: this node is not in a cluster yet");
  if (!has_baseline(*replica))
    return refuse("TRYAGAIN not stored: this node has just started, and has not caught up");
  PayloadBuilder command;
  state::encode_command(command, definition.number, db, args, caller);
  if (command.size() > eventual_command_bytes_max) {
    return refuse(fmt::format("ERR not stored: EVENTUAL takes a command of at most {} bytes",
                              eventual_command_bytes_max));
  }
  backlog_.add(ticket, command.view(), user, backlog_bytes_max);
  return ticket;
}

Ticket EventualWrites::await(std::optional<Duration> timeout) {
  const Instant deadline = timeout ? world_.now().monotonic + *timeout : Instant::never();
  const Ticket ticket = tickets_.take();
  waits_[ticket] = {backlog_.stored(), deadline};
  deadlines_.emplace(deadline, ticket);
  return ticket;
}

bool EventualWrites::end_wait(Ticket ticket, const Replica* replica, bool answers) {
  const auto found = waits_.find(ticket);
  if (found == waits_.end()) return false;
  const Wait wait = found->second;
  waits_.erase(found);
  deadlines_.erase({wait.deadline, ticket});
  if (!answers) return true;
  ReplyBuilder reply;
  reply.array(2);
  reply.integer(
      static_cast<int64_t>(wait.until_dropped - std::min(wait.until_dropped, backlog_.dropped())));
  reply.integer(static_cast<int64_t>(
      replica == nullptr ? 0 : state::eventual_failed(replica->state().data(), node_)));
  answers_.emplace_back(ticket, reply.take());
  return true;
}

void EventualWrites::end_turn(Replica* replica, bool awake) {
  const Instant now = world_.now().monotonic;
  if (const Backlog::File* file = backlog_.front(); file != nullptr && replica != nullptr) {
    const state::State& state = replica->state();
    backlog_.drop_up_to(
        state::eventual_applied(state.data(), file->header.node, file->header.stream));
    const bool may_send = awake && !stopping_ && request_ == 0 && now >= send_from_ &&
                          replica->raft().leader() && state.has(Feature::baseline);
    if (may_send && !file->writes.empty()) send(*replica, *file);
    if (awake && !stopping_) save_users(*replica, now);
  }
  backlog_.flush(now, stopping_);
  while (!waits_.empty() &&
         (stopping_ || waits_.begin()->second.until_dropped <= backlog_.dropped()))
    end_wait(waits_.begin()->first, replica, true);
  while (!deadlines_.empty() && deadlines_.begin()->first <= now)
    end_wait(deadlines_.begin()->second, replica, true);
}

void EventualWrites::send(Replica& replica, const Backlog::File& file) {
  const std::string node = std::to_string(file.header.node.value);
  const std::string stream = std::to_string(file.header.stream);
  const size_t most = std::min({file.writes.size(), eventual_request_writes_max, writes_max_});
  const bool is_routed = route_ != nullptr;
  const std::pair first(file.header.stream,
                        state::EventualWrite::check(file.writes[0].view())->number);
  const bool fails = std::exchange(first_sent_, first) == first && is_too_large_;
  std::vector<std::string_view> args{node, stream};
  args.reserve(state::words_before_delivered_writes + most);
  if (is_routed) args.push_back(fails ? last_error_ : std::string_view());
  writes_sent_ = 0;
  for (size_t bytes = 0; writes_sent_ < most && bytes < eventual_request_bytes_max;
       ++writes_sent_) {
    args.push_back(file.writes[writes_sent_].view());
    bytes += args.back().size();
  }
  request_ = tickets_.take();
  if (is_routed) {
    route_(request_, *state::command_by_number(state::deliver_eventual_number), args);
  } else {
    replica.write(request_, *state::command_by_number(state::apply_eventual_number), 0, args,
                  world_.now());
  }
  world_.want_turn();
}

// A node that starts while it is cut off lets nobody in until it knows the users, and it knows only
// those of its snapshot.
void EventualWrites::save_users(Replica& replica, Instant now) {
  if (now < save_from_ || !replica.has_unsaved_users()) return;
  save_from_ = now + eventual_save_interval;
  const Ticket ticket = tickets_.take();
  replica.save(ticket);
  replica.cancel(ticket);
}

void EventualWrites::take_own_reply(Backlog::Answers& replies) {
  const auto own = std::ranges::find(replies, request_, &Backlog::Answers::value_type::first);
  if (request_ == 0 || own == replies.end()) return;
  const std::string_view reply = own->second.view();
  last_error_ = is_error(own->second) ? reply.substr(1, reply.size() - 3) : std::string_view();
  // A transaction can be refused as a whole, although its writes would pass one by one.
  const Failure failure = own->second.failure();
  const bool is_too_much =
      route_ && (failure == Failure::rejected || failure == Failure::out_of_memory);
  is_too_large_ = writes_sent_ == 1 && own->second.cause() == Cause::large_request;
  if (is_too_much) writes_max_ = std::max<size_t>(writes_sent_ / 2, 1);
  if (last_error_.empty()) writes_max_ = 2 * std::min(writes_max_, eventual_request_writes_max);
  if (!last_error_.empty() && !(is_too_much && writes_sent_ > 1))
    send_from_ = world_.now().monotonic + eventual_retry;
  request_ = 0;
  replies.erase(own);
  world_.want_turn();
}

Instant EventualWrites::next_deadline() const {
  Instant next = backlog_.next_deadline();
  if (!deadlines_.empty()) next = std::min(next, deadlines_.begin()->first);
  return send_from_ > world_.now().monotonic ? std::min(next, send_from_) : next;
}

EventualStatus EventualWrites::status(const Replica* replica) const {
  EventualStatus status;
  backlog_.add_to(status);
  if (replica != nullptr) status.failed = state::eventual_failed(replica->state().data(), node_);
  if (status.commands == 0) return status;
  if (replica == nullptr) {
    status.waits_for = "this node is not in a cluster yet";
  } else if (!replica->raft().leader()) {
    status.waits_for = "no leader is known: a majority may be unreachable";
  } else {
    status.waits_for = last_error_;
  }
  return status;
}

}  // namespace coterie::node
