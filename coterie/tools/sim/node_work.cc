// Long work within a turn of a simulated node. See SimNode::work() in node.h.
#include <algorithm>
#include <string>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/tools/sim/node.h"

namespace coterie::sim {

void SimNode::set_busy_signs(world::BusySigns signs) {
  COTERIE_ASSERT(signs.interval.ns > 0);
  COTERIE_ASSERT(signs.mark_offset + sizeof(uint64_t) <= signs.frame.size());
  busy_signs_ = std::move(signs);
  busy_mark_ = 0;
}

// The process goes on at once, with its clock ahead. So the looks at it are taken now, and what
// they lead to is kept until virtual time has got there.
void SimNode::work(Duration time, Work kind) {
  COTERIE_ASSERT(in_turn_);
  const Duration end = turn_work_ + time;
  const Duration interval = busy_signs_.interval;
  // The first look comes a whole interval after the turn began: the latest that it can be.
  for (int64_t number = interval.ns > 0 ? turn_work_.ns / interval.ns + 1 : 0;
       number > 0 && interval * number <= end; ++number) {
    const Duration at = interval * number;
    if (kind == Work::computing) processor_time_ = processor_time_ + interval;
    const world::BusyWatch::Finding found =
        busy_watch_.look({kernel_.now() + at, turns_, processor_time_}, busy_signs_.limit);
    long_work_ = long_work_ + found.worked;
    if (found.sign) signs_due_.push_back({at, busy_mark_});
  }
  turn_work_ = end;
}

void SimNode::begin_working() {
  working_ = Working{.length = std::exchange(turn_work_, {}), .done = {}};
  schedule_work();
}

void SimNode::schedule_work() {
  const Duration next = signs_due_.empty() ? working_->length : signs_due_.front().at;
  busy_until_ = kernel_.now() + (next - working_->done);
  working_->done = next;
  schedule_turn();
}

// True when the work is over. A pause in between delays all the rest, as SIGSTOP does.
bool SimNode::go_on_working() {
  if (signs_due_.empty()) {
    working_.reset();
    return true;
  }
  std::string frame = busy_signs_.frame;
  store_le(frame.data() + busy_signs_.mark_offset, signs_due_.front().mark);
  signs_due_.pop_front();
  for (const NodeId peer : busy_signs_.to) {
    if (connected(peer)) find(peer)->outgoing->send(kernel_.now(), {Payload::copy_of(frame)});
  }
  schedule_work();
  return false;
}

}  // namespace coterie::sim
