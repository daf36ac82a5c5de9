// See catalog.h.
#include "coterie/server/node/messages/catalog.h"

#include <algorithm>
#include <tuple>

#include "coterie/server/state/search/index.h"

namespace coterie::node {

namespace {

// The parts that are both copied and compared as they are. What a catalog shares, a state replaces
// when it changes it, so equal pointers mean equal contents.
auto plain_parts_of_state(auto& state) {
  return std::tie(state.feature_level, state.settings, state.users, state.user_limits, state.quotas,
                  state.feeds, state.last_feed_epoch, state.views, state.current_import,
                  state.eventual, state.wanted_prefixes);
}

auto plain_parts_of_shard(auto& shard) {
  return std::tie(shard.group, shard.map, shard.catalog_version, shard.feeds_version,
                  shard.script_flushes, shard.voided_numbers);
}

bool have_same_definitions(const state::Keyspace& one, const state::Keyspace& other) {
  return one.prefix_rules() == other.prefix_rules() &&
         std::ranges::equal(one.indexes(), other.indexes(), [](const auto& a, const auto& b) {
           return a->schema == b->schema && a->aliases == b->aliases;
         });
}

bool have_same_counts(const state::SubscriberCounts& one, const state::SubscriberCounts& other) {
  return std::ranges::equal(one.by_session(), other.by_session(), [](const auto& a, const auto& b) {
    return a.first == b.first && a.second.digest() == b.second.digest();
  });
}

// The shares of a view never change.
bool have_same_sharding(const state::ShardState* one, const state::ShardState* other) {
  if (one == nullptr || other == nullptr) return one == other;
  return plain_parts_of_shard(*one) == plain_parts_of_shard(*other) &&
         std::ranges::equal(one->view_shares, other->view_shares,
                            [](const auto& a, const auto& b) { return a.first == b.first; });
}

}  // namespace

Catalog::Catalog(const state::StateData& state) {
  plain_parts_of_state(data_) = plain_parts_of_state(state);
  data_.scripts = state.scripts;
  data_.libraries = state.libraries;
  data_.subscribers = state.subscribers;
  data_.keyspace.set_prefix_rules(state.keyspace.prefix_rules());
  data_.keyspace.set_indexes(state.keyspace.empty_indexes());
  for (const auto& [id, counts] : state.subscribers.by_session()) {
    if (const state::Session* session = state.sessions.find(id))
      subscribing_nodes_[id] = session->node;
  }
  if (state.shard == nullptr) return;
  data_.shard = std::make_shared<state::ShardState>();
  plain_parts_of_shard(*data_.shard) = plain_parts_of_shard(*state.shard);
  data_.shard->view_shares = state.shard->view_shares;
}

bool Catalog::describes(const state::StateData& state) const {
  return plain_parts_of_state(data_) == plain_parts_of_state(state) &&
         data_.scripts.digest() == state.scripts.digest() &&
         data_.libraries.digest() == state.libraries.digest() &&
         have_same_counts(data_.subscribers, state.subscribers) &&
         have_same_definitions(data_.keyspace, state.keyspace) &&
         have_same_sharding(data_.shard.get(), state.shard.get());
}

NodeId Catalog::node_of(SessionId session) const {
  const auto found = subscribing_nodes_.find(session);
  return found == subscribing_nodes_.end() ? NodeId() : found->second;
}

std::vector<SessionId> Catalog::sessions_of(NodeId node) const {
  std::vector<SessionId> sessions;
  for (const auto& [session, owner] : subscribing_nodes_) {
    if (owner == node) sessions.push_back(session);
  }
  return sessions;
}

const Catalog& CatalogPublisher::refresh(const state::StateData& state) {
  may_be_outdated_ = false;
  if (newest_ == nullptr || !newest_->describes(state))
    newest_ = std::make_shared<const Catalog>(state);
  return *newest_;
}

}  // namespace coterie::node
