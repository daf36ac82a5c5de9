// A Catalog is what a group publishes of its state for the rest of the node: the rules by which requests
// are admitted and routed. It never changes, and holds no keys. When an entry has changed one of its
// parts, the group publishes another (docs/decisions/0078-groups.md).
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::node {

class Catalog {
 public:
  explicit Catalog(const state::StateData& state);
  // Whether a new one of that state would say the same. The cost does not depend on the keys.
  bool describes(const state::StateData& state) const;

  // A state that has only the feature level, settings, users and their limits, quotas, scripts and
  // functions, subscribers, feeds, views, the import, the marks of EVENTUAL, prefix rules, the
  // definitions of indexes, and the shard map with the versions that groups compare.
  const state::StateData& data() const { return data_; }

  uint16_t feature_level() const { return data_.feature_level; }
  bool has(Feature feature) const { return data_.has(feature); }
  const state::ClusterSettings& settings() const { return data_.settings; }
  const std::shared_ptr<const state::Users>& users() const { return data_.users; }
  const state::SubscriberCounts& subscriber_counts() const { return data_.subscribers; }
  // Both know only the sessions that have such counts.
  NodeId node_of(SessionId session) const;
  std::vector<SessionId> sessions_of(NodeId node) const;

 private:
  state::StateData data_;
  std::map<SessionId, NodeId> subscribing_nodes_;
};

// Keeps the newest catalog of one state. A catalog is made only when somebody asks for it.
class CatalogPublisher {
 public:
  void state_changed() { may_be_outdated_ = true; }  // due after each entry
  // Valid until the state changes. A change of users counts at once, also in the middle of its entry.
  const Catalog& newest(const state::StateData& state) {
    return may_be_outdated_ || newest_->users() != state.users ? refresh(state) : *newest_;
  }
  const Catalog& refresh(const state::StateData& state);  // the same, without state_changed()

 private:
  std::shared_ptr<const Catalog> newest_;
  bool may_be_outdated_ = true;
};

}  // namespace coterie::node
