// For tests: Groups whose replicas are bare states.
#pragma once

#include "coterie/server/node/frozen/frozen_copies.h"
#include "coterie/server/shard/groups/groups.h"

namespace coterie::shard {

class GroupsOfStates : public Groups {
 public:
  virtual const state::State* state_of(GroupId group) const = 0;  // nullptr: it has no replica

  const state::ShardMap* map() const override {
    return state::shard_map(state_of(state::control_group)->data());
  }
  const node::Catalog* catalog() const override {
    return &catalogs_.refresh(state_of(state::control_group)->data());
  }
  node::StateSummary summary(GroupId group) const override {
    return state_of(group) != nullptr ? node::summary_of(state_of(group)->data())
                                      : node::StateSummary();
  }
  node::StateSnapshot snapshot(GroupId group) const override {
    return state_of(group) != nullptr ? node::snapshot_of(*state_of(group)) : nullptr;
  }
  std::shared_ptr<const void> register_move(GroupId, const std::function<void()>& drop) override {
    return frozen_copies.add(node::FrozenCopies::Use::slot_move, drop);
  }
  Reply speculate(GroupId group, const state::Speculate& request) const override {
    return state_of(group)->speculate(request);
  }

  node::FrozenCopies frozen_copies;

 private:
  mutable node::CatalogPublisher catalogs_;
};

}  // namespace coterie::shard
