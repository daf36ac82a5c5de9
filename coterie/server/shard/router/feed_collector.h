// The FeedCollector brings the streams of the feeds up to date. It asks all groups which entries wait in their
// outboxes, and runs a collection (feed_collection.h) for each feed that has any. That is done before a
// command reads a feed, and all the time at the leader of the control group, for readers that block.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "coterie/server/shard/router/routing.h"
#include "coterie/server/shard/router/run.h"

namespace coterie::shard {

class FeedCollector {
 public:
  explicit FeedCollector(Routing& routing) : routing_(routing) {}

  // `done` gets an error, or else the streams have every change that was visible before this call.
  void collect(Done done);
  void turn(Instant now);
  Instant next_deadline() const;

 private:
  bool is_on_duty() const;
  void ask_groups();
  void on_answer(const Response& reply);
  void begin_collections();
  void end_round();

  Routing& routing_;
  std::vector<Done> served_, next_;  // by this round, and by the next
  std::vector<GroupId> asked_;       // empty: no round is under way
  size_t missing_ = 0;
  std::map<state::FeedName, uint64_t> waiting_;  // the newest clock of each feed's entries
  std::map<state::FeedName, std::unique_ptr<Run>> collections_;
  Reply error_;
  Instant look_at_{0};
};

}  // namespace coterie::shard
