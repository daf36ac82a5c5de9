// For tests: a reader mirrors a feed of a MemoryCluster from a view's position, while clients write, slots
// move with their keys, groups come and go, nodes die, clocks drift and states are loaded from snapshots.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "coterie/server/shard/moves/slot_batch.h"
#include "coterie/server/shard/router/testing/memory_cluster.h"
#include "coterie/server/state/testing/reply_value.h"

namespace coterie::shard {

class MirrorTrial {
 public:
  using Words = MemoryCluster::Words;
  using Value = state::ReplyValue;

  // Group 5 has no slots and is not founded, so it misses what happens before found().
  explicit MirrorTrial(uint64_t seed) : cluster(seed, 4, 4), random_(seed) {
    cluster.hand_over({{12'288, 16'383}}, GroupId(4));
    for (uint64_t group = 2; group <= 4; ++group) found(GroupId(group));
  }

  bool changes_rules = false;  // prefix rules come and go as well

  // What has gone wrong; empty: nothing.
  std::string run() {
    churns_ = true;
    for (int i = 0; i < 60; ++i) churn();
    ask({"feed", "create", "f", "prefix", "k:"});
    found(GroupId(5));
    backfill();
    for (int round = 0; round < 12 && wrong_.empty(); ++round) {
      if (round == 4) compare_with_view();
      if (round == 6) cluster.kill(--nodes_ + 1);
      if (round == 8) remove(GroupId(2));
      for (int i = 0; i < 30; ++i) churn();
      const std::string mark = std::to_string(round);
      ask({"set", "k:mark", mark});
      follow({});
      expect(last_mark_ == mark, "a read misses an acknowledged write");
    }
    churns_ = false;
    for (int i = 0; i < 30 || batch_ != nullptr; ++i) cluster.pass(milliseconds(100)), churn();
    follow({});
    Keys data;
    for (const Value& key : ask({"keys", "k:*"}).elements)
      data[key.text] = ask({"get", key.text}).text;
    expect(data == mirror_, "the mirror differs from the data");
    return wrong_;
  }

  Value ask(const Words& words) {
    const node::Ticket ticket = cluster.submit(words, 1'000);
    while (cluster.reply(ticket).empty()) churn();
    return Value::parse(cluster.reply(ticket));
  }
  static std::string field(const Value& fields, std::string_view name) {
    for (size_t i = 0; i + 1 < fields.elements.size(); i += 2) {
      if (fields.elements[i].text == name) return fields.elements[i + 1].text;
    }
    return {};
  }
  void move(const state::SlotSet& slots, GroupId from, GroupId to) {
    while (batch_ != nullptr) churn();
    begin_move(slots, from, to);
    while (batch_ != nullptr) churn();
  }
  // Moves its slots away. False: it refuses to retire.
  bool retire(GroupId group) {
    leaving_ = group;
    while (batch_ != nullptr) churn();
    while (slots_of(group).any()) move(slots_of(group), group, GroupId(3));
    return operate(group, state::Retire{group}) == ":1\r\n";
  }
  void remove(GroupId group) {
    while (!retire(group)) continue;
    ask({"feed", "info", "f"});
    change_map([&](state::ShardMap& map) {
      std::erase_if(map.groups, [&](const auto& one) { return one.id == group; });
    });
  }

  MemoryCluster cluster;

 private:
  using Keys = std::map<std::string, std::string>;

  void expect(bool holds, const std::string& otherwise) {
    if (!holds && wrong_.empty()) wrong_ = otherwise;
  }
  std::string operate(GroupId group, const state::Operation& operation) {
    std::string answer;
    send_operation(cluster.node(), group, operation,
                   [&](const Reply& reply) { answer = reply.text(); });
    while (answer.empty()) churn();
    if (answer == ":0\r\n") cluster.pass(milliseconds(5));
    return answer;
  }
  void change_map(const std::function<void(state::ShardMap&)>& change) {
    for (state::ShardMap map;;) {
      map = *cluster.node().map();
      change(map);
      ++map.version;
      if (operate(state::control_group, state::SetMap{map}) == ":1\r\n") return;
    }
  }
  void found(GroupId group) {
    change_map([&](state::ShardMap& map) { map.find(group)->identity.low = group.value; });
  }
  state::SlotSet slots_of(GroupId group) {
    return state::slot_set_of(cluster.node().map()->find(group)->slots);
  }
  void begin_move(const state::SlotSet& slots, GroupId from, GroupId to) {
    batch_ = std::make_unique<SlotBatch>(
        cluster.node(), cluster.node().queues->coordinator(), source_,
        BatchPlan{from, to, slots, 0, cluster.state(from).data().keyspace.prefix_rules()},
        BatchLimits(), seconds(1));
  }
  // Accounts ("k:a") sum to zero, counters ("k:n") count up, and the others ("k:e") expire.
  std::string any_key(char kind) { return fmt::format("k:{}{}", kind, random_.below(4)); }

  void write() {
    const uint64_t what = random_.below(100), client = 1 + random_.below(8);
    const std::string number = std::to_string(++writes_), ms = std::to_string(1 + random_.below(4));
    const std::string bytes =
        what < 25   ? encoded_transaction({{"decr", any_key('a')}, {"incr", any_key('a')}})
        : what < 50 ? state::encoded({"incr", any_key('n')})
        : what < 70 ? state::encoded({"set", any_key('e'), number, "px", ms})
        : what < 90 ? state::encoded({"mset", any_key('e'), number, any_key('e'), number})
        : what < 97 ? state::encoded({"rename", any_key('e'), any_key('e')})
                    : encoded_transaction({{"flushdb"}, {"incr", "k:n0"}, {"incr", "k:n1"}});
    cluster.submit_encoded(bytes, client, 1 + random_.below(nodes_));
  }

  void change_rules() {
    const state::StateData& control = cluster.state(state::control_group).data();
    const std::vector<state::PrefixWork> work = state::prefix_work(control);
    if (work.empty()) {
      const std::string_view prefix = "k:";
      const bool is_there = std::ranges::count(state::wanted_prefixes(control), prefix) > 0;
      const std::string_view args[] = {is_there ? "drop" : "add", prefix};
      cluster.node().write(state::control_group,
                           *state::command_by_number(state::change_prefixes_number), args,
                           [](const Reply&) {}, {});
      return;
    }
    const state::ShardMap& map = *cluster.node().map();
    const GroupId from = source_of_rehash(control.keyspace.prefix_rules(), work[0], map);
    batch_ = std::make_unique<SlotBatch>(
        cluster.node(), cluster.node().queues->coordinator(), source_,
        plan_rehash(cluster.state(from).data().keyspace, work[0], map, {}), BatchLimits(),
        seconds(1));
  }

  void disturb() {
    const GroupId group(2 + random_.below(4));
    const uint64_t what = random_.below(200);
    if (what < 16) write();
    if (what >= 20 && what < 50) cluster.log(group).now_ms += 2;
    if (what == 50) cluster.submit({"feed", "info", "f"}, 9, nodes_);
    if (what == 51)
      cluster.log(group).state =
          *state::load(state::snapshot_of(cluster.state(group), random_), random_);
    if (changes_rules && what >= 170 && what < 190 && batch_ == nullptr) change_rules();
    if (what < 190 || batch_ != nullptr) return;
    const std::string key = what == 190 ? "f" : any_key("ane"[what % 3]);
    const state::GroupRecord* target = cluster.node().map()->find(group);
    if (target != nullptr && target->identity && group != leaving_ &&
        group != cluster.owner_of(key))
      begin_move(
          state::SlotSet().set(cluster.state(state::control_group).data().keyspace.slot_of(key)),
          cluster.owner_of(key), group);
  }

  void churn() {
    if (churns_) disturb();
    if (batch_ != nullptr) batch_->turn();
    if (batch_ != nullptr && batch_->ended()) batch_.reset();
    if (!cluster.step() || random_.below(100) == 0) cluster.pass(milliseconds(2));
  }

  // Returns its position. A view may be lost, because snapshots have no copies.
  std::string scan_a_view(Keys& keys) {
    for (;;) {
      const Value view = ask({"view", "open", "feed", "f"});
      keys.clear();
      Value page;
      for (std::string cursor = "0";; cursor = page.elements[0].text) {
        page = ask({"view", "scan", field(view, "id"), cursor, "count", "3"});
        if (page.type == '-') break;
        for (const Value& record : page.elements[1].elements)
          expect(keys.emplace(field(record, "key"), field(record, "value")).second,
                 "a key comes twice");
        if (page.elements[0].text == "0") return field(view, "position");
      }
      expect(page.text.starts_with("VIEWLOST"), page.text);
      if (!wrong_.empty()) return {};
    }
  }
  void backfill() {
    position_ = scan_a_view(mirror_);
    check_sum();
  }
  // A view does not show the keys that have expired, whose entries may be still to come.
  void compare_with_view() {
    Keys keys;
    follow(scan_a_view(keys));
    Keys mirrored = mirror_;
    std::erase_if(mirrored, [&](const auto& one) {
      return one.first[2] == 'e' && !keys.contains(one.first);
    });
    expect(keys == mirrored, "a view differs from the mirror at its position");
  }
  void check_sum() {
    int64_t sum = 0;
    for (const auto& [key, value] : mirror_) sum += key[2] == 'a' ? std::stoll(value) : 0;
    expect(sum == 0, "half of a transaction is seen");
  }

  void follow(const std::string& until) {
    Words words{"feed", "read", "f", position_, "count", "100000"};
    if (!until.empty()) words.insert(words.end(), {"until", until});
    const Value reply = ask(words);
    if (reply.elements.size() != 3) return expect(false, reply.shown());
    position_ = reply.elements[0].text;
    expect(until.empty() || position_ == until, "the position of a view is not reached");
    for (const Value& entry : reply.elements[2].elements) {
      const Value& fields = entry.elements[1];
      const std::string op = field(fields, "op"), key = field(fields, "key");
      expect(op == "put" || op == "delete" || op == "flush", "an entry has the op " + op);
      if (op == "flush") mirror_.clear();
      if (op == "delete") mirror_.erase(key);
      if (op == "put" && key[2] == 'n') {
        expect(std::stoll(field(fields, "value")) == std::atoll(mirror_[key].c_str()) + 1,
               "the entries of a counter are not in order");
      }
      if (op == "put" && key == "k:mark") last_mark_ = field(fields, "value");
      if (op == "put") mirror_[key] = field(fields, "value");
      if (field(fields, "end") == "1") check_sum();
    }
  }

  Random random_;
  SlotBatch::Source source_;
  std::unique_ptr<SlotBatch> batch_;
  bool churns_ = false;
  uint64_t nodes_ = 4, writes_ = 0;
  GroupId leaving_;
  Keys mirror_;
  std::string position_, last_mark_, wrong_;
};

}  // namespace coterie::shard
