// Replicas, liars and clients of PBFT in one sim::MessageSimulator, for tests and labs. All that
// correct replicas execute and clients accept is checked against the guarantees of replica.h.
//
// The service is an account that holds 100 at first. An operation is an amount to add, such as "-80";
// its result is the new balance, or "refused" if that would be below 0.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "coterie/course/algorithms/pbft/client.h"
#include "coterie/course/algorithms/pbft/cluster/liar.h"
#include "coterie/course/algorithms/pbft/replica.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::pbft {

// The simulator has one type of machine for all nodes.
struct Participant {
  using Message = Envelope;
  using Input = std::variant<Tick, Received<Envelope>, Invoke>;
  struct Effects {
    std::vector<Outgoing<Envelope>> messages;
    Replica::Effects replica;
    Client::Effects client;
    void clear() { messages.clear(), replica.clear(), client.clear(); }
  };

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const;

  std::variant<Replica, Client, Liar> role;
};

struct ClusterOptions {
  sim::MessageSimulatorOptions network = {};
  Options replica = {};
  LiarOptions liar = {};
  Duration client_timeout = milliseconds(100);
  std::optional<size_t> replies_needed = {};  // by a client; none: f + 1
};

struct Violations {
  uint64_t disagreements = 0;  // a correct replica executed something else than another
  uint64_t forgeries = 0;      // it executed what no client asked for, or a request twice
  uint64_t wrong_results = 0;  // a client accepted what no correct replica had computed

  bool any() const { return disagreements + forgeries + wrong_results > 0; }
};

class Cluster {
 public:
  struct Answer {
    NodeId client;
    std::string result;
    Duration took;
  };

  explicit Cluster(ClusterOptions options);

  // The client, counted from 0, sends it once its earlier operations are answered.
  void submit(size_t client, std::string operation);
  bool run_until_answered(Duration at_most);

  sim::MessageSimulator<Participant>& simulator() { return simulator_; }
  const Replica* correct_replica(NodeId node) const;  // nullptr: a liar, a client, or down
  const std::vector<Answer>& answers() const { return answers_; }
  size_t unanswered() const { return submitted_ - answers_.size(); }
  const Violations& violations() const { return violations_; }
  uint64_t view() const { return view_; }  // the highest that a correct replica was active in

 private:
  struct Session {
    std::vector<std::string> operations;  // by timestamp - 1
    size_t answered = 0;
    Instant invoked_at;
    std::map<uint64_t, uint64_t> sequences;              // by timestamp
    std::set<std::pair<uint64_t, std::string>> results;  // with their timestamps
  };

  Participant make(NodeId node, Now now) const;
  void invoke_next(NodeId client);
  void check(const Executed& executed);
  void check(const Reply& accepted);

  ClusterOptions options_;
  sim::MessageSimulator<Participant> simulator_;
  std::map<NodeId, Session> sessions_;
  std::map<uint64_t, Executed> history_;  // by sequence number: the first execution
  std::vector<Answer> answers_;
  size_t submitted_ = 0;
  Violations violations_;
  uint64_t view_ = 0;
};

}  // namespace coterie::pbft

extern template class coterie::sim::MessageSimulator<coterie::pbft::Participant>;
