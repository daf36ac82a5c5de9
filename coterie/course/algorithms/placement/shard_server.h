// Live migration: a shard of keys moves to another node while it is read and written. The owner
// copies it in batches and goes on serving; a key that is written meanwhile is copied again. When
// the rest fits into one batch the owner stops serving, and that batch makes the other node the
// owner, in a new epoch. Clients that come to the old owner are redirected.
//
// The pre-copy of Clark et al., "Live Migration of Virtual Machines", 2005, section 3, applied to
// keys. The redirection is called MOVED, as in Redis Cluster.
//
//   Assumes     Messages may be lost, late or repeated. shards() is durable before the messages of
//               a step leave, and a node that crashed comes back with it.
//   Guarantees  At most one node serves a shard at any time, and it has every acknowledged write.
//               A move ends once both nodes run and reach each other, however fast clients write.
//   Does not    Replicate, or give a move up: if the target dies while the last batch is under way,
//               nobody serves the shard until it is back. Make each node a Raft group to avoid that.
//   Costs       A round trip for each batch. Nobody serves while the last one travels.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"

namespace coterie::placement {

// A write takes effect only if its version is higher than the stored one, so it may be repeated.
struct Versioned {
  uint64_t version = 0;  // 0: the key is absent
  std::string value = {};
};

struct Request {
  uint64_t number = 0;  // the client's; repeated in the reply
  size_t shard = 0;
  std::string key;
  std::optional<Versioned> write = {};  // none: a read
};
struct Reply {
  enum class Status : uint8_t { done, moved, try_again, no_such_shard };
  uint64_t number = 0;
  Status status = Status::done;
  Versioned stored = {};  // done: what the key holds now
  NodeId owner = {};      // moved: whom to ask
};
struct Batch {
  size_t shard = 0;
  uint64_t epoch = 0;     // in which the target will own the shard
  uint64_t sequence = 0;  // from 1
  std::map<std::string, Versioned> entries = {};
  bool last = false;
};
struct BatchStored {
  size_t shard = 0;
  uint64_t epoch = 0;
  uint64_t sequence = 0;
};

struct Transfer {
  NodeId target;
  Batch batch;                         // under way; sent again until it is stored
  std::deque<std::string> queue = {};  // keys that are still to be copied, oldest first
  std::set<std::string> dirty = {};    // the same, to find them
  uint64_t allowance = 0;              // so many more keys are copied while writes go on

  void mark_dirty(const std::string& key) {
    if (dirty.insert(key).second) queue.push_back(key);
  }
};

// What a node has of one shard.
struct Shard {
  NodeId owner;  // in `epoch`; there may be later epochs, unless it is this node
  uint64_t epoch = 0;
  std::map<std::string, Versioned> entries = {};
  std::optional<Transfer> transfer = {};  // to another node
  uint64_t batches_stored = 0;            // of a transfer to this node
};

struct ShardServerOptions {
  NodeId self;
  size_t batch_keys = 100;
  // Writes may outrun the copy. After so many times the shard's keys were copied, writes are told
  // to try again until the move is over; with 0, from its start.
  uint32_t passes = 3;
  Duration resend = milliseconds(100);
};

// Ignored unless this node owns the shard and is not moving it already.
struct MoveShard {
  size_t shard = 0;
  NodeId target;
};

class ShardServer {
 public:
  using Message = std::variant<Request, Reply, Batch, BatchStored>;
  using Input = std::variant<Tick, Received<Message>, MoveShard>;
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    std::vector<size_t> acquired;  // shards that this node serves from now on
    void clear() { messages.clear(), acquired.clear(); }
  };

  // `shards`: at the first start as many and with the same owners on all nodes; later, shards().
  // REQUIRES: batch_keys and resend > 0
  ShardServer(const ShardServerOptions& options, std::vector<Shard> shards, Now now);

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const;

  const std::vector<Shard>& shards() const { return shards_; }
  bool serves(size_t shard) const {
    return shard < shards_.size() && shards_[shard].owner == options_.self;
  }

 private:
  Reply serve(const Request& request);
  void begin_move(const MoveShard& move, Instant now, Effects& out);
  void fill_batch(Shard& shard) const;
  void send_batch(size_t shard, Instant now, Effects& out);
  void store(NodeId from, const Batch& batch, Effects& out);
  void continue_move(const BatchStored& stored, Instant now, Effects& out);
  void end_move(size_t shard);

  ShardServerOptions options_;
  std::vector<Shard> shards_;
  std::map<size_t, Instant> resend_at_;  // for each shard with a transfer
};

}  // namespace coterie::placement
