// See fault_injector.h.
#include "coterie/tools/torture/fault_injector.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

namespace coterie::torture {

namespace {

constexpr Duration ask_patience = milliseconds(500);
constexpr Duration aim_patience = milliseconds(200);  // of each node that is asked who leads
constexpr Duration whole_patience = seconds(60);      // before a wipe
constexpr Duration whole_interval = milliseconds(100);
// The shard map learns only after a moment that a wiped node has lost its replicas.
constexpr Duration condition_lag = seconds(2);
constexpr Duration reset_interval = milliseconds(250);
// A sync that has failed may still be on its way when the disk is well again.
constexpr Duration stop_patience = seconds(5);

bool is_member(const client::NodeView& view) {
  return view.role == "leader" || view.role == "follower";
}

}  // namespace

FaultInjector::FaultInjector(Cluster& cluster, std::vector<ScheduledFault> schedule,
                             std::function<void(const std::string&)> note)
    : cluster_(cluster), schedule_(std::move(schedule)), note_(std::move(note)) {}

Result<void> FaultInjector::turn(Instant now) {
  if (begun_ == Instant::never()) begun_ = last_turn_ = now;
  COTERIE_CHECK(watch(now));
  for (auto one = active_.begin(); one != active_.end();) {
    if (one->end > now) {
      ++one;
      continue;
    }
    const Active over = *one;
    one = active_.erase(one);
    COTERIE_CHECK(end(over));
  }
  while (next_ < schedule_.size() && begun_ + schedule_[next_].start <= now) {
    const ScheduledFault& fault = schedule_[next_];
    if (!ready_for(fault, now)) {
      if (now - waits_since_ > whole_patience) {
        const Result<void> state = whole();
        return fail(
            Fault::timed_out,
            fmt::format("the cluster has not recovered within {:.0f} s: {}",
                        whole_patience.seconds(), state ? "now it is" : state.error().message));
      }
      // The schedule's clock stands still.
      begun_ = begun_ + (now - last_turn_);
      break;
    }
    waits_since_ = Instant::never();
    ++next_;
    COTERIE_CHECK(begin(fault, now));
  }
  if (now >= next_reset_) {
    cluster_.network().repeat_faults();
    next_reset_ = now + reset_interval;
  }
  last_turn_ = now;
  return {};
}

// A wipe takes a copy away: only while all are whole, so that a majority keeps the data.
bool FaultInjector::ready_for(const ScheduledFault& fault, Instant now) {
  if (fault.kind != FaultKind::wipe) return true;
  if (waits_since_ == Instant::never()) waits_since_ = now;
  const bool is_whole = active_.empty() && whole().has_value();
  whole_since_ = is_whole ? std::min(whole_since_, now) : Instant::never();
  if (!is_whole || (condition_ && now - whole_since_ < condition_lag)) return false;
  whole_since_ = Instant::never();
  return true;
}

Instant FaultInjector::next_turn(Instant now) const {
  Instant next = now + milliseconds(200);  // a node may end at any time
  if (waits_since_ != Instant::never()) next = std::min(next, now + whole_interval);
  for (const Active& one : active_) {
    next = std::min(next, one.end);
    if (one.fault.kind == FaultKind::reset) next = std::min(next, next_reset_);
  }
  if (next_ < schedule_.size() && waits_since_ == Instant::never())
    next = std::min(next, begun_ + schedule_[next_].start);
  return std::max(next, now);
}

// A node whose syncs fail must stop. One whose disk is full must not, unless it is new and cannot
// even write down which cluster it belongs to.
std::optional<Instant> FaultInjector::excused_until(const Ending& ending, Instant now) const {
  const bool is_new = ending.how.find("bootstrap record cannot be written") != std::string::npos;
  std::optional<Instant> latest;
  for (const auto& [fault, until] : may_stop_until_) {
    if (fault.first == ending.node && until >= now && (fault.second == FaultKind::sync || is_new))
      latest = std::max(latest.value_or(until), until);
  }
  return latest;
}

Result<void> FaultInjector::watch(Instant now) {
  for (const Ending& ending : cluster_.ended()) {
    const std::optional<Instant> until = excused_until(ending, now);
    if (!until) {
      return fail(Fault::refused,
                  fmt::format("node {} has ended by itself: {}", ending.node, ending.how));
    }
    note_(fmt::format("node {} has stopped: {}", ending.node, ending.how));
    // While its fault lasts it stays down; afterwards it is late, and started again.
    if (*until != Instant::never()) COTERIE_CHECK(cluster_.launch(ending.node));
  }
  return {};
}

// Whom a majority names; 0: nobody. Whoever stands still is not asked.
uint64_t FaultInjector::leader() const {
  std::vector<client::NodeView> views(cluster_.nodes());
  for (uint64_t node = 1; node <= cluster_.nodes(); ++node) {
    const bool still = std::any_of(active_.begin(), active_.end(), [&](const Active& one) {
      return one.fault.kind == FaultKind::pause && one.fault.nodes.contains(node);
    });
    if (still || !cluster_.running(node)) continue;
    if (auto view = cluster_.ask(node, aim_patience)) views[node - 1] = *std::move(view);
  }
  return client::agreed_leader(views).value_or(0);
}

Result<void> FaultInjector::begin(const ScheduledFault& planned, Instant now) {
  const ScheduledFault fault = struck_at(planned, planned.aimed ? leader() : 0);
  active_.push_back({fault, now + fault.length, struck_.size()});
  struck_.push_back({.fault = fault, .start = os::monotonic_now()});
  if (is_of_links(fault.kind)) {
    next_reset_ = now;
    COTERIE_CHECK(set_links());
    note_(describe(fault));  // only now, so that a reader can rely on it
    return {};
  }
  note_(describe(fault));
  for (const uint64_t node : fault.nodes) COTERIE_CHECK(begin_at(fault, node));
  return {};
}

Result<void> FaultInjector::begin_at(const ScheduledFault& fault, uint64_t node) {
  switch (fault.kind) {
    case FaultKind::kill:
    case FaultKind::kill_all:
      cluster_.kill(node);
      return {};
    case FaultKind::wipe:
      cluster_.kill(node);
      return cluster_.empty_folder(node);
    case FaultKind::pause:
      cluster_.pause(node);
      return {};
    case FaultKind::sync:
      may_stop_until_[{node, fault.kind}] = Instant::never();
      return cluster_.let_syncs_fail(node, true);
    case FaultKind::full:
      may_stop_until_[{node, fault.kind}] = Instant::never();
      return cluster_.fill_disk(node);
    default:
      return {};
  }
}

Result<void> FaultInjector::end(const Active& active) {
  const ScheduledFault& fault = active.fault;
  struck_[active.index].end = os::monotonic_now();
  if (is_of_links(fault.kind)) {
    COTERIE_CHECK(count_dropped_packets());
    return set_links();
  }
  for (const uint64_t node : fault.nodes) COTERIE_CHECK(end_at(fault, node));
  return {};
}

Result<void> FaultInjector::end_at(const ScheduledFault& fault, uint64_t node) {
  switch (fault.kind) {
    case FaultKind::pause:
      cluster_.resume(node);
      return {};
    case FaultKind::sync:
      COTERIE_CHECK(cluster_.let_syncs_fail(node, false));
      may_stop_until_[{node, fault.kind}] = os::monotonic_now() + stop_patience;
      return cluster_.launch(node);
    case FaultKind::full:
      COTERIE_CHECK(cluster_.free_disk(node));
      may_stop_until_[{node, fault.kind}] = os::monotonic_now() + stop_patience;
      return cluster_.launch(node);
    default:
      return cluster_.launch(node);
  }
}

Result<void> FaultInjector::set_links() {
  std::vector<ScheduledFault> faults;
  for (const Active& one : active_) {
    if (is_of_links(one.fault.kind)) faults.push_back(one.fault);
  }
  return cluster_.network().set_faults(faults);
}

Result<void> FaultInjector::count_dropped_packets() {
  COTERIE_TRY(total, cluster_.network().dropped_packets());
  if (total)
    note_(fmt::format("the links heal after {} dropped packets",
                      *total - dropped_packets_.value_or(0)));
  dropped_packets_ = total;
  return {};
}

Result<void> FaultInjector::heal() {
  next_ = schedule_.size();
  while (!active_.empty()) {
    const Active over = active_.back();
    active_.pop_back();
    COTERIE_CHECK(end(over));
  }
  return {};
}

Result<void> FaultInjector::whole() const {
  std::optional<uint64_t> leader;
  for (uint64_t node = 1; node <= cluster_.nodes(); ++node) {
    const auto not_whole = [&](const std::string& why) {
      return fail(Fault::timed_out, fmt::format("node {}: {}", node, why));
    };
    if (!cluster_.running(node)) return not_whole("is not running");
    const Result<client::NodeView> view = cluster_.ask(node, ask_patience);
    if (!view) return not_whole(view.error().message);
    if (!view->ready) return not_whole(view->not_ready_reason);
    if (!is_member(*view)) return not_whole("it is a " + view->role);
    const auto voters =
        std::count_if(view->members.begin(), view->members.end(),
                      [](const client::NodeView& one) { return one.voter || one.standby; });
    if (static_cast<uint64_t>(voters) != cluster_.nodes())
      return not_whole(fmt::format("knows {} voters", voters));
    if (!view->leader || (leader && leader != view->leader))
      return not_whole("knows no leader, or another than the others");
    leader = view->leader;
  }
  return condition_ ? condition_() : Result<void>();
}

std::string FaultInjector::testimony() const {
  std::string text;
  for (uint64_t node = 1; node <= cluster_.nodes(); ++node) {
    text += fmt::format("  node {}: ", node);
    if (!cluster_.running(node)) {
      text += "is not running\n";
      continue;
    }
    const Result<client::NodeView> view = cluster_.ask(node, ask_patience);
    if (!view) {
      text += fmt::format("COTERIE STATUS is not answered: {}\n", view.error().message);
      continue;
    }
    text += fmt::format("{}, leader {}, term {}, commit {}, applied {}, last {}, {}\n", view->role,
                        view->leader ? std::to_string(*view->leader) : "none", view->term,
                        view->commit, view->applied, view->last,
                        view->ready ? "ready" : "not ready: " + view->not_ready_reason);
  }
  return text;
}

}  // namespace coterie::torture
