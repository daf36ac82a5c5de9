// Ricart and Agrawala's mutual exclusion: a node enters when all have replied to its request. One
// whose own request is older defers its reply until it leaves, which saves Lamport's RELEASE.
//
// Ricart & Agrawala, "An Optimal Algorithm for Mutual Exclusion in Computer Networks", 1981.
#include <optional>

#include "coterie/course/algorithms/clock/lamport.h"
#include "coterie/course/algorithms/exclusion/rules.h"

namespace coterie::exclusion {

namespace {

class RicartAgrawala final : public Rules {
 public:
  RicartAgrawala(NodeId self, const std::vector<NodeId>& nodes) : clock_(self), nodes_(nodes) {}

  void request(Outbox& out) override {
    own_ = clock_.tick();
    replies_ = 0;
    for (const NodeId node : nodes_) out.push_back({node, {Kind::request, own_->time}});
  }

  void receive(NodeId from, const MutexMessage& message, Outbox& out) override {
    if (message.kind == Kind::reply) replies_ += 1;
    if (message.kind != Kind::request) return;
    const clock::LamportStamp stamp{message.time, from};
    clock_.receive(stamp);
    if (own_ && *own_ < stamp) return deferred_.push_back(from);
    out.push_back({from, {Kind::reply}});
  }

  bool may_enter() const override { return replies_ == nodes_.size(); }

  void release(Outbox& out) override {
    own_.reset();
    for (const NodeId node : deferred_) out.push_back({node, {Kind::reply}});
    deferred_.clear();
  }

 private:
  clock::LamportClock clock_;
  std::vector<NodeId> nodes_;
  std::optional<clock::LamportStamp> own_;
  size_t replies_ = 0;
  std::vector<NodeId> deferred_;
};

}  // namespace

std::unique_ptr<Rules> ricart_agrawala_rules(NodeId self, const std::vector<NodeId>& nodes) {
  return std::make_unique<RicartAgrawala>(self, nodes);
}

}  // namespace coterie::exclusion
