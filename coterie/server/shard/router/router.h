// The Router takes every request of a node's connections to the group that owns its keys. While the
// control group owns them all, its session keeps their order, and they go straight there. Once the
// cluster is sharded, lanes (lanes.h) keep that order across the groups.
#pragma once

#include "coterie/server/node/control/control_group.h"

namespace coterie::shard {

class ClusterCopies;
class Lanes;
class SubscriberRelay;

class Router final : public node::Gateway {
 public:
  using Words = std::span<const std::string_view>;

  // All references stay valid for as long as requests arrive.
  explicit Router(node::ControlGroup& control) : control_(control) {}
  void use(Lanes& lanes, ClusterCopies& copies) {
    lanes_ = &lanes;
    copies_ = &copies;
  }
  void relay_subscribers_by(SubscriberRelay& relay) { subscribers_ = &relay; }
  // The control group says why a node that was removed, or has diverged, serves nobody.
  bool uses_lanes() const {
    return lanes_ != nullptr && !control_.removed() && !control_.has_diverged();
  }
  // Takes out those of the control group's replies which say that the cluster was sharded while their
  // requests were under way, and routes these requests again.
  void take_back_refused(node::Group::Answers& replies);

  node::Ticket write(node::Asker asker, const state::CommandDefinition& definition, uint8_t db,
                     Words args, state::Caller caller) override;
  node::Ticket read(node::Asker asker, const state::CommandDefinition& definition, uint8_t db,
                    Words args, bool stale, state::Caller caller) override;
  void cancel(node::Ticket ticket) override;
  std::optional<node::Recalled> recall(node::Ticket ticket) override;
  bool logs_reads() const override {
    return lanes_ == nullptr && (control_.replica() == nullptr || control_.replica()->logs_reads());
  }
  bool unblock(node::Ticket ticket) override;
  node::Ticket ticket_of(uint64_t number) const override {
    return control_.replica()->session().ticket_of(number);
  }
  node::Ticket await_reports() override;
  std::optional<node::GroupIndexes> group_indexes() const override;
  uint64_t pending_bytes() const override;
  size_t arguments_max() const override;

 private:
  node::ControlGroup& control_;
  Lanes* lanes_ = nullptr;
  SubscriberRelay* subscribers_ = nullptr;
  ClusterCopies* copies_ = nullptr;
};

}  // namespace coterie::shard
