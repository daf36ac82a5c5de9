// A cache in front of an origin (origin.h). It answers a read from its copy while that lives, and
// fetches the key otherwise. A copy's time to live is counted from when it was asked for, so that
// no delay of the reply makes it live longer than the origin believes.
//
// Two things go wrong in the plain form. An invalidation may overtake a reply, which then puts the
// old value back. And when a popular copy expires, every read goes to the origin until the first
// reply is back: a stampede. Nishtala et al., "Scaling Memcache at Facebook", 2013, section 3.2.1,
// cure both with a lease to fill the key, here `fill_leases` and `coalesce`. Two more cures spare
// the readers the wait: RFC 5861 (stale-while-revalidate), and Vattani, Chierichetti & Lowenstein,
// "Optimal Probabilistic Cache Stampede Prevention", 2015 (early refresh).
//
// Assumes: any loss, order and repetition of messages; crashes, in which it forgets all.
// Guarantees, unless writes go behind: a read never returns a value that the origin replaced more
//   than a time to live plus `stale_for` before the read began, by the cache's clock. With
//   Coherence::leases, `fill_leases` and no `stale_for`, all caches together are linearizable.
// Does not: keep a write that went behind, if it crashes before the origin has it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/course/algorithms/cache/lru.h"
#include "coterie/course/algorithms/cache/message.h"

namespace coterie::cache {

enum class Writes : uint8_t {
  aside,    // to the origin; then the copy is dropped, and the next read fetches it
  through,  // to the origin; then the copy is replaced
  behind,   // answered at once; the key's newest value goes to the origin after `flush_after`
};

struct CacheOptions {
  NodeId origin = NodeId(1);
  uint32_t incarnation = 0;  // higher at each start of this node; below 2^24
  size_t capacity = 10'000;  // copies
  Writes writes = Writes::aside;
  Duration flush_after = seconds(1);

  bool fill_leases = true;  // a reply is not kept if a newer version was heard of meanwhile
  bool coalesce = true;     // a read waits for a fetch that is under way
  Duration stale_for = {};  // an expired copy is served for so long, while it is fetched again
  // A hit fetches the key again with probability e^(-time left / (this * time of the last fetch)).
  double early_refresh = 0;

  Duration retry_every = seconds(1);
  Duration timeout = seconds(30);   // of a request to the origin; a write behind has none
  size_t calls_most = 10'000;       // requests to the origin that are open
  size_t waiting_most = 10'000;     // reads that wait for one fetch
  size_t bytes_most = 1024 * 1024;  // of a key and its value together
  uint64_t seed = 1;
};

class Cache {
 public:
  explicit Cache(const CacheOptions& options);  // REQUIRES: options.retry_every > 0

  // A Put is answered within the timeout; a Get within two, since it may need a second fetch.
  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const;

  struct Copy {
    std::string value;
    uint64_t version = 0;
    Instant expires;
    Duration fetch_time;
  };
  const Copy* copy(const std::string& key) const { return copies_.peek(key); }  // expired or not

 private:
  struct Waiter {
    uint64_t request = 0;
    Instant since;
  };
  // A read or write that the origin has not answered.
  struct Call {
    Message message;
    std::vector<Waiter> waiters;
    Instant sent, due;            // `sent` for the first time; never: not yet
    uint64_t newest_version = 0;  // of the key that was heard of since
  };
  using CallId = std::pair<std::string, uint64_t>;  // key and number
  using Calls = std::map<CallId, Call>;

  void on(Tick input, Instant now, Effects& out);
  void on(const Received<Message>& input, Instant now, Effects& out);
  void on(const Get& get, Instant now, Effects& out);
  void on(const Put& put, Instant now, Effects& out);

  bool wants_refresh(const Copy& held, Instant now);
  void fetch(const std::string& key, const std::vector<Waiter>& waiters, bool may_join, Instant now,
             Effects& out);
  void complete(const Call& call, const Message& reply, Instant now, Effects& out);
  void invalidate(const std::string& key, uint64_t version);
  bool is_behind(const Call& call) const;

  Call* open(Message::Kind kind, const std::string& key);
  Call* newest_call(Message::Kind kind, const std::string& key);
  void send(Call& call, Instant now, Effects& out);
  void set_due(Call& call, Instant due);
  Call close(Calls::iterator call);
  void give_up(Calls::iterator call, Effects& out);

  CacheOptions options_;
  Random random_;
  Lru<std::string, Copy> copies_;
  Calls calls_;
  std::set<std::pair<Instant, CallId>> alarms_;
  uint64_t number_;  // of the newest call
};

}  // namespace coterie::cache
