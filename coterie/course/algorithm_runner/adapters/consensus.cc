// Adapters for the replicated logs. Multi-Paxos records every promise and accepted value, while
// Viewstamped Replication records only its view.
#include "coterie/course/algorithm_runner/adapters/adapter.h"
#include "coterie/course/algorithm_runner/adapters/catalogue.h"
#include "coterie/course/algorithms/paxos/multi_paxos.h"
#include "coterie/course/algorithms/viewstamped/replica.h"

namespace coterie::algorithm_runner {

namespace {

constexpr size_t log_entries_max = 10'000;  // a whole log of the longest commands fits into a frame

std::string refusal(const std::string& value, bool leads) {
  return fmt::format("refused {}: {}", value,
                     leads ? "the log is full, or too much is uncommitted" : "not the leader");
}

class PaxosNode final : public Adapter<paxos::MultiPaxos> {
 public:
  using Adapter::Adapter;

  static Started make(const Start& start) {
    paxos::AcceptorLog stored;
    for (size_t i = 0; i < start.records.size(); ++i) {
      COTERIE_TRY(write, read_record<paxos::AcceptorLog>(start, i));
      stored.apply(write);
    }
    const paxos::MultiPaxosOptions options{.self = start.self,
                                           .nodes = start.nodes,
                                           .seed = start.seed,
                                           .heartbeat_interval = milliseconds(100),
                                           .timeout = seconds(1),
                                           .log_max = log_entries_max};
    return std::make_unique<PaxosNode>(paxos::MultiPaxos(options, std::move(stored), start.now));
  }

  bool command(std::string_view verb, const std::string& value, Now now, Output& out) override {
    if (verb == "propose" && !value.empty()) {
      step(paxos::Propose{value}, now, out);
    } else if (verb == "elect") {
      step(paxos::StandForElection{}, now, out);
    } else {
      return false;
    }
    return true;
  }

 private:
  bool leads() const { return machine().role() == paxos::MultiPaxos::Role::leader; }

  bool well_formed(const Message& message) const override {
    const Index last(log_entries_max);
    return message.kind <= Message::Kind::chosen && message.index <= last &&
           message.commit <= last &&
           (message.proposals.empty() || message.proposals.rbegin()->first <= last);
  }

  void report(const Effects& effects, Output& out) override {
    for (const paxos::AcceptorLog& write : effects.writes) out.records.push_back(to_wire(write));
    for (const auto& [index, value] : effects.committed)
      out.events.push_back(fmt::format("committed {}: {}", index, value.empty() ? "no-op" : value));
    for (const std::string& value : effects.refused) out.events.push_back(refusal(value, leads()));
  }

  std::string status() const override {
    const paxos::Ballot ballot = machine().ballot();
    if (ballot == paxos::Ballot()) return {};
    return fmt::format("{} ballot {}.{}", leads() ? "leads with" : "promised", ballot.round,
                       ballot.proposer);
  }
};

class ViewstampedNode final : public Adapter<viewstamped::Replica> {
 public:
  ViewstampedNode(viewstamped::Replica replica, uint64_t client)
      : Adapter(std::move(replica)), client_(client) {}

  static Started make(const Start& start) {
    COTERIE_TRY(view, last_number(start));
    std::optional<viewstamped::Restart> restart;
    if (!start.records.empty()) restart = {.nonce = start.seed, .view = view};
    const viewstamped::Options options{.self = start.self,
                                       .replicas = start.nodes,
                                       .heartbeat_interval = milliseconds(100),
                                       .timeout = seconds(1),
                                       .log_max = log_entries_max};
    return std::make_unique<ViewstampedNode>(viewstamped::Replica(options, restart, start.now),
                                             start.seed);
  }

  // The record tells the next process that it must recover, even if the view never changes.
  void begin(Output& out) override {
    out.records.push_back(to_wire(machine().view()));
    Adapter::begin(out);
  }

  bool command(std::string_view verb, const std::string& value, Now now, Output& out) override {
    if (verb != "propose" || value.empty()) return false;
    step(viewstamped::Request{client_, ++requests_, value}, now, out);
    return true;
  }

 private:
  bool well_formed(const Message& message) const override {
    if (message.kind > Message::Kind::new_state || message.last.value > log_entries_max)
      return false;
    return message.kind == Message::Kind::do_view_change
               ? message.entries.size() == message.last.value
               : message.entries.size() <= message.last.value;
  }

  void report(const Effects& effects, Output& out) override {
    if (effects.store_view) out.records.push_back(to_wire(*effects.store_view));
    for (const auto& [index, request] : effects.committed)
      out.events.push_back(fmt::format("committed {}: {}", index, request.operation));
    for (const viewstamped::Request& request : effects.refused)
      out.events.push_back(refusal(request.operation, machine().leads()));
  }

  std::string status() const override {
    using Status = viewstamped::Replica::Status;
    const uint64_t view = machine().view();
    if (machine().status() == Status::recovering) return "recovers its log from the others";
    if (machine().status() == Status::view_change) return fmt::format("changes to view {}", view);
    if (machine().leads()) return fmt::format("leads in view {}", view);
    return fmt::format("follows node {} in view {}", machine().primary(), view);
  }

  uint64_t client_;
  uint64_t requests_ = 0;
};

}  // namespace

std::vector<Algorithm> consensus_algorithms() {
  return {{.name = "paxos",
           .summary = "Multi-Paxos: a replicated log on disk",
           .commands = "propose VALUE, elect",
           .start = PaxosNode::make},
          {.name = "viewstamped",
           .summary = "Viewstamped Replication: a replicated log in memory",
           .commands = "propose VALUE",
           .nodes_min = 3,
           .start = ViewstampedNode::make}};
}

}  // namespace coterie::algorithm_runner
