// Adapters for epidemic broadcast and for SWIM. Neither records anything: the other nodes tell a
// restarted node what it has missed.
#include <algorithm>

#include "coterie/course/algorithm_runner/adapters/adapter.h"
#include "coterie/course/algorithm_runner/adapters/catalogue.h"
#include "coterie/course/algorithms/detect/swim.h"
#include "coterie/course/algorithms/gossip/epidemic.h"

namespace coterie::algorithm_runner {

namespace {

class GossipNode final : public Adapter<gossip::Epidemic> {
 public:
  GossipNode(const gossip::Options& options, Now now)
      : Adapter(gossip::Epidemic(options, now)), ids_(options.seed) {}

  static Started make(const Start& start) {
    const gossip::Options options{.self = start.self,
                                  .nodes = start.nodes,
                                  .interest = {.k = 2},
                                  .round = milliseconds(250),
                                  .anti_entropy_every = 4,
                                  .seed = start.seed};
    return std::make_unique<GossipNode>(options, start.now);
  }

  bool command(std::string_view verb, const std::string& text, Now now, Output& out) override {
    if (verb != "spread" || text.empty()) return false;
    step(gossip::Rumour{ids_.next(), text}, now, out);
    return true;
  }

 private:
  bool well_formed(const Message& message) const override {
    return message.kind <= Message::Kind::reply;
  }

  void report(const Effects& effects, Output& out) override {
    for (const auto& rumour : effects.delivered) out.events.push_back("heard " + rumour.text);
    if (!effects.refused.empty()) out.events.emplace_back("has no room for another rumour");
  }

  Random ids_;
};

class SwimNode final : public Adapter<detect::Swim> {
 public:
  explicit SwimNode(const Start& start)
      : Adapter(detect::Swim(start.self, start.all_nodes(),
                             {.period = milliseconds(500), .seed = start.seed}, start.now)),
        last_node_(start.nodes) {}

  static Started make(const Start& start) { return std::make_unique<SwimNode>(start); }

 private:
  bool well_formed(const Message& message) const override {
    const auto possible = [&](const detect::Claim& claim) {
      return claim.member && claim.member <= last_node_ && claim.standing <= detect::Standing::dead;
    };
    return message.kind <= Message::Kind::members && message.party <= last_node_ &&
           std::ranges::all_of(message.news, possible);
  }

  void report(const Effects& effects, Output& out) override {
    for (const detect::MemberEvent& event : effects.events) {
      out.events.push_back(fmt::format("{} that node {} is {}",
                                       event.first_hand ? "finds" : "hears", event.member,
                                       standing_name(event.standing)));
    }
  }

  NodeId last_node_;
};

}  // namespace

std::vector<Algorithm> gossip_algorithms() {
  return {{.name = "gossip",
           .summary = "epidemic broadcast with anti-entropy",
           .commands = "spread TEXT",
           .nodes_default = 5,
           .start = GossipNode::make},
          {.name = "swim",
           .summary = "SWIM: failure detection by probes and gossip",
           .nodes_default = 5,
           .start = SwimNode::make}};
}

}  // namespace coterie::algorithm_runner
