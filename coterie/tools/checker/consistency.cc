// The models are of two kinds. Some ask for a legal serialization (serialization.h). The others say
// which writes each read must see, and ask for an order of the writes in which the one that it
// returned is the last of these: visibility and arbitration (Burckhardt, "Principles of Eventual
// Consistency", 2014). Within a kind they differ in what the order must keep to, and in which reads
// must share one. See consistency.h.
#include "coterie/tools/checker/consistency.h"

#include <algorithm>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "coterie/tools/checker/check_history.h"
#include "coterie/tools/checker/serialization.h"

namespace coterie::checker {

namespace {

constexpr OperationSet everything = ~OperationSet{0};

// Which reads one order must explain.
enum class Scope : uint8_t { all_clients, each_client, each_read };

class ModelCheck {
 public:
  ModelCheck(const History& history, OperationSet among, const ConsistencyOptions& options)
      : history_(history), accesses_(history, among), options_(options) {}

  // A violation comes with its operations only where they are known without shrinking.
  ConsistencyResult check(Consistency model) const {
    if (accesses_.unwritten != 0) return {Verdict::violated, {}, {*Members{accesses_.unwritten}}};
    switch (model) {
      case Consistency::linearizable:
        return serializations(with_client_order(accesses_.real_time), Scope::all_clients);
      case Consistency::sequential:
        return serializations(accesses_.client_order, Scope::all_clients);
      case Consistency::pram:
        return serializations(accesses_.client_order, Scope::each_client);
      case Consistency::causal_plus:
      case Consistency::causal_memory:
      case Consistency::causal:
        return causality(model);
      case Consistency::eventual:
        return convergence();
      default:
        return session_guarantee(model);
    }
  }

 private:
  Precedence with_client_order(Precedence before) const {
    for (const size_t i : Members{accesses_.all()}) before[i] |= accesses_.client_order[i];
    return before;
  }

  std::vector<OperationSet> groups_of_reads(Scope scope) const {
    if (scope == Scope::all_clients) return {accesses_.reads};
    std::vector<OperationSet> groups;
    if (scope == Scope::each_read) {
      for (const size_t read : Members{accesses_.reads}) groups.push_back(only(read));
      return groups;
    }
    for (const OperationSet client : accesses_.clients) {
      if ((client & accesses_.reads) != 0) groups.push_back(client & accesses_.reads);
    }
    return groups;
  }

  View view(Scope scope, OperationSet reads, std::vector<size_t> order) const {
    if (scope == Scope::all_clients) return {std::nullopt, std::move(order)};
    return {history_[*Members{reads}].client, std::move(order)};
  }

  ConsistencyResult serializations(const Precedence& before, Scope scope) const {
    ConsistencyResult result;
    for (const OperationSet reads : groups_of_reads(scope)) {
      Serialization found = serialize(accesses_, reads, before, options_.steps_max);
      if (found.verdict != Verdict::holds) return {found.verdict};
      result.views.push_back(view(scope, reads, std::move(found.order)));
    }
    return result;
  }

  // `before` has for a read the writes that it sees, and for a write those that it must follow.
  ConsistencyResult arbitrations(const Precedence& before, Scope scope) const {
    ConsistencyResult result;
    for (const OperationSet reads : groups_of_reads(scope)) {
      Precedence order(before.size());
      for (const size_t write : Members{accesses_.writes}) order[write] = before[write];
      for (const size_t read : Members{reads}) {
        const OperationSet source = accesses_.source[read];
        const OperationSet seen = before[read] & accesses_.same_key[read] & accesses_.writes;
        if (source == 0 && seen != 0) return {Verdict::violated};
        for (const size_t write : Members{source}) order[write] |= seen & ~source;
      }
      if (!close_transitively(order)) return {Verdict::violated};
      if (options_.explain && scope != Scope::each_read)
        result.views.push_back(view(scope, reads, sorted_by(order, accesses_.writes)));
    }
    return result;
  }

  ConsistencyResult causality(Consistency model) const {
    Precedence causes = with_client_order(accesses_.source);
    if (!close_transitively(causes)) return {Verdict::violated};
    if (model == Consistency::causal_memory) return serializations(causes, Scope::each_client);
    return arbitrations(causes,
                        model == Consistency::causal ? Scope::each_read : Scope::all_clients);
  }

  // Each guarantee makes the reads, or the writes, of a client depend on what it has written, or
  // read, before.
  ConsistencyResult session_guarantee(Consistency model) const {
    const bool on_own_writes =
        model == Consistency::read_your_writes || model == Consistency::monotonic_writes;
    const bool binds_reads =
        model == Consistency::read_your_writes || model == Consistency::monotonic_reads;
    const auto dependencies = [&](size_t operation) {
      const OperationSet past = accesses_.client_order[operation];
      return on_own_writes ? past & accesses_.writes : accesses_.sources_of(past);
    };
    Precedence before(history_.size());
    for (const size_t write : Members{accesses_.writes}) {
      before[write] = accesses_.client_order[write] | (binds_reads ? 0 : dependencies(write));
      before[write] &= accesses_.same_key[write];
    }
    for (const size_t read : Members{accesses_.reads}) {
      if (binds_reads) {
        before[read] = dependencies(read);
        continue;
      }
      for (const size_t write : Members{accesses_.sources_of(accesses_.client_order[read])}) {
        const OperationSet needed = dependencies(write) & accesses_.same_key[read];
        if (needed != 0) before[read] |= needed | only(write);
      }
    }
    return arbitrations(before, Scope::each_client);
  }

  ConsistencyResult convergence() const {
    if (!options_.settled_ns) return {};
    OperationSet final_reads = 0, unsettled = 0;
    for (const size_t read : Members{accesses_.reads}) {
      if (history_[read].called_ns >= *options_.settled_ns) final_reads |= only(read);
    }
    for (const size_t write : Members{accesses_.writes}) {
      const Operation& one = history_[write];
      if (one.outcome != Outcome::ok || one.returned_ns >= *options_.settled_ns)
        unsettled |= accesses_.same_key[write];
    }
    for (const size_t read : Members{final_reads & ~unsettled}) {
      const OperationSet written = accesses_.same_key[read] & accesses_.writes;
      if (accesses_.source[read] == 0 && written != 0)
        return {Verdict::violated, {}, {*Members{written}, read}};
      for (const size_t other : Members{final_reads & accesses_.same_key[read]}) {
        if (accesses_.source[other] != accesses_.source[read])
          return {Verdict::violated, {}, {read, other}};
      }
    }
    return {};
  }

  const History& history_;
  Accesses accesses_;
  const ConsistencyOptions& options_;
};

// Leaves out every read that the violation does not need, then every such write that no remaining
// read returns. Neither can turn a history that is allowed into one that is not.
std::vector<size_t> shrink(const History& history, Consistency model,
                           const ConsistencyOptions& options) {
  const Accesses accesses(history, everything);
  OperationSet kept = accesses.all();
  const auto try_without = [&](OperationSet candidates) {
    for (const size_t one : Members{candidates}) {
      if (ModelCheck(history, kept & ~only(one), options).check(model).verdict == Verdict::violated)
        kept &= ~only(one);
    }
  };
  try_without(accesses.reads);
  try_without(accesses.writes & ~accesses.sources_of(kept));
  return sorted_by(accesses.real_time, kept);
}

// Why two operations cannot be in one history; empty: they can.
std::string_view clash(const Operation& one, const Operation& other) {
  if (one.outcome == Outcome::failed || other.outcome == Outcome::failed) return "";
  if (one.calls[0].name == "set" && one.calls == other.calls)
    return "write the same value to one key: give each write a value of its own";
  const bool answered = one.outcome == Outcome::ok && other.outcome == Outcome::ok;
  const bool overlap = one.called_ns < other.returned_ns && other.called_ns < one.returned_ns;
  if (answered && overlap && one.client == other.client)
    return "overlap and belong to the same client, but these models need to know the order of each "
           "client's operations";
  return "";
}

}  // namespace

Result<void> check_small_history(const History& history, const LineNumbers& places) {
  if (history.size() > consistency_operations_max) {
    return fail(Fault::invalid,
                fmt::format("{} operations are too many: the models can be compared on {} at most",
                            history.size(), consistency_operations_max));
  }
  COTERIE_CHECK(check_vocabulary(history, Model::plain_register, places));
  for (size_t i = 0; i < history.size(); ++i) {
    if (history[i].calls.size() != 1)
      return fail(Fault::invalid, places.of(i) + ": these models do not support transactions");
    for (size_t j = 0; j < i; ++j) {
      const std::string_view why = clash(history[j], history[i]);
      if (why.empty()) continue;
      return fail(Fault::invalid,
                  fmt::format("{} and {}: two operations {}", places.of(j), places.of(i), why));
    }
  }
  return {};
}

ConsistencyResult check_consistency(const History& history, Consistency model,
                                    const ConsistencyOptions& options) {
  ConsistencyResult result;
  if (model == Consistency::linearizable) {
    const Bounds bounds{.steps_max = options.steps_max, .explain_tries_max = 0};
    result.verdict = check_history(history, Model::plain_register, bounds).verdict;
  }
  // The linearizability checker gives no order, and does not order a client's operations that touch.
  if (result.verdict != Verdict::violated)
    result = ModelCheck(history, everything, options).check(model);
  if (!options.explain) return {result.verdict};
  if (result.verdict == Verdict::violated && result.operations.empty())
    result.operations = shrink(history, model, options);
  std::stable_sort(result.operations.begin(), result.operations.end(),
                   [&](size_t a, size_t b) { return history[a].called_ns < history[b].called_ns; });
  return result;
}

}  // namespace coterie::checker
