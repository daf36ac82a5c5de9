// See cluster_view.h.
#include "coterie/server/monitor/cluster_view.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <utility>

namespace coterie::monitor {

namespace {

// A node that can still be reached may miss one question while somebody looks.
constexpr Duration missed_for_max = seconds(2);
// This node may have stood still, and asked nobody.
constexpr Duration state_age_max =
    ClusterView::unwatched_interval + ClusterView::answer_timeout * 2;

}  // namespace

ReportRequest ClusterView::request(bool wants_tasks) const {
  ReportRequest request{.wants_tasks = wants_tasks};
  for (const auto& [node, source] : sources_) request.cursors.push_back(source.cursor);
  return request;
}

void ClusterView::take_answers(const std::vector<Payload>& answers, Instant asked_at,
                               const node::NodeStatus& own) {
  asked_at_ = asked_at;
  lacks_samples_ = false;
  for (const Payload& answer : answers) {
    std::optional<NodeReport> report = decode_report(answer);
    if (!report || report->node == own.node || find_member(own, report->node) == nullptr) continue;
    lacks_samples_ = lacks_samples_ || report->has_more;
    take(*std::move(report), asked_at);
  }
  std::erase_if(sources_, [&](const auto& one) {
    return one.first != own.node && find_member(own, one.first) == nullptr;
  });
}

void ClusterView::take_own(NodeReport report) {
  const Instant now = report.now;
  take(std::move(report), now);
}

void ClusterView::take(NodeReport report, Instant asked_at) {
  const Duration offset = asked_at - report.now;
  Source& source = sources_[report.node];
  if (source.cursor.node != report.node || source.cursor.run != report.run) {
    source = {};
    source.cursor = {report.node, report.run};
    source.offset = offset;
  }
  // Following the delay of each answer would put two samples into one second, and none into the next.
  if (std::abs((offset - source.offset).ns) > answer_timeout.ns) source.offset = offset;
  const int64_t offset_seconds = std::llround(source.offset.seconds());
  for (const Sample& sample : std::exchange(report.samples, {})) {
    if (sample.at <= source.cursor.sample) continue;
    source.cursor.sample = sample.at;
    source.last_second = second_of(sample.at) + offset_seconds;
    history_.add(report.node, *source.last_second, sample);
  }
  history_.trim(asked_at + answer_timeout);
  for (Event& event : std::exchange(report.events, {})) {
    if (event.number <= source.cursor.event) continue;
    source.cursor.event = event.number;
    event.at = event.at + offset;
    history_.add(report.node, std::move(event));
  }
  source.asked_at = asked_at;
  source.report = std::move(report);
}

const NodeReport* ClusterView::report_of(const node::MemberStatus& member, Instant now) const {
  const auto found = sources_.find(member.node);
  if (found == sources_.end() || member.silent) return nullptr;
  const Source& source = found->second;
  const Duration missed_for = asked_at_ - source.asked_at;
  const bool answers = missed_for <= (member.connected ? missed_for_max : Duration{});
  return answers && now - source.asked_at <= state_age_max ? &source.report : nullptr;
}

int64_t ClusterView::last_complete_second(const node::NodeStatus& own, Instant now) const {
  int64_t last = second_of(now);
  for (const node::MemberStatus& member : own.members) {
    if (report_of(member, now) != nullptr)
      last = std::min(last, sources_.at(member.node).last_second.value_or(last));
  }
  return last;
}

}  // namespace coterie::monitor
