// A SimClient is a connection to the cluster on virtual time, as a client library holds it: it
// connects to a node, sends commands, and says what came of each. Several clients may share one:
// what they ask then goes out as a pipeline, each command without waiting for the answers of those
// before it. When the connection ends, what is under way on it is unanswered, and the next command
// goes to another node.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/base/time.h"
#include "coterie/server/resp/value.h"
#include "coterie/tools/sim/simulation.h"
#include "coterie/tools/trial/cluster/promises.h"
#include "coterie/tools/trial/cluster/served_node.h"
#include "coterie/tools/workload/script.h"

namespace coterie::trial {

std::string encode_request(const std::vector<std::string>& words);  // in RESP

// Is told what passes over one connection, in order.
class Wiretap {
 public:
  virtual ~Wiretap() = default;
  virtual void sent(const std::vector<std::string>& /*words*/) {}
  // Bytes that the node sent when it had applied the log so far. What they hold follows.
  virtual void arrived(Index /*applied*/) {}
  virtual void pushed(const resp::Value& value) = 0;
  virtual void answered(const resp::Value& /*value*/) {}
};

class SimClient {
 public:
  using Done = std::function<void(workload::Answer)>;

  // `promises`, if there, sees what is asked and answered, and outlives this.
  SimClient(sim::Simulation& simulation, uint32_t number, std::vector<NodeId> nodes, uint64_t seed,
            Promises* promises = nullptr);

  // `make` is called for each connection from now on.
  void tap(std::function<std::unique_ptr<Wiretap>(NodeId)> make) { make_tap_ = std::move(make); }
  // Sends a command. `done` is called once, at a later virtual time.
  void command(
      const workload::Step& step, Done done = [](const workload::Answer&) {});
  // What comes now is conversation `number`, which draws from a stream of its own, and begins at
  // that node unless it is 0, or not among those it knows. Nothing, while others have commands
  // under way.
  void begin(uint64_t number, NodeId node);
  bool busy() const { return !under_way_.empty(); }
  NodeId at() const { return at_; }        // where the next command will go
  NodeId asked() const { return asked_; }  // where the last one went
  // From now on it knows these nodes only, and leaves any other at once.
  void move_to(const std::vector<NodeId>& nodes);
  void leave() { lost(); }  // closes the connection

 private:
  struct Command {
    uint64_t number = 0;
    std::vector<std::string> words;
    Done done;
    bool sent = false;
    Promises::Asked asked;  // when it was sent
  };

  void connect();
  void connected(uint64_t connection);
  void send(Command& command);
  void send_piece(std::string bytes);
  void look();
  bool same_incarnation() const;
  void received(uint64_t connection, std::string_view bytes, bool closed, Index applied);
  void answer(resp::Value value, Index applied);
  void lost();
  void hang_up();
  ServedNode* served() const;

  sim::Simulation& simulation_;
  Promises* promises_;
  uint32_t number_;
  std::vector<NodeId> nodes_;
  uint64_t seed_;
  Random random_;
  NodeId at_, asked_;
  uint64_t connection_ = 0;  // counts connections; 0: none yet
  ServedNode::ConnectionNumber node_number_ = 0;
  bool connected_ = false;
  bool looking_ = false;
  uint64_t incarnation_ = 0;  // of the node's process that we are connected to, or want to be
  uint64_t commands_ = 0;     // counts them, for their time-outs
  Instant sent_until_;        // the last piece arrives then: none may overtake it
  std::deque<Command> under_way_;
  resp::ReplyParser parser_;
  std::vector<resp::Value> pushed_;
  std::function<std::unique_ptr<Wiretap>(NodeId)> make_tap_;
  std::unique_ptr<Wiretap> tap_;
};

}  // namespace coterie::trial
