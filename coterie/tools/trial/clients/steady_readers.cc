// See steady_readers.h.
#include "coterie/tools/trial/clients/steady_readers.h"

#include <algorithm>

namespace coterie::trial {

SteadyReaders::SteadyReaders(sim::Simulation& simulation, const Plan& plan, Promises& promises,
                             Oracle& oracle)
    : TimedClients(simulation, plan, oracle, 4'002), promises_(promises) {}

void SteadyReaders::start() {
  if (!plan_.readers) return;
  end_ = simulation_.now() + plan_.duration;
  for (const NodeId node : simulation_.nodes()) read_at(node);
}

// The readers' patience bounds the number of connections.
void SteadyReaders::read_at(NodeId node) {
  constexpr uint32_t number = 400;
  constexpr Duration patience = milliseconds(300);
  if (simulation_.now() >= end_) return;
  std::deque<SimClient>& all = connections_[node];
  const auto idle = std::ranges::find_if_not(all, &SimClient::busy);
  SimClient& connection =
      idle != all.end() ? *idle
                        : all.emplace_back(simulation_, number, std::vector{node}, random_.next(),
                                           plan_.shards == 0 ? &promises_ : nullptr);
  std::vector<std::string> read{"EXISTS", "nothing"};
  if (plan_.shards > 0) {
    read = {"DUMP", oracle_.last_changed_key()};
    check_replies(connection, number);
  }
  connection.command({{}, {}, read, patience});
  simulation_.after(microseconds(random_.between(2'000, 30'000)), [this, node] { read_at(node); });
}

}  // namespace coterie::trial
