// The operator of a trial with encryption at rest (Plan::encryption). Each node has keys of its own.
// While faults strike, the operator switches encryption on and off and rotates keys, and destroys the
// old keys as soon as a node reports that it does not need them. These must hold:
//
// - No key is used twice with the same nonce.
// - When a node reports that its files are up to date, none is under another key, and none shows
//   users' data in clear. That includes the removed files that a loss of power could bring back.
// - Every node starts with the keys that were kept, and gets up to date once all is healed.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/server/node/control/control_group.h"
#include "coterie/tools/sim/simulation.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

// The ciphers for plans with encryption; only their random bytes are replaced. The simulator itself
// is linked without OpenSSL, so a program that runs such plans calls this first.
void use_cryptography(store::Cryptography& cryptography);

// A variant of a fault that flips a bit at `offset`, for an encrypted file: a change that no
// checksum notices, or one in the wrapped key. False: the seed wants the ordinary fault, or the file
// is not encrypted.
bool tamper(sim::SimDisk& disk, const std::string& name, uint64_t offset, uint64_t seed);

// Does nothing if the plan has no encryption.
class KeyChanges {
 public:
  // Both outlive it. REQUIRES: use_cryptography() was called, if the plan has encryption.
  KeyChanges(sim::Simulation& simulation, const Plan& plan);
  ~KeyChanges();

  // With the keys that the node has now.
  node::NodeOptions prepare(node::NodeOptions options);
  // Every key that any node may ever have; null without encryption.
  const store::Keyring* all_keys() const { return all_keys_.get(); }

  // Schedules the changes, over the plan's duration from now.
  void start();
  // After every event. Returns what is broken.
  std::optional<std::string> look();
  // The files of all nodes that report them as up to date, once more.
  std::optional<std::string> check_all_files() const;
  // One of the members whose files are not up to date; 0: none.
  NodeId behind(const std::vector<NodeId>& members) const;
  uint64_t completed() const { return completed_; }  // changes after which old keys were destroyed

 private:
  class SeededCryptography;
  // Keys are numbers in `pool_`.
  struct NodeKeys {
    bool configured = false;  // false: the node is started without any setting for encryption
    std::optional<size_t> current;
    std::set<size_t> previous;
    bool changed = false;
    std::optional<uint64_t> checked_in;  // the incarnation whose report has been checked
  };

  std::shared_ptr<const store::Keyring> keyring_of(NodeId node) const;
  void change(NodeId node, std::optional<size_t> key);
  bool reports_up_to_date(NodeId node) const;
  void note_markers(const raft::Raft& raft);
  std::optional<std::string> check_files(NodeId node) const;
  store::KeyId id_of(std::optional<size_t> key) const { return key ? ids_[*key] : 0; }

  sim::Simulation& simulation_;
  const Plan& plan_;
  Random random_;
  std::unique_ptr<SeededCryptography> cryptography_;
  std::vector<store::KeyBytes> pool_;
  std::vector<store::KeyId> ids_;
  std::unique_ptr<store::Keyring> all_keys_;
  std::map<NodeId, NodeKeys> nodes_;
  std::vector<std::string> markers_;  // users' data, as plaintext files would hold them
  Index marked_;
  uint64_t completed_ = 0;
};

}  // namespace coterie::trial
