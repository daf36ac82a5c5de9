// The incidents (incidents.h) of a node that keeps its values on its disk, and has no peers.
#include <fmt/format.h>

#include "coterie/tools/trial/side/incidents.h"

namespace coterie::trial {

namespace {

constexpr NodeId lone_node(1);
constexpr std::string_view lost_value_pattern = "(error) *a value is damaged*";

std::string stored_text(std::string_view name) {
  return fmt::format("<{}>{}", name, std::string(2'000, 'v'));
}

void found_alone_with_tiering(Stage& stage) {
  node::TieringOptions& tiering = stage.options(lone_node).replica.tiering;
  tiering.on = true;
  tiering.cache_bytes = 0;
  tiering.file_bytes = 32u << 10;
  const auto written = std::make_shared<std::map<state::ValueName, Payload>>();
  tiering.on_write = [written](const state::ValueName& name, std::string_view content) {
    written->try_emplace(name, Payload::copy_of(content));
  };
  tiering.halt = [written, &stage](const state::ValueName& name, const std::string& reason) {
    stage.require(false, "the node exits: " + reason);
    return written->at(name);
  };
  stage.found(1);
  stage.await([&] { return stage.status(lone_node).tiering.in_force; }, "tiering does not begin");
}

void damage_stored_text(Stage& stage, std::string_view name) {
  sim::SimDisk& disk = stage.simulation().disk(lone_node);
  for (const std::string& file : disk.names()) {
    const std::string content = file.ends_with(".values") ? disk.content(file) : "";
    const std::string text = stored_text(name);
    for (size_t at = content.find(text); at != text.npos; at = content.find(text, at + 1))
      disk.flip_bit(file, at + 100, 0);
  }
}

void meet_damage_while_running(Stage& stage) {
  const auto expect = std::bind_front(&Stage::expect, &stage, lone_node);
  for (const char* hash : {"bad-hash", "good-hash"}) {
    expect(fmt::format("HSET {} token 1 body {}", hash, stored_text(hash)), "2");
    expect(fmt::format("HPEXPIRE {} 600 FIELDS 1 token", hash), "[1]");
  }
  expect("SET fleeting 1 PX 800", "OK");
  expect("SAVE", "OK");
  damage_stored_text(stage, "bad");
  damage_stored_text(stage, "bad-hash");
  // Either a request that names the value meets the damage first, or one that does not.
  if (stage.random().chance(0.5)) expect("APPEND bad x", lost_value_pattern);
  expect("EVAL redis.call('set','effect',1)redis.call('get','bad') 0", lost_value_pattern);
  expect("EVAL return(redis.call('strlen','good')) 0", "2006");
  expect("GET bad", lost_value_pattern);
  expect("EXISTS effect", "0");

  // The lost hash holds up neither the expiry of others nor an idle node.
  const Index before = stage.status(lone_node).last;
  stage.pass(milliseconds(1'500));
  stage.require(stage.status(lone_node).last < before + 50, "a lost hash keeps the log growing");
  expect("DBSIZE", "4");
  expect("HKEYS good-hash", R"(["body"])");
  expect("SET bad new", "OK");
  expect("DEL bad-hash", "1");
  stage.await([&] { return stage.status(lone_node).tiering.damaged_values == 0; },
              "values that nobody needs still count as damaged");
  stage.restart(lone_node);
  stage.insist(lone_node, "MGET bad effect", R"(["new", nil])");
}

void meet_damage_in_replay(Stage& stage) {
  const auto expect = std::bind_front(&Stage::expect, &stage, lone_node);
  const bool is_in_doubt = stage.random().chance(0.5);
  expect("SAVE", "OK");
  expect("BITOP NOT derived bad", "2005");
  if (is_in_doubt) expect("EVAL redis.call('set','effect',#redis.call('get','bad')) 0", "nil");
  expect("APPEND good x", "2007");
  stage.simulation().crash(lone_node);
  damage_stored_text(stage, "bad");
  stage.simulation().start(lone_node);
  if (is_in_doubt) {
    stage.await_stop(lone_node, "--tiering-accept-loss");
    stage.options(lone_node).replica.tiering.accepts_loss = true;
    stage.restart(lone_node);
  }
  stage.insist(lone_node, "GETRANGE good -2 -1", R"("vx")");
  for (const char* key : {"bad", "derived"}) expect(fmt::format("GET {}", key), lost_value_pattern);
  expect("DEL bad", "1");
  expect("SET derived new", "OK");
  expect("SAVE", "OK");
  stage.options(lone_node).replica.tiering.accepts_loss = false;  // it is needed only once
  stage.restart(lone_node);
  stage.insist(lone_node, "MGET bad derived", R"([nil, "new"])");
}

}  // namespace

void lost_value_incident(Stage& stage) {
  found_alone_with_tiering(stage);
  for (const char* key : {"bad", "good"})
    stage.expect(lone_node, fmt::format("SET {} {}", key, stored_text(key)), "OK");
  stage.random().chance(0.5) ? meet_damage_while_running(stage) : meet_damage_in_replay(stage);
}

void scarce_room_incident(Stage& stage) {
  constexpr int lists = 60;
  // An entry may always change an eighth of the overflow, which is more than one list.
  constexpr uint64_t overflow_bytes = 200'000, room_bytes = 400'000;
  node::NodeOptions& options = stage.options(lone_node);
  options.replica.tiering.overflow_bytes = overflow_bytes;
  options.replica.keep_log_bytes = 1;  // or the old log would make room
  options.log.reserve_bytes = 256u << 10;
  found_alone_with_tiering(stage);
  for (int i = 0; i < lists; ++i) {
    const std::string key = std::to_string(i);
    stage.ask(lone_node, Stage::Words{"RPUSH", key, "old", key + std::string(20'000, 'v')});
  }
  stage.expect(lone_node, "SAVE", "OK");
  stage.pass(seconds(1));
  sim::SimDisk& disk = stage.simulation().disk(lone_node);
  disk.set_capacity(disk.used_bytes() + options.log.reserve_bytes + room_bytes);
  stage.pass(seconds(1));
  for (int i = 0; i < lists; ++i) {
    stage.expect(lone_node, fmt::format("LTRIM {} 1 -1", i), "OK");
    const uint64_t unstored_bytes = stage.status(lone_node).tiering.unstored_bytes;
    stage.require(unstored_bytes <= disk.free_bytes().value_or(0) + overflow_bytes,
                  "changed values pile up in memory");
  }
  stage.restart(lone_node);
  for (const int i : {0, lists - 1}) stage.insist(lone_node, fmt::format("LLEN {}", i), "1");
}

}  // namespace coterie::trial
