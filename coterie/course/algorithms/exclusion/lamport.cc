// Lamport's mutual exclusion: every node keeps a copy of the queue of requests, ordered by their
// stamps. A node enters when its own is the first and it has heard something later from everybody:
// since channels keep the order, no earlier request can still be under way.
//
// Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System", 1978, rules 1 to 5.
#include "coterie/course/algorithms/clock/lamport.h"

#include <set>

#include "coterie/course/algorithms/exclusion/rules.h"

namespace coterie::exclusion {

namespace {

class Lamport final : public Rules {
 public:
  Lamport(NodeId self, const std::vector<NodeId>& nodes) : clock_(self), nodes_(nodes) {}

  void request(Outbox& out) override {
    own_ = clock_.tick();
    awaited_.insert(nodes_.begin(), nodes_.end());
    for (const NodeId node : nodes_) out.push_back({node, {Kind::request, own_.time}});
  }

  void receive(NodeId from, const MutexMessage& message, Outbox& out) override {
    const clock::LamportStamp stamp{message.time, from};
    clock_.receive(stamp);
    if (stamp > own_) awaited_.erase(from);
    if (message.kind == Kind::request) {
      queue_.insert(stamp);
      out.push_back({from, {Kind::reply, clock_.tick().time}});
    } else if (message.kind == Kind::release) {
      std::erase_if(queue_, [&](clock::LamportStamp queued) { return queued.node == from; });
    }
  }

  bool may_enter() const override {
    return awaited_.empty() && !queue_.empty() && *queue_.begin() == own_;
  }

  void release(Outbox& out) override {
    const uint64_t time = clock_.tick().time;
    for (const NodeId node : nodes_) out.push_back({node, {Kind::release, time}});
  }

 private:
  clock::LamportClock clock_;
  std::vector<NodeId> nodes_;
  clock::LamportStamp own_;
  std::set<clock::LamportStamp> queue_;
  std::set<NodeId> awaited_;  // nothing later than own_ has come from these
};

}  // namespace

std::unique_ptr<Rules> lamport_rules(NodeId self, const std::vector<NodeId>& nodes) {
  return std::make_unique<Lamport>(self, nodes);
}

}  // namespace coterie::exclusion
