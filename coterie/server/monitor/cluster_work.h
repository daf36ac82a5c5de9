// Joins the scans of the nodes into one view of the cluster. Each group is taken from one replica, which is
// its leader's if that answers. The view is made from the answers to the last question, so nothing waits for
// another node. See docs/decisions/0121-census-of-work.md.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/payload.h"
#include "coterie/base/time.h"
#include "coterie/server/monitor/work.h"

namespace coterie::monitor {

struct WorkView {
  WorkFigures totals = {};
  std::array<std::vector<WorkItem>, work_kinds> named = {};  // as is_shown_before() orders them
  // The groups that the totals leave out.
  std::vector<uint64_t> counting = {}, unreachable = {};
  int64_t age_ms = 0;  // of the oldest scan
};

class ClusterWork {
 public:
  static constexpr Duration answer_timeout = seconds(1), question_interval = milliseconds(200);
  static constexpr Duration answers_last = seconds(6);

  // `groups`, in all functions, are those that own slots.
  // None: the last question is open, or was asked a moment ago. Otherwise take_answers() is due.
  std::optional<std::vector<std::string>> question(const std::vector<uint64_t>& groups,
                                                   bool with_names, Instant now);
  // Whatever is no answer of answer() is passed over, such as an error.
  void take_answers(const std::vector<Payload>& answers);
  WorkView view(const std::vector<uint64_t>& groups, const std::vector<GroupWork>& own,
                Instant now) const;

  static bool is_question(const std::vector<std::string>& words);
  // A RESP3 reply with the groups that this node leads, and those that the question names.
  // REQUIRES: is_question(words)
  static Payload answer(const std::vector<std::string>& words, std::vector<GroupWork> own);

 private:
  bool is_asking_ = false;
  std::optional<Instant> asked_at_, answers_asked_at_;
  std::vector<GroupWork> answers_;  // one for each group at most
};

}  // namespace coterie::monitor
