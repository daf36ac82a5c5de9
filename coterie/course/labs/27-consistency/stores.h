// Stores of three replicas behind one interface, so that the same clients can use each: whole nodes
// of the server, the causal store, and the leaderless store in which the last writer wins.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/course/lab_runner/nodes.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs::models {

inline constexpr uint32_t replicas = 3;

enum class Design : uint8_t {
  raft,
  raft_local,  // reads are answered from the node's own memory (READONLY)
  causal,
  quorums,     // leaderless, R = W = 2
  leaderless,  // R = W = 1
};

struct StoreOptions {
  Design design = Design::raft;
  uint64_t seed = 1;
  Duration delay = {};  // between replicas: uniform from 0 to twice this
  double loss = 0;      // not of Raft, whose nodes talk over connections
  bool watched = false;
  // The mistakes.
  bool drops_sessions = false, drops_dependencies = false, never_repairs = false;
};

class Store {
 public:
  using Heard = std::function<void(const lab::Reply&)>;

  virtual ~Store() = default;

  // A get or a set. `heard` is called once, later.
  virtual void ask(uint32_t client, NodeId replica, const checker::Call& call, Heard heard) = 0;
  virtual bool shows(NodeId replica, const std::string& key) = 0;
  // Leaves the replicas alone for as long as they may need to converge.
  virtual void settle() = 0;
  virtual void cut_off(NodeId replica) = 0;
  virtual void heal() = 0;

  virtual Instant now() const = 0;
  virtual void after(Duration delay, std::function<void()> action) = 0;
  virtual void run_until(const std::function<bool()>& condition) = 0;  // a minute at most
  // Once. REQUIRES: StoreOptions::watched
  virtual picture::Run finish(std::vector<picture::ClientOperation> operations,
                              picture::Verdict verdict) = 0;
};

std::unique_ptr<Store> make_store(const StoreOptions& options);

}  // namespace coterie::labs::models
