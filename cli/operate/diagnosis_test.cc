// Each test spoils one fact of a healthy machine or cluster, and expects exactly the findings for it.
#include "cli/operate/diagnosis.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace coterie::cli {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr uint64_t gib = uint64_t{1} << 30;
constexpr WallTime today{1'800'000'000'000};
constexpr WallTime in_days(int64_t days) { return {today.ms + days * 86'400'000}; }

// "warning sync", or "problem nodes 2" if it is about node 2.
std::vector<std::string> wrong(const std::vector<Finding>& findings) {
  std::vector<std::string> found;
  for (const Finding& one : findings) {
    EXPECT_EQ(one.advice.empty(), one.severity == Severity::ok) << one.text;
    if (one.severity == Severity::ok) continue;
    found.push_back(fmt::format("{} {}{}",
                                one.severity == Severity::problem ? "problem" : "warning",
                                one.check, one.node == 0 ? "" : fmt::format(" {}", one.node)));
  }
  return found;
}

class MachineDiagnosis : public ::testing::Test {
 protected:
  std::vector<std::string> found() const { return wrong(judge_machine(machine)); }

  MachineFacts machine{.folder = "data",
                       .write_failure = "",
                       .sync_median = milliseconds(10),
                       .sync_longest = milliseconds(150),
                       .free_bytes = gib,
                       .disk_bytes = 100 * gib,
                       .file_system = "xfs",
                       .clock_synchronized = true,
                       .open_files_max = 65'536,
                       .clients_max = 65'000,
                       .memory_bytes = gib / 2,
                       .memory_source = "its cgroup"};
};

TEST_F(MachineDiagnosis, EveryCheckPassesAtItsThreshold) {
  EXPECT_THAT(found(), IsEmpty());
  EXPECT_EQ(judge_machine(machine).size(), 6U);
}

TEST_F(MachineDiagnosis, SlowSyncs) {
  machine.sync_longest = milliseconds(151);
  EXPECT_THAT(found(), ElementsAre("warning sync"));
  machine.sync_median = milliseconds(101);
  EXPECT_THAT(found(), ElementsAre("problem sync"));
}

TEST_F(MachineDiagnosis, MoreDataNeedMoreFreeSpace) {
  machine.used_bytes = 2 * gib;
  EXPECT_THAT(found(), ElementsAre("warning space"));
  machine.used_bytes = 3 * gib;
  EXPECT_THAT(found(), ElementsAre("problem space"));
}

TEST_F(MachineDiagnosis, FileSystemsThatMayLoseData) {
  for (const char* type : {"nfs4", "fuse.sshfs", "overlay", "zfs"}) {
    machine.file_system = type;
    EXPECT_THAT(found(), ElementsAre("warning file-system")) << type;
  }
  machine.file_system = "tmpfs";
  EXPECT_THAT(found(), ElementsAre("problem file-system"));
}

TEST_F(MachineDiagnosis, ClockDescriptorsAndMemory) {
  machine.clock_synchronized = false;
  machine.clients_max = 0;
  machine.memory_bytes -= 1;
  EXPECT_THAT(found(), ElementsAre("warning clock", "problem descriptors", "warning memory"));
}

class ClusterDiagnosis : public ::testing::Test {
 protected:
  ClusterDiagnosis() { resize(3); }

  void resize(uint64_t count) {
    cluster.nodes.assign(count, {});
    for (uint64_t id = 1; id <= count; ++id) {
      NodeReport& one = node(id);
      one.id = id;
      one.cluster = "c";
      one.version = "1.0";
      one.leads = id == 1;
      one.ready = true;
      one.commit = one.applied = 5'000;
      one.clients_max = 10'000;
      one.data_limit_bytes = one.own_ceiling_bytes = gib;
      one.level_in_force = one.level_known = 7;
      one.last_backup = one.last_verified_backup = in_days(-1);
    }
  }
  NodeReport& node(uint64_t id) { return cluster.nodes.at(id - 1); }
  void place(const std::vector<std::string>& zones) {
    resize(zones.size());
    for (size_t i = 0; i < zones.size(); ++i) cluster.nodes[i].zone = zones[i];
  }
  std::vector<std::string> found() const { return wrong(judge_cluster(cluster)); }
  std::string said() const {
    std::string all;
    for (const Finding& one : judge_cluster(cluster)) all += one.text + ". " + one.advice + "\n";
    return all;
  }

  ClusterFacts cluster{today, {}};
};

TEST_F(ClusterDiagnosis, NothingIsWrongWithAHealthyOne) { EXPECT_THAT(found(), IsEmpty()); }

TEST_F(ClusterDiagnosis, AWitnessNeedsNoMemoryForDataAndFillsUpForAnAbsentNode) {
  node(3).own_ceiling_bytes = gib / 8;
  EXPECT_THAT(found(), ElementsAre("warning memory 3"));
  node(3).witness = true;
  EXPECT_THAT(found(), IsEmpty());
  node(3).disk_full = true;
  node(2).failure = "refused";
  EXPECT_THAT(said(), HasSubstr("It keeps the log for node 2"));
}

TEST_F(ClusterDiagnosis, TheMajorityIsAtRiskWhenNoVoterIsToSpare) {
  resize(5);
  node(5).failure = "refused";
  EXPECT_THAT(found(), ElementsAre("problem nodes 5"));
  node(4).ready = false;
  EXPECT_THAT(found(), ElementsAre("problem nodes 4", "problem nodes 5", "problem majority"));
  EXPECT_THAT(said(), HasSubstr("3 of 5 voters are ready, and 3 are needed: one more failure"));
  node(3).ready = false;
  EXPECT_THAT(said(), HasSubstr("check the links"));
  node(3).failure = node(4).failure = node(2).failure = node(1).failure = "refused";
  EXPECT_THAT(said(), HasSubstr("coterie recover"));
}

TEST_F(ClusterDiagnosis, AFullDiskIsNamedRatherThanTheLinks) {
  resize(1);
  node(1).ready = false;
  node(1).disk_full = true;
  for (const bool knows_that_it_votes : {true, false}) {
    node(1).voter = knows_that_it_votes;
    EXPECT_THAT(said(), HasSubstr("is not ready, and its disk is full"));
    EXPECT_THAT(said(), HasSubstr("Free some space on the full disk of node 1"));
    EXPECT_THAT(said(), ::testing::Not(HasSubstr("links")));
    EXPECT_FALSE(is_settling(cluster));
  }
}

TEST_F(ClusterDiagnosis, NodesThatAreStartingOrElectingAreGivenTime) {
  EXPECT_FALSE(is_settling(cluster));
  node(3).ready = false;
  EXPECT_FALSE(is_settling(cluster));
  node(3).just_started = true;
  EXPECT_TRUE(is_settling(cluster));
  node(2).ready = false;
  EXPECT_THAT(said(), HasSubstr("Some have just started"));
  node(3).just_started = false;
  EXPECT_TRUE(is_settling(cluster));
  node(2).failure = node(3).failure = "refused";
  EXPECT_FALSE(is_settling(cluster));
}

TEST_F(ClusterDiagnosis, ANodeThatLacksWhatAnotherHas) {
  using enum server::Safeguard;
  node(1).protection = {{login, true}, {audit_log, true}, {http_login, true}, {peer_tls, false}};
  node(2).protection = {{login, true}, {audit_log, false}, {peer_tls, false}};
  node(3).protection = {{login, false}, {audit_log, false}};
  EXPECT_THAT(found(), ElementsAre("warning protection 2", "problem protection 3"));
  EXPECT_THAT(said(), HasSubstr("lacks a password and an audit log. Restart it with "
                                "--requirepass-file and --audit-log"));
}

TEST_F(ClusterDiagnosis, ANodeThatRunsButCannotBeAskedIsNotToBeRemoved) {
  node(3).failure = "WRONGPASS";
  node(3).runs = true;
  EXPECT_THAT(found(), ElementsAre("problem nodes 3"));
  EXPECT_THAT(said(), ::testing::Not(HasSubstr("remove")));
}

TEST_F(ClusterDiagnosis, LogTimeIsComparedWithTheClocksOfTheCluster) {
  node(2).log_time_offset = seconds(10);
  EXPECT_THAT(found(), IsEmpty());
  node(2).log_time_offset = seconds(86'400);
  EXPECT_THAT(found(), ElementsAre("problem clock"));
  EXPECT_THAT(said(), HasSubstr("Send COTERIE RESETTIME to any node"));
  for (NodeReport& one : cluster.nodes) one.clock_offset = seconds(86'400);
  EXPECT_THAT(found(), ElementsAre("warning clock"));
  for (NodeReport& one : cluster.nodes) one.clock_offset = seconds(-3'600);
  EXPECT_THAT(said(), HasSubstr("Set the clocks right first"));
}

TEST_F(ClusterDiagnosis, AnImportThatIsSilent) {
  node(1).import_silence = seconds(120);
  EXPECT_THAT(found(), IsEmpty());
  node(1).import_silence = seconds(121);
  EXPECT_THAT(found(), ElementsAre("warning import"));
  node(1).import_silence = seconds(3'600);
  EXPECT_THAT(said(), HasSubstr("cannot be resumed"));
}

TEST_F(ClusterDiagnosis, AStandbyThatIsBehind) {
  for (const char* form : {R"({{"standby":{{"until_ms":{}}}}})", R"({{"copied_until_ms":{}}})"}) {
    node(1).copies = fmt::format(fmt::runtime(form), cluster.now.ms - 60'000);
    EXPECT_THAT(found(), IsEmpty());
    node(1).copies = fmt::format(fmt::runtime(form), cluster.now.ms - 61'000);
    EXPECT_THAT(found(), ElementsAre("warning standby"));
  }
  node(1).copies = R"({"standby":{"until_ms":0}})";
  EXPECT_THAT(said(), HasSubstr("first copy"));
}

TEST_F(ClusterDiagnosis, AJobThatFails) {
  node(1).copies =
      R"({"jobs":{"backup":{"node":2,"problem":""},"standby":{"node":3,"problem":"x"}}})";
  EXPECT_THAT(found(), ElementsAre("warning jobs"));
  EXPECT_THAT(said(), HasSubstr("the standby job on node 3 is failing: x"));
}

class ShardDiagnosis : public ClusterDiagnosis {
 protected:
  // Four groups on five machines.
  ShardDiagnosis() {
    resize(5);
    for (NodeReport& one : cluster.nodes) one.machine = fmt::format("host{}", one.id);
    cluster.shards = ShardFacts{{{.id = 1, .leader = 1}}};
    for (uint64_t id = 2; id <= 5; ++id) {
      cluster.shards->groups.push_back({.id = id,
                                        .leader = id,
                                        .slots = 4'096,
                                        .copies = 3,
                                        .copies_up = 3,
                                        .members = {1, id, id % 4 + 2}});
    }
    group(2).members = {1, 2, 3};
  }
  GroupReport& group(uint64_t id) { return cluster.shards->groups.at(id - 1); }
};

TEST_F(ShardDiagnosis, CopiesAndLeaders) {
  EXPECT_THAT(found(), IsEmpty());
  EXPECT_THAT(cluster.shards->troubles(), IsEmpty());
  group(2).copies = 5;
  EXPECT_THAT(found(), ElementsAre("warning groups"));
  group(2).copies_up = 2;
  EXPECT_THAT(found(), ElementsAre("problem groups"));
  EXPECT_THAT(cluster.shards->troubles(), ElementsAre("group 2 has 2 of its 5 copies"));
  group(2).leader = 0;
  EXPECT_THAT(said(), HasSubstr("unavailable. Start most of the nodes 1, 2, 3"));
}

TEST_F(ShardDiagnosis, CopiesTogetherWhereTheyCouldBeApart) {
  node(3).machine = "host2";
  EXPECT_THAT(said(), HasSubstr("group 2 has 2 copies on the machine host2"));
  for (NodeReport& one : cluster.nodes) one.machine = "localhost";
  EXPECT_THAT(found(), IsEmpty());
  cluster.shards->groups.resize(2);
  for (NodeReport& one : cluster.nodes) one.zone = std::string(1, "aabcc"[one.id - 1]);
  EXPECT_THAT(said(), HasSubstr("group 2 has 2 copies in the zone a"));
  group(2).zones = {"a", "b"};
  EXPECT_THAT(found(), IsEmpty());
}

TEST_F(ShardDiagnosis, UnevenSlotsOrLeadersUnlessTheyAreMoving) {
  group(2).slots = 6'145;
  group(3).leader = group(4).leader = 2;
  EXPECT_THAT(found(), ElementsAre("warning balance", "warning balance"));
  group(2).pinned_only = true;
  EXPECT_THAT(found(), ElementsAre("warning balance"));
  cluster.shards->pending = {"7 of 9 slots are still to be moved"};
  EXPECT_THAT(found(), IsEmpty());
}

TEST_F(ShardDiagnosis, LocksMovesAndMemory) {
  group(3).oldest_lock = seconds(30);
  cluster.shards->moves = {{2, 3, 100, seconds(300), "no room"}};
  node(1).memory_level = "full";
  EXPECT_THAT(found(), IsEmpty());
  group(3).oldest_lock = cluster.shards->moves[0].stalled = seconds(301);
  group(1).mismatches = 1;
  group(4).limit_bytes = gib;
  group(4).memory_level = "full";
  EXPECT_THAT(found(), ElementsAre("problem group-memory", "problem transactions",
                                   "problem transactions", "warning moves"));
  EXPECT_THAT(said(), HasSubstr("from group 2 to group 3: no room"));
}

TEST_F(ShardDiagnosis, PrefixesAreNamedWithACommandThatCanBePasted) {
  cluster.shards->proposals = {{"bull:mail:", 0.966}, {"-it's $x:", 0.004}};
  EXPECT_THAT(found(), ElementsAre("warning prefixes", "warning prefixes"));
  EXPECT_THAT(said(), HasSubstr("in 97% of the transactions"));
  EXPECT_THAT(said(), HasSubstr(R"(coterie shard prefix add -- '-it'"'"'s $x:')"));
  for (uint64_t id = 3; id <= 5; ++id) group(id).slots = 0;
  EXPECT_THAT(found(), ElementsAre("warning balance"));
}

TEST_F(ShardDiagnosis, FullDigestsAreComparedWithinEachGroup) {
  node(1).group_digests = {{2, "second", 7, "aa"}, {3, "third", 7, "bb"}};
  node(2).group_digests = {{2, "second", 7, "aa"}, {3, "third", 8, "cc"}};
  EXPECT_THAT(found(), ElementsAre());
  node(2).group_digests[1].applied = 7;
  EXPECT_THAT(found(), ElementsAre("problem digests"));
  EXPECT_THAT(said(), HasSubstr("at index 7 of group 3"));
}

TEST(ShardFacts, AMalformedStatusIsNone) {
  for (const char* json : {"", "null", "{}", R"({"groups":[{"id":"x"}]})"})
    EXPECT_FALSE(read_shard_facts(json)) << json;
}

TEST_F(ClusterDiagnosis, OnlyVotersCount) {
  resize(4);
  EXPECT_THAT(found(), ElementsAre("warning majority"));
  node(4).voter = false;
  EXPECT_THAT(found(), ElementsAre("warning nodes 4"));
  node(4).read_replica = true;
  EXPECT_THAT(found(), IsEmpty());
  node(3).failure = "refused";
  EXPECT_THAT(found(), ElementsAre("problem nodes 3", "problem majority"));
  resize(1);
  EXPECT_THAT(found(), ElementsAre("warning majority"));
}

TEST_F(ClusterDiagnosis, AZoneThatTheMajorityNeedsIsNamed) {
  place({"a", "a", "b"});
  EXPECT_THAT(found(), ElementsAre("warning zones"));
  EXPECT_THAT(said(), HasSubstr("losing zone a"));
  place({"a", "b", ""});
  EXPECT_THAT(found(), ElementsAre("warning zones 3"));
  place({"a", "a", "b", "b", "c"});
  EXPECT_THAT(found(), IsEmpty());
  node(5).failure = "refused";
  EXPECT_THAT(found(), ElementsAre("problem nodes 5", "warning zones", "warning zones"));
}

TEST_F(ClusterDiagnosis, BrokenLinksDrainedNodesAndASecondCluster) {
  node(1).unreachable = {2};
  node(2).draining = true;
  node(3).cluster = "d";
  EXPECT_THAT(found(), ElementsAre("problem nodes", "warning nodes 1", "warning nodes 2"));
}

TEST_F(ClusterDiagnosis, LagIsMeasuredFromTheNewestLeader) {
  node(2).applied = 4'000;
  node(3).applied = 6'000;
  EXPECT_THAT(found(), IsEmpty());
  node(3).leads = true;
  node(3).term = 2;
  node(3).commit = 6'000;
  EXPECT_THAT(found(), ElementsAre("warning lag 2"));
}

TEST_F(ClusterDiagnosis, DigestsAreComparedOnlyAtTheSameIndex) {
  node(1).digest = node(2).digest = "aa";
  node(3).digest = "bb";
  EXPECT_THAT(found(), ElementsAre("problem digests"));
  node(3).applied += 1;
  EXPECT_THAT(found(), IsEmpty());
  node(1).divergence = node(2).divergence = "node 3 differs";
  EXPECT_THAT(found(), ElementsAre("problem digests"));
}

TEST_F(ClusterDiagnosis, TheOddClockIsBlamedUnlessTheRoundTripExplainsIt) {
  node(1).clock_offset = seconds(-2);
  EXPECT_THAT(found(), ElementsAre("warning clock 1"));
  EXPECT_THAT(said(), HasSubstr("2.0 s behind the others"));
  node(1).clock_error = seconds(2);
  EXPECT_THAT(found(), IsEmpty());
  node(1).clock_offset = node(2).clock_offset = node(3).clock_offset = seconds(60);
  EXPECT_THAT(found(), ElementsAre("warning clock"));
}

TEST_F(ClusterDiagnosis, DisksAndClients) {
  node(1).disk_full = true;
  node(2).recent_sync = milliseconds(151);
  node(1).clients = 8'001;
  node(2).clients = 10'000;
  node(3).clients_max = 800;
  EXPECT_THAT(found(), ElementsAre("problem sync 1", "warning sync 2", "warning descriptors 1",
                                   "problem descriptors 2", "warning descriptors 3"));
}

TEST_F(ClusterDiagnosis, Memory) {
  node(1).memory_level = "nearly_full";
  EXPECT_THAT(found(), ElementsAre("warning memory"));
  node(1).memory_level = "full";
  node(2).own_ceiling_bytes = gib / 2;
  EXPECT_THAT(found(), ElementsAre("problem memory", "warning memory 2"));
}

TEST_F(ClusterDiagnosis, UnfinishedUpgrades) {
  for (NodeReport& one : cluster.nodes) one.level_in_force = one.level_held_at = 6;
  EXPECT_THAT(found(), ElementsAre("warning versions"));
  EXPECT_THAT(said(), HasSubstr("Remove feature-level-max"));
  node(2).level_known = 6;
  EXPECT_THAT(said(), HasSubstr("1.0 (feature level 6) on node 2;"));
}

TEST_F(ClusterDiagnosis, Certificates) {
  node(1).certificates = {{"one", in_days(30)}, {"another", in_days(300 * 365)}};
  node(2).certificates = {{"one", in_days(29)}};
  node(3).certificates = {{"one", in_days(6)}, {"another", in_days(-1)}};
  EXPECT_THAT(found(), ElementsAre("warning certificates 2", "problem certificates 3",
                                   "problem certificates 3"));
  EXPECT_THAT(said(), HasSubstr("another that has expired"));
}

TEST_F(ClusterDiagnosis, OnlyAVerifiedBackupCounts) {
  for (NodeReport& one : cluster.nodes) one.last_verified_backup = in_days(-3);
  EXPECT_THAT(found(), ElementsAre("warning backup"));
  EXPECT_THAT(said(), HasSubstr("3 days old"));
  for (NodeReport& one : cluster.nodes) one.last_verified_backup.reset();
  EXPECT_THAT(said(), HasSubstr("no backup has been verified"));
}

TEST_F(ClusterDiagnosis, AnOldBacklog) {
  node(2).eventual_oldest = WallTime{today.ms - 60'000};
  node(3).eventual_oldest = WallTime{today.ms - 61'000};
  EXPECT_THAT(found(), ElementsAre("warning eventual 3"));
}

}  // namespace
}  // namespace coterie::cli
