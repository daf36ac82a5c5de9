// The mover between real states, with a stand-in for the groups that applies one entry each millisecond.
#include "coterie/server/shard/moves/mover.h"

#include <deque>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/server/shard/router/testing/groups_of_states.h"
#include "coterie/server/state/sharding/slot_import.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::shard {
namespace {

using MoveWords = state::LogDriver::Words;
constexpr GroupId source_group{2}, target_group{3};
constexpr state::SlotRange every_slot{0, state::slots - 1};

class GroupsInMemory : public GroupsOfStates {
 public:
  struct Group {
    state::LogDriver log;
    SessionId session = log.open(1), clients = log.open(2);
    std::deque<std::pair<CallId, std::string>> queue;
    std::map<uint64_t, CallId> applied;  // by request number, until they are answered
    bool stalled = false;
    uint64_t entries = 0;
  };

  CallId write(GroupId group, const state::CommandDefinition& command,
               std::span<const std::string_view> args, Done done,
               std::span<const uint64_t>) override {
    all[group].queue.emplace_back(
        ++last_call_, state::encoded({"#" + std::to_string(command.number), std::string(args[0])}));
    waiting_[last_call_] = std::move(done);
    return last_call_;
  }
  CallId read(GroupId, const GroupRead&, Done) override { return ADD_FAILURE(), ++last_call_; }
  void cancel(CallId call) override { waiting_.erase(call); }
  bool unblock(CallId) override { return false; }
  const state::State* state_of(GroupId group) const override { return &all[group].log.state; }
  std::vector<GroupId> led_here() const override { return {led.begin(), led.end()}; }
  NodeId leader(GroupId) const override { return self(); }
  void send(NodeId, Topic, Payload message) override { messages_.push_back(std::move(message)); }
  void listen(Topic, Listener listener) override { listener_ = std::move(listener); }
  node::MemoryPressure memory_pressure() const override { return pressure; }
  NodeId self() const override { return NodeId(1); }
  // Like a real clock, it never gives the same time twice.
  Now now() const override { return {now_ = now_ + nanoseconds(1), {}}; }

  void advance(Duration by) {
    now_ = now_ + by;
    for (auto& [id, group] : all) {
      group.log.acknowledge_all = true;
      if (group.stalled || group.queue.empty()) continue;
      ++group.entries;
      for (const auto& [call, command] : std::exchange(group.queue, {})) {
        group.applied[group.log.last(group.session) + 1] = call;
        group.log.run_encoded(group.session, command);
        for (const state::SessionReply& reply : std::vector(group.log.effects.replies)) {
          if (reply.session != group.session) continue;
          auto done = waiting_.extract(group.applied.extract(reply.number).mapped());
          if (done) done.mapped()(reply.reply);
        }
      }
    }
    for (const Payload& message : std::exchange(messages_, {})) listener_(self(), message);
  }

  node::MemoryPressure pressure = node::MemoryPressure::none;
  mutable std::map<GroupId, Group> all;
  std::set<GroupId> led = {state::control_group, source_group, target_group};

 private:
  mutable Instant now_{1'000'000'000};
  CallId last_call_ = 0;
  std::map<CallId, Done> waiting_;
  std::vector<Payload> messages_;
  Listener listener_;
};

class MoverTest : public ::testing::Test {
 protected:
  // All slots are in the source.
  void SetUp() override {
    single.acknowledge_all = true;
    restart_mover();
    change_map([](state::ShardMap& map) {
      for (map.last_group = state::control_group; map.last_group < GroupId(5);) {
        map.last_group = map.last_group.next();
        map.groups.push_back(
            {.id = map.last_group, .identity = ClusterId{1, 1}, .members = {NodeId(1)}});
      }
    });
  }
  void fill_source() {
    plan_move(state::control_group, source_group);
    run_until_moved();
    lines.clear();
  }
  void restart_mover() {
    mover.emplace(groups, coordinator,
                  Mover::Options{[this](bool, std::string_view line) { lines.emplace_back(line); },
                                 [] { return std::vector{NodeId(1)}; },
                                 seconds(1),
                                 {.keys = 100, .bytes = 100'000, .piece_work = 4'096}});
  }
  std::string operate(GroupId id, const state::Operation& operation) {
    GroupsInMemory::Group& group = groups.all[id];
    return group.log.run(group.clients, {"#1801", state::encode(operation).text()});
  }
  void change_map(const std::function<void(state::ShardMap&)>& change) {
    state::ShardMap map = groups.map() != nullptr ? *groups.map() : state::unsharded_map();
    change(map);
    ++map.version;
    ASSERT_EQ(operate(state::control_group, state::SetMap{map}), ":1\r\n");
  }
  void plan_move(GroupId from, GroupId to, state::SlotRange range = every_slot) {
    change_map([&](state::ShardMap& map) { map.moves.push_back({from, to, {range}}); });
  }
  void step(Duration by = milliseconds(1)) {
    groups.advance(by);
    mover->turn();
    coordinator.turn(groups.now().monotonic);
  }
  void run_until(const std::function<bool()>& done, const std::function<void()>& meanwhile = {}) {
    for (int steps = 0; !done(); ++steps) {
      ASSERT_LT(steps, 20'000);
      if (meanwhile) meanwhile();
      step();
    }
  }
  void run_until_moved(const std::function<void()>& meanwhile = {}) {
    run_until([&] { return groups.map()->moves.empty(); }, meanwhile);
    for (int i = 0; i < 5; ++i) step();
  }

  const state::StateData& data(GroupId group) const { return groups.state_of(group)->data(); }
  bool is_paused() const { return data(source_group).shard->locks.holds_any(); }
  uint64_t arriving_bytes() const { return state::import_footprint(data(target_group)).heap; }
  std::string run_in(GroupId id, const MoveWords& words) {
    GroupsInMemory::Group& group = groups.all[id];
    return group.log.run(group.clients, {"#1800", state::encode(state::RoutedHeader{}).text(),
                                         state::encoded(words)});
  }
  // Runs it at the owner of its key and on a single server, unless it would have to wait.
  void client(const MoveWords& words) {
    const state::KeyPlace place(words[1]);
    for (const GroupId group : {source_group, target_group}) {
      if (data(group).shard == nullptr || !data(group).shard->owned[place.plain_slot] ||
          state::is_locked(data(group), place))
        continue;
      EXPECT_TRUE(run_in(group, words) == single.run(single_session, words)) << words[1];
    }
  }
  void write_keys(const std::string& prefix, int count, size_t bytes = 10) {
    for (int i = 0; i < count; ++i)
      client({"set", prefix + std::to_string(i), std::string(bytes, 'v')});
  }
  void expect_all_in_target() {
    EXPECT_TRUE(data(target_group).shard->owned.all());
    EXPECT_EQ(groups.map()->find(target_group)->slots, state::SlotRanges{every_slot});
    EXPECT_EQ(groups.state_of(source_group)->keys(), 0u);
    EXPECT_EQ(groups.state_of(target_group)->keys(), single.state.keys());
    EXPECT_EQ(data(target_group).keyspace.memory_bytes(), single.state.memory_bytes());
    EXPECT_EQ(arriving_bytes(), 0u);
  }
  node::MoveReport report() const { return mover->reports().back(); }

  GroupsInMemory groups;
  Coordinator coordinator{groups, 1};
  std::optional<Mover> mover;
  std::vector<std::string> lines;
  state::LogDriver single;
  SessionId single_session = single.open(1);
};

TEST_F(MoverTest, HandsOutEmptySlotsInAFewEntries) {
  for (uint16_t i = 0; i < 4; ++i) {
    plan_move(state::control_group, GroupId(2u + i),
              {static_cast<uint16_t>(i * 4'096), static_cast<uint16_t>(i * 4'096 + 4'095)});
  }
  run_until_moved();
  EXPECT_TRUE(data(state::control_group).shard->owned.none());
  for (GroupId group(2); group <= GroupId(5); group = group.next()) {
    EXPECT_EQ(state::ranges_of(data(group).shard->owned), groups.map()->find(group)->slots);
    EXPECT_EQ(data(group).shard->owned.count(), 4'096u);
    EXPECT_LE(groups.all[group].entries, 6u);  // one is for the tables of ONCE and FENCE
  }
  ASSERT_EQ(lines.size(), 4u);
  EXPECT_TRUE(lines[0].starts_with("moved 4096 slots (0 to 4095) from group 1 to group 2: 0 keys"));
}

TEST_F(MoverTest, LosesNoWriteAndPausesAHotQueueOnlyBriefly) {
  fill_source();
  write_keys("key", 400);
  MoveWords jobs{"rpush", "queue"};
  for (int i = 0; i < 20'000; ++i) jobs.push_back("the job number " + std::to_string(i));
  client(jobs);
  const Revision before = data(source_group).revision;
  plan_move(source_group, target_group);
  uint64_t job = 0;
  run_until_moved([&] {
    client({"lpush", "queue", "a newer job " + std::to_string(++job)});
    client({"rpop", "queue"});
    client({"incr", "counter" + std::to_string(job % 7)});
  });
  expect_all_in_target();
  client({"lrange", "queue", "0", "-1"});
  for (int i = 0; i < 7; ++i) client({"get", "counter" + std::to_string(i)});
  EXPECT_GT(data(target_group).revision, before);
  EXPECT_GE(lines.size(), 5u);
  EXPECT_EQ(report().slots, state::slots);
  EXPECT_GT(report().longest_pause_us, 0u);
  EXPECT_LE(report().longest_pause_us, 8'000u);  // eight entries
  EXPECT_LT(report().sent_bytes, 2 * single.state.memory_bytes());
}

TEST_F(MoverTest, EndsWhileClientsWriteFasterThanItSends) {
  fill_source();
  write_keys("{hot}", 20, 4'000);
  change_map([](state::ShardMap& map) { map.move_bytes_per_second = 1'000'000; });
  plan_move(source_group, target_group);
  run_until_moved([&] { write_keys("{hot}", 20, 4'000); });
  expect_all_in_target();
}

TEST_F(MoverTest, UnlocksWhenTheLastRoundTurnsOutLarge) {
  fill_source();
  const uint16_t slot = state::key_slot("t");
  client({"set", "{t}small", "1"});
  plan_move(source_group, target_group, {slot, slot});
  run_until([&] { return single.state.keys() > 1; },
            [&] {
              if (arriving_bytes() > 0 && !groups.all[state::control_group].queue.empty())
                write_keys("{t}", 100, 4'000);
            });
  run_until_moved();
  EXPECT_EQ(groups.state_of(target_group)->keys(), 101u);
  EXPECT_LE(report().longest_pause_us, 8'000u);
}

TEST_F(MoverTest, KeepsTheRateAndFollowsANewOne) {
  fill_source();
  write_keys("key", 100, 1'000);
  change_map([](state::ShardMap& map) { map.move_bytes_per_second = 20'000; });
  plan_move(source_group, target_group);
  for (int i = 0; i < 300; ++i) step(milliseconds(10));
  const uint64_t sent = data(target_group).keyspace.memory_bytes() + arriving_bytes();
  EXPECT_GT(sent, 50'000u);
  EXPECT_LT(sent, 70'000u);
  change_map([](state::ShardMap& map) { map.move_bytes_per_second = 0; });
  for (int i = 0; i < 200; ++i) step();
  expect_all_in_target();
}

TEST_F(MoverTest, ANewLeaderBeginsAgainAtAnyStep) {
  fill_source();
  write_keys("key", 150);
  plan_move(source_group, target_group);
  // Each leader lasts a step longer than the one before. The last steps need no resolver.
  for (int steps = 1; !groups.map()->moves.empty(); ++steps) {
    ASSERT_LT(steps, 100);
    groups.led.insert(source_group);
    for (int i = 0; i < steps; ++i) client({"incr", "counter"}), step();
    groups.led.erase(source_group);
    for (int i = 0; i < 5; ++i) step();
    EXPECT_FALSE(is_paused());
    EXPECT_EQ(arriving_bytes(), 0u);
    restart_mover();
  }
  expect_all_in_target();
  client({"get", "counter"});
}

TEST_F(MoverTest, ReleasesTheSlotsWhileTheTargetIsSilent) {
  fill_source();
  write_keys("key", 10);
  plan_move(source_group, target_group);
  run_until([&] { return is_paused(); });
  groups.all[target_group].stalled = true;
  client({"set", "key1", "not executed"});
  run_until([&] { return !is_paused(); });
  EXPECT_EQ(report().error, "the handover has waited too long for group 3");
  client({"set", "key1", "executed"});
  groups.all[target_group].stalled = false;
  run_until_moved();
  expect_all_in_target();
  EXPECT_EQ(report().error, "");
}

TEST_F(MoverTest, DoesNotQueueForEverBehindAStuckTransaction) {
  fill_source();
  const state::TransactionId stuck{NodeId(9), 1, 1};
  operate(source_group, state::Lock{.id = stuck, .home = GroupId(5), .keys = {"a"}});
  plan_move(source_group, target_group);
  const auto queued = [&] { return data(source_group).shard->locks.waiting().size(); };
  run_until([&] { return queued() == 1; });
  run_until([&] { return queued() == 0; });
  EXPECT_EQ(report().error, "the handover has waited too long for group 2");
  operate(source_group, state::Finish{stuck, {source_group}});
  run_until_moved();
  expect_all_in_target();
}

TEST_F(MoverTest, WaitsLongerWhereCommitsAreSlow) {
  fill_source();
  write_keys("key", 3);
  plan_move(source_group, target_group);
  for (int i = 0; i < 20; ++i) step(seconds(2));
  expect_all_in_target();
  EXPECT_EQ(lines.size(), 1u);
}

TEST_F(MoverTest, ReportsATargetWithoutRoomAndGoesOnWithOthers) {
  fill_source();
  write_keys("key", 100, 10'000);
  const_cast<state::StateData&>(data(target_group)).settings.memory_ceiling = 20'000;
  plan_move(source_group, target_group, {0, 8'191});
  plan_move(source_group, GroupId(4), {8'192, every_slot.last});
  run_until([&] { return groups.map()->moves.size() == 1; });
  EXPECT_TRUE(mover->reports()[1].error.starts_with("OOM the target has no room"));
  EXPECT_TRUE(data(target_group).shard->owned.none());
  EXPECT_EQ(arriving_bytes(), 0u);
  const_cast<state::StateData&>(data(target_group)).settings.memory_ceiling = 0;
  run_until_moved();
  EXPECT_EQ(data(target_group).shard->owned.count(), 8'192u);
}

TEST_F(MoverTest, GivesAGroupWithOneSlotAllOfMaxmemory) {
  fill_source();
  plan_move(source_group, GroupId(4), {0, 0});
  run_until_moved();
  for (const GroupId group : {source_group, GroupId(4)})
    data(group).shard->maxmemory_of_cluster = 16'384'000;
  plan_move(source_group, GroupId(4), {1, 1});
  run_until_moved();
  EXPECT_EQ(data(GroupId(4)).settings.maxmemory, 16'384'000);
  EXPECT_EQ(data(source_group).settings.maxmemory, 16'384'000);
}

TEST_F(MoverTest, HandsNothingToAGroupThatLeavesTheMapAtAnyStep) {
  fill_source();
  write_keys("key", 10);
  for (int steps = 1;; ++steps) {
    const GroupId target = groups.map()->last_group.next();
    change_map([&](state::ShardMap& map) {
      map.last_group = target;
      map.groups.push_back({.id = target, .identity = ClusterId{1, 1}, .members = {NodeId(1)}});
    });
    plan_move(source_group, target);
    for (int i = 0; i < steps; ++i) step();
    if (operate(target, state::Retire{target}) != ":1\r\n") break;  // it has the lock
    change_map([&](state::ShardMap& map) { map.moves.clear(), map.groups.pop_back(); });
    for (int i = 0; i < 5; ++i) step();
    ASSERT_TRUE(data(source_group).shard->owned.all()) << steps;
    ASSERT_EQ(groups.state_of(source_group)->keys(), 10u);
    ASSERT_FALSE(is_paused());
    ASSERT_EQ(state::import_footprint(data(target)).heap, 0u);
    ASSERT_LT(steps, 100);
  }
  run_until_moved();
  EXPECT_EQ(groups.state_of(groups.map()->last_group)->keys(), 10u);
}

TEST_F(MoverTest, CancelsAnAbandonedImportButNoSlowOne) {
  fill_source();
  write_keys("{t}", 20, 1'000);
  change_map([](state::ShardMap& map) { map.move_bytes_per_second = 1; });
  plan_move(source_group, target_group, {state::key_slot("t"), state::key_slot("t")});
  for (int i = 0; i < 100; ++i) step(seconds(1));
  EXPECT_GT(arriving_bytes(), 4'000u);
  EXPECT_TRUE(lines.empty());
  groups.led.erase(source_group);
  restart_mover();  // its predecessor has died without a word
  for (int i = 0; i < 45; ++i) step(seconds(1));
  EXPECT_EQ(arriving_bytes(), 0u);
}

TEST_F(MoverTest, MovesOnlySmallBatchesWhileMemoryIsShort) {
  fill_source();
  write_keys("small", 20);
  write_keys("{a}", 50, 1'000);  // slot 15495
  plan_move(source_group, target_group);
  run_until([&] { return arriving_bytes() > 0; });
  groups.pressure = node::MemoryPressure::critical;
  for (int i = 0; i < 2'000; ++i) {
    groups.frozen_copies.relieve(node::FrozenCopies::Shortage::between_entries);
    step();
  }
  EXPECT_GT(groups.state_of(target_group)->keys(), 0u);
  EXPECT_GE(groups.state_of(source_group)->keys(), 50u);
  EXPECT_NE(report().error.find("short of memory"), std::string::npos);
  groups.pressure = node::MemoryPressure::high;
  run_until_moved();
  expect_all_in_target();
}

}  // namespace
}  // namespace coterie::shard
