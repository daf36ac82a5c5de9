// The nodes of an exercise in a sim::MessageSimulator, with their durable state, the two services,
// and one endpoint for all clients. It records the picture. After the first failure of a program
// no program takes another step.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "coterie/base/digest.h"
#include "coterie/course/exercise_runner/attempt.h"
#include "coterie/course/exercise_runner/key_value_service.h"
#include "coterie/course/exercise_runner/node_program.h"
#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::exercise {

class Cluster {
 public:
  // The worst moments for a crash lie next to a store.
  enum class CrashPoint : uint8_t { none, before_store, after_store };

  explicit Cluster(const Setup& setup);  // which outlives it
  // Starts the nodes, and runs until they are ready for clients.
  void start();

  const std::vector<NodeId>& nodes() const { return ids_; }
  bool running(NodeId node) const { return simulator_.running(node); }

  Instant now() const { return simulator_.now(); }
  void after(Duration delay, std::function<void()> action) {
    simulator_.after(delay, std::move(action));
  }
  // False: the time has passed, or a program has failed.
  bool run_until(const std::function<bool()>& condition, Duration at_most);
  void run_for(Duration time) {
    run_until([] { return false; }, time);
  }

  // Clients.
  void send(uint32_t client, NodeId node, const json::object& body);
  std::function<void(uint32_t client, const json::object& body)> on_reply;
  std::function<void(NodeId)> on_crash;

  // Faults.
  // Between nodes, and to clients that resend. The services are always within reach.
  void set_path(const sim::Path& path);
  static sim::Path healthy_path();
  void block(NodeId from, NodeId to);
  void heal();
  void crash(NodeId node);  // nothing if it is down
  // In the next step that stores something: at its last store.
  void crash_at(NodeId node, CrashPoint point) { at(node).crash_point = point; }
  void restart(NodeId node);  // nothing if it runs
  void step_clock(NodeId node, Duration by);

  // With the faults of host/process_group.h.
  const std::optional<Error>& failure() const { return failure_; }
  void fail(Error error);
  // Ends the programs, and fills in the counts and the picture. Once.
  void finish(Attempt& attempt);

 private:
  struct Endpoint {
    using Message = Packet;
    using Input = std::variant<Tick, Received<Packet>, Outgoing<Packet>>;
    struct Effects {
      std::vector<Outgoing<Packet>> messages;
      void clear() { messages.clear(); }
    };

    void step(Input&& input, Now now, Effects& out);
    Instant next_deadline() const;

    Cluster* cluster;
    NodeId id;
  };
  struct Node {
    std::unique_ptr<NodeProgram> program;  // null while it is down
    json::object stored;
    uint64_t starts = 0;
    CrashPoint crash_point = CrashPoint::none;
  };

  Node& at(NodeId node) { return nodes_[node.value - 1]; }
  bool is_node(NodeId id) const { return id.value <= nodes_.size(); }
  void launch(NodeId node);
  void stop(NodeId node);
  void tell(NodeId node, json::object body);
  void await_all(std::string_view type);
  void blame(NodeId node, const Result<void>& result);
  Result<void> step_node(NodeId id, const Packet* packet, Now now, Endpoint::Effects& out);
  void cut_short(NodeId node, std::vector<Output>& outputs);
  void store(NodeId node, const json::object& values);
  Result<NodeId> route(const std::string& name) const;
  void deliver_to_client(const Packet& packet);
  void observe(const sim::TraceEvent& event, const Packet* packet);

  const Setup& setup_;
  Printed printed_;
  std::vector<NodeId> ids_;
  std::vector<Node> nodes_;
  NodeId clients_id_, linearizable_id_, sequential_id_;
  std::vector<std::string> names_;           // of all endpoints
  std::map<std::string, uint32_t> clients_;  // by name; 0 sets the nodes up
  KeyValueService linearizable_, sequential_;
  sim::MessageSimulator<Endpoint> simulator_;
  picture::RunRecorder recorder_;
  std::set<NodeId> lanes_;
  std::set<std::pair<std::string, std::string>> setup_replies_;  // sender and type
  uint64_t messages_ = 0;
  Digest digest_;
  std::optional<Error> failure_;
};

}  // namespace coterie::exercise
