// The server's Raft on a network that loses packets. Its messages are datagrams, and Raft itself
// notices what is missing; or they go through a link::ReliableLink, which does what TCP does.
//
// Every write fills a packet of its own. Disks take no time, lines have no limit of bandwidth, and
// node 1 stays the leader, so that all that is measured is the cost of the losses.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "coterie/course/lab_runner/statistics.h"
#include "coterie/course/labs/23-packet-loss/network.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs::lossy {

enum class Transport : uint8_t { datagrams, link };

// One write at a time, each when all live followers have the one before, and after a random pause.
struct Latencies {
  std::vector<double> ms;   // the last of a cluster that got stuck: as long as it was waited for
  lab::Share late;          // took more than a round trip
  uint64_t unanswered = 0;  // since it got stuck
};
Latencies single_writes(const Given& given, Transport transport, size_t down, uint64_t writes,
                        uint64_t seed);

// Each client writes again as soon as it is answered.
struct Throughput {
  double per_second = 0, standard_error = 0;  // 0: the cluster got stuck
};
Throughput full_load(const Given& given, Transport transport, uint64_t writes, uint64_t seed);

// Three nodes lose one packet while all are up, and one while a follower is down.
picture::Run tell_two_losses(Given given, Transport transport);

}  // namespace coterie::labs::lossy
