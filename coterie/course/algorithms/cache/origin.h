// The origin is the database behind the caches. It gives out every copy for a time to live, and has
// three ways to treat the copies of a key that is written.
//
// With leases it promises not to change the key while a copy lives, unless its holder agrees. While
// a write waits no new lease on the key is given, so readers cannot starve it. Leases are not
// stored: after a crash all writes wait for one whole term.
//
// Gray & Cheriton, "Leases: An Efficient Fault-Tolerant Mechanism for Distributed File Cache
// Consistency", 1989, sections 2 and 5.
// Assumes: any loss, order and repetition of messages; crashes that keep stored() and the options;
//   for leases, clocks that drift apart by less than `clock_margin` during a time to live.
// Guarantees: a write is applied at most once, and never after a later one of its cache to the key.
// Cost: with leases a write takes a round trip to the holders, and up to a time to live if one of
//   them is silent.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "coterie/course/algorithms/cache/message.h"

namespace coterie::cache {

enum class Coherence : uint8_t {
  expiry,        // the copies stay until their time is over
  invalidation,  // their holders are told, once, and nobody waits for that
  leases,        // the write waits until each holder has confirmed, or its time is over
};

struct OriginOptions {
  Coherence coherence = Coherence::expiry;
  Duration time_to_live = seconds(10);
  Duration clock_margin = milliseconds(10);
  Duration retry_every = milliseconds(500);  // of an invalidation that a write waits for
  size_t keys_most = 1'000'000;              // new keys are refused once so many are stored
  size_t tracked_most = 1'000'000;           // keys with copies; further replies may not be kept
  size_t waiting_most = 10'000;              // writes
};

class Origin {
 public:
  struct Record {
    std::string value;
    uint64_t version = 0;
    std::map<NodeId, uint64_t> last_write;  // its number, by cache
  };
  // Must be durable before the messages of a step leave.
  struct Stored {
    std::map<std::string, Record> records;
    uint64_t version = 0;  // the highest that was given to a write
    bool has_leased = false;
  };

  // REQUIRES: options.retry_every > 0
  Origin(const OriginOptions& options, Now now, Stored stored);

  // REQUIRES: no Get or Put; clients talk to a cache, if need be to one without capacity
  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const;

  const Stored& stored() const { return stored_; }

 private:
  using Holders = std::map<NodeId, Instant>;  // until when each may use its copy
  struct Queue {
    std::deque<Received<Message>> writes;  // with their versions
    Instant due;
  };

  void accept(Received<Message>&& write, Instant now, Effects& out);
  void confirm(const Received<Message>& invalidated, Instant now, Effects& out);
  void advance(const std::string& key, Instant now, Effects& out);
  Instant invalidate(const Message& write, Instant now, Effects& out);
  bool superseded(const Received<Message>& write) const;
  void reply(const Received<Message>& request, Instant now, Effects& out);
  bool grant(NodeId cache, const std::string& key, Instant now);

  OriginOptions options_;
  Stored stored_;
  Instant recovered_at_;  // no lease from before the crash lasts longer
  Instant sweep_at_;      // the earliest next search for expired holders
  std::map<std::string, Holders> holders_;
  std::map<std::string, Queue> queues_;
  size_t waiting_ = 0;  // in all queues
};

}  // namespace coterie::cache
