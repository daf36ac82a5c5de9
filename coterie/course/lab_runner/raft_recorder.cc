// See raft_recorder.h.
#include "coterie/course/lab_runner/raft_recorder.h"

#include "coterie/course/lab_runner/simulation.h"
#include "coterie/tools/trial/frame_summary.h"

namespace coterie::lab {

using Role = picture::Standing::Role;

void add_transmitted(picture::Run& run, const raft::Transmitted& transmitted, Instant origin,
                     const picture::MessageName& name) {
  const Instant ended = transmitted.lost ? transmitted.sent : transmitted.arrives;
  picture::Message& drawn =
      add_message(run, transmitted.message.from_node.value, transmitted.message.to_node.value,
                  {(transmitted.sent - origin).ns, (ended - origin).ns}, name.kind, name.text);
  if (transmitted.lost) drawn.fate = picture::Message::Fate::lost;
  drawn.routine = name.routine;
}

RaftRecorder::RaftRecorder(raft::ClusterOptions& options)
    : nodes_(options.nodes), recorder_(options.nodes) {
  options.on_message = [this](const raft::Transmitted& transmitted) { heard(transmitted); };
}

void RaftRecorder::begin(const raft::RaftCluster& cluster) {
  recorder_ = picture::RunRecorder(nodes_);
  origin_ = cluster.now();
  seen_.clear();
  begun_ = true;
  look(cluster);
}

void RaftRecorder::heard(const raft::Transmitted& transmitted) {
  if (!begun_) return;
  add_transmitted(recorder_.run(), transmitted, origin_,
                  trial::summarize_message(transmitted.message));
}

void RaftRecorder::look(const raft::RaftCluster& cluster) {
  if (!begun_) return;
  const Instant now = at(cluster.now());
  for (const NodeId node : cluster.nodes()) {
    Seen seen;
    seen.up = cluster.up(node);
    if (seen.up) {
      const raft::Raft& machine = cluster.machine(node);
      seen.role = machine.role();
      seen.term = machine.term();
      seen.leader = machine.leader();
      seen.commit = machine.commit();
    }
    const auto [before, first] = seen_.try_emplace(node, seen);
    if (!first && before->second == seen) continue;
    const Seen old = std::exchange(before->second, seen);
    if (!seen.up || (!first && !old.up)) {
      const auto kind = seen.up ? sim::TraceEvent::Kind::started : sim::TraceEvent::Kind::crashed;
      if (old.up != seen.up || first)
        recorder_.observe({now, kind, node, {}, 0, 0, {}, nullptr}, nullptr);
      if (!seen.up) recorder_.rests(now, node);
      if (!seen.up) continue;
    }
    if (first || old.up != seen.up || old.role != seen.role || old.term != seen.term ||
        old.leader != seen.leader) {
      const Role role = seen.role == raft::Role::leader     ? Role::leader
                        : seen.role == raft::Role::follower ? Role::follower
                                                            : Role::candidate;
      recorder_.stands(now, node, role, raft::role_name(seen.role), seen.term.value, seen.leader);
    }
    if (!first && seen.commit > old.commit) {
      recorder_.run().commits.push_back(
          {static_cast<uint32_t>(node.value), now.ns, seen.commit.value});
    }
  }
}

void RaftRecorder::watch(raft::RaftCluster& cluster, Duration how_long) {
  const auto never = [&] {
    look(cluster);
    return false;
  };
  cluster.run_until(never, how_long);
}

picture::Run RaftRecorder::finish(const raft::RaftCluster& cluster) {
  look(cluster);
  const Instant end = at(cluster.now());
  for (picture::Message& message : recorder_.run().messages) {
    if (message.ended_ns > end.ns) message.fate = picture::Message::Fate::under_way;
  }
  return recorder_.finish(end);
}

}  // namespace coterie::lab
