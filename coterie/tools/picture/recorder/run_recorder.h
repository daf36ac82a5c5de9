// A RunRecorder turns the events of a simulated run into what coterie/tools/picture draws: messages and
// their fate, crashes and pauses, blocked links, disk work. It serves every simulated world, since
// all emit the same events (tools/sim/trace.h); what is no event, such as who leads, is passed by
// calls. It changes nothing of the run.
//
//   picture::RunRecorder recorder(3);
//   picture::record(simulator, recorder,
//                   [](const Bully::Message&) { return picture::MessageName{"election"}; });
//   ... simulator.run_for(seconds(1));
//   recorder.stands(simulator.now(), NodeId(3), picture::Standing::Role::leader, "leads");
//   picture::Run run = recorder.finish(simulator.now());
//
// Its memory is bounded: of each kind the newest are kept, and the Run says how many were dropped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/tools/picture/run.h"
#include "coterie/tools/sim/message_simulator.h"
#include "coterie/tools/sim/trace.h"

namespace coterie::picture {

// What a message is called.
struct MessageName {
  std::string kind;       // few of them: "heartbeat"
  std::string text = {};  // short; empty: the kind
  bool routine = false;   // sent all the time
};

struct RecorderOptions {
  // Only what is sent and submitted in this part of the run is kept.
  Instant from{0};
  Instant to = Instant::never();
  size_t messages_max = 400'000;
  size_t disk_max = 400'000;
  size_t changes_max = 100'000;  // of each other kind
};

class RunRecorder {
 public:
  explicit RunRecorder(const RecorderOptions& options = {}) : options_(options) {}
  // With lanes for nodes 1 to `nodes`.
  explicit RunRecorder(size_t nodes);

  // `name`: of what is sent; nullptr: it has none.
  void observe(const sim::TraceEvent& event, const MessageName* name = nullptr);

  // From `at` on the node takes itself for this, until it is said to be something else, or crashes.
  void stands(Instant at, NodeId node, Standing::Role role, std::string text, uint64_t term = 0,
              NodeId leader = {});
  void rests(Instant at, NodeId node);  // it stands as nothing any more
  void committed(Instant at, NodeId node, Index index);
  void clock(const ClockReading& reading);
  void mark(Instant at, NodeId node, Mark::Kind kind, std::string text);
  void note(Instant at, NodeId node, std::string text) {
    mark(at, node, Mark::Kind::note, std::move(text));
  }
  void block(Instant at, NodeId from, NodeId to);  // nothing passes, until unblock()
  void unblock(Instant at, NodeId from, NodeId to);
  void heal(Instant at);  // ends all blocks
  void name(NodeId node, std::string name);
  void add(ClientOperation operation) { run_.operations.push_back(std::move(operation)); }
  void add(Message message);
  // For what has no call of its own: the title, omissions.
  Run& run() { return run_; }

  // The run up to `end`; what is open ends with it. Once.
  Run finish(Instant end);

 private:
  struct Sent {
    Message message;
    uint32_t copies = 1;   // still to come
    bool arrived = false;  // one of them has ended
    std::optional<int64_t> receiver_crashed_ns;
  };
  struct Open {  // of a node
    std::optional<Standing> standing;
    std::optional<Condition> down, paused;
    Index commit;
    std::map<uint64_t, DiskWork> disk;  // submitted, not done
  };

  bool wanted(Instant at) const { return at >= options_.from && at <= options_.to; }
  void send(const sim::TraceEvent& event, const MessageName* name);
  void end(const sim::TraceEvent& event, Message::Fate fate);
  void give_up(Sent&& sent);
  void observe_node(const sim::TraceEvent& event);
  void crash(const sim::TraceEvent& event);
  void submit(const sim::TraceEvent& event);
  void finish_disk_work(const sim::TraceEvent& event);
  void close(std::optional<Condition>& condition, Instant at);
  template <class T>
  void keep(std::vector<T>& kept, T&& value, size_t most, uint64_t& dropped);

  RecorderOptions options_;
  Run run_;
  std::map<uint64_t, Sent> sent_;  // by number; not all copies have ended
  std::map<NodeId, Open> nodes_;
  std::map<std::pair<NodeId, NodeId>, Instant> blocked_;
  uint64_t messages_dropped_ = 0;
  uint64_t disk_dropped_ = 0;
  uint64_t changes_dropped_ = 0;
};

// Has the recorder observe the simulator; `name` names a message. Both outlive its next event.
template <class Machine, class Naming>
void record(sim::MessageSimulator<Machine>& simulator, RunRecorder& recorder, Naming name) {
  simulator.on_event([&recorder, name](const sim::TraceEvent& event, const auto* message) {
    if (message == nullptr) return recorder.observe(event);
    const MessageName named = name(*message);
    recorder.observe(event, &named);
  });
}

}  // namespace coterie::picture
