// A standby follows its primary and takes over from it, in the simulator. The tests of planted bugs run these too.
#include "coterie/operate/standby/regions_for_test.h"
#include "coterie/server/state/data/revision_skip.h"
#include "coterie/server/state/testing/large_values.h"
#include "coterie/server/state/testing/redis_data_maker.h"
#include "coterie/server/state/testing/redis_stream_maker.h"

namespace coterie::standby::testing {
namespace {

using ::testing::ContainerEq;
using ::testing::HasSubstr;
using ::testing::StartsWith;

template <class T>
Error error_of(const Result<T>& result) {
  return result ? Error{Fault::invalid, "there was no error"} : result.error();
}

struct Shape {
  uint64_t primary_groups = 0, standby_groups = 0;  // 0: it is not sharded
};

class Standby : public ::testing::TestWithParam<Shape> {
 protected:
  void SetUp() override {
    Program program(east, west);
    ASSERT_EQ(create_standby(program.primary, program.standby, Discard::nothing), true);
  }
  static void catch_up(Program& program) {
    const Result<void> done = program.iteration();
    ASSERT_TRUE(done) << done.error().message;
  }
  // With a follower that does a round whenever the switch waits.
  static Result<Switched> switch_from(Region& from, Region& to) {
    Program following(from, to), switching(from, to);
    to.while_waiting = [&] { from.wait(milliseconds(10)), (void)following.iteration(); };
    Result<Switched> done = switch_roles(switching.primary, switching.standby);
    to.while_waiting = nullptr;
    return done;
  }
  static int64_t new_token(Region& region) {
    return region.run({"set", "lock", "holder", "TOKEN"}).integer;
  }

  void write_at_random() {
    const auto& patterns = state::patterns_of_large_values;
    const auto key = [&] { return std::string(1, "LHSZTXVJB"[chance.below(9)]); };
    std::vector<Words> commands{
        streams.next_of_redis_8("0"),
        state::words_of_pattern(patterns[chance.below(std::size(patterns))], chance)};
    others.add(commands);
    if (chance.chance(0.1))
      commands.push_back({"PEXPIRE", key(), chance.chance(0.2) ? "50" : "9000000"});
    if (chance.chance(0.05)) commands.push_back({"PERSIST", key()});
    if (chance.chance(0.02)) commands.push_back({"RENAME", key(), "other"});
    if (chance.chance(0.01)) commands.push_back({"SWAPDB", "7", "8"});
    for (const Words& words : commands) east.run(words, 7);
    if (chance.chance(0.01)) east.run({"FLUSHDB"}, 8);
  }
  void restart_a_node(Region& region) {
    const NodeId victim(2 + chance.below(2));
    region.cluster.simulation.crash(victim);
    region.cluster.simulation.start(victim);
  }

  Region east{1, GetParam().primary_groups}, west{2, GetParam().standby_groups};
  Random chance{3};
  state::RedisStreamMaker streams{chance};
  state::RedisDataMaker others{chance};
};

INSTANTIATE_TEST_SUITE_P(Shapes, Standby, ::testing::Values(Shape{0, 0}, Shape{2, 0}, Shape{3, 2}),
                         [](const auto& shape) {
                           return fmt::format("From{}To{}", shape.param.primary_groups,
                                              shape.param.standby_groups);
                         });

TEST_P(Standby, HoldsOneMomentOfThePrimaryWhateverFails) {
  PairWriter writer(east);
  uint64_t divided_rounds = 0;
  west.after_step = [&](const state::StandbyPosition& position) {
    divided_rounds += position.is_consistent ? 0 : 1;
    EXPECT_TRUE(!position.is_consistent || pair_in(west) >= 0) << "it has half of a write";
  };
  east.loss = west.loss = 0.02;
  std::optional<Program> program;
  for (int round = 0; round < 60 && !HasFailure(); ++round) {
    if (!program || chance.chance(0.1))
      program.emplace(east, west,
                      FollowOptions{.step_bytes_max = chance.chance(0.5) ? 1'000u : 1u << 20});
    for (uint64_t writes = chance.below(5); writes > 0; --writes) write_at_random();
    if (round % 20 == 10) east.reshard(round == 10 ? 4 : 2);
    if (chance.chance(0.05)) restart_a_node(chance.chance(0.5) ? east : west);
    const int64_t acknowledged = writer.acknowledged;
    const Result<void> done = program->iteration();
    EXPECT_TRUE(!done || pair_in(west) >= acknowledged) << "it lacks an acknowledged write";
    EXPECT_TRUE(done || done.error().fault == Fault::timed_out) << done.error().message;
  }
  writer.stop();
  east.loss = west.loss = 0;
  ASSERT_TRUE(east.cluster.settles());
  if (!program->iteration()) catch_up(*program);
  EXPECT_THAT(west.data(), ContainerEq(east.data()));
  EXPECT_GT(writer.acknowledged, 60);
  EXPECT_GT(divided_rounds, 0u);
}

TEST_P(Standby, GetsOnlyTheDifferencesAfterARestartOrALongOutage) {
  for (int i = 0; i < 50; ++i) east.run({"set", fmt::format("key{}", i), std::string(2'000, 'v')});
  Program first(east, west), second(east, west);
  catch_up(first);
  west.step_bytes = west.snapshots = east.snapshots = 0;
  catch_up(second);
  EXPECT_EQ(error_of(first.iteration()).fault, Fault::not_found);

  east.is_cut_off = true;
  EXPECT_FALSE(second.iteration());
  for (int i = 0; i < 150; ++i) east.run({"set", "filler", std::string(20'000, 'f')});
  east.run({"del", "filler", "key1"});
  east.is_cut_off = false;
  EXPECT_THAT(error_of(second.iteration()).message, HasSubstr("its data are read again"));
  catch_up(second);
  EXPECT_EQ(east.snapshots, 2u);
  EXPECT_EQ(west.snapshots, 1u);
  EXPECT_LT(west.step_bytes, 5'000u);
  EXPECT_THAT(west.data(), ContainerEq(east.data()));
}

TEST_P(Standby, RefusesEveryOtherWriterAndForgetsThatItDid) {
  east.run({"mset", "{a}", "1", "{b}", "1"});
  Program program(east, west);
  catch_up(program);
  const auto before = west.data();
  for (const Words& words :
       std::vector<Words>{{"set", "k", "v"},
                          {"mset", "{a}", "2", "{b}", "2"},
                          {"rename", "{a}", "{b}"},
                          {"flushall"},
                          {"blpop", "queue", "0"},
                          {"eval", "return redis.call('del', '{a}', '{b}')", "0"},
                          {"function", "flush"},
                          {"once", "client", "1", "incr", "n"},
                          {"fence", "resource", "9", "get", "k"}})
    EXPECT_THAT(west.run(words).text, StartsWith("READONLY")) << words[0];
  const auto& import = *state::command_by_number(state::import_number);
  EXPECT_THAT(west.send(import, {"BEGIN", "me", "redis", "RESTART"}).text, StartsWith("READONLY"));
  EXPECT_THAT(west.send(import, {"END"}).text, HasSubstr("coterie standby promote"));
  EXPECT_EQ(west.run({"eval", "return redis.call('get', '{a}')", "0"}).text, "1");
  EXPECT_THAT(west.data(), ContainerEq(before));
  ASSERT_TRUE(promote_standby(program.standby));
  EXPECT_EQ(west.run({"once", "client", "1", "incr", "n"}).integer, 1);
  EXPECT_EQ(west.run({"fence", "resource", "1", "incr", "n"}).integer, 2);
}

TEST_P(Standby, LeavesExpiryAndEvictionToThePrimary) {
  west.configure({"maxmemory", "100000"});
  east.configure({"maxmemory-policy", "allkeys-lru"});
  for (int i = 0; i < 60; ++i) east.run({"set", fmt::format("key{}", i), std::string(2'000, 'v')});
  east.run({"set", "lease", "held", "px", "3000"});
  Program program(east, west);
  catch_up(program);
  east.run({"persist", "lease"});
  west.wait(seconds(10));
  EXPECT_TRUE(west.run({"get", "lease"}).is_null());
  east.run({"set", "key0", "changed above the standby's limit"});
  catch_up(program);
  EXPECT_THAT(west.data(), ContainerEq(east.data()));
}

TEST_P(Standby, APlannedSwitchLosesNothingInEitherDirection) {
  EXPECT_EQ(east.run({"once", "client", "1", "incr", "once"}).integer, 1);
  int64_t token = new_token(east);
  east.run({"fence", "resource", std::to_string(token), "set", "fenced", "1"});
  for (const auto& [from, to] : {std::pair(&east, &west), std::pair(&west, &east)}) {
    std::string blocked;
    from->cluster.simulation.poke(NodeId(1), [&, from = from] {
      from->cluster.at(1)->write(8, {"blpop", "queue", "0"},
                                 [&](const std::string& reply) { blocked = reply; });
    });
    PairWriter writer(*from);
    from->wait(milliseconds(200));
    const Result<Switched> done = switch_from(*from, *to);
    from->wait(milliseconds(200));
    writer.stop();
    ASSERT_TRUE(done) << done.error().message;
    EXPECT_GT(writer.refused, 0);
    EXPECT_EQ(pair_in(*to), writer.acknowledged);
    EXPECT_EQ(pair_in(*from), writer.acknowledged);
    EXPECT_THAT(blocked, StartsWith("-READONLY"));
    EXPECT_EQ(to->run({"once", "client", "1", "incr", "once"}).integer, 1);
    EXPECT_THAT(to->run({"fence", "resource", "0", "del", "fenced"}).text,
                StartsWith("STALETOKEN"));
    const int64_t next = new_token(*to);
    EXPECT_GT(next, std::exchange(token, next));
    EXPECT_TRUE(switch_from(*from, *to)->was_done);
  }
}

TEST_P(Standby, ASwitchThatCannotEndLeavesThePrimaryOpen) {
  Program following(east, west), switching(east, west);
  catch_up(following);
  EXPECT_THAT(error_of(switch_roles(switching.primary, switching.standby)).message,
              HasSubstr("Nothing was changed"));
  int rounds_left = 1;
  west.while_waiting = [&] {
    if (rounds_left-- > 0) east.wait(milliseconds(10)), catch_up(following);
  };
  EXPECT_THAT(error_of(switch_roles(switching.primary, switching.standby)).message,
              HasSubstr("takes writes again"));
  EXPECT_EQ(east.run({"set", "k", "v"}).text, "OK");
  EXPECT_THAT(west.run({"set", "k", "v"}).text, StartsWith("READONLY"));
}

TEST_P(Standby, ASwitchThatAnotherRunOvertakesDoesNotOpenThePrimaryAgain) {
  Program following(east, west), slow(east, west), promoting(east, west);
  catch_up(following);
  int waits = 0;
  west.while_waiting = [&] {
    if (++waits == 1) east.wait(milliseconds(10)), catch_up(following);
    EXPECT_TRUE(waits != 2 || promote_standby(promoting.standby));
  };
  EXPECT_THAT(error_of(switch_roles(slow.primary, slow.standby)).message,
              HasSubstr("somebody else"));
  // As a run that has looked at the primary before the first one stopped it.
  EXPECT_EQ(
      error_of(slow.primary.stop_for(slow.standby.cluster(), state::draining_owner_prefix, ""))
          .fault,
      Fault::not_found);
  EXPECT_FALSE(slow.primary.end());
  EXPECT_THAT(east.run({"set", "k", "v"}).text, StartsWith("READONLY"));
}

TEST_P(Standby, AFailedCommandDoesNotAdvanceThePosition) {
  Program program(east, west);
  catch_up(program);
  const int64_t until_ms = program.standby.role()->position.until_ms;
  const std::string_view wrong[] = {"lset", "absent", "0", "x"};
  program.standby.add(0, wrong);
  EXPECT_FALSE(program.standby.commit({until_ms + 1'000, Revision(7), true}));
  const Role role = *program.standby.role();
  EXPECT_EQ(role.position, (state::StandbyPosition{until_ms, Revision(7), false}));
  EXPECT_THAT(role.failure, HasSubstr("lset absent"));
}

TEST_P(Standby, GetsOnlyTheChangesOfLargeFiltersAndStreams) {
  const auto run = [&](const char* pattern) {
    const resp::Value reply = east.run(state::words_of_pattern(pattern, chance));
    EXPECT_FALSE(reply.is_error()) << reply.text;
  };
  run("BF.RESERVE B 0.01 2000000");
  for (int i = 0; i < 25; ++i) run("BF.MADD B ... ##"), run("XADD X * ... field# value#");
  run("XGROUP CREATE X g 0");
  east.run({"XREADGROUP", "GROUP", "g", "ann", "COUNT", "5", "STREAMS", "X", ">"});
  const std::string first =
      east.run({"XRANGE", "X", "-", "+", "COUNT", "1"}).elements.at(0).elements.at(0).text;
  Program program(east, west);
  catch_up(program);
  EXPECT_GT(std::exchange(west.step_bytes, 0), 1u << 20);
  run("BF.ADD B new");
  const std::string id = east.run({"XADD", "X", "IDMP", "shop", "order", "*", "f", "v"}).text;
  east.run({"XNACK", "X", "g", "FAIL", "IDS", "1", first});
  catch_up(program);
  EXPECT_THAT(west.data(), ContainerEq(east.data()));
  run("XAUTOCLAIM X g bob 0 0 COUNT 1");
  catch_up(program);
  EXPECT_LT(west.step_bytes, 5'000u);
  EXPECT_THAT(west.data(), ContainerEq(east.data()));
  ASSERT_TRUE(promote_standby(program.standby));
  EXPECT_EQ(west.run({"XADD", "X", "IDMP", "shop", "order", "*", "f", "v"}).text, id);
}

TEST_P(Standby, AnInterruptedSwitchGoesOnOnlyInItsOwnDirection) {
  Program killed(east, west), backwards(west, east);
  catch_up(killed);
  east.run({"set", "last", "write"});
  ASSERT_TRUE(killed.primary.stop_for(killed.standby.cluster(), state::draining_owner_prefix, ""));
  EXPECT_THAT(error_of(backwards.iteration()).message, HasSubstr("it is a standby itself"));
  EXPECT_THAT(error_of(switch_from(west, east)).message, HasSubstr("the other direction"));
  EXPECT_FALSE(switch_from(east, west).value().was_done);
  EXPECT_EQ(west.run({"append", "last", "!"}).integer, 6);
}

TEST_P(Standby, AForcedPromotionOutranksThePrimaryThatLivesOn) {
  Program following(east, west), promoting(east, west);
  catch_up(following);
  int64_t token = 0;
  for (int i = 0; i < 20; ++i) token = new_token(east);
  east.run({"once", "client", "1", "set", "lost", "1"});
  EXPECT_TRUE(promote_standby(promoting.standby).value().position.is_consistent);
  EXPECT_GT(new_token(west), token);
  EXPECT_EQ(error_of(following.iteration()).fault, Fault::not_found);
  EXPECT_EQ(error_of(Program(east, west).iteration()).fault, Fault::not_found);
  EXPECT_TRUE(west.run({"get", "lost"}).is_null());

  // The old primary forgets what was lost, also the reply.
  Program back(west, east);
  EXPECT_FALSE(create_standby(back.primary, back.standby, Discard::nothing));
  ASSERT_EQ(create_standby(back.primary, back.standby, Discard::data), true);
  ASSERT_TRUE(switch_from(west, east));
  EXPECT_TRUE(east.run({"get", "lost"}).is_null());
  east.run({"once", "client", "1", "set", "lost", "1"});
  EXPECT_EQ(east.run({"get", "lost"}).text, "1");
}

TEST(StandbyOfManyGroups, ReadsTheLogsOfAllGroupsTogether) {
  Region east{1, 8}, west{2, 0};
  Program program(east, west);
  ASSERT_EQ(create_standby(program.primary, program.standby, Discard::nothing), true);
  ASSERT_TRUE(program.iteration());
  for (int i = 0; i < 50; ++i) east.run({"set", fmt::format("key{}", i), "v"});
  east.round_trips = 0;
  ASSERT_TRUE(program.iteration());
  EXPECT_LE(east.round_trips, 3u);  // ten or more, if each group took its own
  EXPECT_THAT(west.data(), ContainerEq(east.data()));
}

TEST(RevisionAfterSwitch, ExceedsWhatAPrimaryWithAFastClockCanHaveCounted) {
  constexpr int64_t now_ms = 1'800'000'000'000, ahead_ms = 3'600'000;
  const Revision seen = *state::revision_floor_at(now_ms + ahead_ms);
  EXPECT_GT(*revision_after_switch({now_ms - 5'000, seen}, now_ms),
            *state::revision_floor_at(now_ms + ahead_ms + 5'000));
  EXPECT_GT(*revision_after_switch({now_ms + ahead_ms, Revision(7)}, now_ms), seen);
  EXPECT_GT(*revision_after_switch({}, now_ms), *state::revision_floor_at(now_ms));
  EXPECT_FALSE(revision_after_switch({}, 1'000));
}

}  // namespace
}  // namespace coterie::standby::testing
