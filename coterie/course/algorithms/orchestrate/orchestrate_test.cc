// The rules of scheduler and autoscaler, and the scheduler's guarantees while machines come and go.
#include <set>

#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/course/algorithms/orchestrate/autoscaler.h"
#include "coterie/course/algorithms/orchestrate/scheduler.h"

namespace coterie::orchestrate {
namespace {

using Policy = Scheduler::Policy;
constexpr Resources capacity{8, 8, 8};

std::string machines_for(Policy policy, const Service& service) {
  Scheduler scheduler(policy);
  scheduler.add_machine(NodeId(1), capacity), scheduler.add_machine(NodeId(2), capacity);
  scheduler.add_service(service);
  std::string machines;
  for (const Action& action : scheduler.reconcile())
    machines += std::to_string(action.machine.value);
  return machines + std::string(scheduler.pending(), '-');
}

TEST(Scheduler, PacksSpreadsAndKeepsApart) {
  EXPECT_EQ(machines_for(Policy::pack, {{1, 4, 1}, 3, false}), "112");
  EXPECT_EQ(machines_for(Policy::spread, {{1, 4, 1}, 3, false}), "121");
  EXPECT_EQ(machines_for(Policy::pack, {{1, 4, 1}, 3, true}), "12-");
  EXPECT_EQ(machines_for(Policy::pack, {{1, 1, 9}}), "-");
  EXPECT_EQ(machines_for(Policy::pack, {{9, 1, 1}}), "-");
}

TEST(Scheduler, KeepsItsGuaranteesWhileMachinesComeAndGo) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Random random(seed);
    Scheduler scheduler(seed % 2 == 0 ? Policy::pack : Policy::spread);
    std::map<ServiceId, Service> services;
    std::map<NodeId, std::multiset<ServiceId>> running;  // from the actions alone
    for (int i = 0; i < 5; ++i) {
      const Service service{{random.between(1, 4), random.between(1, 4), 1}, 2, i % 2 == 0};
      services[scheduler.add_service(service)] = service;
    }
    const auto fits = [&](ServiceId id, const std::multiset<ServiceId>& beside) {
      Resources used = services[id].each;
      for (const ServiceId other : beside) used = used + services[other].each;
      return used.within(capacity) && !(services[id].apart && beside.contains(id));
    };
    for (int step = 0; step < 200; ++step) {
      const NodeId machine(1 + random.below(8));
      if (running.erase(machine) != 0) {
        scheduler.remove_machine(machine);
      } else {
        scheduler.add_machine(machine, capacity), running[machine] = {};
      }
      const ServiceId scaled(1 + random.below(5));
      scheduler.scale(scaled, services[scaled].replicas = random.below(6));
      for (const Action& action : scheduler.reconcile()) {
        auto& there = running.at(action.machine);
        if (action.kind == Action::Kind::stop) {
          ASSERT_TRUE(there.extract(action.service));
        } else {
          ASSERT_TRUE(fits(action.service, there));
          there.insert(action.service);
        }
      }
      for (const auto& [id, service] : services) {
        size_t count = 0;
        bool room = false;
        for (const auto& [node, there] : running) count += there.count(id), room |= fits(id, there);
        ASSERT_TRUE(count == service.replicas || (count < service.replicas && !room));
      }
      ASSERT_TRUE(scheduler.reconcile().empty());
    }
  }
}

uint32_t at_once(const Usage& usage) { return Autoscaler({.stabilization = {}}).decide(usage, {}); }

TEST(Autoscaler, ScalesInProportionBeyondItsTolerance) {
  EXPECT_EQ(at_once({21, 0, 1}), 30u);
  EXPECT_EQ(at_once({20, 0, 0.35}), 10u);
  EXPECT_EQ(at_once({20, 0, 0.76}), 20u);
  EXPECT_EQ(at_once({20, 0, 0.64}), 20u);
}

TEST(Autoscaler, WaitsForThoseThatStart) {
  EXPECT_EQ(at_once({21, 9, 1}), 30u);
  EXPECT_EQ(at_once({21, 50, 1}), 71u);
  EXPECT_EQ(at_once({0, 5, 0}), 5u);
}

TEST(Autoscaler, KeepsItsLimits) {
  EXPECT_EQ(at_once({900, 0, 1}), 1000u);
  EXPECT_EQ(at_once({9, 0, 0}), 1u);
}

TEST(Autoscaler, GoesDownToTheHighestThatItWantedLately) {
  Autoscaler scaler({.target = 0.5});
  EXPECT_EQ(scaler.decide({20, 0, 0.1}, {}), 20u);
  EXPECT_EQ(scaler.decide({20, 0, 0.25}, Instant{} + seconds(299)), 20u);
  EXPECT_EQ(scaler.decide({20, 0, 0.1}, Instant{} + seconds(300)), 10u);
  EXPECT_EQ(scaler.decide({10, 0, 0.2}, Instant{} + seconds(599)), 4u);
}

}  // namespace
}  // namespace coterie::orchestrate
