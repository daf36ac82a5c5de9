// A ConnectionQueue carries the commands of one connection to their groups, in their order (connection_queues.h).
//
// A group that shares the slots with others may refuse one command and execute the next. So the connection queue
// works in fan-outs: it sends what can go together, waits for all of it, and keeps what was refused for the
// next fan-out. A group that is alone refuses nothing until the cluster is sharded, and then hands back all
// that follows. To such a group the connection queue streams its commands, without waiting and without keeping them.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/server/shard/router/group_reply.h"
#include "coterie/server/shard/router/request.h"
#include "coterie/server/shard/router/run.h"

namespace coterie::shard {

class WriteCombiner;

class ConnectionQueue {
 public:
  class Owner {
   public:
    virtual void answer(node::Ticket ticket, Response reply) = 0;
    virtual void release(const Request& request) = 0;  // it has left the connection queue
    virtual void schedule(
        ConnectionQueue& connection_queue) = 0;  // its turn() is due, or its deadline has changed
    virtual void collect_feeds(Done done) = 0;   // as FeedCollector::collect
    virtual WriteCombiner& combiner() = 0;

   protected:
    ~Owner() = default;
  };

  ConnectionQueue(Routing& routing, Owner& owner) : routing_(routing), owner_(owner) {}
  ~ConnectionQueue() { *alive_ = false; }
  ConnectionQueue(const ConnectionQueue&) = delete;
  ConnectionQueue& operator=(const ConnectionQueue&) = delete;

  // An empty connection queue can serve another connection.
  void begin(uint64_t key);
  void add(Request&& request) { queue_.push_back(std::move(request)); }
  // No fan-out begins until each streamed request has ended, and those that were refused are back.
  void stream(const node::GroupRequest& request) {
    ++streamed_;
    routing_.options.port->submit(request);
  }
  void end_streamed() {
    COTERIE_ASSERT(streamed_ > 0);
    --streamed_;
  }
  void take_back(Request&& request);
  void abandon() { abandoned_ = true; }  // its client has left, and a streamed request may be lost
  void cancel(node::Ticket ticket);
  std::optional<node::Recalled> recall(node::Ticket ticket);
  bool unblock(node::Ticket ticket);

  void turn(Instant now);
  Instant next_deadline() const;
  uint64_t key() const { return key_; }
  bool is_streaming() const { return streamed_ > 0; }
  bool has_queue() const { return !queue_.empty() || open_ > 0; }
  bool empty() const { return !has_queue() && !is_streaming(); }
  bool is_waiting() const;  // with a blocking command, for other clients

  // The owner's.
  using Timers = std::multimap<Instant, ConnectionQueue*>;
  bool scheduled = false;
  std::optional<Timers::iterator> timer;  // at or before next_deadline()

 private:
  // Requests that go to one group. They point into the queue, which only grows during a fan-out.
  struct Batch {
    GroupId group;
    std::vector<Request*> requests = {};
    CallId call = 0;       // of one that goes through the log
    size_t answered = 0;   // of reads: so many from the front
    bool stopped = false;  // one of its reads was refused, so the later ones are repeated
  };

  Instant deadline_of(const Request& request) const;
  Instant too_stale_at(const Request& request) const;  // if its group has no leader then
  void note_progress(Instant now);
  void look_at_overdue(Instant now);
  void drop_finished();
  void begin_fanout(Instant now);
  bool prepare_scripts(Request& request);
  void notice_new_feeds();
  void await_feeds(Request& request);
  void read_view(Request& request);
  void await_writes(Request& request);
  void await_leader(GroupId group);
  // In connection_queue_batches.cc.
  void gather_batches();
  void send_through_log(size_t batch);
  void send_reads(size_t batch);
  void on_routed(Batch& batch, RoutedReply reply);
  void on_read(Batch& batch, size_t position, Response reply);
  void on_refusal(Request& request, GroupId group, const state::RoutedOutcome& outcome);
  void on_interruption(Request& request, const state::RoutedOutcome& outcome);
  void on_lock(Request& request, uint64_t holder);
  void give_up_waiting(Batch& batch);
  void give_up_stale_reads(const Batch& batch);

  void begin_run(size_t count);
  void on_run(size_t count, Run::Outcome outcome);
  void answer_after_catalog(uint64_t catalog_before,
                            std::vector<std::pair<Request*, Response>> replies);
  void answer(Request& request, Response reply);
  // A callback of this fan-out, which ends when all of them have been called.
  template <class Callback>
  Done of_fanout(Callback done) {
    ++open_;
    return [this, alive = alive_, done = std::move(done)](Response reply) {
      if (!*alive) return;
      done(std::move(reply));
      end_call();
    };
  }
  void end_call() {
    if (--open_ == 0) end_fanout();
  }
  void end_fanout();

  Routing& routing_;
  Owner& owner_;
  uint64_t key_ = 0;
  std::deque<Request> queue_;
  std::vector<Batch> batches_;
  std::unique_ptr<Run> run_;
  size_t reach_ = 1;  // so many requests from the front have taken part in the last fan-out
  size_t streamed_ = 0;
  size_t open_ = 0;  // calls of this fan-out
  Instant look_at_{
      0};  // during a fan-out for requests that wait for a lock, else for the next fan-out
  Instant progress_{0};         // when a group has last executed something for it
  Duration busy_before_;        // Groups::busy_time() then
  bool has_moved_ = false;      // the next turn sets those two
  bool abandoned_ = false;      // nothing more is sent for a client that has left
  CallId probe_ = 0;            // of a group without a leader
  unsigned refusals_ = 0;       // since then
  GroupId obstacle_;            // the group that has last refused or failed
  uint64_t catalog_ = 0;        // when the fan-out began
  uint64_t feeds_version_ = 0;  // likewise
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace coterie::shard
