// What does a store without a leader do while the network is cut? Three replicas hold a shopping
// list. Both sides of the cut go on with it, and afterwards both changes are there; who asks
// for a majority gets no answer on the smaller side.
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/course/algorithms/replicate/replica.h"
#include "coterie/tools/sim/message_simulator.h"

using namespace coterie;
using namespace coterie::replicate;

namespace {

constexpr NodeId alone(1), second(2), third(3);

class Shop {
 public:
  Shop() {
    for (const NodeId id : {alone, second, third}) {
      simulator_.add(id, [](NodeId self, Now now) {
        return Replica({.self = self, .nodes = {alone, second, third}}, now);
      });
    }
    simulator_.on_effects([this](NodeId, const Replica::Effects& effects) {
      for (const Answer& answer : effects.answers) answer_ = answer;
    });
  }

  // Each returns what the next write on that side must know.
  Context read(NodeId at, Level level) {
    return ask(at, Get{0, "list", level},
               level == Level::one ? "reads its own copy" : "asks a majority");
  }
  Context write(NodeId at, const std::string& value, const Context& seen, Level level) {
    return ask(at, Put{0, "list", value, seen, level}, "writes " + value);
  }
  Context remove(NodeId at, const Context& seen) {
    return ask(at, Remove{0, "list", seen}, "removes it");
  }

  void cut() {
    fmt::print("\nThe network is cut between node 1 and the others.\n");
    simulator_.partition({alone});
  }
  void heal() {
    simulator_.heal();
    simulator_.run_for(seconds(1));
    fmt::print("\nThe cut is over. Each has handed over what the other missed.\n");
  }

 private:
  Context ask(NodeId at, Replica::Input input, std::string_view what) {
    answer_.reset();
    simulator_.input(at, std::move(input));
    simulator_.run_until([this] { return answer_.has_value(); }, seconds(10));
    std::string answer = fmt::format("{}", fmt::join(answer_->values, "  |  "));
    if (answer.empty()) answer = "nothing";
    if (answer_->outcome != Outcome::done)
      answer = fmt::format("{}: {}", outcome_name(answer_->outcome), answer_->reason);
    fmt::print("  node {} {:<22} -> {}\n", at.value, what, answer);
    return answer_->context;
  }

  sim::MessageSimulator<Replica> simulator_{{}};
  std::optional<Answer> answer_;
};

}  // namespace

int main() {
  Shop shop;
  const Context milk = shop.write(second, "milk", {}, Level::quorum);
  shop.read(alone, Level::quorum);

  shop.cut();
  shop.write(alone, "milk+tea", milk, Level::one);
  shop.write(third, "milk+bread", milk, Level::quorum);
  shop.read(alone, Level::one);
  shop.read(alone, Level::quorum);

  shop.heal();
  const Context both = shop.read(second, Level::quorum);
  shop.write(second, "milk+bread+tea", both, Level::quorum);
  const Context settled = shop.read(alone, Level::quorum);
  shop.remove(alone, settled);
  shop.read(third, Level::quorum);
}
