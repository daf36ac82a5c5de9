// See check_history.h.
#include "coterie/tools/checker/check_history.h"

#include <algorithm>
#include <set>
#include <utility>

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
    if (!violation) return {};
    return violated(history_[group.operations[0]].calls[0].key, *violation);
  }

  CheckResult violated(const std::string& key, const Violation& violation) const {
    const std::set<size_t> distinct(violation.operations.begin(), violation.operations.end());
    std::vector<size_t> operations(distinct.begin(), distinct.end());
    std::ranges::stable_sort(operations, {}, [&](size_t i) { return history_[i].called_ns; });
    return {Verdict::violated, fmt::format("key {}: {}", key, violation.why), std::move(operations),
            Bound::none, key};
  }

  CheckResult met(Bound bound, const Part& part) const {
    const std::string key = part.key_text();
    return {Verdict::bound_met, fmt::format("key {}: {}", key, why_met(bound)), {}, bound, key};
  }

  std::string why_met(Bound bound) const {
    if (bound == Bound::steps) return fmt::format("not decided within {} steps", bounds_.steps_max);
    if (bound == Bound::memory)
      return fmt::format("not decided within {} MiB of memory", bounds_.memory_bytes_max >> 20);
    return fmt::format("more than {} operations are open at one moment",
                       std::min<uint64_t>(bounds_.open_max, 1'024));
  }

  CheckResult report(const Part& part, const Explanation& explanation) const {
    std::string states;
    for (const std::string& state : explanation.states)
      states += (states.empty() ? "" : " or ") + state;
    const std::string why =
        fmt::format("no order explains {}; when it returned there could only be {}",
                    describe(history_[explanation.stuck]), states);
    return violated(part.key_text(), {why, explanation.operations});
  }

  const History& history_;
  const Bounds& bounds_;
  PartBuilder builder_;
  Budget budget_;
};

}  // namespace

CheckResult check_history(const History& history, Model model, const Bounds& bounds) {
  Result<void> known = check_vocabulary(history, model);
  if (known && bounds.initial_unknown) known = check_initial(history);
  if (!known) return not_in_vocabulary(known.error().message);
  return CheckHistory(history, bounds).run(model);
}

}  // namespace coterie::checker
