// See merging.h.
#include "coterie/server/shard/router/merging.h"

#include <algorithm>

#include "coterie/server/shard/router/split_read.h"

namespace coterie::shard {

namespace {

// A pipeline is executed speculatively if it would otherwise need more fan-outs than that takes. A fan-out of reads needs
// no entry, and is quicker.
constexpr size_t write_fanouts_max = 3, read_fanouts_max = 12;

struct Stretch {
  size_t requests = 0;
  size_t rounds = 0;  // that they would take without a run
  bool only_reads = true, only_writes = true;
};

template <class MayJoin>
Stretch longest_stretch(std::deque<Request>& queue, Routing& routing, MayJoin may_join) {
  Stretch stretch;
  GroupId previous;
  size_t bytes = 0, keys = 0;
  const uint64_t keys_max = routing.locked_keys_max();
  for (Request& request : queue) {
    if (stretch.requests == shared_requests_max ||
        (bytes += request.bytes.size()) > fanout_bytes_max || (keys += request.keys) > keys_max ||
        request.stays_apart || !may_join(request) || request.group_without_leader(routing))
      break;
    const GroupId group = request.group(routing);
    ++stretch.requests;
    stretch.rounds += !group ? write_fanouts_max : group != previous ? 1 : 0;
    stretch.only_reads &= request.only_reads();
    stretch.only_writes &= request.command->kind != state::CommandClass::read;
    previous = group;
  }
  return stretch;
}

size_t reads_for_one_run(std::deque<Request>& queue, Routing& routing) {
  const bool is_split = SplitRead::can_carry(queue.front(), routing);
  const Stretch reads = longest_stretch(queue, routing, [&](const Request& request) {
    return request.command->reach == state::Reach::keys &&
           request.command->kind != state::CommandClass::internal && !request.awaits_feeds &&
           request.is_stale() == queue.front().is_stale() && request.reads_without_locks() &&
           (is_split ? SplitRead::can_carry(request, routing)
                     : request.command == queue.front().command && request.is_plain &&
                           !routing.is_tracked({&request.ticket, 1}));
  });
  return reads.rounds > 1 ? reads.requests : 0;
}

}  // namespace

size_t requests_for_one_run(std::deque<Request>& queue, Routing& routing) {
  const Request& first = queue.front();
  if (first.kind == Request::Kind::seal) {
    size_t seals = 1;
    while (seals < std::min(queue.size(), shared_requests_max) &&
           queue[seals].kind == Request::Kind::seal)
      ++seals;
    return seals;
  }
  const size_t alone = first.group(routing) ? 0 : 1;
  if (queue.size() == 1 || (alone == 0 && first.order_per_group)) return alone;
  const bool needs_no_locks = first.reads_without_locks();
  if (needs_no_locks && first.is_past_log())
    return std::max(alone, reads_for_one_run(queue, routing));
  const Stretch stretch = longest_stretch(queue, routing, [&](Request& request) {
    return request.is_plain ||
           (request.may_be_prepared() &&
            (!request.needs_locks || (request.may_be_batched() && !request.group(routing))) &&
            request.scripts != Request::Scripts::sent && request.knows_scripts(routing));
  });
  if (needs_no_locks && stretch.only_reads)
    return std::max(alone, reads_for_one_run(queue, routing));
  // One commit beats two, but a few reads are better off without locks.
  const size_t fanouts_max = stretch.only_writes && !first.needs_locks ? 1
                             : first.is_past_log() && alone == 0       ? read_fanouts_max
                                                                       : write_fanouts_max;
  return stretch.rounds > fanouts_max ? stretch.requests : alone;
}

}  // namespace coterie::shard
