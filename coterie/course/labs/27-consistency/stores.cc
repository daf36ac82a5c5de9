// See stores.h.
#include "coterie/course/labs/27-consistency/stores.h"

#include <map>
#include <utility>

#include "coterie/course/algorithms/causal/replica.h"
#include "coterie/course/algorithms/replicate/replica.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::models {

namespace {

using checker::Outcome;

constexpr Duration minute = seconds(60);

sim::Delay delay_of(const StoreOptions& options) {
  return sim::Delay::uniform({}, options.delay * 2);
}
// Longer than any round trip.
Duration patience_of(const StoreOptions& options) { return options.delay * 5 + milliseconds(1); }

class RaftStore final : public Store {
 public:
  explicit RaftStore(const StoreOptions& options)
      : local_reads_(options.design == Design::raft_local), nodes_(nodes_options(options)) {}

  void ask(uint32_t, NodeId replica, const checker::Call& call, Heard heard) override {
    if (call.name == "get")
      return nodes_.ask(replica, {"GET", call.key}, std::move(heard), local_reads_);
    nodes_.ask(replica, {"SET", call.key, call.args[0]}, std::move(heard));
  }
  bool shows(NodeId replica, const std::string& key) override {
    return !nodes_.held(replica, key).empty();
  }
  void settle() override {
    run_until([this] { return nodes_.alike(); });
  }

  void cut_off(NodeId replica) override { nodes_.world().partition({replica}); }
  void heal() override { nodes_.world().heal(); }

  Instant now() const override { return nodes_.now(); }
  void after(Duration delay, std::function<void()> action) override {
    nodes_.world().after(delay, std::move(action));
  }
  void run_until(const std::function<bool()>& condition) override {
    nodes_.world().run_until(condition, minute);
  }
  picture::Run finish(std::vector<picture::ClientOperation> operations,
                      picture::Verdict verdict) override {
    return nodes_.finish(std::move(operations), std::move(verdict));
  }

 private:
  static lab::NodesOptions nodes_options(const StoreOptions& options) {
    lab::NodesOptions nodes{.seed = options.seed, .count = replicas, .watched = options.watched};
    nodes.link.delay = delay_of(options);
    return nodes;
  }

  bool local_reads_;
  lab::Nodes nodes_;
};

// What the stores on a message simulator share.
template <class Machine>
class MachineStore : public Store {
 public:
  explicit MachineStore(const StoreOptions& options)
      : options_(options),
        simulator_({.seed = options.seed, .path = {delay_of(options), options.loss}}) {}

  void settle() override { simulator_.run_for(patience_of(options_) * 100); }
  void cut_off(NodeId replica) override { simulator_.partition({replica}); }
  void heal() override { simulator_.heal(); }

  Instant now() const override { return simulator_.now(); }
  void after(Duration delay, std::function<void()> action) override {
    simulator_.after(delay, std::move(action));
  }
  void run_until(const std::function<bool()>& condition) override {
    simulator_.run_until(condition, minute);
  }
  picture::Run finish(std::vector<picture::ClientOperation> operations,
                      picture::Verdict verdict) override {
    picture::Run run = recorder_.finish(now());
    run.operations = std::move(operations);
    run.verdict = std::move(verdict);
    std::erase_if(run.messages, [](const picture::Message& one) { return one.routine; });
    run.omissions.push_back({"messages that carry no write"});
    return run;
  }

 protected:
  uint64_t expect(Heard heard) {
    waiting_[++requests_] = std::move(heard);
    return requests_;
  }
  // The client hears it when the replica's step is over; a nanosecond later, so that its next
  // operation does not share an instant with this one.
  void deliver(uint64_t request, const lab::Reply& reply) {
    after(nanoseconds(1),
          [heard = std::move(waiting_.extract(request).mapped()), reply] { heard(reply); });
  }
  template <class Table>
  void draw_keys(NodeId replica, const Table& table) {
    if (!options_.watched || table.empty()) return;
    const std::string text = table.size() == 1 ? "shows the " + table.begin()->first : "shows both";
    recorder_.stands(now(), replica, picture::Standing::Role::other, text, table.size());
  }

  StoreOptions options_;
  sim::MessageSimulator<Machine> simulator_;
  picture::RunRecorder recorder_{replicas};

 private:
  std::map<uint64_t, Heard> waiting_;
  uint64_t requests_ = 0;
};

// The causal replica, or its mistaken version, which ignores what a write depends on.
struct CausalNode {
  using Message = causal::Message;
  using Input = causal::Replica::Input;
  using Effects = causal::Replica::Effects;

  void step(Input&& input, Now now, Effects& out) {
    if (auto* received = std::get_if<Received<Message>>(&input); received && drops_dependencies) {
      for (causal::Update& update : received->message.updates) update.dependencies = {};
    }
    replica.step(std::move(input), now, out);
  }
  Instant next_deadline() const { return replica.next_deadline(); }

  causal::Replica replica;
  bool drops_dependencies = false;
};

class CausalStore final : public MachineStore<CausalNode> {
 public:
  explicit CausalStore(const StoreOptions& options) : MachineStore(options) {
    lab::add_nodes(simulator_, replicas, [this](NodeId self, Now now) {
      return CausalNode{
          causal::Replica({self, lab::node_ids(replicas), patience_of(options_)}, now),
          options_.drops_dependencies};
    });
    simulator_.on_effects([this](NodeId node, const CausalNode::Effects& effects) {
      const causal::Replica& replica = simulator_.machine(node).replica;
      draw_keys(node, replica.stored().newest);
      if (options_.watched && replica.held_back() > 0)
        recorder_.stands(now(), node, picture::Standing::Role::other, "holds it back");
      for (const causal::Answer& answer : effects.answers) {
        sessions_[clients_.extract(answer.number).mapped()] = answer.session;
        deliver(answer.number,
                {answer.outcome == causal::Outcome::done ? Outcome::ok : Outcome::failed,
                 answer.value.value_or("")});
      }
    });
    if (!options.watched) return;
    picture::record(simulator_, recorder_, [](const causal::Message& message) {
      const bool routine = message.updates.empty();
      return picture::MessageName{routine ? "status" : message.updates[0].key, "", routine};
    });
  }

  void ask(uint32_t client, NodeId replica, const checker::Call& call, Heard heard) override {
    causal::Request request{expect(std::move(heard)), call.key};
    if (call.name == "set") request.value = call.args[0];
    if (!options_.drops_sessions) request.session = sessions_[client];
    clients_[request.number] = client;
    simulator_.input(replica, std::move(request));
  }
  bool shows(NodeId replica, const std::string& key) override {
    return simulator_.machine(replica).replica.stored().newest.contains(key);
  }

 private:
  std::map<uint32_t, causal::Session> sessions_;
  std::map<uint64_t, uint32_t> clients_;  // by request
};

class LeaderlessStore final : public MachineStore<replicate::Replica> {
 public:
  explicit LeaderlessStore(const StoreOptions& options) : MachineStore(options) {
    lab::add_nodes(simulator_, replicas, [this](NodeId self, Now now) {
      return replicate::Replica(replica_options(self), now);
    });
    simulator_.on_effects([this](NodeId node, const replicate::Replica::Effects& effects) {
      draw_keys(node, simulator_.machine(node).store().records());
      for (const replicate::Answer& answer : effects.answers) {
        const Outcome outcome = answer.outcome == replicate::Outcome::done     ? Outcome::ok
                                : answer.outcome == replicate::Outcome::failed ? Outcome::failed
                                                                               : Outcome::unknown;
        deliver(answer.request, {outcome, answer.values.empty() ? "" : answer.values.front()});
      }
    });
    if (!options.watched) return;
    picture::record(simulator_, recorder_, [](const replicate::Message& message) {
      const auto* write = std::get_if<replicate::Write>(&message);
      return picture::MessageName{write == nullptr ? "other" : write->key, "", write == nullptr};
    });
  }

  void ask(uint32_t, NodeId replica, const checker::Call& call, Heard heard) override {
    const uint64_t request = expect(std::move(heard));
    if (call.name == "get") return simulator_.input(replica, replicate::Get{request, call.key});
    simulator_.input(replica, replicate::Put{request, call.key, call.args[0]});
  }
  bool shows(NodeId replica, const std::string& key) override {
    return simulator_.machine(replica).store().digest(key) != 0;
  }

 private:
  // Hints alone repair what was lost: read repair would give each write a second way to travel.
  replicate::Options replica_options(NodeId self) const {
    const size_t quorum = options_.design == Design::quorums ? 2 : 1;
    replicate::Options replica{.self = self,
                               .nodes = lab::node_ids(replicas),
                               .quorums = {replicas, quorum, quorum},
                               .conflicts = replicate::Conflicts::last_writer_wins,
                               .read_repair = false,
                               .patience = patience_of(options_),
                               .timeout = patience_of(options_) * 2,
                               .retry_every = patience_of(options_),
                               .seed = options_.seed};
    if (options_.never_repairs) replica.hints_most = 0;
    return replica;
  }
};

}  // namespace

std::unique_ptr<Store> make_store(const StoreOptions& options) {
  if (options.design == Design::raft || options.design == Design::raft_local)
    return std::make_unique<RaftStore>(options);
  if (options.design == Design::causal) return std::make_unique<CausalStore>(options);
  return std::make_unique<LeaderlessStore>(options);
}

}  // namespace coterie::labs::models
