// See likes.h.
#include "coterie/course/labs/06-cap/likes.h"

#include "coterie/base/assert.h"
#include "coterie/course/algorithms/crdt/counters.h"
#include "coterie/course/algorithms/crdt/registers.h"
#include "coterie/course/algorithms/crdt/shared.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::split {

namespace {

using Register = crdt::LwwRegister<uint64_t>;

void like(crdt::PnCounter& all, NodeId side, uint64_t) { all.add(side); }
void like(Register& all, NodeId side, uint64_t now_ms) {
  all.set(side, {static_cast<int64_t>(now_ms)}, all.value() + 1);
}

template <class Number>
uint64_t count_likes(uint64_t likes, uint64_t seed) {
  using Counter = crdt::Shared<Number>;
  constexpr uint64_t replicas = 3;
  constexpr NodeId alone{1}, other{2};
  sim::MessageSimulator<Counter> simulator({.seed = seed});
  lab::add_nodes(simulator, replicas, [seed](NodeId self, Now now) {
    return Counter({.self = self, .nodes = {NodeId(1), NodeId(2), NodeId(3)}, .seed = seed}, now);
  });
  simulator.partition({alone});
  for (uint64_t i = 0; i < likes; ++i) {
    for (const NodeId side : {alone, other}) {
      simulator.input(side,
                      typename Counter::Change{[side, i](Number& all) { like(all, side, i); }});
      simulator.run_for(milliseconds(2));
    }
  }
  simulator.heal();
  const auto state = [&simulator](uint64_t id) { return simulator.machine(NodeId(id)).state(); };
  const bool alike = simulator.run_until(
      [&] { return state(1) == state(2) && state(2) == state(3); }, seconds(1'000));
  COTERIE_ASSERT(alike);
  return static_cast<uint64_t>(state(alone.value).value());
}

}  // namespace

uint64_t likes_shown(Likes how, uint64_t likes, uint64_t seed) {
  return how == Likes::merged ? count_likes<crdt::PnCounter>(likes, seed)
                              : count_likes<Register>(likes, seed);
}

}  // namespace coterie::labs::split
