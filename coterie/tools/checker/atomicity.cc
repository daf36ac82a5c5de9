// See atomicity.h.
#include "coterie/tools/checker/atomicity.h"

#include <optional>

#include <fmt/format.h>

namespace coterie::checker {

using Kind = CommitEvent::Kind;

CheckResult check_atomicity(const CommitHistory& history) {
  const auto verb = [](Kind kind) { return kind == Kind::committed ? "committed" : "aborted"; };
  std::set<uint64_t> missing_votes = history.participants;
  std::optional<size_t> first_decision;
  CheckResult result;
  for (size_t i = 0; i < history.events.size() && result.why.empty(); ++i) {
    const CommitEvent& event = history.events[i];
    if (event.kind == Kind::voted_yes) {
      missing_votes.erase(event.site);
      continue;
    }
    if (!first_decision) first_decision = i;
    const CommitEvent& first = history.events[*first_decision];
    if (event.kind != first.kind) {
      result.why = fmt::format("site {} {}, and then site {} {}", first.site, verb(first.kind),
                               event.site, verb(event.kind));
      result.operations = {*first_decision, i};
    } else if (event.kind == Kind::committed && !missing_votes.empty()) {
      result.why = fmt::format("site {} committed, though site {} had not voted yes", event.site,
                               *missing_votes.begin());
      result.operations = {i};
    }
  }
  if (!result.why.empty()) result.verdict = Verdict::violated;
  return result;
}

std::set<uint64_t> in_doubt(const CommitHistory& history) {
  std::set<uint64_t> sites;
  for (const CommitEvent& event : history.events)
    if (event.kind == Kind::voted_yes) sites.insert(event.site);
  for (const CommitEvent& event : history.events)
    if (event.kind != Kind::voted_yes) sites.erase(event.site);
  return sites;
}

}  // namespace coterie::checker
