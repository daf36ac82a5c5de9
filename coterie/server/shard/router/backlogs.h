// What a node knows and holds for the workers that pop from queues in several groups
// (docs/internals/transactions.md): which queues have a backlog, and shared locks on the empty
// queues that take precedence over those. One lock serves all pops that begin within a short time.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <boost/unordered/unordered_flat_set.hpp>

#include "coterie/server/shard/router/routing.h"
#include "coterie/server/shard/router/run.h"

namespace coterie::shard {

class Backlogs {
 public:
  // Keys that must stay absent while `home` executes pops.
  struct EmptyQueues {
    GroupId home;
    uint8_t db = 0;
    std::vector<std::string> keys = {};

    auto operator<=>(const EmptyQueues&) const = default;
  };
  struct Proof {  // as in state::PopTerms
    state::TransactionId locks;
    int64_t time_ms = 0;
  };
  // Without a proof, either a key exists, which now counts as having a backlog, or the locks cannot be
  // had soon.
  using Proved = std::function<void(std::optional<Proof>, bool key_exists)>;

  explicit Backlogs(Routing& routing) : routing_(routing) {}

  // Only hints, mostly from the last transaction that has popped from these keys.
  void learn(uint8_t db, const SeenKeys& seen);
  void forget(uint8_t db, std::string_view key);
  bool has_backlog(uint8_t db, std::string_view key) const;

  // `proved` is called once, and at once if the locks are held. REQUIRES: there are keys, and none is
  // in the home
  void prove(const EmptyQueues& queues, Proved proved);

  void turn(Instant now);
  Instant next_deadline() const;

 private:
  struct Locks {
    std::unique_ptr<Attempt> attempt;
    std::map<GroupId, state::Lock> asked;
    std::vector<Proved> waiting;
    std::optional<Proof> proof;
    Instant asked_at;
    std::optional<Duration> round_trip;  // of the first attempt
    Instant ends_at;
    unsigned attempts = 0;
  };
  using Held = std::map<EmptyQueues, Locks>;

  void remember(uint8_t db, std::string_view key);
  void lock(Held::iterator entry, bool waits);
  void on_locks(Held::iterator entry, const Attempt::LockResult& result);
  void end(Held::iterator entry, bool key_exists = false);

  Routing& routing_;
  boost::unordered_flat_set<uint64_t> long_queues_;  // by a hash of the name; never walked
  Held held_;
  std::list<std::unique_ptr<Attempt>> ending_;
};

}  // namespace coterie::shard
