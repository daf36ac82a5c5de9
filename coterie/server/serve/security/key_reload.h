// Reads a node's master keys again on SIGHUP, and hands them to the node. A command may take seconds
// to print them, so a thread waits for it while the node goes on serving. Keys with which the
// node could not start again are refused.
#pragma once

#include <atomic>
#include <memory>
#include <set>

#include "coterie/server/host/node.h"
#include "coterie/server/net/net_world.h"
#include "coterie/server/serve/options/serve_options.h"

namespace coterie::server {

class NodeAudit;

class KeyReload {
 public:
  // Keeps options.keys up to date. All three outlive it, and the world has no turn after its end.
  // REQUIRES: options.read_keys
  KeyReload(world::NetWorld& world, node::Node& node, ServeOptions& options, NodeAudit* audit);
  KeyReload(const KeyReload&) = delete;
  KeyReload& operator=(const KeyReload&) = delete;

 private:
  // Shared with the thread, which a node that stops does not wait for.
  struct Reading {
    Result<std::shared_ptr<const store::Keyring>> keys;
    std::atomic<bool> done = false;
  };

  void begin();
  void await_keys();
  void adopt(const Result<std::shared_ptr<const store::Keyring>>& keys);

  world::NetWorld& world_;
  node::Node& node_;
  ServeOptions& options_;
  NodeAudit* audit_;  // may be null
  // Every key that a file may be under: those of the start, which opened all files, and each current
  // key since. It shrinks only when the node is up to date, because until then a removed file can
  // come back.
  std::set<store::KeyId> needed_;
  std::shared_ptr<Reading> reading_;  // null: none is under way
  bool again_ = false;                // a signal came meanwhile
};

}  // namespace coterie::server
