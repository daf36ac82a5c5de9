// The rules of caches and their origin one by one, and seeded runs with faults whose histories the
// linearizability checker judges.
#include <gtest/gtest.h>

#include "coterie/course/algorithms/cache/node.h"
#include "coterie/tools/checker/check_history.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::cache {
namespace {

constexpr NodeId origin{1}, a{2}, b{3};

class System : public sim::MessageSimulator<Node> {
 public:
  System(const OriginOptions& of_origin, CacheOptions of_caches,
         const sim::MessageSimulatorOptions& world = {})
      : MessageSimulator(world) {
    add(origin,
        [this, of_origin](NodeId, Now now) { return cache::Node{Origin(of_origin, now, disk)}; });
    for (const NodeId id : {a, b}) {
      add(id, [of_caches](NodeId, Now) mutable {
        of_caches.incarnation += 1;
        return cache::Node{Cache(of_caches)};
      });
    }
    on_effects([this](NodeId node, const Effects& effects) {
      if (node == origin) disk = std::get<Origin>(machine(origin).role).stored();
      for (const auto& [to, message] : effects.messages)
        fetches += message.kind == Message::Kind::read ? 1 : 0;
      for (const Answer& answer : effects.answers) note(answer);
    });
  }

  // A read if there is no value.
  uint64_t begin(NodeId node, const std::string& key, const std::string& value = "") {
    const uint64_t request = history.size();
    const auto call =
        value.empty() ? checker::Call{"get", key, {}} : checker::Call{"set", key, {value}};
    history.push_back({0, {call}, {}, now().ns, 0, checker::Outcome::unknown, {}});
    input(node, value.empty() ? Input(Get{request, key}) : Input(Put{request, key, value}));
    return request;
  }
  Answer wait(uint64_t request) {
    EXPECT_TRUE(run_until([&] { return answers.contains(request); }, seconds(100)));
    return answers[request];
  }
  std::string get(NodeId node, const std::string& key = "x") {
    return wait(begin(node, key)).value;
  }
  Outcome put(NodeId node, const std::string& value, const std::string& key = "x") {
    return wait(begin(node, key, value)).outcome;
  }

  Origin::Stored disk;
  checker::History history;
  std::map<uint64_t, Answer> answers;
  int fetches = 0;

 private:
  void note(const Answer& answer) {
    EXPECT_TRUE(answers.emplace(answer.request, answer).second);
    checker::Operation& operation = history[answer.request];
    operation.returned_ns = now().ns;
    if (answer.outcome == Outcome::done) operation.outcome = checker::Outcome::ok;
    if (answer.outcome == Outcome::failed) operation.outcome = checker::Outcome::failed;
    if (!answer.value.empty()) operation.result = checker::Value::of(answer.value);
  }
};

TEST(Cache, EvictsTheLeastRecentlyUsed) {
  System system({}, {.capacity = 2});
  for (const char* key : {"x", "y", "x", "z", "x"}) system.get(a, key);
  EXPECT_EQ(system.fetches, 3);
  system.get(a, "y");
  EXPECT_EQ(system.fetches, 4);
}

TEST(Cache, ACopyLivesFromWhenItWasAskedFor) {
  System system({}, {});
  system.get(a);
  system.put(b, "new");
  system.run_to({seconds(10).ns - 1});
  EXPECT_EQ(system.get(a), "");
  system.run_to({seconds(10).ns});
  EXPECT_EQ(system.get(a), "new");
}

TEST(Cache, AsideDropsTheCopyAndThroughReplacesIt) {
  for (const Coherence coherence :
       {Coherence::expiry, Coherence::invalidation, Coherence::leases}) {
    for (const Writes writes : {Writes::aside, Writes::through}) {
      System system({coherence}, {.writes = writes});
      system.get(a);
      system.put(a, "new");
      EXPECT_EQ(system.get(a), "new");
      EXPECT_EQ(system.fetches, writes == Writes::aside ? 2 : 1);
    }
  }
}

TEST(Cache, WritesBehindAreMergedOutlastAPartitionAndDieInACrash) {
  System system({}, {.writes = Writes::behind});
  system.partition({a});
  system.put(a, "1"), system.put(a, "2");
  system.run_for(seconds(60));
  EXPECT_EQ(system.get(a), "2");
  system.heal();
  system.run_for(seconds(2));
  EXPECT_EQ(system.disk.version, 1u);
  EXPECT_EQ(system.put(a, "3"), Outcome::done);
  system.crash(a), system.restart(a);
  EXPECT_EQ(system.get(a), "2");
}

TEST(Cache, AFillLeaseKeepsAnOvertakenReplyOut) {
  for (const bool fill_leases : {false, true}) {
    System system({Coherence::invalidation}, {.fill_leases = fill_leases});
    system.put(b, "old");
    system.set_path(origin, a, {sim::Delay::constant(milliseconds(50))});
    const uint64_t slow = system.begin(a, "x");
    system.run_for(milliseconds(2));
    system.set_path({});
    system.put(b, "new");
    EXPECT_EQ(system.wait(slow).value, "old");
    EXPECT_EQ(system.get(a), fill_leases ? "new" : "old");
  }
}

TEST(Cache, TheCuresOfAStampede) {
  const auto fetches_and_waits = [](const CacheOptions& options) {
    System system({}, options);
    system.get(a);
    system.run_to({milliseconds(9'980).ns});
    int waits = 0;
    for (int i = 0; i < 2'000; ++i, system.run_for(microseconds(20)))
      waits += system.answers.contains(system.begin(a, "x")) ? 0 : 1;
    return std::pair{system.fetches - 1, waits};
  };
  EXPECT_EQ(fetches_and_waits({.coalesce = false}), std::pair(100, 100));
  EXPECT_EQ(fetches_and_waits({}), std::pair(1, 100));
  EXPECT_EQ(fetches_and_waits({.stale_for = seconds(1)}), std::pair(1, 0));
  EXPECT_EQ(fetches_and_waits({.early_refresh = 1}), std::pair(1, 0));
}

TEST(Origin, AWriteWaitsForASilentHolderAndAfterACrash) {
  System system({Coherence::leases}, {});
  system.get(a);
  system.put(b, "1");
  EXPECT_EQ(system.get(a), "1");
  EXPECT_EQ(system.now().ms_floor(), 8);
  system.partition({a});
  system.put(b, "2");
  EXPECT_EQ(system.now().ms_floor(), 10'018);
  system.crash(origin), system.restart(origin);
  system.put(b, "3");
  EXPECT_EQ(system.now().ms_floor(), 20'029);
}

TEST(Cache, KeepsItsLimits) {
  System system({}, {.calls_most = 1, .waiting_most = 1, .bytes_most = 3});
  system.crash(origin);
  EXPECT_EQ(system.put(a, "123"), Outcome::failed);
  EXPECT_EQ(system.wait(system.begin(a, "long")).outcome, Outcome::failed);
  const uint64_t first = system.begin(a, "x");
  for (const char* key : {"x", "y"})
    EXPECT_EQ(system.wait(system.begin(a, key)).outcome, Outcome::failed);
  EXPECT_EQ(system.put(a, "1"), Outcome::failed);
  EXPECT_EQ(system.now(), Instant{});
  EXPECT_EQ(system.wait(first).outcome, Outcome::failed);
  EXPECT_EQ(system.put(a, "1"), Outcome::unknown);
  EXPECT_EQ(system.now().ns, seconds(60).ns);
}

TEST(Origin, KeepsItsLimits) {
  System system(
      {.coherence = Coherence::leases, .keys_most = 1, .tracked_most = 1, .waiting_most = 1}, {});
  system.put(b, "1");
  EXPECT_EQ(system.put(b, "1", "y"), Outcome::unknown);
  for (const char* key : {"y", "y", "x", "x"}) system.get(a, key);
  EXPECT_EQ(system.fetches, 3);
  system.run_for(seconds(11));
  system.get(a), system.get(a);
  EXPECT_EQ(system.fetches, 4);
  const uint64_t first = system.begin(b, "x", "2");
  EXPECT_EQ(system.put(b, "3"), Outcome::unknown);
  EXPECT_EQ(system.wait(first).outcome, Outcome::done);
}

constexpr Duration term = milliseconds(200), retry = milliseconds(30);
const sim::Path bad_path{sim::Delay::exponential(milliseconds(1), milliseconds(12)), 0.1, 0.2};

// In how many runs no order explains the results, if each read may be as stale as `allowed`.
int violations(Coherence coherence, bool fill_leases, Duration allowed) {
  int count = 0;
  for (uint64_t seed = 0; seed < 150; ++seed) {
    Random random(seed);
    System system({.coherence = coherence, .time_to_live = term, .retry_every = retry},
                  {.capacity = 1 + seed % 5,
                   .writes = static_cast<Writes>(seed % 2),
                   .fill_leases = fill_leases,
                   .coalesce = seed % 3 != 0,
                   .early_refresh = seed % 7 == 0 ? 1.0 : 0,
                   .retry_every = retry,
                   .timeout = term * 2},
                  {.seed = seed, .path = bad_path});
    system.set_drift(a, coherence == Coherence::leases ? -40'000 : 0);  // 8 ms in a term
    for (int i = 0; i < 400; ++i) {
      const NodeId victim = origin + random.below(3), node = a + random.below(2);
      if (random.chance(0.01)) system.crash(victim), system.restart(victim);
      if (random.chance(0.01)) system.partition({victim});
      if (random.chance(0.04)) system.heal();
      const std::string key = random.chance(0.7) ? "x" : "y";
      system.begin(node, key, random.chance(0.12) ? std::to_string(i) : "");
      system.run_for(microseconds(random.between(1, 15'000)));
    }
    for (checker::Operation& operation : system.history) {
      if (operation.calls[0].name == "get") operation.called_ns -= allowed.ns;
    }
    const auto result = check_history(system.history, checker::Model::plain_register,
                                      {.explain_tries_max = 0, .slack = {}});
    EXPECT_NE(result.verdict, checker::Verdict::bound_met) << result.why;
    count += result.verdict == checker::Verdict::violated ? 1 : 0;
  }
  return count;
}

TEST(Cache, IsLinearizableUnderFaultsOnlyWithBothKindsOfLease) {
  EXPECT_EQ(violations(Coherence::leases, true, {}), 0);
  EXPECT_GT(violations(Coherence::leases, false, {}), 10);
  EXPECT_GT(violations(Coherence::invalidation, true, {}), 10);
}

TEST(Cache, IsNeverStalerThanTheTimeToLive) {
  EXPECT_EQ(violations(Coherence::expiry, false, term), 0);
  EXPECT_EQ(violations(Coherence::invalidation, true, term), 0);
  EXPECT_GT(violations(Coherence::expiry, true, term / 2), 10);
}

TEST(Cache, TheLastWriteBehindIsReadAndReachesTheOrigin) {
  for (uint64_t seed = 0; seed < 100; ++seed) {
    System system({.coherence = static_cast<Coherence>(seed % 3), .time_to_live = term},
                  {.capacity = seed % 2,
                   .writes = Writes::behind,
                   .flush_after = milliseconds(5),
                   .retry_every = retry * 3},
                  {.seed = seed, .path = bad_path});
    for (int i = 1; i <= 40; ++i) {
      system.put(a, std::to_string(i));
      system.run_for(milliseconds(i));
      ASSERT_EQ(system.get(a), std::to_string(i)) << seed;
    }
    system.run_for(seconds(5));
    ASSERT_EQ(system.disk.records["x"].value, "40") << seed;
  }
}

}  // namespace
}  // namespace coterie::cache
