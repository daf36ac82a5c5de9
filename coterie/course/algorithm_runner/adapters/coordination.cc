// Adapters for the bully election and for mutual exclusion.
#include "coterie/course/algorithm_runner/adapters/adapter.h"
#include "coterie/course/algorithm_runner/adapters/catalogue.h"
#include "coterie/course/algorithms/elect/bully.h"
#include "coterie/course/algorithms/exclusion/mutex.h"
#include "coterie/course/algorithms/exclusion/request_sets.h"

namespace coterie::algorithm_runner {

namespace {

class BullyNode final : public Adapter<elect::Bully> {
 public:
  BullyNode(const elect::BullyOptions& options, Now now)
      : Adapter(elect::Bully(options, now)), stored_epoch_(options.epoch) {}

  static Started make(const Start& start) {
    COTERIE_TRY(epoch, last_number(start));
    const elect::BullyOptions options{.self = start.self,
                                      .nodes = start.all_nodes(),
                                      .delay_max = milliseconds(300),
                                      .epoch = epoch};
    return std::make_unique<BullyNode>(options, start.now);
  }

  bool command(std::string_view verb, const std::string&, Now now, Output& out) override {
    if (verb != "elect") return false;
    step(elect::StandForElection{}, now, out);
    return true;
  }

 private:
  bool well_formed(const Message& message) const override {
    return message.kind <= Message::Kind::question;
  }

  void report(const Effects& effects, Output& out) override {
    for (const elect::Reign& reign : effects.reigns) {
      if (reign.epoch <= stored_epoch_) continue;
      stored_epoch_ = reign.epoch;
      out.records.push_back(to_wire(stored_epoch_));
    }
  }

  std::string status() const override {
    const elect::Reign& reign = machine().reign();
    if (machine().leads()) return fmt::format("leads in epoch {}", reign.epoch);
    if (machine().in_election() || !reign.leader) return "holds an election";
    return fmt::format("follows node {} in epoch {}", reign.leader, reign.epoch);
  }

  uint64_t stored_epoch_;
};

class MutexNode final : public Adapter<exclusion::Mutex> {
 public:
  using Adapter::Adapter;

  template <exclusion::Algorithm rules>
  static Started make(const Start& start) {
    if (!start.records.empty()) {
      return fail(Fault::refused,
                  "this algorithm has no recovery: a node that returned could vote twice or make a "
                  "second token. Start a new group");
    }
    static_assert(nodes_max <= exclusion::request_sets_max);
    exclusion::MutexOptions options{rules, start.self, start.all_nodes()};
    if (rules == exclusion::Algorithm::maekawa)
      options.nodes = exclusion::request_sets(start.nodes)[start.self.value - 1];
    return std::make_unique<MutexNode>(exclusion::Mutex(options, start.now));
  }

  void begin(Output& out) override {
    out.records.push_back(to_wire(true));  // this node has run
    Adapter::begin(out);
  }

  bool command(std::string_view verb, const std::string&, Now now, Output& out) override {
    if (verb == "acquire") {
      step(exclusion::Acquire{}, now, out);
    } else if (verb == "release") {
      step(exclusion::Release{}, now, out);
    } else {
      return false;
    }
    return true;
  }

 private:
  bool well_formed(const Message& message) const override {
    return message.kind <= Message::Kind::token && message.time < UINT64_MAX / 2;
  }

  std::string status() const override {
    if (machine().inside()) return "holds the lock";
    return machine().waiting() ? "waits for the lock" : "is idle";
  }
};

template <exclusion::Algorithm rules>
Algorithm mutex_algorithm(std::string_view name, std::string_view summary, size_t nodes) {
  return {.name = name,
          .summary = summary,
          .commands = "acquire, release",
          .nodes_default = nodes,
          .start = MutexNode::make<rules>,
          .never_resends = true,
          // A token that nobody wants would keep a core busy.
          .delay = milliseconds(rules == exclusion::Algorithm::token_ring ? 50 : 0)};
}

}  // namespace

std::vector<Algorithm> coordination_algorithms() {
  using Rules = exclusion::Algorithm;
  return {
      {.name = "bully",
       .summary = "the bully election: the highest running node leads",
       .commands = "elect",
       .nodes_default = 5,
       .start = BullyNode::make},
      mutex_algorithm<Rules::lamport>("lamport", "mutual exclusion by a replicated queue", 3),
      mutex_algorithm<Rules::ricart_agrawala>("ricart-agrawala",
                                              "mutual exclusion by deferred replies", 3),
      mutex_algorithm<Rules::maekawa>("maekawa", "mutual exclusion by the votes of a quorum", 7),
      mutex_algorithm<Rules::token_ring>("token-ring", "mutual exclusion by passing a token", 3)};
}

}  // namespace coterie::algorithm_runner
