// Makes one transaction of the writes across groups with which a node's clients contend for a key
// (docs/internals/transactions.md).
//
// A write whose keys are free begins at once. One that would wait for the locks of another transaction of
// this node waits here instead, in the queue of that key. When the key is free, all of its queue form one
// batch. If a batch fails without an effect, its members go on alone, so none fails because of another.
#pragma once

#include <cstdint>
#include <deque>
#include <list>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "coterie/server/shard/router/request.h"
#include "coterie/server/shard/router/run.h"

namespace coterie::shard {

class WriteCombiner {
 public:
  explicit WriteCombiner(Routing& routing) : routing_(routing) {}

  // As choose_run. The combiner outlives the run.
  std::unique_ptr<Run> start(std::span<const Request* const> requests, Run::Plan plan,
                             Run::Listener listener);

 private:
  class Member;
  struct Batch;
  struct Key {
    unsigned users = 0;  // members of batches that are under way
    uint64_t uses = 0;   // writes that have named it since it became contended
    Instant free_at{INT64_MIN};
    Instant contended_until{INT64_MIN};
    std::list<Member*> queue;
  };

  Instant time() const;
  void admit(Member& member);
  void enlist(Member& member, const std::shared_ptr<Batch>& batch);
  void leave_queue(Member& member);
  GroupId hot_group_of(const Member& member) const;  // REQUIRES: it is in a batch
  void begin_batch(Member& first);
  std::vector<Member*> end_batch(Batch& batch);
  void on_outcome(Batch& batch, Run::Outcome outcome);
  void withdraw(Member& member);
  void forget_if_unused(uint64_t key, Instant now);
  void pass_on(uint64_t key, Instant now);

  Routing& routing_;
  boost::unordered_flat_map<uint64_t, Key> keys_;         // by a hash of the name; never walked
  std::deque<std::pair<Instant, uint64_t>> contentions_;  // when each ends, and its key
};

}  // namespace coterie::shard
