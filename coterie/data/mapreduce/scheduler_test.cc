#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/data/mapreduce/schedules_for_test.h"

namespace coterie::map_reduce::testing {
namespace {

TEST(MapReduceScheduler, PassesItsSchedules) {
  for (const Schedule& schedule : schedules) EXPECT_TRUE(schedule.run()) << schedule.mutant;
}

TEST(MapReduceScheduler, ABusyTaskStragglesOnlyBesideFasterOnes) {
  Scheduler scheduler(2, 0, {});
  scheduler.step(at_second(0), 3);
  for (int second = 0; second <= 41; ++second) {
    scheduler.on_activity(0, second, at_second(second));
    scheduler.on_activity(1, second, at_second(second));
    if (second == 20) scheduler.on_done(0, at_second(second));
    EXPECT_EQ(scheduler.step(at_second(second), 3).start.size(), second == 41 ? 1u : 0u) << second;
  }
  EXPECT_TRUE(scheduler.step(at_second(100), 3).start.empty()) << "a third copy";
}

TEST(MapReduceScheduler, FailingCopiesNeitherEndTheJobNorGoOnForEver) {
  Scheduler scheduler(1, 0, {.attempts = 1});
  scheduler.step(at_second(0), 2);
  scheduler.on_activity(0, 1, at_second(0));
  ASSERT_EQ(scheduler.step(at_second(10), 2).start.size(), 1u);
  scheduler.on_failure(1, some_error, false);
  const Scheduler::Orders orders = scheduler.step(at_second(11), 2);
  EXPECT_FALSE(orders.failures.at(0).is_final);
  EXPECT_TRUE(orders.start.empty());
  EXPECT_TRUE(scheduler.on_done(0, at_second(12)));
}

TEST(MapReduceScheduler, BadInputIsNotTriedAgain) {
  Scheduler scheduler(2, 0, {});
  scheduler.step(at_second(0), 1);
  scheduler.on_failure(0, some_error, true);
  const Scheduler::Orders orders = scheduler.step(at_second(1), 1);
  EXPECT_TRUE(orders.failures.at(0).is_final);
  EXPECT_TRUE(orders.start.empty());
}

// Attempts fail, hang, end late and lose files at random.
void run_random_job(uint64_t seed) {
  Random random(seed);
  const auto maps = static_cast<uint32_t>(random.between(1, 8));
  const auto tasks = maps + static_cast<uint32_t>(random.below(4));
  const size_t slots = random.between(1, 5);
  Scheduler scheduler(maps, tasks - maps, {1'000, seconds(20), seconds(3)});
  std::map<uint32_t, uint32_t> running;
  std::set<uint32_t> hung, outputs;
  for (int second = 0; !scheduler.is_done(); ++second) {
    ASSERT_LT(second, 10'000);
    const Scheduler::Orders orders = scheduler.step(at_second(second), slots);
    for (const uint32_t id : orders.stop) {
      running.erase(id);
      ASSERT_FALSE(scheduler.on_done(id, at_second(second)));
    }
    for (const Attempt& attempt : orders.start) {
      ASSERT_TRUE(attempt.task < maps || scheduler.maps_done() == maps);
      ASSERT_TRUE(running.emplace(attempt.id, attempt.task).second);
      if (random.chance(0.2)) hung.insert(attempt.id);
    }
    ASSERT_LE(running.size(), slots);
    if (tasks > maps && random.chance(0.05)) outputs.erase(0);
    for (const auto& [id, task] : std::map(running)) {
      scheduler.on_activity(id, hung.contains(id) ? 0 : second, at_second(second));
      if (hung.contains(id) || random.chance(0.6)) continue;
      running.erase(id);
      if (random.chance(0.2)) {
        scheduler.on_failure(id, some_error, false);
      } else if (task >= maps && !outputs.contains(0)) {
        scheduler.on_lost_input(id, first_map, some_error);
      } else if (scheduler.on_done(id, at_second(second))) {
        ASSERT_TRUE(outputs.insert(task).second) << "done twice: " << task;
      }
    }
  }
  for (uint32_t task = 1; task < tasks; ++task) ASSERT_TRUE(outputs.contains(task));
}

TEST(MapReduceScheduler, FinishesEachTaskOnceWhateverHappens) {
  for (uint64_t seed = 1; seed <= 300; ++seed)
    ASSERT_NO_FATAL_FAILURE(run_random_job(seed)) << "seed " << seed;
}

}  // namespace
}  // namespace coterie::map_reduce::testing
