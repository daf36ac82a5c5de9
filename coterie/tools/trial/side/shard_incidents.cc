// The incidents (incidents.h) in which a sharded cluster is backed up, or loses the newest state of a group.
// The keys b and c begin in group 2, and a, d and p in group 3.
#include <algorithm>
#include <map>
#include <memory>
#include <set>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/server/node/messages/backup_groups.h"
#include "coterie/server/node/messages/backup_piece.h"
#include "coterie/server/node/testing/inspect.h"
#include "coterie/server/shard/groups/group_files.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/state/format/slot.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/snapshot/snapshot.h"
#include "coterie/tools/trial/cluster/recover_group.h"
#include "coterie/tools/trial/side/incidents.h"

namespace coterie::trial {

namespace {

constexpr GroupId lower_group(2), upper_group(3);
constexpr std::string_view settled_shards = "*\"settled\":true*";

void rearrange(Stage& stage, NodeId node, std::string_view change) {
  stage.expect(node, fmt::format("COTERIE SHARD {}", change), "\"{*");
  stage.insist(node, "COTERIE SHARD LIST", settled_shards);
}

std::string move_of_key(std::string_view key, uint64_t group) {
  return fmt::format("MOVE {} {}", state::key_slot(key), group);
}

int64_t token_of_new_lock(Stage& stage, NodeId node, std::string_view key) {
  return std::atoll(stage.ask(node, fmt::format("SET {} holder TOKEN", key)).c_str());
}

// As a continuous backup does, it loads a snapshot of each group and applies their logs up to each point.
class GroupsBackup {
 public:
  GroupsBackup(Stage& stage, NodeId node) : stage_(stage), socket_(stage.connect(node)) {}

  void take_snapshot(const Stage::Words& request) {
    ask(request);
    const node::BackupPiece first = about_;
    states_.clear();
    uint64_t keys = 0;
    for (auto loader = std::make_unique<state::SnapshotLoader>(); !about_.last && is_well();) {
      const auto piece = from_wire<node::GroupPiece>(ask({"NEXT"}));
      if (!piece) continue;  // an empty one is a sign of life
      stage_.require(loader->feed(piece->data.view()).has_value(), "a snapshot is malformed");
      if (!piece->last) continue;
      Result<state::State> loaded = loader->finish();
      loader = std::make_unique<state::SnapshotLoader>();
      if (!loaded) return stage_.require(false, loaded.error().message);
      node::BackupCopy again(*loaded);
      while (!again.is_read()) again.next(node::backup_piece_bytes_max);
      stage_.require(again.digest() == piece->digest, "a snapshot has another digest");
      keys += loaded->keys();
      states_[piece->group] = *std::move(loaded);
    }
    stage_.require(keys == first.keys, "a snapshot announces another number of keys");
    point_ = first.point;
  }

  void go_to_point(bool is_new) {
    const Index before = states_[state::control_group].applied();
    ask(is_new ? Stage::Words{"POINT", "NEW"} : Stage::Words{"POINT"});
    const node::LogPosition told = about_.position;
    stage_.require(!is_new || told.index > before, "a new point has an old place");
    point_ = about_.point;
    int64_t time_ms = 0;
    for (const node::GroupPosition& one : point_) {
      read_log(one);
      time_ms = std::max(time_ms, states_[one.group].now_ms());
    }
    stage_.require(told.stamp_ms == time_ms, "a point has another time than its groups");
  }

  // The counters a and b are raised together.
  void judge(int64_t acknowledged) {
    std::map<std::string, int64_t> counters{{"a", 0}, {"b", 0}};
    state::SlotSet slots;
    for (const node::GroupPosition& one : point_) {
      const state::StateData& data = states_[one.group].data();
      if (data.applied != one.position.index || data.applied_term != one.position.term)
        return stage_.require(false, "a backup of a group is not at its place");
      stage_.require((slots & data.shard->owned).none(), "a backup has a slot in two groups");
      slots |= data.shard->owned;
      for (auto& [key, sum] : counters) {
        if (const state::Record* record = data.keyspace.find(0, state::KeyPlace(key), 0))
          sum += std::stoll(std::string(record->value.string()));
      }
    }
    stage_.require(slots.all(), "a backup lacks slots");
    stage_.require(counters["a"] == counters["b"], "a backup holds a part of a transaction");
    stage_.require(counters["a"] >= acknowledged, "a backup lacks an acknowledged write");
  }

  size_t groups() const { return states_.size(); }

 private:
  bool is_well() const { return !stage_.broken(); }

  // Returns the data of the piece.
  Payload ask(Stage::Words words) {
    words.insert(words.begin(), {"COTERIE", "BACKUP"});
    stage_.write(*socket_, encode_request(words));
    std::optional<resp::Value> reply;
    stage_.pass(stage_.patience(), [&] {
      socket_->parser.feed(std::exchange(socket_->received, {}));
      return (reply = socket_->parser.next().value_or(std::nullopt)).has_value();
    });
    if (!reply || reply->elements.size() != 2) {
      stage_.require(false, words[2] + " gets " + (reply ? resp::describe(*reply) : "nothing"));
      return {};
    }
    about_ = from_wire<node::BackupPiece>(Payload::copy_of(reply->elements[0].text)).value();
    return Payload::copy_of(reply->elements[1].text);
  }

  void read_log(const node::GroupPosition& end) {
    state::State& state = states_[end.group];
    for (int pieces = 0; state.applied() < end.position.index && pieces < 100; ++pieces) {
      Payload rest = ask({"GROUPLOG", std::to_string(end.group.value),
                          std::to_string(state.applied().value + 1),
                          std::to_string(end.position.index.value)});
      stage_.require(end.group == state::control_group || about_.cluster == end.identity,
                     "a log has another identity than its group");
      while (!rest.empty()) {
        const Result<Entry> entry = Entry::from_bytes(rest);
        if (!entry || entry->index != state.applied().next())
          return stage_.require(false, "the log of a group has a gap");
        state::ApplyEffects effects;
        state.apply(*entry, effects);
        rest = rest.slice(entry->bytes.size(), rest.size() - entry->bytes.size());
      }
    }
  }

  Stage& stage_;
  const Stage::Socket socket_;
  node::BackupPiece about_;
  node::Point point_;
  std::map<GroupId, state::State> states_;
};

// Keeps a copy of one node's disk, from which groups go on as after `coterie recover`.
class OldCopy {
 public:
  OldCopy(Stage& stage, NodeId node) : stage_(stage), survivor_(node) {
    stage.pass(milliseconds(400));  // the node writes the last entries, and the map
    copy_.copy_files(stage.simulation().disk(node));
    empty_journal(copy_);
  }

  void put_back(const std::set<GroupId>& groups) {
    if (stage_.broken()) return;
    const node::NodeOptions& options = stage_.options(survivor_);
    WallTime time = stage_.simulation().node(survivor_).now().wall;
    for (const GroupId group : groups) {
      ++time.ms;
      stage_.require(recover_group(copy_, group, options, time, {}).has_value(), "recover fails");
    }
    sim::Simulation& simulation = stage_.simulation();
    simulation.crash(survivor_, {.kind = sim::CrashKind::process});
    sim::SimDisk own(1);
    own.copy_files(simulation.disk(survivor_));
    empty_journal(own);
    own.copy_files(copy_, [&](const std::string& name) { return groups.contains(group_of(name)); });
    simulation.disk(survivor_).copy_files(own);
    simulation.start(survivor_);
  }

  // If the control group is intact, one node learns of the recovery only from the map.
  void go_on_with(const std::set<GroupId>& groups) {
    if (stage_.broken()) return;
    const state::ShardMap before = *stage_.running(survivor_)->groups().map();
    const NodeId bystander = Stage::after(survivor_);
    put_back(groups);
    give_up(Stage::after(bystander), groups);
    if (groups.contains(state::control_group)) give_up(bystander, groups);
    const auto is_whole = [&](NodeId id) { return has_recovered(id, before, groups); };
    stage_.await([&] { return std::ranges::all_of(Stage::founders, is_whole); },
                 "the groups and the map do not agree after a recovery");
    stage_.insist(bystander, "COTERIE SHARD LIST", settled_shards);
    stage_.insist(bystander, "DEL {a}none {b}none {c}none {d}none", "0");
  }

 private:
  static GroupId group_of(const std::string& file) {
    const auto parsed = shard::parse_file_of_group(file);
    return parsed ? parsed->first : state::control_group;
  }

  void give_up(NodeId node, const std::set<GroupId>& groups) {
    stage_.simulation().crash(node, {.kind = sim::CrashKind::process});
    stage_.simulation().disk(node).copy_files(sim::SimDisk(1), [&](const std::string& name) {
      return groups.contains(group_of(name)) && name.ends_with("state");
    });
    stage_.simulation().start(node);
  }

  bool has_recovered(NodeId id, const state::ShardMap& before, const std::set<GroupId>& groups) {
    node::Node* node = stage_.running(id);
    if (node == nullptr || node->groups().map() == nullptr || !node->status().ready) return false;
    const state::ShardMap& map = *node->groups().map();
    const auto is_in_order = [&](const state::GroupRecord& old) {
      const state::GroupRecord* group = map.find(old.id);
      const state::State* own = node::live_state(node->groups().find(old.id));
      const bool is_new = old.id == state::control_group || !groups.contains(old.id) ||
                          (group != nullptr && group->identity != old.identity);
      return group != nullptr && is_new && !map.awaits_repair(old.id) && own != nullptr &&
             own->data().shard != nullptr &&
             own->data().shard->owned == state::slot_set_of(group->slots);
    };
    return map.version > before.version && std::ranges::all_of(before.groups, is_in_order);
  }

  Stage& stage_;
  const NodeId survivor_;
  sim::SimDisk copy_{1};
};

void define_answer(Stage& stage, NodeId node, int answer) {
  const std::string source = fmt::format(
      "#!lua name=x\nredis.register_function('answer', function() return {} end)", answer);
  stage.require(stage.ask(node, {"FUNCTION", "LOAD", "REPLACE", source}) == "\"x\"",
                "a library is refused");
  stage.expect(node, "FCALL answer 1 a", std::to_string(answer));
}

}  // namespace

void shard_backups_incident(Stage& stage) {
  stage.found();
  rearrange(stage, NodeId(1), "ADD 2 RATE 0");
  stage.insist(NodeId(1), "COTERIE SHARD LIST", R"(*"id":2,*"leader":2,*"id":3,*"leader":1,*)");
  // So the groups go on while it hangs.
  const NodeId writer(3), other(1 + stage.random().below(2));
  if (stage.leader() == writer) stage.ask(writer, "COTERIE TRANSFER 1");
  stage.settle();
  stage.expect(writer, "SETRANGE {d}large 600000 x", "600001");
  stage.expect(writer, "MSET a 0 b 0 c 0", "OK");
  GroupsBackup backup(stage, other);
  backup.take_snapshot({"SNAPSHOT"});
  backup.judge(0);
  stage.expect(writer, "DEL {d}large", "1");
  for (int64_t count = 1; count <= 16 && !stage.broken(); ++count) {
    if (count > 8) {
      const std::string change = count == 12 ? "ADD 1" : move_of_key("a", 2 + count % 2);
      stage.expect(other, "COTERIE SHARD " + change, "\"{*");
    }
    // MSET takes one commit, and the script takes locks. The client is answered before all groups are told.
    const std::string value = std::to_string(count);
    const Stage::Socket client = stage.send(
        writer, count % 2 == 0
                    ? Stage::Words{"MSET", "a", value, "b", value}
                    : Stage::Words{"EVAL", "redis.call('incr', 'a') redis.call('incr', 'b')", "0"});
    stage.pass(count <= 4 ? stage.patience() : microseconds(stage.random().between(0, 8'000)),
               [&] { return !client->received.empty(); });
    const int64_t acknowledged = client->received.empty() ? count - 1 : count;
    sim::Simulation& simulation = stage.simulation();
    if (count <= 8) simulation.pause(writer);
    if (count <= 8) simulation.after(milliseconds(60), [&, writer] { simulation.unpause(writer); });
    count % 3 == 0 ? backup.take_snapshot({"SNAPSHOT"}) : backup.go_to_point(count % 5 == 0);
    backup.judge(acknowledged);
    stage.require(stage.receive(*client) == (count % 2 == 0 ? "OK" : "nil"), "a write fails");
    stage.pass(milliseconds(70));
  }
}

void old_copies_incident(Stage& stage) {
  stage.found();
  const NodeId node = stage.any();
  rearrange(stage, node, "ADD 2 RATE 0");
  stage.expect(node, "MSET a 1 b 2 c 3 d 4 p0 x p1 x p2 x p3 x p4 x p5 x", "OK");

  OldCopy before_moves(stage, node);
  for (const std::string& change :
       {move_of_key("b", 3), move_of_key("a", 2), std::string("PREFIX ADD p")})
    rearrange(stage, node, change);
  stage.expect(node, "INCR b", "3");
  const int64_t token = token_of_new_lock(stage, node, "{a}lock");
  before_moves.go_on_with({lower_group});
  stage.expect(node, "MGET a b c d", R"([nil, "3", "3", "4"])");
  stage.insist(node, "DBSIZE", "9");
  stage.require(token_of_new_lock(stage, node, "{a}lock") > token, "a token is given again");
  stage.expect(node, "ONCE client 1 INCR a", "1");

  OldCopy of_both(stage, node);
  rearrange(stage, node, move_of_key("c", 3));
  of_both.go_on_with({lower_group, upper_group});
  stage.expect(node, "MGET a b c d", R"(["1", "3", "3", "4"])");

  OldCopy of_control(stage, node);
  for (const int answer : {1, 2}) define_answer(stage, node, answer);
  for (const std::string& change :
       {std::string("ADD 1 PINNEDONLY yes"), std::string("PIN a 4"), std::string("PREFIX DROP p")})
    rearrange(stage, node, change);
  of_control.go_on_with({state::control_group});
  stage.expect(node, "MGET a b c d", R"(["1", "3", "3", "4"])");
  stage.insist(node, "EXISTS p0 p1 p2 p3 p4 p5", "6");
  define_answer(stage, node, 3);

  OldCopy needless(stage, node);
  stage.expect(node, "INCR d", "5");
  needless.put_back({upper_group});
  stage.await_stop(node, "its group still has a majority");
  stage.insist(Stage::after(node), "GET d", "\"5\"");
}

void lost_group_incident(Stage& stage) {
  stage.found();
  const NodeId living(1), lost(2), asked(stage.random().chance(0.5) ? 1 : 3);
  rearrange(stage, asked, "ADD 2 COPIES 1 RATE 0 REPLACEAFTER 0");
  stage.expect(asked, "MSET a old b old c old", "OK");
  const int64_t token = token_of_new_lock(stage, asked, "{a}lock");
  stage.expect(asked, "MSETEX 4 {b}1 x {b}2 x {b}3 x {b}4 x PX 600", "1");
  stage.expect(asked, "HSETEX {b}5 PX 700 FIELDS 1 f x", "1");
  stage.pass(milliseconds(50));
  if (stage.broken()) return;
  const state::State* kept = node::live_state(stage.running(living)->groups().find(lower_group));
  if (kept == nullptr) return stage.require(false, "the first group is not on the first node");
  stage.send(lost, "MSET a new b new {b}2 new");
  stage.pass(stage.patience(), [&] { return kept->data().shard->locks.holds_any(); });
  stage.simulation().crash(lost);
  stage.settle();

  std::vector<Stage::Socket> refused;
  for (const char* command : {"GET b", "MGET b c", "SCAN 0", "DBSIZE", "COTERIE BACKUP SNAPSHOT"})
    refused.push_back(stage.send(asked, command));
  stage.expect(asked, "GETSET c free", "\"old\"");
  stage.pass(seconds(2));
  if (stage.broken()) return;
  stage.require(kept->data().keyspace.records(0) == 3, "not just the free keys have expired");
  stage.insist(asked, "COTERIE SHARD LIST", R"(*"id":2,*"locks":1,*"id":3,*"leader":null,*)");
  for (const Stage::Socket& client : refused) {
    const std::string got = stage.receive(*client);
    stage.require(got.starts_with("(error) CLUSTERDOWN not executed"), "a read gets " + got);
  }
  GroupsBackup backup(stage, asked);
  backup.take_snapshot({"SNAPSHOT", "WITHOUT", "3"});
  stage.require(backup.groups() == 2, "a backup without a group lacks another");
  stage.expect(asked, "READONLY", "OK");
  stage.expect(asked, "MGET b c", R"(["old", "free"])");
  stage.expect(asked, "READWRITE", "OK");

  stage.expect(asked, "COTERIE SHARD REMOVE 2 ACCEPTLOSS", "(error) ERR group 2 has a leader*");
  rearrange(stage, asked, "REMOVE 3 ACCEPTLOSS");
  stage.expect(asked, "MGET a b c {b}2", R"([nil, "old", "free", nil])");
  stage.require(token_of_new_lock(stage, asked, "{a}lock") > token, "a token is given again");
}

}  // namespace coterie::trial
