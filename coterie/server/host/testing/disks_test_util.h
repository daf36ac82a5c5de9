// Simulated clusters on slow and on small disks. Each run returns what went wrong, or nothing.
// tests/mutants repeats them with planted bugs.
#pragma once

#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/host/testing/node_cluster.h"

namespace coterie::node::testing {

class DisksRun : public NodeCluster {
 public:
  static constexpr uint64_t segment_bytes = 64u << 10;

  DisksRun(uint64_t count, uint64_t seed) : NodeCluster(count, seed), nodes(count) {
    options.log.reserve_bytes = store::reserve_for_segments(segment_bytes);
    // As in the server, four segments make a snapshot due.
    options.replica.snapshot_log_bytes = segment_bytes * 4;
    restart_all_empty();  // with these options
  }

  void set_capacities(uint64_t bytes) {
    for (uint64_t id = 1; id <= nodes; ++id) disk(id).set_capacity(bytes);
  }
  bool start() {
    return run_until([this] { return whole(); }, seconds(120)) && set(1, "first", "1");
  }
  // Writes 2 kB to each of so many keys in turn. Returns the first refusal, or nothing.
  std::string write(int writes, int keys) {
    for (int i = 0; i < writes; ++i) {
      std::string reply = ask(1, {"set", std::to_string(i % keys), std::string(2'000, 'x')});
      if (reply != "+OK\r\n") return reply;
    }
    return {};
  }
  bool writes_again() {
    for (int i = 0; i < 30; ++i) {
      if (set(1, "again", "1")) return true;
      simulation.run_for(milliseconds(500));
    }
    return false;
  }
  void kill_and_start_all() {
    crash_all({.kind = sim::CrashKind::process});
    start_all();
    becomes_whole();
  }
  uint64_t term(uint64_t id) { return replica(id)->raft().term().value; }

  const uint64_t nodes;
};

// All disks turn slow. Every write must succeed, under the same leader.
inline std::string writes_on_slow_disks(uint64_t nodes, Duration sync_time, uint64_t seed) {
  DisksRun run(nodes, seed);
  if (!run.start()) return "no start";
  const uint64_t term = run.term(1);
  for (uint64_t id = 1; id <= nodes; ++id) run.set_sync_time(id, sync_time);
  for (uint64_t i = 1; i <= 20; ++i) {
    std::string reply = run.ask(1 + i % nodes, {"incr", "n"});
    if (reply != fmt::format(":{}\r\n", i)) return reply;
  }
  return run.term(1) == term ? "" : "the leader has changed";
}

// The leader crashes, and its followers have these sync times. Returns the number of terms until one
// of them commits; 0: none does.
inline uint64_t terms_of_failover(const std::vector<Duration>& sync_times, uint64_t seed) {
  DisksRun run(sync_times.size() + 1, seed);
  if (!run.start()) return 0;
  run.simulation.run_for(milliseconds(100));
  const uint64_t leader = run.leader(), term = run.term(leader);
  for (uint64_t i = 0; i < sync_times.size(); ++i)
    run.set_sync_time(1 + (leader + i) % run.nodes, sync_times[i]);
  run.simulation.crash(NodeId(leader), {.kind = sim::CrashKind::process});
  const auto commits = [&] {
    const uint64_t next = run.leader();
    return next != 0 && run.replica(next)->raft().committed_in_term();
  };
  return run.run_until(commits, seconds(60)) ? run.term(run.leader()) - term : 0;
}

// The data grow until they are refused, all nodes crash, and FLUSHALL must lead out.
inline std::string way_out_of_full_disks(uint64_t nodes, uint64_t capacity_bytes, uint64_t seed) {
  DisksRun run(nodes, seed);
  run.set_capacities(capacity_bytes);
  if (!run.start()) return "no start";
  for (int round = 0; round < 3; ++round) {
    std::string refusal = run.write(2'000, 2'000);
    if (!refusal.starts_with("-DISKFULL")) return "not refused: " + refusal;
    run.simulation.run_for(seconds(2));
    // Far more than a segment of them.
    for (int i = 0; i < 400; ++i) run.ask(1, {"publish", "channel", std::string(1'000, 'm')});
    if (round == 1) run.kill_and_start_all();
    std::string flushed = run.ask(nodes, {"flushall"});
    if (flushed != "+OK\r\n") return "no way out: " + flushed;
    if (!run.writes_again()) return "no way out: writes are still refused";
    if (!run.becomes_whole()) return "no way out: a node stays behind";
  }
  return {};
}

// A node crashes while it has both a new snapshot and the old one, and too little room beside them to copy
// a segment.
inline std::string crash_between_two_snapshots(uint64_t seed) {
  DisksRun run(1, seed);
  if (!run.start() || !run.write(200, 40).empty()) return "no start";
  sim::SimDisk& disk = run.disk(1);
  const auto newest_snapshot = [&] {
    run.simulation.run_for(seconds(2));
    return run.files(1, ".snap").at(0);
  };
  const std::string older = newest_snapshot();
  const Payload bytes = Payload::copy_of(disk.content(older));
  if (!run.write(200, 40).empty() || newest_snapshot() == older) return "no second snapshot";
  if (!run.set(1, "last", "1")) return "no write";
  run.simulation.crash(NodeId(1), {.kind = sim::CrashKind::process});
  disk.create(older, bytes.size(), [](const Result<void>&) {});
  disk.write(older, 0, {bytes}, world::Sync::yes, [](const Result<void>&) {});
  disk.run_completions();
  run.set_capacities(disk.used_bytes() + DisksRun::segment_bytes / 2);
  run.simulation.start(NodeId(1));
  run.simulation.run_for(seconds(10));
  std::string value = run.ask(1, {"del", "last"});
  return value == ":1\r\n" ? "" : "no way out: " + value;
}

// Other files take all but the reserve, the log goes as far as it may, and the node crashes.
inline std::string crash_beside_other_files(uint64_t seed) {
  DisksRun run(1, seed);
  if (!run.start() || !run.write(400, 200).empty()) return "no start";
  run.simulation.run_for(seconds(2));
  run.set_capacities(run.disk(1).used_bytes() + DisksRun::segment_bytes * 5 / 2);
  for (int i = 0; i < 1'000; ++i) run.ask(1, {"publish", "channel", std::string(1'000, 'm')});
  run.kill_and_start_all();
  std::string flushed = run.ask(1, {"flushall"});
  if (flushed != "+OK\r\n") return "no way out: " + flushed;
  return run.writes_again() ? "" : "no way out: writes are still refused";
}

}  // namespace coterie::node::testing
