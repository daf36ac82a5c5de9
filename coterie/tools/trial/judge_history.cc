// See judge_history.h.
#include "coterie/tools/trial/judge_history.h"

#include <algorithm>

#include "coterie/tools/checker/check_history.h"
#include "coterie/tools/checker/list_append/list_append.h"
#include "coterie/tools/trial/plan/plan_generated.h"
#include "coterie/tools/trial/plan_settings.h"
#include "coterie/tools/workload/list_append.h"

namespace coterie::trial {

namespace {

struct PartOfHistory {
  checker::History operations;
  std::vector<size_t> places;  // in the whole
};

void take_verdict(const checker::CheckResult& checked, const PartOfHistory& part,
                  TrialReport& report) {
  if (checked.verdict == checker::Verdict::holds) return;
  report.failure =
      checked.verdict == checker::Verdict::violated ? Failure::judged : Failure::bound_met;
  report.reason = checked.why;
  report.key = checked.key;
  for (const size_t index : checked.operations) report.operations.push_back(part.places[index]);
}

}  // namespace

void judge_history(const Plan& plan, const checker::History& history, TrialReport& report) {
  const auto evicts = [](const auto& one) {
    return one.second.across == ShardClientKind::evictions;
  };
  if (has_generated_clients(plan) || std::ranges::any_of(plan.clients, evicts)) return;
  PartOfHistory lists, rest;
  for (size_t i = 0; i < history.size(); ++i) {
    PartOfHistory& part = plan.shards > 0 && workload::is_list_append(history[i]) ? lists : rest;
    part.operations.push_back(history[i]);
    part.places.push_back(i);
  }
  constexpr checker::Model automatic = checker::Model::automatic;
  if (auto known = checker::check_vocabulary(rest.operations, automatic); !known) {
    report.failure = Failure::surprise;
    report.reason = known.error().message;
    return;
  }
  if (!lists.places.empty())
    take_verdict(checker::check_list_append(lists.operations), lists, report);
  if (report.passed())
    take_verdict(checker::check_history(rest.operations, automatic, checker_bounds(plan)), rest,
                 report);
}

}  // namespace coterie::trial
