// Defragmentation with a heap that moves every piece: nothing that a state answers changes, nothing is
// left out, and no step is long.
#include "coterie/server/state/defragmenter.h"

#include <algorithm>
#include <cstdlib>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "coterie/base/out_of_memory.h"
#include "coterie/server/state/containers/mover.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/testing/random_log.h"

namespace coterie::state {
namespace {

// It overwrites what was vacated, so that a stale pointer shows without a sanitizer too.
class RestlessHeap final : public Heap {
 public:
  uint64_t pieces = 0, bytes = 0;

  void* better_place(const void*, size_t piece_bytes) override {
    ++pieces;
    bytes += size_class(piece_bytes);
    last_bytes_ = piece_bytes;
    return allocate_or_stop(piece_bytes);
  }
  void vacate(void* piece) override {
    std::fill_n(static_cast<volatile char*>(piece), last_bytes_, 'Z');
    std::free(piece);
  }

 private:
  size_t last_bytes_ = 0;
};

// Returns the bytes that have moved.
uint64_t pass_in_short_steps(State& state) {
  constexpr size_t pieces = 10, pieces_of_path = 10;
  reclaim_all();
  RestlessHeap heap;
  Defragmenter defragmenter;
  for (bool ended = false; !ended;) {
    ended = defragmenter.step(state, heap, pieces);
    EXPECT_LE(std::exchange(heap.pieces, 0), pieces + pieces_of_path);
  }
  return heap.bytes;
}

// Unlike a digest, which is remembered, this reads every byte.
uint64_t hash_of_snapshot(const State& state) {
  Random random(1);
  return hash_of(snapshot_of(state, random));
}

std::string answers_to(const Entry& entry, State& state) {
  ApplyEffects effects;
  state.apply(entry, effects);
  std::string text;
  for (const SessionReply& one : effects.replies) text += one.reply.view();
  const std::string_view from_start = "0";
  text += state.read(*find_command("scan"), 0, {&from_start, 1}).view();
  text += state.read(*find_command("randomkey"), 0, {}, state.applied().value).view();
  return fmt::format("{} {} {}", text, state.memory_bytes(), state.next_deadline_ms());
}

class DefragmentedLogs : public testing::TestWithParam<uint64_t> {};

TEST_P(DefragmentedLogs, GiveTheSameAnswersAndLeaveCopiesAlone) {
  RandomLog log(GetParam());
  Random random(GetParam());
  State plain, moved, copy_of_plain, copy_of_moved;
  RestlessHeap heap;
  Defragmenter defragmenter;
  int passes = 0;
  for (int step = 1; step <= 1'200; ++step) {
    const Entry entry = log.next(plain);
    ASSERT_EQ(answers_to(entry, moved), answers_to(entry, plain));
    passes += defragmenter.step(moved, heap, 1 + random.below(200)) ? 1 : 0;
    if (step % 100 != 0) continue;
    ASSERT_EQ(moved.digest(), plain.digest());
    ASSERT_EQ(hash_of_snapshot(moved), hash_of_snapshot(plain));
    ASSERT_EQ(hash_of_snapshot(copy_of_moved), hash_of_snapshot(copy_of_plain));
    copy_of_plain = step % 200 == 0 ? plain : State();
    copy_of_moved = step % 200 == 0 ? moved : State();
  }
  EXPECT_GT(passes, 20);
  EXPECT_GT(heap.pieces, 10'000u);
}

INSTANTIATE_TEST_SUITE_P(Seeds, DefragmentedLogs, testing::Range<uint64_t>(1, 5));

// Commands with ';' between them, in which '#' stands for a number, and '~' for a long text.
struct ThinnedShape {
  std::string name, begin, add, remove;
};
void PrintTo(const ThinnedShape& shape, std::ostream* out) { *out << shape.name; }

class ThinnedState : public testing::TestWithParam<ThinnedShape> {
 protected:
  void SetUp() override {
    constexpr int count = 6'000;
    log_.acknowledge_all = true;
    run(GetParam().begin, 0);
    for (int i = 1; i <= count; ++i) run(GetParam().add, i);
    for (int i = 1; i <= count; ++i) {
      if (i % 10 != 0) run(GetParam().remove, i);
    }
    StateData data = log_.state.data();
    data.creations = {};  // no estimate counts them
    log_.state = State(std::move(data));
  }
  void run(const std::string& commands, int number) {
    if (commands.empty()) return;
    std::vector<std::string> words(1);
    for (const char c : commands + ';') {
      if (c == ';') {
        const std::string reply = log_.run(std::exchange(words, {}));
        ASSERT_FALSE(reply.starts_with('-')) << reply;
      }
      if (c == ';' || c == ' ') {
        words.emplace_back();
      } else {
        words.back() += c == '#' ? std::to_string(number) : std::string(c == '~' ? 150 : 1, c);
      }
    }
  }

  SessionDriver log_;
};

TEST_P(ThinnedState, MovesWholeUnlessItIsFrozen) {
  State& state = log_.state;
  const uint64_t content = hash_of_snapshot(state), digest = state.digest();
  const StateData& data = state.data();
  const uint64_t estimate = data.keyspace.memory_bytes() + data.once.memory_bytes() +
                            data.fences.memory_bytes() + data.scripts.bytes();
  State frozen = state;
  EXPECT_EQ(pass_in_short_steps(state), 0u);
  frozen = State();
  SessionDriver one_key;  // for the directory and the page of slots, which the estimate leaves out
  one_key.run({"set", "k", "v"});
  const uint64_t fixed = data.keyspace.records() > 0 ? pass_in_short_steps(one_key.state) : 0;
  const double moved = static_cast<double>(pass_in_short_steps(state) - fixed);
  EXPECT_NEAR(moved / static_cast<double>(estimate), 1, 0.25);
  EXPECT_EQ(hash_of_snapshot(state), content);
  EXPECT_EQ(state.digest(), digest);
}

INSTANTIATE_TEST_SUITE_P(
    Shapes, ThinnedState,
    testing::ValuesIn(std::vector<ThinnedShape>{
        {"counters", "", "set {t}# 1 px 9999#", "del {t}#"},
        {"long_strings", "", "set {t}# ~~~~~~~;append {t}# ~~", "del {t}#"},
        {"small_collections", "", "sadd {t}s# a b;zadd {t}z# 1 a;hset {t}h# a b",
         "del {t}s# {t}z# {t}h#"},
        {"list", "", "rpush k ~#", "lrem k 1 ~#"},
        {"set", "", "sadd k # a# b# c#", "srem k # a# b# c#"},
        {"sorted_set", "", "zadd k # ~#", "zrem k ~#"},
        {"hash", "", "hset k ~# ~", "hdel k ~#"},
        {"expiring_fields", "", "hsetex k ex 99 fields 1 ~# v", "hdel k ~#"},
        {"document", "json.set k $ {}", "json.set k $.a# [\"~\"]", "json.del k $.a#"},
        {"stream", "", "xadd k # f ~", "xdel k #"},
        {"small_streams", "", "xadd {t}# 1 f v", "del {t}#"},
        {"consumers", "xgroup create k ~ 0 mkstream",
         "xadd k # f v;xreadgroup group ~ ~# streams k >", "xgroup delconsumer k ~ ~#;xdel k #"},
        {"producers", "", "xadd k idmp ~# ~# * f v", ""},
        {"bitmap", "setbit k 600000000 1", "setbit k #00000 1", ""},
        {"once", "set k ~", "once ~# 1 get k", ""},
        {"scripts", "", "script load --~~~~~~~~~~~~#", ""},
    }),
    testing::PrintToStringParamName());

// Every way in which a record gets another address, in keyspaces that are copies of each other.
class MovingRecords : public testing::Test {
 protected:
  void change(Keyspace& keys) {
    const std::string key = fmt::format("{{{}}}{}", random_.below(3), random_.below(300));
    const KeyPlace place(key);
    const int64_t ms =
        random_.chance(0.1) ? no_deadline : 1 + static_cast<int64_t>(random_.below(2));
    switch (random_.below(8)) {
      case 0:
        keys.erase(0, place, 0);
        return;
      case 1:
        keys.set_deadline(0, place, ms, Revision(1), 0);
        return;
      case 2:
        if (keys.find_for_write(0, place, 0) != nullptr && random_.chance(0.5))
          keys.reallocate(0, place);
        return;
      case 3: {
        Mover mover(heap_, 1 + random_.below(100), bookmark_);
        keys.defragment(mover);
        return;
      }
      default:
        keys.put(0, place, some_value(), Revision(1), ms);
    }
  }
  Value some_value() {
    if (random_.chance(0.5)) return Value(std::string(random_.below(60), 'v'));
    Value value(ValueType::hash);
    value.hash().set("f", "v", 3);
    return value;
  }
  // It takes a copy, in which everything then expires.
  static void check(Keyspace keys) {
    std::set<std::pair<int64_t, std::string>> expected;
    uint64_t lasting = 0;
    keys.scan(0, 0, UINT64_MAX, 0, [&](const Record& record) {
      if (record.deadline_ms() != no_deadline) expected.emplace(record.deadline_ms(), record.key());
      lasting += record.expired(3) ? 0 : 1;
    });
    ASSERT_EQ(keys.deadlines(0).size(), expected.size());
    for (const auto& [ms, key] : expected) {
      ASSERT_EQ(&keys.deadlines(0).first(), keys.find(0, KeyPlace(key), 0));
      ASSERT_EQ(keys.remove_expired(ms, 1), 1u);
    }
    Revision revision;
    keys.remove_expired_fields(3, UINT64_MAX, revision);
    EXPECT_EQ(keys.records(0), lasting);
    EXPECT_EQ(keys.size(0, 3), lasting);
  }

  Random random_{1};
  RestlessHeap heap_;
  Mover::Bookmark bookmark_;
};

TEST_F(MovingRecords, ExpireByDeadlineAndNameInEveryCopy) {
  std::vector<Keyspace> all(3);
  for (int round = 0; round < 100 && !HasFailure(); ++round) {
    Keyspace& keys = all[random_.below(all.size())];
    if (random_.chance(0.3)) keys = all[random_.below(all.size())];
    if (random_.chance(0.1)) keys.drop_slots(std::vector{key_slot("1")});
    if (random_.chance(0.1)) keys.take_slots(std::exchange(keys, {}));
    for (int i = 0; i < 500; ++i) change(keys);
    reclaim_all();
    for (const Keyspace& one : all) check(one);
  }
  EXPECT_GT(heap_.pieces, 10'000u);
}

TEST_F(MovingRecords, KeepTheirAddressInHundredsOfCopies) {
  Keyspace keys;
  keys.put(0, KeyPlace("{t}kept"), "v", Revision(1), 1);
  std::vector<Keyspace> copies;
  for (int i = 0; i < 600; ++i) {
    copies.push_back(keys);
    keys.put(0, KeyPlace("{t}changed"), "v", Revision(1), 1);
  }
  copies.clear();
  reclaim_all();
  check(keys);
}

TEST_F(MovingRecords, AreNotIndexedByACopyThatHasReleasedThem) {
  Keyspace keys;
  for (int i = 0; i < 500; ++i) change(keys);
  Keyspace frozen = keys;
  frozen.release_slot(0, key_slot("1"));
  EXPECT_EQ(frozen.next_deadline_ms(), no_deadline);
  for (int i = 0; i < 500; ++i) change(keys);
  check(keys);
}

}  // namespace
}  // namespace coterie::state
