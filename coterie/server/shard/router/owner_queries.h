// Gets what a speculation lacks from the owners of its locked keys: values, and the replies to steps.
//
// Any replica that holds the transaction's locks can answer, and needs no confirmation by a majority,
// because the decision proves later that the locks were never released. So this node's own replica answers
// at once, and the leader is asked only where there is none, or it is behind.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "coterie/server/shard/router/routing.h"
#include "coterie/server/shard/speculation/transaction_speculation.h"

namespace coterie::shard {

class OwnerQueries {
 public:
  // The references outlive it. `divisible`: as in state::Speculate.
  OwnerQueries(Routing& routing, const Attempt& attempt, Knowledge& knowledge, bool divisible)
      : routing_(routing), attempt_(attempt), known_(knowledge), divisible_(divisible) {}
  ~OwnerQueries();  // no callback follows
  OwnerQueries(const OwnerQueries&) = delete;
  OwnerQueries& operator=(const OwnerQueries&) = delete;

  // Both add the answers to the knowledge. REQUIRES: something is missing, but no lock
  // False: this node's replicas cannot answer all of it, and nothing was asked.
  bool answer_here(const Speculated& missing);
  // `done` is called in a later call, and may destroy this object.
  void ask(const Speculated& missing, const std::function<void()>& done);

  struct Trouble {
    enum class Kind : uint8_t { too_large, refused, unreachable, locks_lost };
    Kind kind = Kind::too_large;
    GroupId group = {};
    Reply error = {};  // if it is refused
    Failure failure = Failure::none;
  };
  const std::optional<Trouble>& trouble() const { return trouble_; }  // the attempt cannot go on
  GroupId waits_for() const { return calls_.empty() ? GroupId() : calls_.begin()->first; }

 private:
  struct Query {
    state::Speculate request = {};
    bool must_fit = false;  // all its keys are needed whole
    std::vector<uint64_t> hashes = {};
    KeptSnapshot keeps = {};
  };
  std::map<GroupId, Query> queries_for(const Speculated& missing) const;
  GroupId owner_of(const std::string& key) const;
  uint64_t bytes_left() const;
  void fetch_busy_values(std::map<GroupId, Query>& queries);
  bool replica_has_locks(GroupId group) const;
  void take(GroupId group, const Query& query, const Response& reply);

  Routing& routing_;
  const Attempt& attempt_;
  Knowledge& known_;
  const bool divisible_;
  std::map<GroupId, CallId> calls_;
  std::optional<Trouble> trouble_;
  uint64_t fanouts_ = 0;
};

}  // namespace coterie::shard
