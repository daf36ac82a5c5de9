// A database and two caches (course/algorithms/cache) on a message simulator. Readers use one cache, and the
// writer the other.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "coterie/course/algorithms/cache/node.h"
#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::caching {

inline constexpr NodeId readers_cache{1}, database{2}, writers_cache{3};

struct Policy {
  std::string name = {};
  cache::CacheOptions cache = {};
  cache::OriginOptions origin = {};
};

class Service : public sim::MessageSimulator<cache::Node> {
 public:
  using Heard = std::function<void(const cache::Answer&)>;

  // The round trip is that of the readers' cache to the database; the writer's takes 2 ms.
  Service(Policy policy, Duration round_trip, uint64_t seed);

  // `heard` may be called at once, and must not call the service.
  void get(const std::string& key, Heard heard = {}, NodeId cache = readers_cache);
  void put(const std::string& key, const std::string& value, Heard heard = {});
  void wait();                               // until all are answered
  std::string read(const std::string& key);  // get() and wait()

  size_t unanswered() const { return waiting_.size(); }
  uint64_t queries() const { return queries_; }  // reads that were sent to the database
  const cache::Origin::Stored& stored() const;

  // From now on the messages are recorded, and what the database and the readers' cache hold of the
  // key. finish() REQUIRES: watch()
  void watch(const std::string& key);
  picture::RunRecorder& recorder() { return *recorder_; }
  picture::Run finish(std::string title);

 private:
  void draw_values();

  std::map<uint64_t, Heard> waiting_;
  uint64_t requests_ = 0, queries_ = 0;
  std::optional<picture::RunRecorder> recorder_;
  std::string watched_key_;
  Instant watched_since_, drawn_expiry_;
};

}  // namespace coterie::labs::caching
