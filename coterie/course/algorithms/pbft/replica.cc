// The three phases of a request, and its execution: Castro and Liskov 1999, section 4.2. See
// replica.h.
#include "coterie/course/algorithms/pbft/replica.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/course/algorithms/pbft/verify.h"

namespace coterie::pbft {

namespace {

// The votes for the assignment; none if they are fewer than `least`.
template <class Vote>
std::optional<std::vector<Vote>> votes_for(const Assignment& assignment,
                                           const std::map<NodeId, Vote>& votes, size_t least) {
  if (votes.size() < least) return std::nullopt;
  std::vector<Vote> matching;
  matching.reserve(votes.size());
  for (const auto& [sender, vote] : votes)
    if (assignment == *vote) matching.push_back(vote);
  if (matching.size() < least) return std::nullopt;
  return matching;
}

}  // namespace

Replica::Replica(const Options& options, Key key, Service service, Now now)
    : options_(options),
      key_(key),
      service_(std::move(service)),
      timeout_(options.timeout),
      status_at_(now.monotonic + options.status_interval) {
  COTERIE_ASSERT(group().is_replica(self()));
  COTERIE_ASSERT(group().quorum > 0 && group().quorum <= group().replicas);
  COTERIE_ASSERT(group().checkpoint_interval > 0 && group().checkpoint_interval <= group().window);
  COTERIE_ASSERT(std::min({options.timeout, options.timeout_max, options.status_interval}).ns > 0);
}

void Replica::step(Input&& input, Now now, Effects& out) {
  const auto* received = std::get_if<Received<Message>>(&input);
  const Turn turn{now.monotonic, received == nullptr ? NodeId() : received->from, out};
  if (received != nullptr) {
    if (!verify(group(), received->message)) return;
    std::visit([&](const auto& message) { on(message, turn); }, received->message);
  } else {
    if (suspect_at_ <= turn.now) start_view_change(view_ + 1, turn);
    if (status_at_ <= turn.now) send_status(turn);
  }
  do {
    execute_committed(turn);
  } while (assign_next(turn));
  watch_primary(turn.now);
}

Instant Replica::next_deadline() const { return std::min(suspect_at_, status_at_); }

void Replica::on(const Signed<Request>& request, const Turn& turn) {
  if (was_executed(request)) return reply_to(request.sender(), turn);
  wait_for(request, false);
  // Only what comes from the client: replicas in different views would pass it round and round.
  if (!is_primary() && turn.from == request.sender())
    turn.out.messages.push_back({group().primary(view_), request});
}

void Replica::wait_for(const Signed<Request>& request, bool assigned) {
  if (was_executed(request)) return;
  const auto known = std::find_if(waiting_.begin(), waiting_.end(), [&](const Waiting& one) {
    return one.request.sender() == request.sender();
  });
  if (known != waiting_.end()) {
    if (known->request->timestamp == request->timestamp && assigned) known->assigned = true;
    if (known->request->timestamp >= request->timestamp) return;
    waiting_.erase(known);
  }
  waiting_.push_back({request, assigned});
}

bool Replica::assign_next(const Turn& turn) {
  if (!active_ || !is_primary()) return false;
  const auto next = std::find_if(waiting_.begin(), waiting_.end(),
                                 [](const Waiting& one) { return !one.assigned; });
  if (next == waiting_.end()) return false;
  const uint64_t sequence = std::max({assigned_, executed_, stable_.sequence}) + 1;
  if (!group().in_window(sequence, stable_.sequence)) {
    COTERIE_COVERAGE_MARK("pbft: a request waits for a stable checkpoint");
    return false;
  }
  publish(assign(view_, sequence, next->request), turn);
  return true;
}

void Replica::on(const Signed<PrePrepare>& pre_prepare, const Turn& turn) {
  if (!active_ || pre_prepare->view != view_) return;
  Slot* slot = slot_at(pre_prepare->sequence);
  if (slot == nullptr || slot->pre_prepare) return;
  slot->pre_prepare = pre_prepare;
  assigned_ = std::max(assigned_, pre_prepare->sequence);
  if (pre_prepare->request) wait_for(*pre_prepare->request, true);
  if (is_primary()) return count_votes(*slot, turn);
  const Assignment& assignment = *pre_prepare;
  publish(Prepare{assignment}, turn);
}

void Replica::on(const Signed<Prepare>& prepare, const Turn& turn) {
  Slot* slot = slot_at(prepare->sequence);
  if (slot == nullptr) return;
  record(slot->prepares, prepare);
  count_votes(*slot, turn);
}

void Replica::on(const Signed<Commit>& commit, const Turn& turn) {
  Slot* slot = slot_at(commit->sequence);
  if (slot == nullptr) return;
  record(slot->commits, commit);
  count_votes(*slot, turn);
}

void Replica::count_votes(Slot& slot, const Turn& turn) {
  if (!slot.pre_prepare) return;
  const Assignment& assignment = **slot.pre_prepare;
  if (!slot.prepared || slot.prepared->pre_prepare->view != view_) {
    auto prepares = votes_for(assignment, slot.prepares, group().quorum - 1);
    if (!prepares) return;
    slot.prepared = PreparedCertificate{*slot.pre_prepare, *std::move(prepares)};
    return publish(Commit{assignment}, turn);
  }
  if (slot.committed) return;
  if (auto commits = votes_for(assignment, slot.commits, group().quorum))
    slot.committed = key_.sign(CommittedCertificate{*slot.pre_prepare, *std::move(commits)});
}

void Replica::execute_committed(const Turn& turn) {
  for (;;) {
    const auto next = log_.find(executed_ + 1);
    if (next == log_.end() || !next->second.committed) break;
    Executed executed{++executed_, (*next->second.committed)->pre_prepare->request};
    if (executed.request && !was_executed(*executed.request)) {
      const Signed<Request>& request = *executed.request;
      executed.result = service_(state_.service, request->operation);
      state_.replies[request.sender()] = {request->timestamp, *executed.result};
      reply_to(request.sender(), turn);
      if (active_) {
        view_has_worked_ = true;
        timeout_ = options_.timeout;
      }
    }
    turn.out.executed.push_back(std::move(executed));
    if (executed_ % group().checkpoint_interval == 0) take_checkpoint(turn);
  }
  std::erase_if(waiting_, [&](const Waiting& one) { return was_executed(one.request); });
}

bool Replica::was_executed(const Signed<Request>& request) const {
  const auto last = state_.replies.find(request.sender());
  return last != state_.replies.end() && last->second.timestamp >= request->timestamp;
}

void Replica::reply_to(NodeId client, const Turn& turn) const {
  const State::LastReply& last = state_.replies.at(client);
  turn.out.messages.push_back(
      {client, key_.sign(Reply{view_, client, last.timestamp, last.result})});
}

Replica::Slot* Replica::slot_at(uint64_t sequence) {
  return group().in_window(sequence, stable_.sequence) ? &log_[sequence] : nullptr;
}

void Replica::broadcast(const Message& message, const Turn& turn) const {
  for (NodeId to(1); group().is_replica(to); to = to.next())
    if (to != self()) turn.out.messages.push_back({to, message});
}

}  // namespace coterie::pbft
