// See attempt.h.
#include "coterie/course/exercise_runner/attempt.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/course/exercise_runner/aimed_faults.h"
#include "coterie/course/exercise_runner/clients.h"
#include "coterie/course/exercise_runner/cluster.h"
#include "coterie/course/exercise_runner/faults.h"

namespace coterie::exercise {

namespace {

// Virtual time. It allows for elections that take seconds, and for gossip every five.
constexpr Duration patience = seconds(20);
constexpr Duration last_partition_time = seconds(4);
constexpr Duration look_interval = milliseconds(100);

std::string reply_text(const Exchange& exchange) {
  if (exchange.reply.empty()) return "no reply";
  const json::value& text = field(exchange.reply, "text");
  return fmt::format("error {}{}", *exchange.error(), text.is_null() ? "" : " " + excerpt(text));
}

class Examination {
 public:
  explicit Examination(const Setup& setup)
      : setup_(setup),
        exercise_(*setup.exercise),
        faults_(setup.faults.value_or(usual_faults(exercise_, setup.protocol))),
        workload_(exercise_.workload(setup.protocol)),
        cluster_(setup),
        clients_(setup, cluster_, *workload_) {}

  Result<Attempt> run() {
    cluster_.start();
    const std::optional<Finding> stalled = run_phases();
    clients_.stop();
    Attempt attempt;
    attempt.seed = setup_.seed;
    cluster_.finish(attempt);
    for (const Exchange& one : clients_.exchanges()) {
      attempt.requests += 1;
      attempt.answered += is_answered(one);
      attempt.picture.operations.push_back({operation_of(one), one.node});
    }
    if (const std::optional<Error>& failure = cluster_.failure()) {
      if (failure->fault == Fault::io) return std::unexpected(*failure);
      const Rule rule = failure->fault == Fault::refused   ? Rule::ended
                        : failure->fault == Fault::invalid ? Rule::protocol
                                                           : Rule::limit;
      attempt.finding = Finding{rule, failure->message};
      return attempt;
    }
    attempt.finding = workload_->check(clients_.exchanges());
    if (attempt.finding && attempt.finding->rule != Rule::undecided) return attempt;
    if (stalled) attempt.finding = stalled;
    if (auto unanswered = check_availability()) attempt.finding = std::move(unanswered);
    return attempt;
  }

 private:
  // Ends early, with a finding, when the service stands still.
  std::optional<Finding> run_phases() {
    clients_.start();
    if (auto stalled = await_service(cluster_.nodes(), "before any fault")) return stalled;
    // These come first, while every request has a known outcome. A request that a crash has left
    // without a reply may take effect at any later time, and so it can excuse a wrong reply.
    run_aimed_faults(cluster_, clients_, *workload_, faults_, setup_.seed);
    run_with_faults(cluster_, faults_, setup_.seed);
    if (faults_.contains(FaultKind::partitions)) {
      for (const NodeId node : cluster_.nodes()) {
        if (auto stalled = run_without(node)) return stalled;
      }
    }
    if (auto stalled = await_service(cluster_.nodes(), "after the faults ended")) return stalled;
    if (faults_.contains(FaultKind::partitions) && exercise_.availability == Availability::always) {
      if (auto stalled = stop_in_partition()) return stalled;
    }
    clients_.stop();
    clients_.start_final_requests();
    if (cluster_.run_until([&] { return clients_.idle(); }, patience)) return std::nullopt;
    return Finding{Rule::progress, "the final reads got no answer"};
  }

  // The cut lasts until the service works, so waiting for its end is no solution.
  std::optional<Finding> run_without(NodeId node) {
    const bool always = exercise_.availability == Availability::always;
    cut_off(cluster_, node);
    std::vector<NodeId> serving = cluster_.nodes();
    std::erase_if(serving, [&](NodeId one) { return always ? one != node : one == node; });
    auto stalled = await_service(serving, fmt::format("while n{} was cut off", node.value));
    // The others have moved on: now a node that answers alone gives stale answers.
    if (!always) cluster_.run_for(clients_.timeout());
    cluster_.heal();
    return stalled;
  }

  // No later write repairs what this partition has lost: the nodes must go on resending.
  std::optional<Finding> stop_in_partition() {
    const NodeId node = cluster_.nodes()[setup_.seed % cluster_.nodes().size()];
    cut_off(cluster_, node);
    auto stalled = await_service({node}, fmt::format("while n{} was cut off", node.value));
    clients_.stop();
    cluster_.run_for(last_partition_time);
    cluster_.heal();
    return stalled;
  }

  // Runs until a request of each type has succeeded at one of `nodes`.
  std::optional<Finding> await_service(const std::vector<NodeId>& nodes, const std::string& when) {
    const size_t first = clients_.exchanges().size();
    const Instant end = cluster_.now() + patience;
    for (const Request& request : exercise_.requests) {
      const auto counts = [&](const Exchange& one) {
        return one.is(request.type) && std::count(nodes.begin(), nodes.end(), NodeId(one.node)) > 0;
      };
      while (!cluster_.failure()) {
        const Exchanges since = clients_.exchanges().subspan(first);
        if (std::any_of(since.begin(), since.end(),
                        [&](const Exchange& one) { return counts(one) && one.succeeded(); }))
          break;
        if (cluster_.now() >= end) {
          const auto example = std::find_if(since.begin(), since.end(), counts);
          const std::string why =
              fmt::format("no {} succeeded in {:g} s {}", request.type, patience.seconds(), when);
          if (example == since.end())
            return Finding{Rule::progress, why + "; no client got a reply that let it send one"};
          return Finding{Rule::progress,
                         why + "; the first one got " + reply_text(*example),
                         {example->index}};
        }
        cluster_.run_for(look_interval);
      }
    }
    return std::nullopt;
  }

  bool is_answered(const Exchange& one) const {
    return one.succeeded() ||
           (one.error() && exercise_.request(type_of(one.request)).answers.contains(*one.error()));
  }

  std::optional<Finding> check_availability() const {
    if (exercise_.availability != Availability::always) return std::nullopt;
    for (const Exchange& one : clients_.exchanges()) {
      if (is_answered(one) || one.node_crashed) continue;
      return Finding{
          Rule::availability,
          fmt::format(
              "client {} asked n{} to {} and got {}; every request needs an answer within {:g} s",
              one.client, one.node, type_of(one.request), reply_text(one),
              clients_.timeout().seconds()),
          {one.index}};
    }
    return std::nullopt;
  }

  const Setup& setup_;
  const Exercise& exercise_;
  Faults faults_;
  std::unique_ptr<Workload> workload_;
  Cluster cluster_;
  Clients clients_;
};

}  // namespace

Faults usual_faults(const Exercise& exercise, Protocol protocol) {
  Faults faults = exercise.faults;
  if (protocol == Protocol::maelstrom) {
    for (const FaultKind kind : {FaultKind::duplicates, FaultKind::crashes, FaultKind::clocks})
      faults.erase(kind);
  }
  return faults;
}

Result<void> check_setup(const Setup& setup) {
  const Exercise& exercise = *setup.exercise;
  if (setup.protocol == Protocol::maelstrom && exercise.maelstrom.empty())
    return fail(Fault::invalid,
                fmt::format("Maelstrom has no workload like {} (see coterie exercise list)",
                            exercise.name()));
  const Faults usual = usual_faults(exercise, setup.protocol);
  if (setup.faults &&
      !std::includes(usual.begin(), usual.end(), setup.faults->begin(), setup.faults->end()))
    return fail(Fault::invalid, fmt::format("--faults must choose from the faults of {}: {}",
                                            exercise.name(), fault_names(usual)));
  return {};
}

Result<Attempt> run_attempt(const Setup& setup) {
  COTERIE_CHECK(check_setup(setup));
  return Examination(setup).run();
}

}  // namespace coterie::exercise
