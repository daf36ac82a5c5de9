// See replica.h. How the cluster's rules get to a witness (witness.h).
#include "coterie/server/node/replica/replica.h"
#include "coterie/server/node/replica/witness.h"

namespace coterie::node {

uint64_t Replica::rules_digest() const {
  return core_.raft.is_witness() && !awaits_rules_ ? digest_of_rules(core_.state) : 0;
}

// Followers help a witness that has just started, so that it can be examined while nobody leads.
void Replica::send_rules(const Hello& witness) {
  if (core_.raft.is_witness() || !core_.state.has(Feature::baseline)) return;
  const bool updates = proposing();
  if (!updates && (witness.rules_digest != 0 || !reads_.complete_at())) return;
  if (witness.rules_digest != digest_of_rules(core_.state))
    core_.io.send(witness.node, encode_frame(NodeMessage{rules_for_witness(core_.state)}));
}

void Replica::on_rules(NodeId from, const WitnessRules& rules) {
  // A snapshot that is being installed has the rules of the moment when it arrived.
  if (!core_.raft.is_witness() || snapshotter_.files().receiving()) return;
  if (!awaits_rules_ && from != core_.raft.leader()) return;
  if (const Result<void> adopted = adopt_rules(core_.state, rules); !adopted) {
    return core_.io.log(world::LogLevel::warning,
                        "the users and settings from node " + std::to_string(from.value) +
                            " cannot be read: " + adopted.error().message);
  }
  catalogs_.state_changed();
  awaits_rules_ = false;
}

}  // namespace coterie::node
