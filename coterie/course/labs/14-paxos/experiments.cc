// See experiments.h.
#include "coterie/course/labs/14-paxos/experiments.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "coterie/base/majority.h"
#include "coterie/base/random.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/lab_runner/simulation.h"

namespace coterie::labs::consensus {

namespace {

std::set<NodeId> first_nodes(size_t count) {
  const std::vector<NodeId> nodes = lab::node_ids(count);
  return {nodes.begin(), nodes.end()};
}

bool commit_command(Group& group, const Given& given) {
  const uint64_t before = group.counts().commands;
  group.submit();
  return group.run_until([&] { return group.counts().commands > before; }, given.timeout);
}

void await_successor(Group& group, const Given& given) {
  group.run_until([&] { return group.leader() > NodeId(1); }, given.timeout * 10);
}

}  // namespace

Cost cost_of_command(Protocol protocol, const Given& given) {
  const auto group = Group::make(protocol, given, 1);
  const Counts before = group->counts();
  const Instant start = group->now();
  commit_command(*group, given);
  const auto delays = static_cast<uint64_t>((group->now() - start).ns / given.delay.ns);
  group->run_for(given.heartbeat() * 2);  // until the followers know, too
  return {delays, group->counts().messages - before.messages,
          group->counts().disk_writes - before.disk_writes};
}

Failovers fail_over(Protocol protocol, const Given& given, uint64_t runs, uint64_t seed) {
  Random random(seed);
  Failovers failovers;
  for (uint64_t i = 0; i < runs; ++i) {
    const auto group = Group::make(protocol, given, random.next());
    group->run_for({random.between(0, given.heartbeat().ns - 1)});
    for (const NodeId node : first_nodes(given.dead)) group->crash(node);
    const Instant crash = group->now();
    group->run_until([&] { return bool(group->find(picture::Standing::Role::candidate)); },
                     given.timeout * 3);
    failovers.noticed_ms.add(1e3 * (group->now() - crash).seconds());
    await_successor(*group, given);
    failovers.replaced_ms.add(1e3 * (group->now() - crash).seconds());
  }
  return failovers;
}

AfterRestart restart_with_the_rest(Protocol protocol, const Given& given, uint64_t seed) {
  const auto group = Group::make(protocol, given, seed);
  const size_t majority = quorum::majority(given.nodes);
  group->cut_off(first_nodes(majority));
  commit_command(*group, given);
  group->cut_off(first_nodes(majority - 1));
  group->crash(NodeId(majority));
  group->restart(NodeId(majority));
  await_successor(*group, given);
  group->run_for(given.timeout / 2);  // Raft's leader commits an entry of its own first
  const bool committed = commit_command(*group, given);
  return {committed || group->counts().overwritten > 0, group->counts().overwritten};
}

picture::Plot timeline(const Given& given, uint64_t seed) {
  // One command for each step. Up to a timeout of 600 ms the axis stays the same.
  constexpr int crash = 10, restart = 38, cut = 44, heal = 72, end = 80;
  const Duration step = std::max(milliseconds(50), given.timeout / 12);
  picture::Plot plot;
  plot.x = {"time", "s"};
  plot.y = {"commands committed"};
  plot.marks = {{(step * crash).seconds(), "the leader dies"},
                {(step * cut).seconds(), "the next is cut off"}};
  for (const Protocol protocol : protocols) {
    const auto group = Group::make(protocol, given, seed);
    const Instant start = group->now();
    picture::Curve curve{
        name_of(protocol), picture::Curve::Role::measured, {}, picture::Curve::Shape::line};
    for (int i = 0; i <= end; ++i) {
      group->run_for(std::max(Duration(), start + step * i - group->now()));
      curve.points.push_back({(step * i).seconds(), static_cast<double>(group->counts().commands)});
      for (const NodeId node : first_nodes(given.dead)) {
        if (i == crash) group->crash(node);
        if (i == restart) group->restart(node);
      }
      if (i == cut && group->leader()) group->cut_off({group->leader()});
      if (i == heal) group->cut_off({});
      group->submit();
    }
    plot.curves.push_back(std::move(curve));
  }
  return plot;
}

picture::Run side_by_side(const Given& given, uint64_t seed) {
  picture::RunRecorder recorder(protocols.size() * given.nodes);
  std::array<std::unique_ptr<Group>, protocols.size()> groups;
  Instant start, end;
  for (size_t i = 0; i < groups.size(); ++i) {
    groups[i] = Group::make(protocols[i], given, seed);
    Group& group = *groups[i];
    start = group.now();
    group.record(recorder, i * given.nodes);
    group.run_for(given.delay);
    commit_command(group, given);
    const Instant crash = start + given.delay * 7;
    group.run_for(crash - group.now());
    for (const NodeId node : first_nodes(given.dead)) group.crash(node);
    await_successor(group, given);
    if (group.leader())
      recorder.note(group.now(), group.leader() + i * given.nodes,
                    lab::spoken(1e3 * (group.now() - crash).seconds(), "ms") + " later");
    group.run_for(given.delay * 3);
    commit_command(group, given);
    end = std::max(end, group.now() + given.delay * 3);
  }
  for (const auto& group : groups) group->run_for(end - group->now());
  picture::Run run = lab::finish_since(recorder, start, end);
  run.omissions.push_back({"messages to dead nodes"});
  run.title =
      "Three groups, one fault: a command, the leader's death, a long wait, another command";
  return run;
}

}  // namespace coterie::labs::consensus
