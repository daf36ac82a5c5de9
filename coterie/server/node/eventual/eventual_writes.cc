// See eventual_writes.h.
#include "coterie/server/node/eventual/eventual_writes.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/features.h"
#include "coterie/base/mutant.h"
#include "coterie/server/node/replica/replica.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/eventual/eventual_marks.h"
#include "coterie/server/state/eventual/eventual_write.h"

namespace coterie::node {

namespace {
// Of one request, but one write at least.
constexpr size_t eventual_request_writes_max = 1'024;
constexpr size_t eventual_request_bytes_max = 256u << 10;
constexpr Duration eventual_retry = milliseconds(500);
constexpr Duration eventual_save_interval = seconds(10);

// A node that starts while it is cut off applies nothing of its log. But an entry of a level, even
// one that is not committed, shows that all members have agreed to that level.
bool has_level_of_eventual(const Replica& replica) {
  const Entry* last = replica.raft().entry_at(replica.raft().last_index());
  return replica.state().has(Feature::eventual) ||
         (last != nullptr && level_has(last->feature_level, Feature::eventual));
}
}  // namespace

Ticket EventualWrites::accept(const Replica* replica, const state::CommandDefinition& definition,
                              uint8_t db, std::span<const std::string_view> args,
                              state::Caller caller, std::string_view user,
                              uint64_t backlog_bytes_max) {
  const Ticket ticket = next_ticket_++;
  const auto refuse = [&](std::string_view error) {
    answers_.emplace_back(ticket, reply_error(error));
    return ticket;
  };
  if (stopping_) return refuse("TRYAGAIN not stored: this node is stopping");
  if (world_.now().monotonic < paused_until_)
    return refuse("TRYAGAIN not stored: this node is about to be removed. Use another node");
  if (replica == nullptr) return refuse("LOADING not stored: this node is not in a cluster yet");
  if (!has_level_of_eventual(*replica)) {
    return refuse(
        "TRYAGAIN not stored: 'eventual' can be used when all nodes run this version, none has "
        "feature-level-max, and this one has caught up");
  }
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
  waits_[next_ticket_] = {backlog_.stored(), deadline};
  deadlines_.emplace(deadline, next_ticket_);
  return next_ticket_++;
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
                          replica->raft().leader() && state.has(Feature::eventual);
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
  const size_t most = std::min(file.writes.size(), eventual_request_writes_max);
  std::vector<std::string_view> args{node, stream};
  args.reserve(2 + most);
  for (size_t i = 0, bytes = 0; i < most && bytes < eventual_request_bytes_max; ++i) {
    args.push_back(file.writes[i].view());
    bytes += args.back().size();
  }
  request_ = next_ticket_++;
  replica.write(request_, *state::command_by_number(state::apply_eventual_number), 0, args,
                world_.now());
  world_.want_turn();
  if (COTERIE_MUTANT("eventual-dropped-when-sent"))
    backlog_.drop_up_to(state::EventualWrite::check(args.back())->number);
}

// A node that starts while it is cut off lets nobody in until it knows the users, and it knows only
// those of its snapshot.
void EventualWrites::save_users(Replica& replica, Instant now) {
  if (now < save_from_ || !replica.has_unsaved_users()) return;
  save_from_ = now + eventual_save_interval;
  const Ticket ticket = next_ticket_++;
  replica.save(ticket);
  replica.cancel(ticket);
}

void EventualWrites::take_own_reply(Backlog::Answers& of_replica) {
  const auto own = std::ranges::find(of_replica, request_, &Backlog::Answers::value_type::first);
  if (request_ == 0 || own == of_replica.end()) return;
  const std::string_view reply = own->second.view();
  last_error_ = is_error(own->second) ? reply.substr(1, reply.size() - 3) : std::string_view();
  if (!last_error_.empty()) send_from_ = world_.now().monotonic + eventual_retry;
  request_ = 0;
  of_replica.erase(own);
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
