// See long_work.h.
#include "coterie/server/node/replica/long_work.h"

#include <algorithm>
#include <utility>

namespace coterie::node {

namespace {
constexpr Duration keepalive_time = seconds(5);  // to send one after the work, and have it applied
}  // namespace

void set_election_timeout(raft::Options& options, Duration timeout) {
  const raft::Options usual;
  const auto scaled = [&](Duration time) {
    return time * timeout.ms() / usual_election_timeout.ms();
  };
  options.election_timeout_min = timeout;
  options.election_timeout_max = scaled(usual.election_timeout_max);
  options.heartbeat_interval = scaled(usual.heartbeat_interval);
}

Duration in_proportion(Duration usual, Duration election_timeout) {
  return std::max(usual, usual * election_timeout.ms() / usual_election_timeout.ms());
}

LongWork::LongWork(GroupIo& io, const raft::Raft& raft, const raft::Options& options,
                   Duration limit)
    : io_(io),
      raft_(raft),
      heartbeat_interval_(options.heartbeat_interval),
      election_timeout_(options.election_timeout_min),
      limit_(limit),
      own_work_(io.long_work()) {}

void LongWork::prepare_signs() {
  const Term term = raft_.term();
  const bool leads = raft_.role() == raft::Role::leader;
  if (extended_without_leader_.ns != 0 && raft_.leader()) extended_without_leader_ = {};
  if (signs_are_stale_ || said_.term != term || said_.leads != leads) renew_signs(term, leads);
  if (leads && !peers_.empty()) io_.set_busy_mark(raft_.commit().value);
}

void LongWork::renew_signs(Term term, bool leads) {
  signs_are_stale_ = false;
  said_ = {.term = term, .leads = leads, .commit = {}};
  world::BusySigns signs;
  signs.to.assign(peers_.begin(), peers_.end());
  signs.interval = heartbeat_interval_ / 2;
  signs.limit = limit_;
  signs.frame = encode_frame(NodeMessage{said_}).front().text();
  signs.mark_offset = signs.frame.size() - sizeof(said_.commit.value);
  io_.set_busy_signs(std::move(signs));
}

Duration LongWork::take_own_work() {
  const Duration total = io_.long_work();
  const Duration worked = total - std::exchange(own_work_, total);
  if (worked.ns == 0) return {};
  extended_until_ = io_.now().monotonic;
  return worked;
}

Duration LongWork::on_busy(NodeId node, Instant now) {
  busy_at_[node] = now;
  // A sign speaks for the time since the one before; the first one, for the work before it.
  const Duration gap = now - std::exchange(extended_until_, now);
  const Duration time = gap <= election_timeout_ ? gap : heartbeat_interval_;
  if (raft_.leader()) return time;
  // The election may be waiting for that peer, or there may be no majority at all.
  extended_without_leader_ = extended_without_leader_ + time;
  return extended_without_leader_ <= limit_ ? time : Duration();
}

bool LongWork::tell_peers(Instant now) {
  if (now < tell_at_) return false;
  tell_at_ = now + heartbeat_interval_;
  for (const NodeId peer : peers_) io_.send(peer, encode_frame(NodeMessage{said_}));
  return true;
}

bool LongWork::was_busy_lately(NodeId node, Instant now) const {
  const auto found = busy_at_.find(node);
  return found != busy_at_.end() &&
         now - found->second < in_proportion(keepalive_time, election_timeout_);
}

}  // namespace coterie::node
