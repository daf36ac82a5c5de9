// Judges the queues, schedules and services. They belong to the applications, and do not endanger the cluster,
// so every finding is a warning. See diagnosis.h.
#include <algorithm>

#include <fmt/format.h>

#include "cli/operate/diagnosis.h"

namespace coterie::cli {

namespace {

// ": 'a' (2 minutes), 'b' and 4 more". Empty: the user may see none.
std::string stuck_examples(const StuckWork& stuck) {
  const size_t shown = std::min<size_t>(stuck.examples.size(), 3);
  std::string text;
  for (size_t i = 0; i < shown; ++i) {
    const StuckWork::Example& one = stuck.examples[i];
    text += fmt::format("{} '{}'", i == 0 ? ":" : ",", one.name);
    if (!one.queue.empty() && one.queue != one.name) text += " of the queue '" + one.queue + "'";
    if (one.db != 0) text += fmt::format(" in database {}", one.db);
    if (one.late > Duration()) text += fmt::format(" ({})", time_in_words(one.late));
  }
  if (shown > 0 && stuck.count > shown) text += fmt::format(" and {} more", stuck.count - shown);
  return text;
}

std::string what_is_not_counted(const WorkFacts& work) {
  if (work.unreachable_groups > 0) return "; groups that cannot be reached are left out";
  return work.unread_objects > 0 ? "; values that could not be read are left out" : "";
}

}  // namespace

std::vector<Finding> judge_work(const ClusterFacts& cluster) {
  std::vector<Finding> findings;
  if (!cluster.work) return findings;
  const WorkFacts& work = *cluster.work;
  const auto warn = [&](const char* check, const StuckWork& stuck, const char* one,
                        const char* many, const std::string& what, const char* advice) {
    if (stuck.count == 0) return;
    findings.push_back({Severity::warning, check,
                        fmt::format("{} {} {}{}", stuck.count, stuck.count == 1 ? one : many, what,
                                    stuck_examples(stuck)),
                        advice});
  };
  warn("schedules", work.overdue_schedules, "schedule is", "schedules are", "overdue",
       "Workers enqueue the runs. Start one with `coterie queue work QUEUE -- COMMAND`, or make "
       "room in the queue");
  warn("queues", work.unattended_queues, "queue has", "queues have", "old jobs and no worker",
       "Start a worker with `coterie queue work QUEUE -- COMMAND`, or find out why yours has "
       "stopped");
  warn("dead-letters", work.queues_with_dead_letters, "queue has", "queues have",
       fmt::format("{} dead letter{}", work.dead_letters, work.dead_letters == 1 ? "" : "s"),
       "`coterie queue dead QUEUE` shows the errors. Then run `coterie queue retry` or `coterie "
       "queue purge`");
  warn("services", work.down_services, "service has", "services have", "no healthy instance",
       "`coterie service list` shows the instances. Start one, or repair what its health check "
       "reports");
  if (work.is_counting) {
    findings.push_back(
        {Severity::ok, "work",
         "not all keys were searched for stuck work, which needs a longer --timeout"});
  } else if (findings.empty() && work.watched + work.unread_objects > 0) {
    findings.push_back({Severity::ok, "work",
                        "no queue, schedule or service is stuck" + what_is_not_counted(work)});
  }
  return findings;
}

}  // namespace coterie::cli
