// Slots travel from one state to another as edits, and arrive exactly as they were.
#include "coterie/server/state/sharding/slot_import.h"

#include <functional>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/edits/slot_sender.h"
#include "coterie/server/state/keyspace/prefix_meter.h"
#include "coterie/server/state/testing/random_log.h"

namespace coterie::state {
namespace {

constexpr GroupId import_source{2};

StateData group_without_slots() {
  LogDriver driver;
  driver.stamp(1'000);
  StateData data = driver.state.data();
  data.shard = std::make_shared<ShardState>();
  data.shard->group = GroupId(3);
  return data;
}

// An import under way, as the mover and the target's log would drive it.
struct Transfer {
  explicit Transfer(const SlotSet& moving, uint64_t seed = 1) : slots(moving), random(seed) {
    EXPECT_EQ(begin_import(target, {import, import_source, ranges_of(slots)}), reply_ok());
  }

  // Returns the bytes sent. `meanwhile` is called after each piece.
  uint64_t round(const Keyspace& source, size_t piece_max = 1 << 18,
                 const std::function<void()>& meanwhile = {}) {
    uint64_t bytes = 0;
    for (sender.begin_iteration(source); !sender.iteration_ended();) {
      const size_t allowed = 1 + random.below(piece_max);
      const Payload piece = sender.next(allowed);
      EXPECT_LE(piece.size(), allowed);
      bytes += piece.size();
      edits += piece.view();
      last_reply = import_records(target, {import, ++sequence, piece});
      if (is_error(last_reply)) return ADD_FAILURE() << last_reply.text(), bytes;
      if (meanwhile) meanwhile();
    }
    EXPECT_EQ(last_reply, reply_integer(static_cast<int64_t>(sender.digest())));
    return bytes;
  }
  void restart_target_from_snapshot() {
    const State before(target);
    Result<State> loaded = load(snapshot_of(before, random), random);
    ASSERT_TRUE(loaded) << loaded.error().message;
    ASSERT_EQ(loaded->digest(), before.digest());
    ASSERT_EQ(import_footprint(loaded->data()).heap, import_footprint(target).heap);
    target = loaded->data();
  }
  const Keyspace& arrived() const {
    return target.shard->imports->sources.at(import_source).current->receiver.keyspace();
  }

  SlotSet slots;
  Random random;
  StateData target = group_without_slots();
  SlotSender sender{slots};
  uint64_t import = imports_base(import_source) + 1;
  uint64_t sequence = 0;
  Reply last_reply;
  std::string edits;
};

// The keys of those slots, put into a new keyspace one by one.
Keyspace keys_in_slots(const Keyspace& all, const SlotSet& wanted) {
  Keyspace some;
  for (uint8_t db = 0; db < databases; ++db) {
    for (uint16_t slot = 0; slot < slots; slot = all.next_used_slot(db, slot)) {
      all.visit_slot(db, slot, 0, [&](const Record& one) {
        if (wanted[slot])
          some.put(db, KeyPlace(one.key()), one.value, one.revision, one.deadline_ms());
        return true;
      });
    }
  }
  return some;
}

// With the indexes of deadlines, which no digest covers.
void expect_same_keyspaces(Keyspace a, Keyspace b) {
  Revision a_revision, b_revision;
  for (int64_t now_ms = 0; !::testing::Test::HasFailure(); now_ms = a.next_deadline_ms()) {
    EXPECT_EQ(a.next_deadline_ms(), b.next_deadline_ms());
    if (now_ms == no_deadline) return;
    EXPECT_EQ(a.digest(), b.digest());
    EXPECT_EQ(a.memory_bytes(), b.memory_bytes());
    now_ms += now_ms / 8;
    for (uint8_t db = 0; db < databases; ++db) {
      EXPECT_EQ(a.size(db, now_ms), b.size(db, now_ms));
      EXPECT_EQ(a.expiring(db, now_ms), b.expiring(db, now_ms));
    }
    if (::testing::Test::HasFailure()) return;
    for (auto [keyspace, revision] : {std::pair(&a, &a_revision), std::pair(&b, &b_revision)}) {
      keyspace->remove_expired(now_ms, UINT64_MAX);
      keyspace->remove_expired_fields(now_ms, UINT64_MAX, *revision);
    }
  }
}

TEST(SlotImport, CarriesWhatRandomCommandsLeave) {
  for (uint64_t seed = 1; seed <= 6 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    RandomLog log(seed);
    State source;
    const auto apply = [&](uint64_t entries) {
      for (ApplyEffects effects; entries > 0; --entries) source.apply(log.next(source), effects);
    };
    apply(550);
    SlotSet moving;
    for (uint16_t slot = 0; slot < slots; ++slot)
      moving[slot] = (slot / 50 + seed) % (seed + 1) != 0;
    Transfer transfer(moving, seed);
    for (int round = 0; round < 6; ++round) {
      transfer.round(source.data().keyspace, 20'000, [&] {
        apply(round < 5 ? 4 : 0);
        if (transfer.random.chance(0.1)) transfer.restart_target_from_snapshot();
      });
    }
    // The target has keys of its own, with deadlines.
    const Keyspace& all = source.data().keyspace;
    transfer.target.keyspace = keys_in_slots(all, ~moving);
    adopt_slots(transfer.target, transfer.import);
    EXPECT_EQ(transfer.target.shard->owned, moving);
    EXPECT_EQ(import_footprint(transfer.target).heap, 0u);
    expect_same_keyspaces(transfer.target.keyspace, all);

    StateData giver = group_without_slots();
    giver.keyspace = all;
    giver.shard->owned.set();
    give_up_slots(giver, moving);
    EXPECT_EQ(giver.shard->owned, ~moving);
    EXPECT_FALSE(giver.keyspace.has_removed_streams());
    expect_same_keyspaces(giver.keyspace, keys_in_slots(all, ~moving));
  }
}

// Commands on two large values of each type, which are sometimes copies of each other.
class LargeValues {
 public:
  using Words = LogDriver::Words;

  explicit LargeValues(uint64_t seed) : random_(seed) { driver.acknowledge_all = true; }

  void run(const Words& words) { driver.run(words); }
  const Keyspace& keyspace() const { return driver.state.data().keyspace; }
  void fill(const std::string& command, const std::string& key, uint64_t elements) {
    Words words{command, key};
    for (; elements > 0; --elements) {
      if (command == "zadd") words.push_back(number(50));
      if (command == "hset") words.push_back(name());
      words.push_back(name());
    }
    run(words);
  }
  void change() {
    driver.now_ms += static_cast<int64_t>(random_.below(8));
    const char type = "lshzxxjbp"[random_.below(9)];
    const std::string key = type + number(2), other = type + number(2);
    if (random_.chance(0.02)) return run({"copy", key, other, "replace"});
    if (random_.chance(0.004)) return run({"rename", key, "l0"}), run({"del", "l0"});
    if (random_.chance(0.01)) return run({"pexpire", key, "100000"});
    if (type == 'l') return change_list(key);
    if (type == 'x') return change_stream(key);
    if (type == 'j') return change_document(key);
    if (type == 'p')
      return run(
          {"setbit", key, std::to_string(270'000'000 + random_.below(2'000'000)), number(2)});
    if (type == 'b') return run({"setrange", key, number(30'000), name()});
    if (random_.chance(0.1))
      return fill(type == 's' ? "sadd" : type == 'h' ? "hset" : "zadd", key, 200);
    if (type == 's') return run({"spop", key, number(10)});
    if (type == 'z') return run(one_of({{"zpopmin", key, "9"}, {"zincrby", key, "1.5", name()}}));
    run(one_of({{"hdel", key, name(), name(), name()},
                {"hpexpire", key, number(3'000), "fields", "3", name(), name(), name()},
                {"hpersist", key, "fields", "3", name(), name(), name()}}));
  }

  SessionDriver driver;

 private:
  std::string number(uint64_t below) { return std::to_string(random_.below(below)); }
  std::string name() {
    const uint64_t drawn = random_.below(600);
    return std::to_string(drawn) + std::string(drawn % 2 * 20, 'x');
  }
  Words one_of(const std::vector<Words>& all) { return all[random_.below(all.size())]; }
  void change_list(const std::string& key) {
    if (random_.chance(0.3)) return fill(random_.chance(0.5) ? "lpush" : "rpush", key, 150);
    run(one_of({{"lpop", key, number(200)},
                {"rpop", key, number(200)},
                {"lset", key, number(1'000), name()},
                {"lrem", key, "0", name()},
                {"linsert", key, "before", name(), name()},
                {"rpoplpush", key, key}}));
  }
  void change_stream(const std::string& key) {
    const std::string group = "g" + number(3), consumer = "c" + number(3);
    for (int i = 0; i < 4; ++i)
      run({"xadd", key, "idmp", "p" + number(2), name(), "*", "f", name()});
    const std::string id = std::to_string(driver.now_ms - static_cast<int64_t>(random_.below(200)));
    run(one_of({{"xgroup", "create", key, group, "0"},
                {"xreadgroup", "group", group, consumer, "count", "30", "streams", key, ">"},
                {"xreadgroup", "group", group, consumer, "count", "30", "streams", key, ">"},
                {"xautoclaim", key, group, consumer, "0", "0", "count", "5"},
                {"xack", key, group, id, id + "-1"},
                {"xnack", key, group, "fail", "ids", "2", id, id + "-1"},
                {"xdel", key, id},
                {"xtrim", key, "maxlen", "~", "150"},
                one_of({{"xgroup", "delconsumer", key, group, consumer},
                        {"xgroup", "destroy", key, group},
                        {"xcfgset", key, "idmp-maxsize", std::to_string(5 + random_.below(2))}})}));
  }
  void change_document(const std::string& key) {
    run({"json.set", key, "$", R"({"a":[],"o":{},"s":"","~/":0})", "nx"});
    run(one_of(
        {{"json.arrappend", key, "$.a", "1.0", "-0.0", "18446744073709551615", "[{}]"},
         {"json.arrpop", key, "$.a", number(20)},
         {"json.set", key, "$.o.m" + number(40), R"({"n":[1,2,")" + name() + "\"]}"},
         {"json.del", key, "$.o.m" + number(40)},
         {"json.numincrby", key, "$['~/']", "1"},
         {"json.strappend", key, "$.s", '"' + std::string(random_.below(2'000), 's') + '"'}}));
  }

  Random random_;
};

TEST(SlotImport, FollowsLargeValuesOfEveryTypeExactly) {
  std::set<int> kinds;
  for (uint64_t seed = 1; seed <= 2 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    LargeValues source(seed);
    for (const char* key : {"p0", "p1"}) source.run({"setbit", key, "270000000", "1"});
    Transfer transfer(SlotSet().set(), seed);
    for (int round = 0; round < 40 && !HasFailure(); ++round) {
      for (uint64_t left = transfer.random.below(100); left > 0; --left) source.change();
      transfer.round(source.keyspace(), 3'000, [&] {
        if (transfer.random.chance(0.02)) transfer.restart_target_from_snapshot();
      });
      EXPECT_EQ(transfer.arrived().digest(), source.keyspace().digest());
      EXPECT_EQ(transfer.arrived().memory_bytes(), source.keyspace().memory_bytes());
    }
    adopt_slots(transfer.target, transfer.import);
    expect_same_keyspaces(transfer.target.keyspace, source.keyspace());
    for (snapshot::FrameReader in(transfer.edits); !in.at_end();) kinds.insert(in.get_bytes()[0]);
  }
  EXPECT_EQ(kinds, (std::set{1,  2,  3,  4,  10, 11, 12, 13, 14, 15, 16, 17,
                             20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30}));
}

TEST(SlotImport, SendsOnlyWhatHasChangedInALargeValue) {
  using Words = LogDriver::Words;
  LargeValues source(1);
  Words list{"rpush", "{t}list"}, jobs{"rpush", "{t}jobs"}, set{"sadd", "{t}set"};
  Words hash{"hset", "{t}hash"}, scores{"zadd", "{t}zset"}, keys{"mset"};
  Words array{"json.arrappend", "{t}json", "$"};
  source.run({"json.set", "{t}json", "$", "[]"});
  for (int i = 0; i < 10'000; ++i) {
    const std::string text = std::to_string(i);
    for (Words* words : {&list, &set, &hash, &hash, &scores, &scores, &array})
      words->push_back(text);
    keys.insert(keys.end(), {"{t}" + text, text});
    if (i < 100) jobs.push_back(text + std::string(10'000, 'j'));
    if (i < 1'000) source.run({"xadd", "{t}stream", "*", "f", text + std::string(30, 'x')});
  }
  for (const Words& words : {list, jobs, set, hash, scores, keys, array}) source.run(words);
  source.run({"set", "{t}string", std::string(1 << 20, 's')});
  source.run({"setbit", "{t}bits", "300000000", "1"});
  source.run({"xgroup", "create", "{t}stream", "g", "0"});
  source.run({"xreadgroup", "group", "g", "c", "count", "900", "streams", "{t}stream", ">"});
  Transfer transfer(SlotSet().set(key_slot("t")));
  EXPECT_GT(transfer.round(source.keyspace()), 2'000'000u);
  EXPECT_EQ(transfer.round(source.keyspace()), 0u);

  const std::vector<std::vector<Words>> changes = {
      {{"lpush", "{t}list", "new"}, {"rpop", "{t}list", "300"}, {"lset", "{t}list", "5000", "x"}},
      {{"lpush", "{t}jobs", "new"}, {"rpop", "{t}jobs", "2"}},
      {{"rpush", "{t}jobs", "new"}, {"lpop", "{t}jobs", "2"}},
      {{"sadd", "{t}set", "new"}, {"srem", "{t}set", "7"}},
      {{"hset", "{t}hash", "1", "x"}, {"hexpire", "{t}hash", "100", "fields", "1", "2"}},
      {{"zadd", "{t}zset", "-1", "5"}, {"zpopmax", "{t}zset"}},
      {{"json.set", "{t}json", "$[77]", "null"}, {"json.arrappend", "{t}json", "$", "1"}},
      {{"append", "{t}string", "more"}},
      {{"setbit", "{t}bits", "301000000", "1"}},
      {{"xadd", "{t}stream", "*", "f", "v"},
       {"xreadgroup", "group", "g", "d", "count", "2", "streams", "{t}stream", ">"}},
      {{"incr", "{t}5"}, {"del", "{t}6"}, {"expire", "{t}list", "100"}},
  };
  for (const std::vector<Words>& commands : changes) {
    SCOPED_TRACE(commands[0][0] + " " + commands[0][1]);
    for (const Words& words : commands) source.run(words);
    const uint64_t bytes = transfer.round(source.keyspace());
    EXPECT_GT(bytes, 0u);
    EXPECT_LT(bytes, 8'500u);  // two blocks of a string
    EXPECT_LT(transfer.sender.iteration_work(), 128u << 10);
    EXPECT_EQ(transfer.arrived().digest(), source.keyspace().digest());
  }
}

TEST(SlotImport, FollowsFlushesAndExchangesOfDatabasesAndShowsNothing) {
  LargeValues source(1);
  Transfer transfer(SlotSet().set());
  for (const LogDriver::Words& words : std::vector<LogDriver::Words>{
           {"mset", "a", "1", "b", "2"}, {"swapdb", "0", "3"}, {"set", "c", "3"}, {"flushall"}}) {
    source.run(words);
    transfer.round(source.keyspace());
    EXPECT_EQ(transfer.arrived().digest(), source.keyspace().digest()) << words[0];
    EXPECT_EQ(State(transfer.target).keys(), 0u);
  }
}

TEST(SlotImport, RefusesWhatADeposedLeaderSends) {
  LargeValues source(1);
  source.run({"set", "a", "1"});
  Transfer transfer(SlotSet().set());
  transfer.round(source.keyspace());
  StateData& target = transfer.target;
  const uint64_t first = transfer.import, second = first + 1;
  EXPECT_TRUE(is_error(import_records(target, {first, transfer.sequence})));
  EXPECT_TRUE(is_error(import_records(target, {first, transfer.sequence + 2})));

  EXPECT_EQ(begin_import(target, {second, import_source, {{0, 9}}}), reply_ok());
  EXPECT_EQ(import_footprint(target).heap, 0u);
  EXPECT_EQ(slots_of_import(target, first), nullptr);
  const uint64_t digest = State(target).digest();
  EXPECT_TRUE(is_error(import_records(target, {first, 1})));
  EXPECT_EQ(cancel_import(target, {first}), reply_ok());
  const Reply taken = reply_integer(static_cast<int64_t>(second));
  EXPECT_EQ(begin_import(target, {first, import_source, {{0, 9}}}), taken);
  EXPECT_EQ(State(target).digest(), digest);

  // Another source has its own import, and a number stays used after its import has ended.
  EXPECT_EQ(begin_import(target, {imports_base(GroupId(4)) + 1, GroupId(4), {{20, 29}}}),
            reply_ok());
  EXPECT_NE(slots_of_import(target, second), nullptr);
  EXPECT_EQ(cancel_import(target, {second}), reply_ok());
  transfer.restart_target_from_snapshot();
  EXPECT_EQ(begin_import(target, {second, import_source, {{0, 9}}}), taken);
  EXPECT_EQ(*slots_of_import(target, imports_base(GroupId(4)) + 1), (SlotRanges{{20, 29}}));
}

TEST(SlotImport, StaysWhileItIsLocked) {
  Transfer transfer(slot_set_of(SlotRanges{{5, 9}}));
  const TransactionId id{NodeId(1), 1, 1};
  const LockSet locks{.slots = {{5, 9}}};
  transfer.target.shard->locks.add({.id = id, .locks = locks});
  transfer.target.shard->locks.grant(id, locks, 1'000);
  EXPECT_TRUE(is_error(cancel_import(transfer.target, {transfer.import})));
  EXPECT_TRUE(
      is_error(begin_import(transfer.target, {transfer.import + 1, import_source, {{5, 6}}})));
  EXPECT_NE(slots_of_import(transfer.target, transfer.import), nullptr);
  transfer.target.shard->locks.remove(id);
  EXPECT_EQ(cancel_import(transfer.target, {transfer.import}), reply_ok());
  EXPECT_EQ(slots_of_import(transfer.target, transfer.import), nullptr);
}

TEST(SlotImport, LeavesCopiesOfTheStateAlone) {
  LargeValues source(1);
  source.fill("rpush", "list", 500);
  Transfer transfer(SlotSet().set());
  std::vector<std::pair<State, uint64_t>> copies;
  const auto keep = [&] { copies.emplace_back(transfer.target, State(transfer.target).digest()); };
  transfer.round(source.keyspace(), 2'000, keep);
  source.run({"lpop", "list", "100"});
  transfer.round(source.keyspace(), 20, keep);
  adopt_slots(transfer.target, transfer.import);
  for (const auto& [copy, digest] : copies) EXPECT_EQ(copy.digest(), digest);
}

TEST(SlotImport, IsRefusedWithTheReasonWhereThereIsNoRoom) {
  LargeValues source(1);
  source.run({"set", "a", std::string(50'000, 'a')});
  Transfer transfer(SlotSet().set());
  transfer.target.settings.memory_ceiling = 80'000;
  transfer.round(source.keyspace());
  EXPECT_GT(import_footprint(transfer.target).heap, 50'000u);
  const Payload more = Payload::copy_of(std::string(40'000, 'x'));
  const std::string error =
      import_records(transfer.target, {transfer.import, transfer.sequence + 1, more}).text();
  EXPECT_TRUE(error.starts_with("-OOM the target has no room for the slots")) << error;
  EXPECT_NE(error.find("memory ceiling of its nodes is 80000"), std::string::npos) << error;

  transfer.target.shard->maxmemory_of_cluster = 60'000;
  const Reply refusal =
      begin_import(transfer.target, {transfer.import + 1, import_source, {{0, 9}}, 70'000});
  EXPECT_NE(refusal.text().find("maxmemory is 60000"), std::string::npos) << refusal.text();
  EXPECT_EQ(import_footprint(transfer.target).heap, 0u);
}

TEST(SlotImport, RaisesTheRevisionToThoseOfItsKeysAndCountsThemForQuotas) {
  Keyspace source;
  source.put(0, KeyPlace("user:1"), "value", Revision(900), no_deadline);
  Transfer transfer(SlotSet().set());
  Keyspace& own = transfer.target.keyspace;
  own.set_meter(std::make_shared<PrefixMeter>(
      std::vector<PrefixMeter::Prefix>{{"user:", PrefixMeter::Phase::counted}},
      PrefixMeter::Pass{}));
  transfer.round(source);
  adopt_slots(transfer.target, transfer.import);
  EXPECT_EQ(transfer.target.revision, Revision(900));
  EXPECT_EQ(own.meter()->bytes(0, 0), source.footprint());
  reclaim_all();
  give_up_slots(transfer.target, transfer.slots);
  EXPECT_EQ(own.meter()->bytes(0, 0), Footprint());
  EXPECT_GT(reclaim_backlog(), 0u);
}

TEST(SlotImport, KnowsTheSizeOfASlotThatAHashTagHasCrowded) {
  const SlotSet tag = SlotSet().set(key_slot("t"));
  const auto change = [](Keyspace& keys, const std::string& key, const std::string& other) {
    const Keyspace frozen = keys;
    keys.erase(0, KeyPlace(key), 0);
    keys.put(0, KeyPlace(other), std::string(100, 'v'), Revision(1), 7'000);
    keys.set_deadline(0, KeyPlace("{t}9"), 8'000, Revision(2), 0);
    Record& record = *keys.find_for_write(0, KeyPlace("{t}8"), 0);
    const Footprint before = Keyspace::footprint_of(record);
    record.value.append_to_string(std::string(50, 'v'));
    keys.update_size(0, record, before);
    return frozen;
  };
  Keyspace all;
  for (int i = 0; i < 33'000; ++i)
    all.put(0, KeyPlace("{t}" + std::to_string(i)), "v", Revision(1), no_deadline);
  for (int i = 0; i < 50; ++i) all.put(0, KeyPlace(std::to_string(i)), "v", Revision(1), 5'000 + i);
  const Keyspace copy = change(all, "{t}1", "{t}2"), others = keys_in_slots(all, ~tag);
  Keyspace adopted = others;
  adopted.take_slots(keys_in_slots(all, tag));
  change(adopted, "{t}3", "{t}new");
  for (const Keyspace& keys : {all, copy, adopted}) {
    StateData giver = group_without_slots();
    giver.keyspace = keys;
    give_up_slots(giver, tag);
    expect_same_keyspaces(giver.keyspace, others);
  }
}

TEST(SlotImport, ACrowdedSlotTakesItsDeadlinesWithIt) {
  Keyspace all;
  std::set<std::pair<int64_t, std::string>> by_deadline;
  for (int i = 0; i < 20'000; ++i) {
    const std::string key = (i % 100 == 0 ? "" : "{t}") + std::to_string(i);
    Value hash(ValueType::hash);
    hash.hash().set("field", "value", i % 3 == 0 ? 4'000 + i % 999 : no_deadline);
    all.put(0, KeyPlace(key), std::move(hash), Revision(1), 3'000 + i % 2'001);
    by_deadline.emplace(3'000 + i % 2'001, key);
  }
  ASSERT_TRUE(all.deadlines(0).is_apart(key_slot("t")));
  const SlotSet tag = SlotSet().set(key_slot("t"));
  const Keyspace crowded = keys_in_slots(all, tag);
  EXPECT_EQ(all.footprint(0, key_slot("t")), crowded.footprint());
  StateData group = group_without_slots();
  group.keyspace = all;
  give_up_slots(group, tag);
  expect_same_keyspaces(group.keyspace, keys_in_slots(all, ~tag));
  group.keyspace.take_slots(crowded);
  expect_same_keyspaces(group.keyspace, all);
  // The order of expiry is part of what an entry does.
  group.keyspace.remove_expired(9'000, UINT64_MAX, [&](uint8_t, std::string_view key) {
    if (key == by_deadline.begin()->second) by_deadline.erase(by_deadline.begin());
  });
  EXPECT_EQ(by_deadline.size(), 0u);
}

TEST(SlotImport, DropsTheDeadlinesOfAFewKeysAmongMany) {
  Keyspace all;
  for (int i = 0; i < 500; ++i) {
    Value hash(ValueType::hash);
    hash.hash().set("field", "value", 4'000 + i);
    all.put(0, KeyPlace(std::to_string(i)), std::move(hash), Revision(1), 5'000 - 2 * i);
  }
  const SlotSet few = slot_set_of(SlotRanges{{0, 999}});
  StateData giver = group_without_slots();
  giver.keyspace = all;
  give_up_slots(giver, few);
  expect_same_keyspaces(giver.keyspace, keys_in_slots(all, ~few));
}

TEST(SlotImport, FailsForGoodAtAKeyOfAnotherSlot) {
  Keyspace source;
  source.put(0, KeyPlace("a"), "1", Revision(1), no_deadline);
  SlotSender sender(SlotSet().set());
  sender.begin_iteration(source);
  Transfer transfer(SlotSet().set().reset(key_slot("a")));
  EXPECT_TRUE(is_error(import_records(transfer.target, {transfer.import, 1, sender.next(1'000)})));
  transfer.restart_target_from_snapshot();
  EXPECT_TRUE(is_error(import_records(transfer.target, {transfer.import, 2})));
}

TEST(SlotImport, EditsAreAsDocumented) {
  Keyspace source;
  source.put(0, KeyPlace("a"), "hi", Revision(7), no_deadline);
  SlotSender sender(SlotSet().set());
  sender.begin_iteration(source);
  std::string edits = sender.next(1'000).text();
  sender.begin_iteration(Keyspace());
  edits += sender.next(1'000).text();
  EXPECT_EQ(edits, documented_example("shards.md", "### An example of edits"));
}

}  // namespace
}  // namespace coterie::state
