// Compares the estimate of memory with what jemalloc has really handed out, for a table of shapes.
#include <fmt/format.h>
#include <jemalloc/jemalloc.h>

#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state {
namespace {

// In a command, K stands for the key, and % for the number of the repetition. A word that ends in
// ~40 is filled up to 40 bytes.
struct Repeated {
  const char* command;
  int times = 1;
};

struct Shape {
  const char* name;
  uint64_t estimate;            // of all keys that state_of() makes
  std::vector<Repeated> steps;  // for each key
};

constexpr const char* order =
    R"(json.arrappend K $ {"id":%,"name":"item-number-%","tags":["a","b"],"price":1.5})";
constexpr const char* new_group = "xgroup create K workers 0";

std::vector<Shape> basic_shapes() {
  return {
      {"counter", 300'059, {{"incr K"}}},
      {"counter_with_deadline", 300'010, {{"set K 12345 ex 1000"}}},
      {"string_64", 300'000, {{"set K ~64"}}},
      {"string_1000", 300'573, {{"set K ~1000"}}},
      {"string_1024", 301'254, {{"set K ~1024"}}},
      {"string_15k", 308'355, {{"set K ~15000"}}},
      {"string_16k", 320'489, {{"set K ~16384"}}},
      {"string_appended", 300'456, {{"append K ~100", 38}}},
      {"string_shortened", 301'750, {{"set K ~2100"}, {"set K ~2000"}}},
      {"string_in_pages", 40'731'661, {{"append K ~12000000", 3}}},
      {"long_key_with_deadline", 300'045, {{"set K~300 1 ex 1000"}}},
      {"under_eviction",
       300'000,
       {{"#8 maxmemory 1gb maxmemory-policy allkeys-lfu"}, {"set K ~64"}}},
      {"hyperloglog", 300'909, {{"pfadd K a% b% c% d%", 200}}},
      {"list_of_numbers", 300'228, {{"rpush K 10%", 100}}},
      {"list_of_jobs", 301'435, {{"rpush K %~300", 5}}},
      {"list_600", 310'574, {{"rpush K %", 600}}},
      {"list_long", 1'352'805, {{"lpush K %~25", 20'000}}},
      {"list_capped", 300'236, {{"lpush K %", 600}, {"ltrim K 0 511"}}},
      {"list_thinned", 304'825, {{"rpush K % x x", 3'000}, {"lrem K 0 x"}}},
      {"list_a_little_thinned", 551'370, {{"rpush K % % % % % % % x x", 2'000}, {"lrem K 0 x"}}},
      {"set_of_words", 300'118, {{"sadd K word%", 20}}},
      {"set_of_numbers", 300'228, {{"sadd K 1000%", 100}}},
      {"set_once_wide", 300'155, {{"sadd K % word 5000000000", 100}, {"srem K word 5000000000"}}},
      {"set_600", 303'465, {{"sadd K %", 600}}},
      {"set_large", 1'548'263, {{"sadd K %~36", 20'000}}},
      {"set_halved", 590'926, {{"sadd K a% b%", 10'000}, {"srem K a%", 10'000}}},
      {"set_thinned", 359'349, {{"sadd K a% b% c% d% e%", 4'000}, {"srem K a% b% c% d%", 4'000}}},
      {"set_once_large", 300'028, {{"sadd K %", 600}, {"srem K %", 300}}},
      {"sorted_set_50", 300'252, {{"zadd K % user%", 50}}},
      {"sorted_set_200", 304'755, {{"zadd K % user%", 200}}},
      {"sorted_set_with_a_long_member", 301'840, {{"zadd K % user%", 50}, {"zadd K 0 ~70"}}},
      {"sorted_set_large", 2'206'301, {{"zadd K 0.% %~20", 20'000}}},
      {"sorted_set_thinned", 317'021, {{"zadd K % a% % b% % c%", 4'000}, {"zrem K a% b%", 4'000}}},
      {"sorted_set_once_large", 300'384, {{"zadd K % user%", 200}, {"zpopmin K 100"}}},
  };
}

std::vector<Shape> hashes() {
  return {
      {"hash_10", 300'118, {{"hset K field% value%", 10}}},
      {"hash_of_numbers", 300'252, {{"hset K % 10%", 100}}},
      {"hash_with_a_long_value", 301'038, {{"hset K field% value%", 10}, {"hset K text ~500"}}},
      {"hash_fully_packed", 308'115, {{"hset K %~10 ~20", 500}}},
      {"hash_large", 1'938'547, {{"hset K field% ~30", 20'000}}},
      {"hash_thinned", 395'494, {{"hset K a% 1 b% 1 c% 1", 4'000}, {"hdel K a% b%", 4'000}}},
      {"hash_once_large", 301'587, {{"hset K % value", 600}, {"hdel K %", 400}}},
      {"hash_with_one_deadline", 300'033, {{"hset K a 1 b 2"}, {"hexpire K 1000 fields 1 a"}}},
      {"hash_with_all_deadlines", 300'083, {{"hsetex K ex 1000 fields 1 a 1"}, {"expire K 2000"}}},
      {"hash_large_with_deadlines", 493'013, {{"hsetex K ex 1000% fields 1 field% value", 5'000}}},
  };
}

std::vector<Shape> other_types() {
  return {
      {"document_tiny", 300'077, {{R"(json.set K $ {"a":1})"}}},
      {"document_1k", 300'573, {{"json.set K $ []"}, {order, 16}}},
      {"document_with_a_long_text",
       309'075,
       {{"json.set K $ \"\""}, {R"(json.strappend K $ "fifteen-letters")", 1'000}}},
      {"document_large", 499'769, {{"json.set K $ []"}, {order, 5'000}}},
      {"document_once_large",
       300'959,
       {{"json.set K $ []"}, {order, 500}, {"json.arrtrim K $ 0 50"}}},
      {"vector_set", 2'060'563, {{"vadd K values 2 1 2 %~36", 10'000}}},
      {"vector_set_packed", 300'195, {{"vadd K values 2 1 2 %~100", 50}}},
      {"vector_set_with_outlines", 957'963, {{"vadd K fp32 ~2048 %~1000", 500}}},
      {"stream_of_one", 300'228, {{"xadd K * field value"}}},
      {"stream_50", 301'881, {{"xadd K * field ~30", 50}}},
      {"stream_long", 737'547, {{"xadd K * field ~30", 20'000}}},
      {"stream_capped", 315'594, {{"xadd K maxlen 150 * field ~100", 420}}},
      {"stream_with_groups", 300'656, {{"xadd K * a 1"}, {"xgroup create K group% 0", 5}}},
      {"stream_with_consumers",
       306'550,
       {{"xadd K * a 1", 200},
        {new_group},
        {"xreadgroup group workers %~20 count 4 streams K >", 50}}},
      {"stream_pending",
       538'985,
       {{"xadd K * a 1", 5'000}, {new_group}, {"xreadgroup group workers w streams K >"}}},
      {"stream_pending_for_claims",
       538'985,
       {{"xadd K * a 1", 5'000},
        {new_group},
        {"xreadgroup group workers w claim 1000 count 2500 streams K >", 2}}},
      {"stream_with_producers", 311'487, {{"xadd K idmp producer %~36 * a 1", 100}}},
      {"feed", 755'793, {{"feed create K prefix watched"}, {"set watched %~100", 5'000}}},
  };
}

std::string filled(std::string word, const std::string& key, int repetition) {
  if (word.starts_with('K')) word.replace(0, 1, key);
  for (size_t at = word.find('%'); at != word.npos; at = word.find('%'))
    word.replace(at, 1, std::to_string(repetition));
  if (const size_t at = word.find('~'); at != word.npos)
    word.resize(std::stoul(word.substr(at + 1)), 'x');
  return word;
}

// All keys have one slot, which can be dropped without the tables that a database has only once.
State state_of(const Shape& shape) {
  LogDriver log;
  log.acknowledge_all = true;
  const SessionId session = log.open(1);
  for (int key = 0; log.state.memory_bytes() < 300'000; ++key) {
    for (const Repeated& step : shape.steps) {
      for (int i = 0; i < step.times; ++i) {
        LogDriver::Words words;
        std::istringstream in(step.command);
        for (std::string word; in >> word;)
          words.push_back(filled(word, fmt::format("{{k}}:{:08}", key), i));
        if (const std::string reply = log.run(session, words); reply.starts_with('-')) {
          ADD_FAILURE() << step.command << ": " << reply;
          return log.state;
        }
      }
    }
  }
  return log.state;
}

uint64_t counter(const char* name) {
  uint64_t value = 0;
  size_t size = sizeof value;
  EXPECT_EQ(mallctl(name, &value, &size, nullptr, 0), 0);
  return value;
}

// Small slabs reach the allocator only when their free lists are full (payload.cc).
uint64_t bytes_in_use() {
  reclaim_all();
  for (size_t size = 8; size < 256; size += 16) {
    std::vector<Payload> slabs(1'024);
    for (Payload& slab : slabs) slab = Payload::copy_of(std::string(size, 'x'));
  }
  uint64_t epoch = 1;
  EXPECT_EQ(mallctl("thread.tcache.flush", nullptr, nullptr, nullptr, 0), 0);
  EXPECT_EQ(mallctl("epoch", nullptr, nullptr, &epoch, sizeof epoch), 0);
  // Each large allocation has a page beside it. Arena 4096 stands for all.
  const uint64_t large =
      counter("stats.arenas.4096.large.nmalloc") - counter("stats.arenas.4096.large.ndalloc");
  return counter("thread.allocated") - counter("thread.deallocated") + large * 4'096;
}

double real_by_estimated(State& state) {
  Keyspace keys = state.data().keyspace;
  state = State();
  const uint64_t estimated = keys.footprint().at(feature_level_known), with_keys = bytes_in_use();
  const uint16_t slot = key_slot("k");
  keys.drop_slots({&slot, 1});
  return static_cast<double>(with_keys - bytes_in_use()) / static_cast<double>(estimated);
}

class TrueEstimate : public ::testing::TestWithParam<Shape> {};

TEST_P(TrueEstimate, IsCloseToTheRealSize) {
  State written = state_of(GetParam());
  Random pieces(1);
  State loaded = load(snapshot_of(written, pieces), pieces).value();
  EXPECT_EQ(loaded.memory_bytes(), written.memory_bytes());
  EXPECT_EQ(written.memory_bytes(), GetParam().estimate) << "a change needs a new feature level";
  const double ratios[] = {real_by_estimated(written), real_by_estimated(loaded)};
  fmt::print("{}: {:.2f} as written, {:.2f} as loaded\n", GetParam().name, ratios[0], ratios[1]);
  for (const double ratio : ratios) {
    EXPECT_GE(ratio, 0.8);
    EXPECT_LE(ratio, 1.15);
  }
}

constexpr auto name_of_shape = [](const auto& one) { return std::string(one.param.name); };
INSTANTIATE_TEST_SUITE_P(Shapes, TrueEstimate, ::testing::ValuesIn(basic_shapes()), name_of_shape);
INSTANTIATE_TEST_SUITE_P(Hashes, TrueEstimate, ::testing::ValuesIn(hashes()), name_of_shape);
INSTANTIATE_TEST_SUITE_P(Nested, TrueEstimate, ::testing::ValuesIn(other_types()), name_of_shape);

}  // namespace
}  // namespace coterie::state
