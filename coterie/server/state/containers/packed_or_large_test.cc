// The same commands on collections that begin packed and outgrow that, and on ones that begin as trees
// and are packed later: nothing that a client or another replica sees may differ.
#include <span>
#include <string>

#include <gtest/gtest.h>

#include "coterie/base/digest.h"
#include "coterie/base/random.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/words.h"

namespace coterie::state {
namespace {

// In a command, E stands for any element, N for a small number, C for a cursor, F for the first element.
struct Kind {
  const char* add;
  const char* add_first;
  const char* remove_first;
  std::span<const char* const> others;
};

constexpr const char* on_lists[] = {"lpush k E",
                                    "lpop k",
                                    "rpop k 2",
                                    "lset k N E",
                                    "lindex k N",
                                    "lrange k N N",
                                    "lrem k N E",
                                    "linsert k before E E",
                                    "lpos k E count 0",
                                    "ltrim k 1 -2",
                                    "lmove k k left right",
                                    "sort k alpha limit N 9",
                                    "dump k",
                                    "object encoding k"};
constexpr const char* on_sets[] = {"srem k E E",
                                   "smismember k E E E",
                                   "spop k 2",
                                   "srandmember k N",
                                   "smembers k",
                                   "sscan k C",
                                   "sscan k 0 count N match *1*",
                                   "smove k other E",
                                   "sunion k other",
                                   "sinterstore both k other",
                                   "zdiff 2 k other",
                                   "sort k alpha",
                                   "dump k",
                                   "object encoding k"};
constexpr const char* on_hashes[] = {"hdel k E E",
                                     "hmget k E E E",
                                     "hincrby k E N",
                                     "hstrlen k E",
                                     "hrandfield k N withvalues",
                                     "hgetall k",
                                     "hscan k C",
                                     "hscan k 0 count N match *1*",
                                     "hsetnx k E E",
                                     "hgetdel k fields 1 E",
                                     "hset k n N",
                                     "sort names by *->n get *->n",
                                     "dump k",
                                     "object encoding k"};
constexpr const char* on_expiring_hashes[] = {"hpexpire k N fields 3 E E E",
                                              "hpersist k fields 2 E E",
                                              "hscan k C count N",
                                              "hgetall k",
                                              "hrandfield k N",
                                              "dump k"};
constexpr const char* on_sorted_sets[] = {"zrem k E",
                                          "zincrby k 0.1 E",
                                          "zrank k E",
                                          "zcount k N N",
                                          "zscan k C",
                                          "zpopmax k",
                                          "zrandmember k N withscores",
                                          "dump k"};
constexpr Kind kinds[] = {{"rpush k E E E E", "rpush k F", "lrem k 1 F", on_lists},
                          {"sadd k E E E E", "sadd k F", "srem k F", on_sets},
                          {"hset k E E E E E E E E", "hset k F 1", "hdel k F", on_hashes},
                          {"hset k E E E E", "hset k F 1", "hdel k F", on_expiring_hashes},
                          {"zadd k N E N E", "zadd k 1 F", "zrem k F", on_sorted_sets}};

struct Elements {
  uint64_t count;
  uint64_t string_bytes_max;  // 0: all are integers

  std::string any(Random& random) const {
    const uint64_t which = 1 + random.below(count);
    std::string text = (which % 5 == 0 ? "-" : "") + std::to_string(which << (which % 48));
    if (string_bytes_max > 0 && which % 3 != 0) text.resize(which % (string_bytes_max + 1), 'x');
    return text;
  }
};

class Replica {
 public:
  Replica(const Kind& kind, Elements elements, std::string first)
      : elements_(elements), first_(std::move(first)) {
    log_.acknowledge_all = true;
    for (const char* command :
         {"rpush names k k", kind.add_first, kind.add, kind.add, kind.remove_first})
      run(command);
  }

  std::string run(const char* command) {
    LogDriver::Words words;
    for (const std::string& word : words_of(command)) words.push_back(filled(word));
    ++log_.now_ms;
    return log_.run(words);
  }
  const State& state() const { return log_.state; }
  uint64_t heap_bytes() const { return state().data().keyspace.memory_bytes(); }
  std::string snapshot() { return snapshot_of(log_.state, pieces_); }

 private:
  std::string filled(const std::string& word) {
    if (word == "E") return elements_.any(random_);
    if (word == "N") return std::to_string(static_cast<int>(random_.below(80)) - 30);
    if (word == "C") return std::to_string(random_.next() >> 11);
    return word == "F" ? first_ : word;
  }

  SessionDriver log_{4};
  Random random_{1};
  Random pieces_{2};
  Elements elements_;
  std::string first_;
};

void compare_forms(const Kind& kind, Elements elements, Digest& seen) {
  Replica packed(kind, elements, "0"), trees(kind, elements, std::string(200, '!'));
  Random random(elements.count), pieces(3);
  for (int step = 0; step < 800; ++step) {
    const char* command =
        random.chance(0.35) ? kind.add : kind.others[random.below(kind.others.size())];
    const std::string reply = packed.run(command);
    ASSERT_EQ(reply, trees.run(command)) << command;
    ASSERT_EQ(packed.state().digest(), trees.state().digest()) << command;
    ASSERT_EQ(packed.state().memory_bytes(), trees.state().memory_bytes()) << command;
    ASSERT_EQ(packed.heap_bytes(), trees.heap_bytes()) << command;
    seen.add(reply);
    seen.add(packed.state().digest());
    seen.add(packed.state().memory_bytes());
    if (step % 50 != 0) continue;
    const std::string snapshot = packed.snapshot();
    ASSERT_EQ(snapshot, trees.snapshot());
    const State loaded = load(snapshot, pieces).value();
    ASSERT_EQ(loaded.digest(), trees.state().digest());
    ASSERT_EQ(loaded.data().keyspace.memory_bytes(), trees.heap_bytes());
    seen.add(snapshot);
  }
}

TEST(PackedOrLarge, TheFormShowsInNoReplyDigestEstimateOrSnapshot) {
  // The last four outgrow the limits: of elements twice, of all their bytes, and of the bytes of one.
  constexpr Elements choices[] = {{30, 12}, {150, 0}, {2000, 0}, {2000, 12}, {900, 64}, {900, 128}};
  Digest seen;
  for (const Kind& kind : kinds) {
    for (const Elements elements : choices) compare_forms(kind, elements, seen);
  }
  EXPECT_EQ(seen.value(), 7396189983622929926u) << "released versions answer otherwise";
}

// On the way down a collection is a tree for longer than on the way up.
TEST(PackedOrLarge, ACollectionThatShrinksIsAsItWasWhenItGrew) {
  const std::vector<LogDriver::Words> changes[] = {{{"rpush", "k"}, {"lrem", "k", "1"}},
                                                   {{"sadd", "k"}, {"srem", "k"}},
                                                   {{"zadd", "k", "1"}, {"zrem", "k"}}};
  for (const auto& change : changes) {
    for (const size_t spread : {1u, 20u, 50u}) {
      SessionDriver log;
      log.acknowledge_all = true;
      const auto run = [&](LogDriver::Words words, size_t i) {
        words.push_back(std::to_string(i * i) + std::string(i % spread, 'x'));
        log.run(words);
      };
      const auto look = [&] { return std::pair(log.state.memory_bytes(), log.run({"dump", "k"})); };
      std::vector<std::pair<uint64_t, std::string>> seen(560);
      for (size_t i = 0; i < seen.size(); ++i) {
        seen[i] = look();
        run(change[0], i);
      }
      for (size_t i = seen.size(); i-- > 0;) {
        run(change[1], i);
        ASSERT_EQ(look(), seen[i]) << change[0][0] << " " << spread << " " << i;
      }
    }
  }
}

}  // namespace
}  // namespace coterie::state
