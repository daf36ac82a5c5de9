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

// Whether or not WATCH gets an answer, nothing can tell that its key is unchanged.
void expect_guarded(Talk& talk, const std::string& key, const Talk::Words& write) {
  talk.ask({{"WATCH", key}}, {.endless = true}, [=, &talk](const Told& watched) {
    if (!watched.ok() && !watched.value.is_error()) return;  // it has asked a node that is stopped
    talk.ask(in_multi({write}), {.same_connection = true, .endless = true},
             [&talk](const Told& told) {
               if (told.ok())
                 talk.wrong("EXEC succeeds although the group of a watched key is down");
             });
  });
}

}  // namespace

bool stop_a_majority(sim::Simulation& simulation, const GroupReplicas& groups, Talk& talk) {
  const state::ShardMap& map = *groups.map();
  const std::map<GroupId, std::string> keys = groups.key_of_each_group();
  // The fewer copies it has, the fewer nodes must stop.
  const auto chosen = std::ranges::min_element(keys, {}, [&](const auto& one) {
    return std::pair(map.find(one.first)->members.size(),
                     mix_seed(talk.plan().seed, one.first.value));
  });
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
  if (write_living.size() == 1) write_living = {"PING"};
  const auto serve_living = [&talk, write_living](const Talk::Then& then) {
    talk.insist({write_living}, {}, then);
  };
  const Talk::Then watch_lost = [=, &talk, key = chosen->second](const Told&) {
    expect_guarded(talk, key, write_living);
  };
  // The transaction that fails must leave no lock in the other groups.
  const Talk::Then ask_lost = [=, &talk, key = chosen->second](const Told&) {
    expect_named(talk, {"GET", key}, lost, [=, &talk] {
      expect_named(talk, write_all, lost, [=] { serve_living(watch_lost); });
    });
  };
  talk.after(lease, [=] { serve_living(ask_lost); });
  return true;
}

}  // namespace coterie::trial
