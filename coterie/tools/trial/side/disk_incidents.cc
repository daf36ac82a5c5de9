// The incidents (incidents.h) about what is on the disks.
#include <algorithm>

#include <fmt/format.h>

#include "coterie/tools/sim/run_length_codec.h"
#include "coterie/tools/trial/side/incidents.h"

namespace coterie::trial {

namespace {

bool survives_loss_of_power(Stage& stage, NodeId node, const std::string& text) {
  sim::SimDisk copy(1);
  copy.copy_files(stage.simulation().disk(node));
  copy.crash({.survival = sim::Survival::none});
  return std::ranges::any_of(
      copy.names(), [&](const std::string& name) { return copy.content(name).contains(text); });
}

// Other writes come meanwhile, so that syncs are under way which do not cover this one.
void await_synced_copies(Stage& stage, int round) {
  Random& random = stage.random();
  const NodeId node = stage.any(), slow = stage.any();
  const std::string value = fmt::format("<synced {}>", round);
  stage.send(stage.any(), "INCR noise");
  stage.send(stage.any(), "WAITAOF 1 2 20");
  stage.pass(microseconds(random.between(0, 1'000)));
  stage.require(stage.ask(node, Stage::Words{"SET", "awaited", value}) == "OK", "a write fails");
  const bool hangs = random.chance(0.3);
  if (hangs) stage.simulation().stall_disk(slow);
  const int64_t here = random.between(0, 1), others = random.between(0, 2);
  const std::string counts =
      stage.ask(node, fmt::format("WAITAOF {} {} {}", here, others, hangs ? 30 : 0));
  int64_t synced_others = 0;
  for (const NodeId other : Stage::founders)
    synced_others += other != node && survives_loss_of_power(stage, other, value) ? 1 : 0;
  const int64_t synced_here = survives_loss_of_power(stage, node, value) ? 1 : 0;
  bool is_right = false;
  for (int64_t own = hangs ? 0 : here; own <= synced_here; ++own) {
    for (int64_t count = hangs ? 0 : others; count <= synced_others; ++count)
      is_right |= counts == fmt::format("[{}, {}]", own, count);
  }
  stage.require(is_right, fmt::format("WAITAOF {} {} gets {}, and the disks have [{}, {}]", here,
                                      others, counts, synced_here, synced_others));
  if (hangs) stage.simulation().resume_disk(slow);
}

// Its first batch has good ones behind it.
void damage_first_backlog_batch(Stage& stage, NodeId node) {
  sim::SimDisk& disk = stage.simulation().disk(node);
  for (const std::string& name : disk.names()) {
    const size_t at = name.ends_with(".eventual") ? disk.content(name).find("first") : name.npos;
    if (at != name.npos) return disk.flip_bit(name, at, 0);
  }
  stage.require(false, "no file has the backlog");
}

void wait_for_backlog_in_vain(Stage& stage, NodeId node, const std::string& waiting) {
  stage.expect(node, "WAITEVENTUAL 30", waiting);
  const std::string id = stage.ask(node, "CLIENT ID");
  stage.simulation().after(milliseconds(50),
                           [&stage, node, id] { stage.send(node, "CLIENT UNBLOCK " + id); });
  stage.expect(node, "WAITEVENTUAL 0", waiting);
}

void fill_disk_of(Stage& stage, NodeId node, NodeId asked) {
  sim::SimDisk& disk = stage.simulation().disk(node);
  disk.set_capacity(disk.used_bytes());
  const auto is_full = [&] {
    stage.send(asked, Stage::Words{"APPEND", "ballast", std::string(4'000, 'b')});
    return stage.status(node).disk_full;
  };
  stage.await(is_full, "a full disk is not noticed");
  stage.pass(milliseconds(100));
}

}  // namespace

void weaker_fsync_incident(Stage& stage) {
  const bool has_interval = stage.random().chance(0.5);
  for (const NodeId node : Stage::founders) {
    stage.options(node).log.fsync =
        has_interval ? store::FsyncMode::interval : store::FsyncMode::never;
    stage.options(node).log.segment_bytes = 16u << 10;
  }
  stage.found();
  for (int round = 0; round < 12; ++round) await_synced_copies(stage, round);

  const NodeId node = stage.any();
  stage.expect(node, "SET last unawaited", "OK");
  if (has_interval) {
    stage.pass(milliseconds(1'200));
    stage.require(survives_loss_of_power(stage, node, "unawaited"),
                  "a second passes without a sync");
  }
  const std::string replica = stage.status(node).replica;
  const bool is_clean = stage.random().chance(0.5);
  if (is_clean) stage.shut_down(node);
  stage.simulation().crash(node);
  stage.insist(Stage::after(node), "SET absent 1", "OK");
  stage.expect(Stage::after(node), "WAIT 2 30", "1");
  stage.simulation().start(node);
  stage.await_whole();
  stage.require((stage.status(node).replica == replica) == is_clean,
                is_clean ? "a clean stop costs the replica" : "a replica outlasts a loss of power");
  stage.insist(node, "MGET last absent", R"(["unawaited", "1"])");
}

void backlog_incident(Stage& stage) {
  const NodeId node = stage.any();
  const uint64_t variant = stage.random().below(3);
  const bool repairs = variant == 1, loses = variant == 2;
  stage.options(node).log.wide_sectors = stage.random().chance(0.5);
  if (repairs) stage.options(node).replica.scrub_pause = milliseconds(200);
  stage.found();
  stage.insist(node, "SET text 1", "OK");
  stage.simulation().partition({node});
  for (const char* command : {"RPUSH list first", "LPOP text", "RPUSH list second"})
    stage.expect(node, fmt::format("EVENTUAL {}", command), "\"*-*\"");
  wait_for_backlog_in_vain(stage, node, "[3, 0]");
  stage.await([&] { return !stage.status(node).ready; }, "a node that is cut off stays ready");

  if (repairs || loses) damage_first_backlog_batch(stage, node);
  if (repairs)
    stage.await([&] { return stage.status(node).saves.replaced_files > 0; }, "damage stays");
  stage.restart(node);
  if (loses) {
    stage.await_stop(node, "--eventual-accept-loss");
    stage.options(node).accepts_damaged_backlog = true;
    stage.simulation().start(node);
    stage.pass(milliseconds(100));
    stage.options(node).accepts_damaged_backlog = false;  // it is needed only once
  }
  stage.insist(node, "EVENTUAL RPUSH list third", "\"*-*\"");
  stage.expect(node, "EVENTUAL RPUSH list fourth", "\"*-*\"");
  for (int starts = 0; starts < 2; ++starts) {
    stage.restart(node);
    stage.pass(milliseconds(50));
  }
  stage.insist(node, "WAITEVENTUAL 1", loses ? "[4, 0]" : "[5, 0]");
  const Stage::Socket applied = stage.send(node, "WAITEVENTUAL 0");
  stage.simulation().heal();
  stage.require(stage.receive(*applied) == "[0, 1]",
                "WAITEVENTUAL does not tell of the failed write");
  stage.expect(Stage::after(node), "LRANGE list 0 -1",
               fmt::format(R"([{}"second", "third", "fourth"])", loses ? "" : R"("first", )"));
  const auto is_backlog = [](const std::string& name) { return name.contains("eventual"); };
  stage.await(
      [&] { return std::ranges::none_of(stage.simulation().disk(node).names(), is_backlog); },
      "the files of an applied backlog stay");
}

void full_disks_incident(Stage& stage) {
  for (const NodeId node : Stage::founders) stage.options(node).log.segment_bytes = 16u << 10;
  stage.found();
  const NodeId first = stage.any(), second = Stage::after(first), third = Stage::after(second);
  fill_disk_of(stage, first, third);
  stage.await([&] { return stage.leader() != first; }, "a leader with a full disk stays");
  stage.insist(third, "SET key 1", "OK");
  stage.insist(second, "SET key 2", "OK");
  fill_disk_of(stage, second, third);
  stage.insist(third, "SET other 1", "(error) DISKFULL *");
  for (const NodeId node : {first, second})
    stage.simulation().disk(node).set_capacity(sim::DiskOptions().capacity_bytes);
  for (const NodeId node : Stage::founders) {
    stage.insist(node, "SET other 2", "OK");
    stage.insist(node, "GET key", R"("2")");
    stage.await([&] { return !stage.status(node).disk_full; }, "a disk with room counts as full");
  }
}

void large_state_incident(Stage& stage) {
  Random& random = stage.random();
  const bool compresses = random.chance(0.7);
  for (const NodeId node : Stage::founders) {
    node::ReplicaOptions& options = stage.options(node).replica;
    if (compresses) options.codec = &sim::run_length_codec();
    options.keep_log_bytes = 1;
  }
  stage.found();
  const NodeId absent = stage.any(), asked = Stage::after(absent);
  stage.simulation().crash(absent);
  stage.insist(asked, "SET first 1", "OK");
  std::map<std::string, std::string> values;
  for (int i = 0; i < 4; ++i) {
    // One value is made by few bytes of log, and takes several windows of the disk.
    const std::string key = fmt::format("large{}", i), text = std::to_string(random.next());
    const uint64_t zeros = i == 0 ? (1u << 20) + random.below(1u << 20) : random.below(200'000);
    stage.expect(asked, fmt::format("SETRANGE {} {} {}", key, zeros, text),
                 std::to_string(zeros + text.size()));
    values[fmt::format("GETRANGE {} {} -1", key, zeros)] = fmt::format("\"{}\"", text);
  }
  for (int i = 0; i < 3; ++i)  // so that the absent node's entries leave the log
    stage.ask(asked, Stage::Words{"SET", "filler", std::string(50'000, 'f')});
  for (const NodeId node : {asked, Stage::after(asked)}) stage.expect(node, "SAVE", "OK");
  stage.simulation().start(absent);
  for (int starts = 0; starts < 2; ++starts) {
    stage.await_whole();
    for (const auto& [command, reply] : values) stage.insist(absent, command, reply);
    if (starts == 0) stage.restart(absent);
  }
  for (const sim::LogLine& line : stage.simulation().log_lines())
    stage.require(!line.text.contains("damaged") && !line.text.contains("cannot be used"),
                  line.text);
}

}  // namespace coterie::trial
