// See reach_watch.h.
#include "coterie/server/shard/reach_watch.h"

#include <algorithm>
#include <utility>

#include "coterie/base/codec.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::shard {

namespace {
constexpr Duration reach_look_interval = seconds(1);
constexpr int64_t reach_report_looks = 3;  // for so many a report counts
// A peer may take three seconds longer to notice that a leader is gone, and another to say so.
constexpr Duration usual_reach_patience = seconds(5);
}  // namespace

ReachWatch::ReachWatch(NodeGroups& groups, bool was_running)
    : groups_(groups),
      is_on_(groups.control().options().asks_for_detours),
      gives_way_(is_on_ && !was_running) {
  groups_.listen(Topic::reach, [this](NodeId from, const Payload& message) {
    if (const Result<Report> report = from_wire<Report>(message))
      reports_[from] = {*report, looks_};
  });
}

// A leader announces itself also to a node whose requests never arrive.
std::vector<GroupId> ReachWatch::missed_groups() const {
  std::vector<GroupId> missed;
  for (const state::GroupRecord& group : groups_.map()->groups) {
    if (group.slots.empty()) continue;
    const NodeId leader = groups_.leader(group.id);
    const auto heard = reports_.find(leader);
    if (!leader || (heard != reports_.end() && !heard->second.report.hears_receiver))
      missed.push_back(group.id);
  }
  return missed;
}

void ReachWatch::turn(Instant now, bool takes_clients) {
  const auto missed = static_cast<uint32_t>(missed_groups().size());
  if (missed == 0) gives_way_ = false;
  if (now < look_at_) return;
  look_at_ = now + reach_look_interval;
  ++looks_;
  std::erase_if(reports_,
                [this](const auto& one) { return looks_ - one.second.look > reach_report_looks; });
  const bool has_listened = looks_ > reach_report_looks;
  if (has_listened) compare_with_peers(missed);
  for (const NodeId peer : groups_.control().peers()) {
    const Report report{missed, takes_clients, !has_listened || reports_.contains(peer)};
    groups_.send(peer, Topic::reach, to_wire(report));
  }
}

void ReachWatch::compare_with_peers(size_t missed) {
  const bool is_behind = std::ranges::any_of(reports_, [&](const auto& one) {
    const Report& report = one.second.report;
    return report.takes_clients && report.missed_groups < missed;
  });
  const bool has_lost_more = std::exchange(missed_before_, missed) < missed;
  looks_behind_ = is_behind && !has_lost_more ? looks_behind_ + 1 : 0;
  const Duration patience =
      node::in_proportion(usual_reach_patience, groups_.control().election_timeout());
  if (is_behind && looks_behind_ == 1)
    COTERIE_COVERAGE_MARK("readiness: a peer reaches more leaders than this node");
  gives_way_ = is_behind && (gives_way_ || reach_look_interval * looks_behind_ >= patience);
}

GroupId ReachWatch::group_out_of_reach() const {
  if (!gives_way_) return {};
  const std::vector<GroupId> missed = missed_groups();
  return missed.empty() ? GroupId() : missed.front();
}

}  // namespace coterie::shard
