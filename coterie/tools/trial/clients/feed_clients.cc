// See feed_clients.h.
#include "coterie/tools/trial/clients/feed_clients.h"

#include <fmt/format.h>

namespace coterie::trial {

FeedClients::FeedClients(sim::Simulation& simulation, const Plan& plan, Oracle& oracle)
    : judge_(oracle), random_(mix_seed(plan.seed, 3'901)), nodes_(plan.founder_ids()) {
  constexpr uint32_t first_feed_client = 500;
  connections_.reserve(plan.feeds);
  followers_.reserve(plan.feeds);
  for (uint32_t i = 0; i < plan.feeds; ++i) {
    connections_.push_back(
        std::make_unique<SimClient>(simulation, first_feed_client + i, nodes_, random_.next()));
    const auto send_later = [this, &simulation, i](Duration pause, bool moves,
                                                   const FeedFollower::Words& words,
                                                   const FeedFollower::Then& then) {
      simulation.after(pause, [this, i, moves, words, then] {
        if (!finished_) send(*connections_[i], moves, words, then);
      });
    };
    followers_.push_back(std::make_unique<FeedFollower>(judge_, fmt::format("feed-{}", i),
                                                        random_.next(), send_later));
  }
}

void FeedClients::start() {
  for (const auto& follower : followers_) follower->begin();
}

void FeedClients::move_to(const std::vector<NodeId>& nodes) {
  nodes_ = nodes;
  for (const auto& connection : connections_) connection->move_to(nodes);
}

void FeedClients::send(SimClient& connection, bool moves, const FeedFollower::Words& words,
                       const FeedFollower::Then& then) {
  if (moves) {
    const NodeId node = nodes_[random_.below(nodes_.size())];
    connection.begin(random_.next(), node);
  }
  const workload::Step step{.words = words, .patience = milliseconds(500)};
  connection.command(step, [then](const workload::Answer& answer) {
    then(answer.value.value_or(resp::Value{resp::Value::Kind::error, 0, "UNANSWERED", {}}));
  });
}

}  // namespace coterie::trial
