// The incidents (incidents.h) of nodes that are short of time or of room.
#include <map>
#include <memory>
#include <set>
#include <span>

#include <fmt/format.h>

#include "coterie/server/node/replica/long_work.h"
#include "coterie/tools/trial/side/incidents.h"

namespace coterie::trial {

namespace {

// The kill comes in the turn after the script was set aside, and so before its dry run has begun.
void kill_script_at_once(Stage& stage) {
  const NodeId leader = stage.leader();
  stage.expect(leader, "CONFIG SET script-steps-at-once 100000", "OK");
  const Stage::Socket script = stage.send(
      stage.any(),
      Stage::Words{"EVAL", "redis.call('incr', KEYS[1]) for i = 1, 200000 do end", "1", "killed"});
  const auto& lines = stage.simulation().log_lines();
  stage.pass(stage.patience(),
             [&] { return lines.back().text.contains("a long script holds up"); });
  stage.expect(leader, "SCRIPT KILL", "OK");
  stage.require(stage.receive(*script).contains("killed"), "a script outlasts its kill");
  stage.expect(leader, "EXISTS killed", "0");
}

// The work takes longer than an election, and than requests may wait.
void outlast_long_work(Stage& stage, NodeId leader) {
  const Term term = stage.status(leader).term;
  std::vector<Stage::Socket> sockets{stage.send(stage.any(), "SET heavy 1")};
  stage.pass(milliseconds(200));
  for (const NodeId node : Stage::founders) {
    sockets.push_back(stage.send(node, "INCR light"));
    sockets.push_back(stage.send(node, "EXISTS heavy"));
  }
  for (const Stage::Socket& socket : sockets) {
    const std::string reply = stage.receive(*socket);
    stage.require(reply.size() <= 2, "a request during long work gets " + reply);
  }
  stage.pass(seconds(1));
  for (const NodeId node : Stage::founders)
    stage.require(stage.status(node).term == term, "long work causes an election");
}

void respect_longer_election_timeout(Stage& stage) {
  for (const NodeId node : Stage::founders) {
    node::set_election_timeout(stage.options(node).replica.raft, seconds(2));
    stage.restart(node);
  }
  stage.settle();
  const NodeId leader = stage.leader(), other = Stage::after(leader);
  const Term term = stage.status(leader).term;
  stage.simulation().pause(leader);
  stage.pass(milliseconds(1'200));
  stage.require(stage.status(other).term == term, "an election comes before its timeout");
  stage.pass(seconds(15), [&] { return stage.status(other).term > term; });
  stage.require(stage.status(other).term > term, "no election comes after its timeout");
}

// Returns how many keys it has written. A snapshot may make room again, so one refusal is not the end.
int write_until_disks_are_full(Stage& stage, NodeId asked) {
  int written = 0;
  for (int refusals = 0; refusals < 3 && !stage.broken();) {
    const std::string reply =
        stage.ask(asked, fmt::format("SET ballast{} {}", written, std::string(8'000, 'b')));
    stage.require(reply == "OK" || reply.contains("DISKFULL"),
                  "a write that fills a disk gets " + reply);
    stage.require(written < 500, "the data outgrow the disk");
    written += reply == "OK" ? 1 : 0;
    refusals = reply == "OK" ? 0 : refusals + 1;
    stage.pass(milliseconds(refusals > 0 ? 1'100 : 15));
  }
  return written;
}

}  // namespace

void long_work_incident(Stage& stage) {
  const auto busy = std::make_shared<std::map<NodeId, Duration>>();
  for (const NodeId node : Stage::founders) {
    node::ReplicaOptions& options = stage.options(node).replica;
    options.request_timeout = seconds(2);
    options.busy_limit = seconds(5);
    options.after_apply = [&stage, busy, node](const Entry& entry) {
      if (entry.body().view().contains("heavy") && busy->contains(node))
        stage.simulation().node(node).work(busy->extract(node).mapped());
    };
  }
  stage.found();
  stage.settle();
  kill_script_at_once(stage);
  const NodeId leader = stage.leader(), other = Stage::after(leader);
  for (const std::set<NodeId>& nodes : {std::set{leader},
                                        {other},
                                        {other, Stage::after(other)},
                                        {leader, other, Stage::after(other)}}) {
    for (const NodeId node : nodes) (*busy)[node] = seconds(3);
    outlast_long_work(stage, leader);
  }
  stage.expect(other, "GET light", R"("12")");

  (*busy)[leader] = seconds(9);
  const Term term = stage.status(leader).term;
  stage.send(other, "SET heavy 2");
  stage.pass(seconds(8));
  stage.require(stage.status(other).term > term, "a leader stays although its work has no end");
  stage.pass(seconds(2));
  respect_longer_election_timeout(stage);
}

void outgrown_disks_incident(Stage& stage) {
  const bool is_sharded = stage.random().chance(0.5);
  const auto nodes = std::span(Stage::founders).first(is_sharded ? 3 : 1);
  stage.found(nodes.size());
  const NodeId asked = is_sharded ? stage.any() : nodes[0];
  if (is_sharded) {
    stage.insist(asked, "COTERIE SHARD ADD 2", "\"*");
    stage.insist(asked, "INFO sharding", "*shard_settled:1*shard_slots_to_move:0*");
  }
  // With shards, a and d are in one group, and b and c in the other.
  stage.insist(asked, "MSET a 1 b 1 c 1 d 1", "OK");
  for (const NodeId node : nodes) {
    sim::SimDisk& disk = stage.simulation().disk(node);
    disk.set_capacity(disk.used_bytes() + stage.options(node).log.reserve_bytes + 700'000);
  }
  stage.pass(milliseconds(600));
  const int written = write_until_disks_are_full(stage, asked);
  const std::string last = fmt::format("ballast{}", written);
  stage.expect(asked, fmt::format("ONCE client 1 SET {} 1", last), "(error) DISKFULL *");
  stage.expect(asked, fmt::format("MSET a 2 b 2 {} 2", last), "(error) DISKFULL *");
  stage.expect(asked, "MGET a b " + last, R"(["1", "1", nil])");
  stage.expect(asked, "PUBLISH news x", "0");
  stage.expect(asked, "DEL a b", "2");
  stage.expect(asked, "ONCE client 2 DEL c", "1");
  stage.expect(asked, "EXPIRE d 1000", "1");
  stage.restart(asked);
  stage.insist(asked, "DBSIZE", std::to_string(written + 1));
  if (stage.random().chance(0.5)) {
    stage.insist(asked, "FLUSHALL", "OK");
  } else {
    for (int i = 0; i < written; ++i) stage.insist(asked, fmt::format("DEL ballast{}", i), "1");
  }
  stage.insist(asked, "MSET a 3 b 3", "OK");
}

}  // namespace coterie::trial
