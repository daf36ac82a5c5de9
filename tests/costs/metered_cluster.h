// A simulated cluster without faults that counts what it does. Its nodes have the limits of production. Its
// disks and processors take almost no time, so that an operation lasts as long as its round trips.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/server/resp/value.h"

namespace coterie::costs {

using Words = std::vector<std::string>;
using Pipeline = std::vector<Words>;

struct Shape {
  uint32_t nodes = 3;
  uint32_t groups = 0;  // 0: not sharded
  bool tiered = false;  // with no cache, so that every value is cold
};

// Since the start, of all nodes together.
struct Totals {
  Duration time;
  uint64_t syncs = 0, sent_bytes = 0, read_bytes = 0, written_bytes = 0;
  uint64_t reply_bytes = 0;  // to clients
};

// The calls of a client return when the simulation has run far enough.
class MeteredCluster {
 public:
  using Client = size_t;

  // Node 1 leads the cluster.
  explicit MeteredCluster(const Shape& shape);
  ~MeteredCluster();

  Client connect(uint32_t node);
  void send(Client client, const Pipeline& pipeline);
  // Waits for the replies to all that was sent. Returns the first error among them, or else the last.
  resp::Value receive(Client client);
  resp::Value ask(Client client, const Pipeline& pipeline);
  // After large writes, the nodes make their buffers large in advance. Small ones reverse that.
  void warm_up(Client client);

  void set_round_trip(Duration time);
  void run_for(Duration time);
  Totals totals() const;
  // `prefix` and a number, such that the node `leader` leads the key's group. Keys with another `which`
  // are in other groups, as long as it leads that many.
  std::string key_led_by(uint32_t leader, const std::string& prefix, size_t which = 0) const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace coterie::costs
