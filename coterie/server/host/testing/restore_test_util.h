// For tests: backups of simulated nodes, and two schedules in which one is put back into its
// directory. The tests of planted bugs run the same schedules.
#pragma once

#include <map>
#include <string>

#include <gtest/gtest.h>

#include "coterie/server/host/testing/node_cluster.h"
#include "coterie/server/host/testing/still_world.h"
#include "coterie/server/node/group/force_new_cluster.h"
#include "coterie/server/shard/groups/group_files.h"

namespace coterie::node::testing {

using Directory = std::map<std::string, std::string>;

inline Directory files_of(const sim::SimDisk& disk) {
  Directory files;
  for (const std::string& name : disk.names()) files[name] = disk.content(name);
  return files;
}

// REQUIRES: the disk is empty, and no node runs on it
inline void put_files(sim::SimDisk& disk, const Directory& files) {
  const auto done = [](const Result<void>& result) { EXPECT_TRUE(result); };
  for (const auto& [name, bytes] : files) {
    disk.create(name, bytes.size(), done);
    disk.write(name, 0, {Payload::copy_of(bytes)}, world::Sync::yes, done);
  }
  disk.run_completions();
}

// What `coterie recover --accept-loss` does to the files of one group. Recoveries that differ in
// `draws` get different identities.
inline Directory recovered(const Directory& files, WallTime now, uint64_t draws = 0,
                           GroupId group = state::control_group, Index skipped = {}) {
  sim::SimDisk disk(1);
  put_files(disk, files);
  StillWorld world(disk);
  world.pass(milliseconds(now.ms));
  for (; draws > 0; --draws) world.entropy();
  shard::GroupFiles of_group(world, group);
  ForceNewCluster survivor(world);
  if (group != state::control_group) survivor.choose(group, of_group);
  EXPECT_TRUE(survivor.look());
  EXPECT_TRUE(!skipped || survivor.skip(skipped));
  bool done = false;
  survivor.force([&](const Result<void>& result) { done = result.has_value(); });
  for (int i = 0; i < 50 && !done; ++i) {
    survivor.end_turn();
    disk.run_completions();
  }
  EXPECT_TRUE(done);
  return files_of(disk);
}

// As docs/operate/backup.md says: stop, copy, start.
inline Directory back_up(NodeCluster& cluster, uint64_t id) {
  EXPECT_TRUE(cluster.stop(id));
  Directory backup = files_of(cluster.disk(id));
  cluster.simulation.start(NodeId(id));
  cluster.simulation.run_for(seconds(1));
  return backup;
}

inline void restore(NodeCluster& cluster, uint64_t id, const Directory& backup) {
  cluster.simulation.wipe(NodeId(id));
  put_files(cluster.disk(id), backup);
  cluster.simulation.start(NodeId(id));
}

// Nodes 1 and 2 acknowledge 50 increments while node 3 is down, and both die. Then node 2 starts
// from its backup, beside node 3. `witness`: node 3 has seen node 2 after the backup was made.
inline void lose_writes_on_one_node(NodeCluster& cluster, bool witness) {
  EXPECT_TRUE(cluster.becomes_whole());
  EXPECT_TRUE(cluster.set(1, "counter", "0"));
  cluster.simulation.run_for(seconds(2));
  EXPECT_TRUE(witness || cluster.stop(3));
  const Directory backup = back_up(cluster, 2);
  EXPECT_TRUE(!witness || cluster.stop(3));
  for (int i = 0; i < 50; ++i)
    EXPECT_NE(cluster.ask(1, {"incr", "counter"}), NodeCluster::no_answer);
  cluster.simulation.crash(NodeId(1), {.kind = sim::CrashKind::process});
  restore(cluster, 2, backup);
  cluster.simulation.start(NodeId(3));
  cluster.simulation.run_for(seconds(10));
}

inline ::testing::AssertionResult writes_survive_a_restored_backup(uint64_t seed) {
  NodeCluster cluster(3, seed);
  lose_writes_on_one_node(cluster, true);
  if (cluster.leader() != 0) return ::testing::AssertionFailure() << "the old copy has voted";
  // The server starts again by itself.
  if (!cluster.simulation.running(NodeId(2))) cluster.simulation.start(NodeId(2));
  cluster.simulation.start(NodeId(1));
  if (!cluster.becomes_whole())
    return ::testing::AssertionFailure() << "the cluster does not become whole";
  const std::string counter = cluster.ask(2, {"get", "counter"});
  if (counter == "$2\r\n50\r\n") return ::testing::AssertionSuccess();
  return ::testing::AssertionFailure() << "the counter is " << counter;
}

// Without a witness nodes 2 and 3 cannot know, elect a leader and take writes. When node 1 returns,
// it or node 3 must stop rather than let either history replace the other. Depending on the seed,
// the two histories have leaders of the same term or of different ones.
inline ::testing::AssertionResult committed_entries_are_kept(uint64_t seed) {
  NodeCluster cluster(3, seed);
  lose_writes_on_one_node(cluster, false);
  if (!cluster.set(3, "counter", "other")) return ::testing::AssertionFailure() << "no leader";
  cluster.simulation.run_for(seconds(1));
  cluster.simulation.start(NodeId(1));
  cluster.simulation.run_for(seconds(3));
  for (const uint64_t id : {1u, 3u}) {
    const std::string reason = cluster.simulation.stop_reason(NodeId(id)).value_or("");
    if (reason.find("knows to be committed") != std::string::npos)
      return ::testing::AssertionSuccess();
  }
  return ::testing::AssertionFailure() << "nodes 1 and 3 go on with different committed entries";
}

}  // namespace coterie::node::testing
