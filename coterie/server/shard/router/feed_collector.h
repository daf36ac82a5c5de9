// The FeedCollector brings the streams of the feeds up to date. It asks all groups which entries wait in their
// outboxes, and runs a collection (feed_collection.h) for each feed that has any. That is done before a
// command reads a feed, and all the time at the leader of the control group, for readers that block.
// Collections run side by side as far as their entries fit into a part of the working memory.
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
  void end_fanout();

  Routing& routing_;
  std::vector<Done> served_, next_;  // by this fan-out, and by the next
  std::vector<GroupId> asked_;       // empty: no fan-out is under way
  size_t missing_ = 0;
  std::map<state::FeedName, state::WaitingEntries> waiting_;  // in all groups, and not begun yet
  bool has_found_entries_ = false;
  uint64_t collected_bytes_ = 0;  // by the collections under way
  std::map<state::FeedName, std::unique_ptr<Run>> collections_;
  Reply error_;
  Instant look_at_{0};
};

}  // namespace coterie::shard
