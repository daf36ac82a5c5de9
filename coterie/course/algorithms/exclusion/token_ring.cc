// A token ring: one token goes from each node to the next, whether anybody wants it or not. A node
// may keep it for one entry.
//
// Le Lann, "Distributed Systems - Towards a Formal Approach", 1977.
#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/course/algorithms/exclusion/rules.h"

namespace coterie::exclusion {

namespace {

class TokenRing final : public Rules {
 public:
  TokenRing(NodeId next, bool has_token) : next_(next), has_token_(has_token) {}

  void start(Outbox& out) override { pass_unless_wanted(out); }
  void request(Outbox&) override { wanted_ = true; }
  void receive(NodeId, const MutexMessage& message, Outbox& out) override {
    if (message.kind == Kind::token) has_token_ = true;
    pass_unless_wanted(out);
  }
  bool may_enter() const override { return has_token_; }
  void release(Outbox& out) override {
    wanted_ = false;
    pass_unless_wanted(out);
  }

 private:
  void pass_unless_wanted(Outbox& out) {
    if (!has_token_ || wanted_) return;
    has_token_ = false;
    out.push_back({next_, {Kind::token}});
  }

  NodeId next_;
  bool has_token_;
  bool wanted_ = false;
};

}  // namespace

std::unique_ptr<Rules> token_ring_rules(NodeId self, const std::vector<NodeId>& nodes) {
  const auto own = std::find(nodes.begin(), nodes.end(), self);
  COTERIE_ASSERT(nodes.size() >= 2 && own != nodes.end());
  const NodeId next = self == nodes.back() ? nodes.front() : *(own + 1);
  return std::make_unique<TokenRing>(next, own == nodes.begin());
}

}  // namespace coterie::exclusion
