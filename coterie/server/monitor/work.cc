// See work.h.
#include "coterie/server/monitor/work.h"

#include <algorithm>
#include <tuple>

namespace coterie::monitor {

namespace {

// Higher ranks are shown first.
std::array<uint64_t, 2> work_rank(const WorkItem& item) {
  const WorkFigures& has = item.figures;
  switch (item.kind) {
    case WorkKind::queue:
      return {2 * has.unattended_queues + has.queues_with_dead_letters, has.jobs()};
    case WorkKind::schedule:  // the earliest run first, and those without a run last
      return {has.overdue_schedules, 0 - static_cast<uint64_t>(item.time_ms)};
    case WorkKind::lock:
      return {has.waiters, has.holders};
    case WorkKind::election:
      return {has.candidates, 0};
    case WorkKind::service:
      return {2 * has.down_services + (has.unhealthy > 0 ? 1 : 0), has.healthy + has.unhealthy};
    case WorkKind::breaker:
      return {item.amount, 0};
  }
  return {};
}

bool has_earlier_name(const WorkItem& one, const WorkItem& other) {
  return std::tie(one.db, one.name, one.schedule) < std::tie(other.db, other.name, other.schedule);
}

}  // namespace

std::span<const WorkFigure> work_figures() {
  using enum WorkKind;
  using Of = WorkFigures;
  static constexpr WorkFigure all[] = {
      {"queues", &Of::queues, queue},
      {"waiting", &Of::waiting, queue},
      {"delayed", &Of::delayed, queue},
      {"blocked", &Of::blocked, queue},
      {"running", &Of::running, queue},
      {"dead", &Of::dead, queue},
      {"oldest_job_ms", &Of::oldest_job_ms, queue},
      {"unattended_queues", &Of::unattended_queues, queue},
      {"queues_with_dead_letters", &Of::queues_with_dead_letters, queue},
      {"schedules", &Of::schedules, schedule},
      {"overdue_schedules", &Of::overdue_schedules, schedule},
      {"late_ms", &Of::late_ms, schedule},
      {"locks", &Of::locks, lock},
      {"holders", &Of::holders, lock},
      {"waiters", &Of::waiters, lock},
      {"longest_wait_ms", &Of::longest_wait_ms, lock},
      {"elections", &Of::elections, election},
      {"candidates", &Of::candidates, election},
      {"services", &Of::services, service},
      {"healthy", &Of::healthy, service},
      {"unhealthy", &Of::unhealthy, service},
      {"down_services", &Of::down_services, service},
      {"open_breakers", &Of::open_breakers, breaker}};
  return all;
}

void WorkFigures::add(const WorkFigures& other) {
  for (const WorkFigure& figure : work_figures()) {
    uint64_t& own = this->*figure.field;
    const uint64_t more = other.*figure.field;
    if (more != 0) own = figure.is_duration() ? std::max(own, more) : own + more;
  }
  unread += other.unread;
}

std::string_view work_key_prefix(WorkKind kind) {
  static constexpr std::array<std::string_view, work_kinds> prefixes{
      "coterie:queue:{",    "coterie:queue:{",   "coterie:lock:{",
      "coterie:election:{", "coterie:service:{", "coterie:breaker:{"};
  return prefixes.at(static_cast<size_t>(kind));
}

std::string WorkItem::key() const { return std::string(work_key_prefix(kind)) + name + '}'; }

bool is_shown_before(const WorkItem& one, const WorkItem& other) {
  const auto own = work_rank(one), others = work_rank(other);
  return own != others ? own > others : has_earlier_name(one, other);
}

bool is_longer_queue(const WorkItem& one, const WorkItem& other) {
  const uint64_t own = one.figures.jobs(), others = other.figures.jobs();
  return own != others ? own > others : has_earlier_name(one, other);
}

void keep_ranked(std::vector<WorkItem>& list, const WorkItem& item,
                 bool (*is_before)(const WorkItem&, const WorkItem&)) {
  if (list.size() == work_named_max) {
    if (!is_before(item, list.back())) return;
    list.pop_back();
  }
  list.insert(std::upper_bound(list.begin(), list.end(), item, is_before), item);
}

}  // namespace coterie::monitor
