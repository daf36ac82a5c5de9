// See events.h.
#include "coterie/server/monitor/events.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include <fmt/format.h>

namespace coterie::monitor {

using enum Severity;

namespace {

// "group 2", "groups 2, 3 and 5", "groups 2, 3, 4, 5, 6, 7, 8, 9 and 12 more"
std::string named_groups(const std::vector<GroupId>& groups) {
  constexpr size_t named_max = 8;
  std::string text = groups.size() == 1 ? "group " : "groups ";
  for (size_t i = 0; i < groups.size(); ++i) {
    if (i == named_max) return fmt::format("{} and {} more", text, groups.size() - i);
    if (i > 0) text += i + 1 == groups.size() ? " and " : ", ";
    text += std::to_string(groups[i].value);
  }
  return text;
}

}  // namespace

void Events::add(Severity severity, std::string text, bool is_about_itself) {
  events_.push_front({++count_, now_, severity, std::move(text), is_about_itself});
  drop_surplus_event(events_);
}

void Events::say_of_itself(Severity severity, std::string_view what) {
  add(severity, fmt::format("Node {} {}", self_.value, what), true);
}

void Events::note_leader(Term term, NodeId leader, Instant now) {
  now_ = now;
  if (!std::exchange(led_term_, term))
    return add(info, fmt::format("Node {} is the leader, in term {}", leader.value, term.value));
  ++elections_;
  add(warning, fmt::format("Node {} was elected leader, in term {}", leader.value, term.value));
}

void Events::compare(Reading reading) {
  now_ = reading.now.monotonic;
  self_ = reading.status.node;
  if (!last_) {
    say_of_itself(info, "has started, with version " + reading.version);
  } else {
    compare_members(last_->status, reading.status);
    if (last_->shards && reading.shards) compare_groups(*last_->shards, *reading.shards);
    compare_storage(*last_, reading);
    compare_node(*last_, reading);
  }
  last_ = std::move(reading);
}

void Events::compare_node(const Reading& before, const Reading& after) {
  const node::NodeStatus &old = before.status, &status = after.status;
  if (status.ready && !old.ready) say_of_itself(info, "is ready");
  if (!status.ready && old.ready) say_of_itself(error, "is not ready: " + status.not_ready_reason);
  if (status.divergence != old.divergence) {
    if (status.divergence.empty()) {
      add(info, "The replicas agree again");
    } else {
      add(error, "Replicas differ: " + status.divergence);
    }
  }
  if (before.caught_up && status.feature_level.in_force > old.feature_level.in_force)
    add(info, fmt::format("Feature level {} is in force", status.feature_level.in_force));
  if (status.eventual.failed > old.eventual.failed && before.caught_up) {
    say_of_itself(warning,
                  fmt::format("has writes of EVENTUAL that failed when they were applied: {}",
                              status.eventual.failed - old.eventual.failed));
  }
  for (size_t i = 0; i < std::min(before.certificates.size(), after.certificates.size()); ++i) {
    const CertificateReading &was = before.certificates[i], &is = after.certificates[i];
    if (is.reloads > was.reloads)
      say_of_itself(info, fmt::format("uses new TLS certificates for {}", is.port));
    if (is.reload_failed && !was.reload_failed)
      say_of_itself(error,
                    fmt::format("has invalid new TLS files for {}: its log says why", is.port));
  }
}

void Events::compare_storage(const Reading& before, const Reading& after) {
  const node::NodeStatus &old = before.status, &status = after.status;
  if (status.disk_full != old.disk_full)
    status.disk_full ? say_of_itself(error, "has a full disk")
                     : say_of_itself(info, "has room on its disk again");
  if (status.snapshot > old.snapshot) {
    say_of_itself(info, fmt::format("has {} a snapshot, up to entry {}",
                                    status.saves.made > old.saves.made ? "written" : "received",
                                    status.snapshot.value));
  }
  if (status.backups.last_verified > old.backups.last_verified && before.caught_up)
    add(info, "A backup was verified");
  if (status.saves.failed && !old.saves.failed) say_of_itself(error, "could not write a snapshot");
  if (after.memory_level == before.memory_level) return;
  switch (after.memory_level) {
    case state::MemoryLevel::ok:
      return add(info, "Memory has room again");
    case state::MemoryLevel::nearly_full:
      return add(warning, "Memory is nearly full");
    case state::MemoryLevel::full:
      return add(error, "Memory is full: writes that add data are refused");
  }
}

// One event for all groups that share their fate, since a node may lead hundreds.
void Events::compare_groups(const node::ShardHealth& before, const node::ShardHealth& after) {
  std::map<GroupId, NodeId> led_by;
  for (const node::GroupHealth& group : before.groups)
    led_by[group.record.id] = group.status.leader;
  std::map<NodeId, std::vector<GroupId>> changed;  // by their new leader
  for (const node::GroupHealth& group : after.groups) {
    if (!group.is_control() && group.status.leader != led_by[group.record.id])
      changed[group.status.leader].push_back(group.record.id);
  }
  for (const auto& [leader, groups] : changed) {
    const std::string named = named_groups(groups);
    if (leader) {
      add(info, fmt::format("Node {} has become the leader of {}", leader.value, named));
    } else {
      add(error, fmt::format("The keys of {} are unavailable: there is no leader", named));
    }
  }
}

void Events::compare_members(const node::NodeStatus& before, const node::NodeStatus& after) {
  if (before.role == "starting") return;  // it knew nothing about them
  for (const node::MemberStatus& member : before.members) {
    if (find_member(after, member.node) == nullptr)
      add(warning, fmt::format("Node {} was removed", member.node.value));
  }
  for (const node::MemberStatus& member : after.members) {
    if (const node::MemberStatus* old = find_member(before, member.node)) {
      compare_member(*old, member);
    } else {
      add(warning, fmt::format("Node {} was added", member.node.value));
    }
  }
}

void Events::compare_member(const node::MemberStatus& before, const node::MemberStatus& after) {
  const auto say = [&](Severity severity, std::string_view what) {
    add(severity, fmt::format("Node {} {}", after.node.value, what));
  };
  if (is_reachable(after) != is_reachable(before))
    is_reachable(after) ? say(info, "is reachable") : say(error, "cannot be reached");
  if (after.voter != before.voter) {
    const char* without_vote = after.standby ? "has become a standby" : "has stopped voting";
    say(before.standby || after.standby ? info : warning,
        after.voter ? "has become a voter" : without_vote);
  }
  if (after.peer_address != before.peer_address) say(info, "has moved to " + after.peer_address);
  if (after.draining != before.draining)
    after.draining ? say(warning, "is being drained") : say(info, "is back in service");
}

}  // namespace coterie::monitor
