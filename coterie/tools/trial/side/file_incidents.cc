// The incidents (incidents.h) in which nodes must start from files that have had an eventful life.
#include <cstdlib>
#include <functional>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/node/group/force_new_cluster.h"
#include "coterie/server/node/testing/inspect.h"
#include "coterie/tools/trial/side/incidents.h"
#include "coterie/tools/trial/side/toy_cryptography.h"

namespace coterie::trial {

namespace {

// One node stores its values in tiny blocks, and the others save theirs in increments.
class SavedData {
 public:
  explicit SavedData(Stage& stage) : stage_(stage) {
    for (const NodeId node : Stage::founders) {
      node::ReplicaOptions& options = stage.options(node).replica;
      options.increments = {
          .data_bytes_least = 0, .current_percent_least = 10, .block_bytes = 1'024};
      options.keep_log_bytes = 1;
      options.scrub_pause = seconds(60);
      options.tiering.block_bytes = 1'024;
      options.tiering.first_scrub = options.tiering.scrub_pause = seconds(60);
      options.tiering.on = node == cold;
    }
    stage.options(cold).replica.tiering.cache_bytes = 0;
    stage.found();
    stage.settle();
    std::string ranks = "ZADD ranks", list = "RPUSH list";
    for (int i = 0; i < members; ++i) {
      ranks += " 0 " + member(i);
      list += " " + member(i);
    }
    for (const std::string& command : {ranks, list})
      stage.expect(cold, command, std::to_string(members));
    change();
  }

  // A large element is replaced by one of the same length. Each change also has a key of its own.
  void change(bool with_large = true) {
    const int round = ++rounds_;
    stage_.insist(cold, fmt::format("SET key{} {}", round, text()), "OK");
    expected_[fmt::format("GETRANGE key{} 0 11", round)] =
        fmt::format("\"{}\"", text().substr(0, 12));
    if (!with_large) return;
    large_ = std::string(66'000, 'l') + text();
    stage_.expect(cold, "LSET list 70 " + large_, "OK");
  }

  std::string text() const { return fmt::format("text-{:04}-{}", rounds_, std::string(300, 't')); }

  void expect_at(NodeId node) {
    stage_.insist(node, "LLEN list", std::to_string(members));
    stage_.expect(node, "LPOS list " + large_, "70");
    for (const auto& [command, reply] : expected_) stage_.expect(node, command, reply);
    for (int i = 0; i < 4; ++i) {
      const int rank = static_cast<int>(stage_.random().below(members));
      stage_.expect(node, "ZRANK ranks " + member(rank), std::to_string(rank));
    }
  }

  // It must need no peer for that.
  void save_and_restart(NodeId node) {
    stage_.insist(node, "GET nothing", "nil");
    stage_.expect(node, "SAVE", "OK");
    const Index saved = stage_.status(node).snapshot;
    stage_.simulation().crash(node, {.survival = sim::Survival::none});
    stage_.simulation().start(node);
    const node::NodeStatus found = stage_.status(node);
    stage_.require(
        found.snapshot >= saved && found.role != "damaged" && found.tiering.damaged_values == 0,
        fmt::format("node {} does not find all that it has saved", node));
    stage_.await_whole();
    expect_at(node);
  }

  const NodeId cold = NodeId(2);

 private:
  static constexpr int members = 140;
  // They differ only behind what a stored leaf keeps of a name.
  static std::string member(int i) { return fmt::format("{}{:03}", std::string(66, 'm'), i); }

  Stage& stage_;
  int rounds_ = 0;
  std::string large_;
  std::map<std::string, std::string> expected_;
};

// The changes before it must be in the next one.
void fail_a_snapshot(Stage& stage, SavedData& data, NodeId node) {
  data.change();
  stage.insist(node, "GET nothing", "nil");
  stage.simulation().disk(node).fail_next(sim::DiskOperation::rename, Fault::no_space);
  stage.expect(node, "SAVE", "(error) ERR the snapshot was not written*");
  stage.require(stage.status(node).saves.failed, "a snapshot that has failed is not reported");
  data.change(false);
  data.save_and_restart(node);
}

void store_values_during_a_sync(Stage& stage, SavedData& data) {
  stage.simulation().disk(data.cold).stall(".values");
  for (int i = 0; i < 2; ++i) {
    data.change(false);
    stage.pass(milliseconds(20));
  }
  stage.simulation().resume_disk(data.cold);
  data.save_and_restart(data.cold);
}

// No client asks for what is damaged.
void find_damage_in_background(Stage& stage, SavedData& data, NodeId node) {
  Duration& pause = stage.options(node).replica.scrub_pause;
  const Duration usual = std::exchange(pause, milliseconds(300));
  data.save_and_restart(node);
  stage.pass(milliseconds(700));
  pause = usual;
  sim::SimDisk& disk = stage.simulation().disk(node);
  for (const std::string& name : disk.names()) {
    const size_t at = name.ends_with(".snap") ? disk.content(name).find("text-0001") : name.npos;
    if (at != name.npos) disk.flip_bit(name, at, 0);
  }
  stage.await([&] { return stage.status(node).saves.replaced_files > 0; },
              "a damaged snapshot stays");
  data.save_and_restart(node);
}

void catch_up_by_snapshot(Stage& stage, SavedData& data, NodeId absent) {
  stage.simulation().crash(absent, {.kind = sim::CrashKind::process});
  const NodeId asked = Stage::after(absent);
  for (int i = 0; i < 3; ++i) stage.insist(asked, "SET filler " + std::string(50'000, 'f'), "OK");
  stage.expect(asked, "DEL filler", "1");
  for (const NodeId node : {asked, Stage::after(asked)}) {
    stage.expect(node, "EXISTS filler", "0");
    stage.expect(node, "SAVE", "OK");
  }
  stage.simulation().start(absent);
  stage.await_whole();
  data.change();
  data.save_and_restart(absent);
}

// The peers have no stored values to supply. Their snapshot brings the content of the damaged record.
void rejoin_for_a_lost_value(Stage& stage, SavedData& data) {
  stage.options(data.cold).replica.tiering.repair_patience = milliseconds(500);
  data.save_and_restart(data.cold);  // its value files get their indexes
  sim::SimDisk& disk = stage.simulation().disk(data.cold);
  for (const std::string& name : disk.names()) {
    const std::string content = name.ends_with(".values") ? disk.content(name) : "";
    constexpr std::string_view text = "text-0001-t";
    for (size_t at = content.find(text); at != text.npos; at = content.find(text, at + 1))
      disk.flip_bit(name, at, 0);
  }
  stage.send(data.cold, "GET key1");
  stage.await_stop(data.cold, "no peer has the values");
  if (stage.broken()) return;
  stage.simulation().start(data.cold);
  stage.await_whole();
  data.expect_at(data.cold);
  data.save_and_restart(data.cold);
}

void change_master_keys(Stage& stage, SavedData& data, NodeId node) {
  const auto start_with = [&](std::string_view letters) {
    stage.simulation().crash(node, {.kind = sim::CrashKind::process});
    stage.options(node).log.keys =
        letters.empty() ? nullptr : ToyCryptography::keyring(letters, stage.random().next());
    stage.simulation().start(node);
  };
  const auto is_renewed = [&] {
    return stage.status(node).encryption.value_or(node::EncryptionStatus()).up_to_date;
  };
  start_with("a");
  stage.require(!is_renewed(), "files in clear count as encrypted");
  stage.await(is_renewed, "files stay in clear");
  const sim::SimDisk& disk = stage.simulation().disk(node);
  for (const std::string& name : disk.names())
    stage.require(!disk.content(name).contains("text-00"), name + " stays in clear");
  start_with("");
  stage.await_stop(node, "no key was given");
  start_with("b");
  stage.await_stop(node, "wrong encryption key");
  start_with("ba");
  stage.await(is_renewed, "files stay under the old key");
  start_with("b");
  data.save_and_restart(node);
}

void lose_files(sim::SimDisk& disk, std::string_view suffix) {
  disk.copy_files(sim::SimDisk(1), [&](const std::string& name) { return name.ends_with(suffix); });
}

// Only a replica whose promises are lost becomes a new one.
void start_without_each_file(Stage& stage) {
  constexpr std::pair<std::string_view, bool> losses[] = {{"members", true}, {"history", true},
                                                          {".snap", true},   {".log", true},
                                                          {"state", false},  {"identity", false}};
  int count = 0;
  for (const auto& [suffix, keeps_replica] : losses) {
    const NodeId node = stage.any();
    stage.insist(node, fmt::format("SET count {}", ++count), "OK");
    stage.expect(node, "SAVE", "OK");
    stage.insist(node, fmt::format("SET count {}", ++count), "OK");
    const std::string replica = stage.status(node).replica;
    stage.simulation().crash(node, {.kind = sim::CrashKind::process});
    sim::SimDisk& disk = stage.simulation().disk(node);
    if (suffix == "history") {  // without it, the directory would pass for an old copy
      for (size_t at = 20, size = disk.content(suffix).size(); at < size; at += 512)
        disk.flip_bit(suffix, at, 0);
    } else {
      lose_files(disk, suffix);
    }
    stage.simulation().start(node);
    stage.require(suffix != ".log" || stage.status(node).role == "damaged",
                  "a lost log is not noticed");
    stage.await_whole();
    stage.require((stage.status(node).replica == replica) == keeps_replica,
                  fmt::format("the loss of *{} has the wrong effect on the replica", suffix));
    stage.insist(node, "GET count", fmt::format("\"{}\"", count));
  }
}

// Unlike the world of a node, it lets its process read files at any time.
struct RecoveryWorld final : world::World {
  explicit RecoveryWorld(Stage& own) : stage(own) {}

  Now now() const override { return stage.simulation().node(NodeId(4)).now(); }
  uint64_t entropy() override { return stage.random().next(); }
  world::Disk& disk() override { return files; }
  world::Network& network() override { std::abort(); }
  void wake_at(Instant /*when*/) override {}
  void want_turn() override {}
  void log(world::LogLevel /*level*/, std::string_view /*line*/) override {}
  void stop(std::string_view reason) override { stage.require(false, reason); }

  Stage& stage;
  sim::SimDisk files{1};
};

// As `coterie recover` does. `use` sees the tool and its report, and says whether to go on.
using RecoveryUse =
    std::function<bool(node::ForceNewCluster&, const Result<node::DirectoryReport>&)>;
void run_recovery_tool(Stage& stage, sim::SimDisk& disk, const RecoveryUse& use) {
  RecoveryWorld world(stage);
  world.files.copy_files(disk);
  node::ForceNewCluster tool(world);
  if (!use(tool, tool.look())) return;
  bool is_done = false;
  tool.force([&](const Result<void>& forced) { is_done = forced.has_value(); });
  for (int turns = 0; turns < 1'000 && !is_done; ++turns) {
    tool.end_turn();
    world.files.complete_any(stage.random());
  }
  stage.require(is_done, "the recovery fails");
  world.files.crash({.survival = sim::Survival::none});
  disk.copy_files(world.files);
}

void expect_no_recovery_without(Stage& stage, NodeId node, std::string_view suffix,
                                std::string_view reason) {
  sim::SimDisk copy(1);
  copy.copy_files(stage.simulation().disk(node));
  lose_files(copy, suffix);
  run_recovery_tool(stage, copy, [&](auto& /*tool*/, const auto& report) {
    stage.require(!report && report.error().message.contains(reason),
                  fmt::format("a recovery does not say `{}`", reason));
    return false;
  });
}

void recover_without_entry(Stage& stage, const node::NodeStatus& before, Index skipped) {
  sim::SimDisk& disk = stage.simulation().disk(before.node);
  const bool lost_term = stage.random().chance(0.5);
  if (lost_term) lose_files(disk, "state");
  run_recovery_tool(stage, disk, [&](node::ForceNewCluster& tool, const auto& report) {
    stage.require(report && report->node == before.node &&
                      report->cluster.text() == before.cluster && report->members == "1 2 3" &&
                      report->snapshot == before.snapshot && report->last == before.last &&
                      report->last_term == before.term && report->lost_term == lost_term &&
                      !report->damaged,
                  "a recovery gives a wrong report");
    if (stage.broken()) return false;
    stage.require(!tool.skip(before.snapshot) && !tool.skip(before.last.next()),
                  "a recovery skips an entry that is not there");
    const std::map<std::string, uint64_t> requests{{"INCR", 2}, {"SET", 1}};
    stage.require(tool.skip(skipped) == requests, "a recovery skips other requests");
    return true;
  });
}

}  // namespace

void saved_data_incident(Stage& stage) {
  SavedData data(stage);
  const NodeId warm = stage.random().chance(0.5) ? NodeId(1) : NodeId(3);
  stage.expect(warm, "GET nothing", "nil");
  stage.expect(warm, "SAVE", "OK");
  data.change();
  data.save_and_restart(warm);
  data.save_and_restart(data.cold);
  fail_a_snapshot(stage, data, warm);
  store_values_during_a_sync(stage, data);
  find_damage_in_background(stage, data, warm);
  catch_up_by_snapshot(stage, data, stage.any());
  rejoin_for_a_lost_value(stage, data);
  change_master_keys(stage, data, stage.random().chance(0.5) ? warm : data.cold);
}

void lost_files_incident(Stage& stage) {
  sim::Simulation& simulation = stage.simulation();
  stage.found();
  stage.insist(stage.any(), "COTERIE MEMBER UPDATE 3 moved:7579", "1");
  start_without_each_file(stage);

  // One entry has the three writes. The change of a user must outlast them.
  const NodeId node = stage.leader();
  stage.expect(node, "SAVE", "OK");
  const Stage::Socket socket = stage.connect(node);
  stage.write(*socket, "SET skipped 1\r\nINCR count\r\nINCR count\r\n");
  stage.send(node, "ACL SETUSER kept on");
  stage.pass(stage.patience(), [&] { return !socket->received.empty(); });
  const Index skipped = stage.status(node).applied;
  stage.expect(node, "SET later 1", "OK");
  if (stage.broken()) return;
  const auto is_synced = [&] {
    const raft::Raft& raft = node::inspect(stage.running(node)->control())->raft();
    return raft.durable_index() == raft.last_index();
  };
  stage.await(is_synced, "a leader does not sync its log");
  const node::NodeStatus before = stage.status(node);
  simulation.crash(node);
  stage.insist(Stage::after(node), "SET lost 1", "OK");
  const std::string token = stage.ask(Stage::after(node), "SET lost 2 TOKEN");
  if (stage.broken()) return;
  expect_no_recovery_without(stage, node, "", "holds no replica");
  expect_no_recovery_without(stage, node, "identity", "put a copy of it back");
  recover_without_entry(stage, before, skipped);

  // The old cluster still has a majority.
  simulation.start(node);
  stage.await_stop(node, "belongs to another cluster");
  if (stage.broken()) return;
  for (const NodeId other : {Stage::after(node), Stage::after(Stage::after(node))}) {
    simulation.wipe(other);
    simulation.start(other);
  }
  simulation.start(node);
  stage.await_whole();
  stage.insist(stage.any(), "MGET skipped count later lost", R"([nil, "12", "1", nil])");
  stage.expect(node, "ACL USERS", R"(["default", "kept"])");
  stage.expect(node, "SET lost 3 TOKEN", fmt::format("!{0} && <{0}..{1}>", token, INT64_MAX));
}

}  // namespace coterie::trial
