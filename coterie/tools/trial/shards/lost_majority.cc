// See lost_majority.h.
#include "coterie/tools/trial/shards/lost_majority.h"

#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "coterie/server/node/replica/read_leases.h"

namespace coterie::trial {

namespace {

void expect_named(Talk& talk, const Talk::Words& words, GroupId group, std::function<void()> then) {
  talk.ask({words}, {.endless = true}, [=, &talk](const Told& told) {
    if (!told.value.is_error() && !told.ok())  // it has asked a node that is stopped
      return expect_named(talk, words, group, then);
    if (told.value.text.find(fmt::format("group {}", group)) == std::string::npos) {
      talk.wrong(fmt::format("group {} has lost its majority, and {} is answered: {}", group,
                             words[0], resp::describe(told.value)));
    }
    then();
  });
}

}  // namespace

bool stop_a_majority(sim::Simulation& simulation, const GroupReplicas& groups, Talk& talk) {
  const state::ShardMap& map = *groups.map();
  const std::map<GroupId, std::string> keys = groups.key_of_each_group();
  const auto chosen =
      std::next(keys.begin(), static_cast<ptrdiff_t>(talk.plan().seed % keys.size()));
  const GroupId lost = chosen->first;
  std::vector<NodeId> stopped = map.find(lost)->members;
  stopped.resize((stopped.size() + 1) / 2);
  if (2 * stopped.size() >= talk.plan().nodes) return false;
  Talk::Words write_all{"MSET", chosen->second, "x"}, write_living{"MSET"};
  for (const auto& [group, key] : keys) {
    const std::vector<NodeId>& members = map.find(group)->members;
    const auto down = std::ranges::count_if(
        members, [&](NodeId node) { return std::ranges::count(stopped, node) > 0; });
    if (2 * static_cast<size_t>(down) >= members.size()) continue;
    for (Talk::Words* write : {&write_all, &write_living}) write->insert(write->end(), {key, "x"});
  }
  for (NodeId node : stopped) simulation.crash(node);
  // Until its lease ends, a leader without a majority is right to answer reads.
  const Duration lease = talk.plan().leases ? node::ReadLeases::promise_length : Duration();
  const auto serve_living = [&talk, write_living](const Talk::Then& then) {
    talk.insist({write_living.size() > 1 ? write_living : Talk::Words{"PING"}}, {}, then);
  };
  // The transaction that fails must leave no lock in the other groups.
  const Talk::Then ask_lost = [=, &talk, key = chosen->second](const Told&) {
    expect_named(talk, {"GET", key}, lost,
                 [=, &talk] { expect_named(talk, write_all, lost, [=] { serve_living({}); }); });
  };
  talk.after(lease, [=] { serve_living(ask_lost); });
  return true;
}

}  // namespace coterie::trial
