// Identifiers, registry and resolver: each rule alone, then all roles on a bad network.
#include <map>

#include <gtest/gtest.h>

#include "coterie/course/algorithms/naming/registry.h"
#include "coterie/course/algorithms/naming/resolver.h"
#include "coterie/course/algorithms/naming/snowflake.h"
#include "coterie/tools/sim/any_role.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::naming {
namespace {

using Kind = NamingMessage::Kind;
using Status = Resolved::Status;
using Instances = std::vector<Instance>;
constexpr NodeId registry_node(1);
constexpr Instance first{InstanceId(7), NodeId(2)}, second{InstanceId(8), NodeId(3)};

WallTime after_epoch(int64_t ms) { return {Snowflake::epoch.ms + ms}; }

TEST(Snowflake, HasTimeWorkerAndCounter) {
  Snowflake generator(5);
  EXPECT_EQ(*generator.next(after_epoch(3)), 0xc05000u);
  EXPECT_EQ(Snowflake::parts_of(*generator.next(after_epoch(3))),
            (Snowflake::Parts{after_epoch(3), 5, 1}));
}

TEST(Snowflake, RefusesRatherThanRepeats) {
  Snowflake generator(1023);
  for (int i = 0; i < 4096; ++i) ASSERT_TRUE(generator.next(after_epoch(9)));
  EXPECT_FALSE(generator.next(after_epoch(9)));
  EXPECT_TRUE(generator.next(after_epoch(10)));
  EXPECT_FALSE(generator.next(after_epoch(9)));
  Snowflake restarted(1023, generator.used_until());
  EXPECT_FALSE(restarted.next(after_epoch(10)));
  EXPECT_TRUE(restarted.next(after_epoch((int64_t{1} << 41) - 1)));
  EXPECT_EQ(restarted.next(after_epoch(int64_t{1} << 41)).error().fault, Fault::invalid);
  EXPECT_EQ(restarted.next(after_epoch(-1)).error().fault, Fault::invalid);
}

template <class Machine>
Role::Effects step(Machine& machine, int64_t ms, Role::Input input) {
  Role::Effects out;
  machine.step(std::move(input), {Instant{} + milliseconds(ms), {}}, out);
  return out;
}
Received<NamingMessage> says(Instance who, Kind kind) { return {who.address, {kind, "a", who.id}}; }
Received<NamingMessage> answer(uint64_t query, Instances instances, std::string name = "a") {
  return {registry_node,
          {Kind::answer, std::move(name), {}, query, std::move(instances), seconds(1)}};
}

TEST(Registry, ListsForOneLeaseAfterTheLastAnnouncement) {
  Registry registry({}, {});
  step(registry, 0, says(first, Kind::announce));
  step(registry, 10'000, says(first, Kind::announce));
  step(registry, 39'999, Tick{});
  EXPECT_EQ(registry.listed("a"), Instances{first});
  EXPECT_EQ(registry.listed(""), Instances{});
  step(registry, 40'000, Tick{});
  EXPECT_EQ(registry.listed("a"), Instances{});
}

TEST(Registry, ALateAnnouncementDoesNotUndoAWithdrawal) {
  Registry registry({}, {});
  step(registry, 0, says(first, Kind::withdraw));
  step(registry, 1, says(first, Kind::announce));
  EXPECT_EQ(registry.listed("a"), Instances{});
}

TEST(Registry, IsSilentForALeaseAfterARestart) {
  Registry registry({.restarted = true}, {});
  EXPECT_EQ(step(registry, 29'999, says(first, Kind::query)).messages.size(), 0u);
  EXPECT_EQ(step(registry, 30'000, says(first, Kind::query)).messages.size(), 1u);
}

TEST(Registry, WhenFullRenewsButRefusesOthers) {
  Registry registry({.instances_max = 1}, {});
  step(registry, 0, says(first, Kind::announce));
  EXPECT_TRUE(step(registry, 1, says(first, Kind::announce)).messages.empty());
  const auto refusal = step(registry, 2, says(second, Kind::announce)).messages.at(0).message;
  Registrant registrant({registry_node, "a", second.id}, {});
  EXPECT_TRUE(step(registrant, 3, Received<NamingMessage>{registry_node, refusal}).registry_full);
}

TEST(Resolver, AsksOnceAndCountsTheTimeToLiveFromTheQuery) {
  Resolver resolver({registry_node});
  EXPECT_EQ(step(resolver, 0, Resolve{"a"}).messages.size(), 1u);
  EXPECT_EQ(step(resolver, 1, Resolve{"a"}).messages.size(), 0u);
  EXPECT_EQ(step(resolver, 50, answer(1, {first})).resolved.size(), 2u);
  EXPECT_EQ(step(resolver, 999, Resolve{"a"}).resolved.at(0).instances, Instances{first});
  EXPECT_EQ(step(resolver, 1000, Resolve{"a"}).messages.size(), 1u);
  EXPECT_EQ(step(resolver, 1001, answer(1, {first})).resolved.size(), 0u);
}

TEST(Resolver, UsesAStaleAnswerForALimitedTime) {
  Resolver resolver({.registry = registry_node, .attempts = 1, .stale_max = seconds(5)});
  step(resolver, 0, Resolve{"a"}), step(resolver, 1, answer(1, {first}));
  step(resolver, 2000, Resolve{"a"});
  EXPECT_EQ(step(resolver, 2100, Tick{}).resolved.at(0).status, Status::stale);
  step(resolver, 5900, Resolve{"a"});
  EXPECT_EQ(step(resolver, 6000, Tick{}).resolved.at(0).status, Status::unknown);
}

TEST(Resolver, AvoidsTheUnreachableWhileThereAreOthers) {
  Resolver resolver({registry_node});
  uint64_t query = 0;
  const auto resolved_at = [&](int64_t ms) {
    step(resolver, ms, Resolve{"a"});
    return step(resolver, ms, answer(++query, {first, second})).resolved.at(0).instances;
  };
  resolved_at(0);
  step(resolver, 1, Unreachable{"a", first.id});
  EXPECT_EQ(resolved_at(2), Instances{second});
  step(resolver, 3, Unreachable{"a", second.id});
  EXPECT_EQ(resolved_at(4), (Instances{first, second}));
  EXPECT_EQ(resolved_at(60'001), Instances{first});
}

TEST(Resolver, KeepsItsLimits) {
  Resolver resolver({.registry = registry_node, .names_max = 1, .waiting_max = 1});
  step(resolver, 0, Resolve{"a"});
  EXPECT_EQ(step(resolver, 0, Resolve{"a"}).resolved.at(0).status, Status::unknown);
  EXPECT_EQ(step(resolver, 0, Resolve{"b"}).resolved.at(0).status, Status::unknown);
  step(resolver, 1, answer(1, {first}));
  step(resolver, 2, Resolve{"b"}), step(resolver, 3, answer(2, {}, "b"));
  EXPECT_EQ(step(resolver, 4, Resolve{"b"}).resolved.at(0).status, Status::fresh);
  EXPECT_EQ(step(resolver, 4, Resolve{"a"}).messages.size(), 1u);
}

TEST(Discovery, ForgetsTheDeadInTimeAndFindsTheLivingOnABadNetwork) {
  using Node = sim::AnyRole<Registry, Registrant, Resolver>;
  constexpr NodeId client(4);
  constexpr Duration lease = seconds(3), time_to_live = seconds(2), delay = milliseconds(90);
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    sim::MessageSimulator<Node> world({seed, {sim::Delay::uniform({}, delay), 0.2, 0.2}});
    std::map<NodeId, InstanceId> living;
    std::map<InstanceId, Instant> died;
    uint64_t started = 0;
    world.add(registry_node, [&](NodeId, Now now) {
      return Node{Registry({lease, time_to_live, true}, now)};
    });
    for (const NodeId id : {NodeId(2), NodeId(3)}) {
      world.add(id, [&](NodeId self, Now now) {
        died[living[self]] = world.now();
        living[self] = InstanceId(++started);
        return Node{Registrant({registry_node, "a", living[self], lease / 3}, now)};
      });
    }
    world.add(client, [](NodeId, Now) { return Node{Resolver({registry_node})}; });
    std::vector<Resolved> results;
    world.on_effects([&](NodeId, const Role::Effects& effects) {
      for (const Resolved& one : effects.resolved) {
        results.push_back(one);
        for (const Instance& instance : one.instances) {
          if (one.status != Status::fresh || !died.contains(instance.id)) continue;
          EXPECT_LE(world.now() - died[instance.id], delay + lease + time_to_live) << seed;
        }
      }
    });
    Random random(seed);
    for (uint64_t i = 0; i < 300; ++i) {
      const NodeId victim(1 + random.below(3));
      if (i < 250 && random.chance(0.05)) world.crash(victim), world.restart(victim);
      if (i < 250 && random.chance(0.02)) world.partition({victim});
      if (i == 250 || random.chance(0.1)) world.heal();
      if (i == 250) world.set_path({});
      world.input(client, Resolve{"a", i});
      world.run_for(milliseconds(150));
    }
    ASSERT_EQ(results.size(), 300u) << seed;
    ASSERT_EQ(results.back().instances.size(), 2u) << seed;
    for (const Instance& one : results.back().instances) EXPECT_EQ(one.id, living[one.address]);
  }
}

}  // namespace
}  // namespace coterie::naming
