// See check_history.h.
#include "coterie/tools/checker/check_history.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/coverage_mark.h"
#include "coterie/tools/checker/explain.h"
#include "coterie/tools/checker/mutex.h"
#include "coterie/tools/checker/partition.h"
#include "coterie/tools/checker/priority_queue.h"
#include "coterie/tools/checker/pubsub.h"
#include "coterie/tools/checker/queue_accounting.h"
#include "coterie/tools/checker/register_zones.h"
#include "coterie/tools/checker/search.h"
#include "coterie/tools/checker/streams.h"
#include "coterie/tools/checker/witness.h"

namespace coterie::checker {

namespace {

constexpr size_t keys_of_part_max = 60'000;  // PartCall::key

class CheckHistory {
 public:
  CheckHistory(const History& history, const Bounds& bounds)
      : history_(history),
        bounds_(bounds),
        builder_(history, bounds_.slack),
        budget_{std::min(bounds.steps_max, uint64_t{1} << 60), bounds.memory_bytes_max,
                bounds.open_max, bounds.narrow_sweeps} {}

  // The first violation; without one, the first bound that was met.
  CheckResult run(Model model) {
    CheckResult checked;
    for (const Group& group : partition(history_)) {
      CheckResult part = rule(group, model);
      if (part.verdict == Verdict::violated) return part;
      if (part.verdict == Verdict::bound_met && checked.verdict == Verdict::holds)
        checked = std::move(part);
    }
    return checked;
  }

 private:
  CheckResult rule(const Group& group, Model model) {
    const Kind kind = word_of(history_[group.operations[0]].calls[0].name)->kind;
    if (kind == Kind::channel) return report(check_pubsub(history_, group.operations), group);
    if (kind == Kind::stream) return report(check_stream(history_, group.operations), group);
    if (kind == Kind::priority_queue)
      return report(check_priority_queue(history_, group.operations), group);
    ValuePool pool;
    Part part = builder_.build(group.operations, pool);
    part.initial_unknown = bounds_.initial_unknown;
    if (part.keys.size() > keys_of_part_max) return met(Bound::memory, part);
    if (!part.initial_unknown && has_zones(part, pool))
      return report(check_zones(history_, part, pool), group);
    // These know how to say it; and they decide also where the search meets a bound.
    std::optional<Violation> told;
    if (has_books(part)) told = check_books(history_, part, pool);
    if (is_mutex(part)) told = check_mutex(history_, part, pool, bounds_.slack);
    if (told) return report(told, group);
    if (model == Model::queue_accounting || model == Model::mutex) return {};
    if (follows_its_order(history_, part, pool)) {
      COTERIE_COVERAGE_MARK("the order that the store tells explains a key");
      return {};
    }
    const Found found = search(part, pool, budget_);
    if (found.verdict == Verdict::bound_met) return met(found.bound, part);
    if (found.verdict == Verdict::holds) return {};
    return report(part, explain(part, pool, found, budget_, bounds_.explain_tries_max));
  }

  CheckResult report(const std::optional<Violation>& violation, const Group& group) const {
    CheckResult checked;
    if (!violation) return checked;
    checked.verdict = Verdict::violated;
    checked.key = history_[group.operations[0]].calls[0].key;
    checked.why = fmt::format("key {}: {}", checked.key, violation->why);
    checked.operations.assign(violation->operations.begin(), violation->operations.end());
    sort_by_call(checked.operations);
    return checked;
  }

  // By call, and each once.
  void sort_by_call(std::vector<size_t>& operations) const {
    std::sort(operations.begin(), operations.end());
    operations.erase(std::unique(operations.begin(), operations.end()), operations.end());
    std::stable_sort(operations.begin(), operations.end(), [&](size_t a, size_t b) {
      return history_[a].called_ns < history_[b].called_ns;
    });
  }

  CheckResult met(Bound bound, const Part& part) const {
    CheckResult checked;
    checked.verdict = Verdict::bound_met;
    checked.bound = bound;
    checked.key = part.key_text();
    switch (bound) {
      case Bound::steps:
        checked.why =
            fmt::format("key {}: not decided within {} steps", checked.key, bounds_.steps_max);
        break;
      case Bound::memory:
        checked.why = fmt::format("key {}: not decided within {} MiB of memory", checked.key,
                                  bounds_.memory_bytes_max >> 20);
        break;
      default:
        checked.why = fmt::format("key {}: more than {} operations are open at one moment",
                                  checked.key, std::min<uint64_t>(bounds_.open_max, 1'024));
    }
    return checked;
  }

  CheckResult report(const Part& part, const Explanation& explanation) const {
    CheckResult checked;
    checked.verdict = Verdict::violated;
    checked.key = part.key_text();
    std::string states;
    for (const std::string& state : explanation.states)
      states += (states.empty() ? "" : " or ") + state;
    const Operation& stuck = history_[explanation.stuck];
    checked.why =
        fmt::format("key {}: no order explains {}; when it returned there could only be {}",
                    checked.key, describe(stuck), states);
    checked.operations.assign(explanation.operations.begin(), explanation.operations.end());
    sort_by_call(checked.operations);
    return checked;
  }

  const History& history_;
  const Bounds& bounds_;
  PartBuilder builder_;
  Budget budget_;
};

}  // namespace

CheckResult check_history(const History& history, Model model, const Bounds& bounds) {
  if (const auto known = check_vocabulary(history, model); !known) {
    CheckResult checked;
    checked.verdict = Verdict::bound_met;
    checked.bound = Bound::vocabulary;
    checked.why = known.error().message;
    return checked;
  }
  if (const auto known = check_initial(history); bounds.initial_unknown && !known) {
    CheckResult checked;
    checked.verdict = Verdict::bound_met;
    checked.bound = Bound::vocabulary;
    checked.why = known.error().message;
    return checked;
  }
  return CheckHistory(history, bounds).run(model);
}

}  // namespace coterie::checker
