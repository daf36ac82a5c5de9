// See cluster_work.h. A question is "census", "names" or "sums", and the groups whose leaders have not
// answered the last one. An answer is a bulk string with the wire form of a list of GroupWork.
#include "coterie/server/monitor/cluster_work.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "coterie/base/codec.h"
#include "coterie/base/reply.h"

namespace coterie::monitor {

namespace {

constexpr std::string_view scan_question = "census";

bool is_better_report(const GroupWork& one, const GroupWork& other) {
  return std::tie(one.is_counted, one.is_leader) > std::tie(other.is_counted, other.is_leader);
}

const GroupWork* report_of(const std::vector<GroupWork>& reports, uint64_t group) {
  const auto found = std::ranges::find(reports, group, &GroupWork::group);
  return found == reports.end() ? nullptr : &*found;
}

std::vector<GroupWork> reports_in(const Payload& answer) {
  const std::string_view bytes = answer.view();
  const size_t line = bytes.find("\r\n");
  if (!bytes.starts_with('$') || line == bytes.npos || bytes.size() < line + 4) return {};
  const Payload body = Payload::copy_of(bytes.substr(line + 2, bytes.size() - line - 4));
  return from_wire<std::vector<GroupWork>>(body).value_or(std::vector<GroupWork>());
}

struct AgedReport {
  const GroupWork* work = nullptr;
  int64_t age_ms = 0;
};

// Slots may have moved between the scans of two groups. The newer one then counts, and the older one only
// contributes the objects that it names and the newer one does not.
void join_reports(std::vector<AgedReport> reports, WorkView& view) {
  std::ranges::stable_sort(reports, {}, &AgedReport::age_ms);
  state::SlotSet counted;
  std::set<std::tuple<WorkKind, uint8_t, std::string_view, std::string_view>> named;
  for (const auto& [work, age_ms] : reports) {
    const state::SlotSet slots = state::slot_set_of(work->slots);
    const bool overlaps = (counted & slots).any();
    view.age_ms = age_ms;
    if (overlaps) {
      view.counting.push_back(work->group);
    } else {
      view.totals.add(work->sums);
    }
    for (const WorkItem& item : work->items) {
      const auto kind = static_cast<size_t>(item.kind);
      if (kind >= work_kinds || (overlaps && counted[state::key_slot(item.key())]) ||
          !named.emplace(item.kind, item.db, item.name, item.schedule).second)
        continue;
      if (overlaps) view.totals.add(item.figures);
      keep_ranked(view.named[kind], item);
    }
    counted |= slots;
  }
}

}  // namespace

std::optional<std::vector<std::string>> ClusterWork::question(const std::vector<uint64_t>& groups,
                                                              bool with_names, Instant now) {
  if (is_asking_ || (asked_at_ && now - *asked_at_ < question_interval)) return {};
  is_asking_ = true;
  asked_at_ = now;
  std::vector<std::string> words{std::string(scan_question), with_names ? "names" : "sums"};
  for (const uint64_t group : groups) {
    const GroupWork* last = report_of(answers_, group);
    if (last == nullptr || !last->is_leader) words.push_back(std::to_string(group));
  }
  return words;
}

bool ClusterWork::is_question(const std::vector<std::string>& words) {
  return words.size() >= 2 && words[0] == scan_question;
}

Payload ClusterWork::answer(const std::vector<std::string>& words, std::vector<GroupWork> own) {
  std::erase_if(own, [&](const GroupWork& work) {
    return !work.is_leader && std::ranges::count(words, std::to_string(work.group)) == 0;
  });
  for (GroupWork& work : own) {
    if (words[1] != "names") work.items.clear();
  }
  ReplyBuilder reply;
  reply.bulk(to_wire(own).view());
  return reply.take();
}

void ClusterWork::take_answers(const std::vector<Payload>& answers) {
  is_asking_ = false;
  answers_asked_at_ = asked_at_;
  answers_.clear();
  for (const Payload& answer : answers) {
    for (GroupWork& work : reports_in(answer)) {
      const auto known = std::ranges::find(answers_, work.group, &GroupWork::group);
      if (known == answers_.end()) {
        answers_.push_back(std::move(work));
      } else if (is_better_report(work, *known)) {
        *known = std::move(work);
      }
    }
  }
}

WorkView ClusterWork::view(const std::vector<uint64_t>& groups, const std::vector<GroupWork>& own,
                           Instant now) const {
  const Duration waited = now - answers_asked_at_.value_or(now);
  const bool has_answers = answers_asked_at_ && waited <= answers_last;
  WorkView view;
  std::vector<AgedReport> chosen;
  for (const uint64_t group : groups) {
    const GroupWork* here = report_of(own, group);
    const GroupWork* there = has_answers ? report_of(answers_, group) : nullptr;
    const bool takes_other =
        there != nullptr && (here == nullptr || is_better_report(*there, *here));
    const GroupWork* best = takes_other ? there : here;
    if (best != nullptr && best->is_counted) {
      const int64_t age_ms = std::clamp<int64_t>(best->age_ms, 0, INT32_MAX);
      chosen.push_back({best, age_ms + (takes_other ? waited.ms() : 0)});
    } else {
      (best == nullptr && has_answers ? view.unreachable : view.counting).push_back(group);
    }
  }
  join_reports(std::move(chosen), view);
  std::ranges::sort(view.counting);
  return view;
}

}  // namespace coterie::monitor
