// See events.h.
#include "coterie/server/monitor/events.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace coterie::monitor {

using enum Severity;

void Events::add(Severity severity, std::string text) {
  events_.push_front({now_, severity, std::move(text)});
  if (events_.size() <= events_max) return;
  // Snapshots under load would soon push out the failure that somebody has come to look for.
  const auto older_half = events_.rbegin() + events_max / 2;
  const auto routine = std::find_if(events_.rbegin(), older_half,
                                    [](const Event& event) { return event.severity == info; });
  events_.erase(std::next(routine == older_half ? events_.rbegin() : routine).base());
}

void Events::note_leader(Term term, NodeId leader, WallTime now) {
  now_ = now;
  if (!std::exchange(led_term_, term))
    return add(info, fmt::format("Node {} is the leader, in term {}", leader.value, term.value));
  ++elections_;
  add(warning, fmt::format("Node {} was elected leader, in term {}", leader.value, term.value));
}

void Events::compare(Reading reading) {
  now_ = reading.now.wall;
  if (!last_) {
    add(info, fmt::format("This node has started, with version {}", reading.version));
  } else {
    compare_members(last_->status, reading.status);
    compare_storage(*last_, reading);
    compare_node(*last_, reading);
  }
  last_ = std::move(reading);
}

void Events::compare_node(const Reading& before, const Reading& after) {
  const node::NodeStatus &old = before.status, &status = after.status;
  if (status.ready && !old.ready) add(info, "This node is ready");
  if (!status.ready && old.ready) add(error, "This node is not ready: " + status.not_ready_reason);
  if (status.divergence != old.divergence) {
    status.divergence.empty() ? add(info, "The replicas agree again")
                              : add(error, "Replicas differ: " + status.divergence);
  }
  if (before.caught_up && status.feature_level.in_force > old.feature_level.in_force)
    add(info, fmt::format("Feature level {} is in force", status.feature_level.in_force));
  if (status.eventual.failed > old.eventual.failed && before.caught_up) {
    add(warning, fmt::format("Writes of EVENTUAL have failed when they were applied: {}",
                             status.eventual.failed - old.eventual.failed));
  }
  for (size_t i = 0; i < std::min(before.certificates.size(), after.certificates.size()); ++i) {
    const CertificateReading &was = before.certificates[i], &is = after.certificates[i];
    if (is.reloads > was.reloads)
      add(info, fmt::format("New TLS certificates for {} are in use", is.port));
    if (is.reload_failed && !was.reload_failed)
      add(error, fmt::format("The new TLS files for {} are invalid: the log says why", is.port));
  }
}

void Events::compare_storage(const Reading& before, const Reading& after) {
  const node::NodeStatus &old = before.status, &status = after.status;
  if (status.disk_full != old.disk_full)
    status.disk_full ? add(error, "The disk is full") : add(info, "The disk has room again");
  if (status.snapshot > old.snapshot) {
    add(info, fmt::format("A snapshot was {}, up to entry {}",
                          status.saves.made > old.saves.made ? "written" : "received",
                          status.snapshot.value));
  }
  if (status.backups.last_verified > old.backups.last_verified && before.caught_up)
    add(info, "A backup was verified");
  if (status.saves.failed && !old.saves.failed) add(error, "A snapshot could not be written");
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
