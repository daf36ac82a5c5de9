// See subscribers.h.
#include "coterie/tools/trial/clients/subscribers.h"

#include <map>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/node/testing/inspect.h"
#include "coterie/tools/trial/cluster/served_node.h"

namespace coterie::trial {

std::optional<std::string> miscounted_subscribers(sim::Simulation& simulation,
                                                  const std::vector<NodeId>& nodes) {
  using enum state::Subscription;
  for (const NodeId node : nodes) {
    auto* served = static_cast<ServedNode*>(simulation.process(node));
    if (served == nullptr || served->node() == nullptr || served->node()->catalog() == nullptr)
      continue;
    struct Clients {
      size_t real = 0, counted = 0;
    };
    std::map<std::pair<state::Subscription, std::string_view>, Clients> names;
    for (const state::Subscription kind : {channel, pattern, shard_channel}) {
      for (const auto& [name, clients] : served->hub().subscriptions().of(kind))
        names[{kind, name}].real = clients.size();
    }
    const state::State& state = *node::live_state(served->node());
    for (const auto& [session, counts] : state.subscriber_counts().by_session()) {
      const auto open = state.session(session);
      if (!open) return fmt::format("node {} counts subscribers of a session that has ended", node);
      if (open->node != node) continue;
      counts.visit(0, [&](const state::SessionSubscribers::Count& count) {
        names[{count.kind, count.name.view()}].counted += count.clients;
        return true;
      });
    }
    for (const auto& [name, clients] : names) {
      if (clients.real == clients.counted) continue;
      return fmt::format("node {} has {} subscribers of {}, but PUBLISH counts {} there", node,
                         clients.real, name.second, clients.counted);
    }
  }
  return std::nullopt;
}

}  // namespace coterie::trial
