// See demo.h.
#include "coterie/course/labs/01-day-one/demo.h"

#include <fmt/format.h>

#include "coterie/course/algorithms/link/reliable_link.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/course/labs/01-day-one/course_node.h"
#include "coterie/tools/picture/recorder/run_recorder.h"

namespace coterie::labs {

namespace {

constexpr NodeId first(1), second(2), third(3);

sim::MessageSimulatorOptions network(double loss, uint64_t seed, Duration longest = slowest) {
  return {.seed = seed, .path = {.delay = sim::Delay::uniform(quickest, longest), .loss = loss}};
}

picture::MessageName words_of(const CourseText& message) {
  if (message.key.empty()) return {"message", message.value};
  return {"data", message.key + " = " + message.value};
}

class Demo {
 public:
  using Kind = sim::TraceEvent::Kind;

  Demo(double loss, uint64_t seed, bool told, Duration longest)
      : simulator_(network(loss, seed, longest)) {
    if (told) picture::record(simulator_, story_, words_of);
    lab::add_nodes(simulator_, 3, [this](NodeId node, Now) {
      return CourseNode(node, 3, node == second ? kept_ : CourseNode::Data());
    });
  }
  sim::MessageSimulator<CourseNode>& simulator() { return simulator_; }
  void begin(int step, std::string what) {
    simulator_.run_to(Instant{milliseconds((step - 1) * step_ms).ns});
    story_.note(simulator_.now(), first, std::move(what));
  }
  void wait() { simulator_.run_for(milliseconds(100)); }
  uint64_t delivered() const { return simulator_.count(Kind::delivered); }
  // As replicate_data() does: from outside, into all that are up.
  void put_all(const std::string& key, const std::string& value) {
    for (const NodeId node : {first, second, third})
      if (simulator_.running(node)) simulator_.input(node, Put{key, value});
    for (const NodeId node : {first, second, third}) tell_data(node);
  }
  void fail() {
    kept_ = simulator_.machine(second).data();  // the course's nodes lose nothing when they fail
    simulator_.crash(second);
    story_.rests(simulator_.now(), second);
  }
  void recover() {
    simulator_.restart(second);
    tell_data(second);
  }
  void note(NodeId node, std::string text) { story_.note(simulator_.now(), node, std::move(text)); }
  picture::Run finish() { return story_.finish(simulator_.now()); }

 private:
  void tell_data(NodeId node) {
    if (!simulator_.running(node)) return;
    std::string text;
    for (const auto& [key, value] : simulator_.machine(node).data())
      text += (text.empty() ? "" : ", ") + value;
    story_.stands(simulator_.now(), node, picture::Standing::Role::other, text, colour_of(text));
  }

  sim::MessageSimulator<CourseNode> simulator_;
  picture::RunRecorder story_{3};
  CourseNode::Data kept_;
};

}  // namespace

uint64_t colour_of(std::string_view data) {
  return data == "1.2.3, 100" ? 1 : data == "1.2.3, 200" ? 2 : data == "1.2.4, 200" ? 3 : 4;
}

CourseDemo run_course_demo(double loss, uint64_t seed, bool story, Duration longest) {
  Demo demo(loss, seed, story, longest);
  CourseDemo found;
  demo.begin(1, "1 messages");
  demo.simulator().input(first, Tell{second, "Hello!"});
  while (demo.delivered() == 0 && demo.simulator().step()) {
  }
  found.delay_ms = demo.delivered() == 0 ? 0 : demo.simulator().now().ms_floor() + 0.0;
  demo.simulator().run_to(Instant{milliseconds(100).ns});
  demo.simulator().input(second, Tell{third, "Forwarding"});
  demo.wait();

  demo.begin(2, "2 broadcast");
  const uint64_t before = demo.delivered();
  demo.simulator().input(first, Broadcast{"update available"});
  demo.wait();
  found.reached = demo.delivered() - before;

  demo.begin(3, "3 data, past the network");
  demo.put_all("config_version", "1.2.3");
  demo.put_all("max_connections", "100");

  demo.begin(4, "4 a node fails");
  demo.fail();
  demo.simulator().input(first, Broadcast{"emergency"});
  demo.wait();
  found.arrived = demo.delivered();
  found.reached_few = found.arrived - before - found.reached;
  demo.put_all("max_connections", "200");

  demo.begin(5, "5 it is back");
  demo.recover();
  demo.wait();
  found.back_up_to_date =
      demo.simulator().machine(second).data() == demo.simulator().machine(first).data();
  if (!story) return found;
  demo.put_all("config_version", "1.2.4");
  if (!found.back_up_to_date) demo.note(second, "100, not 200");
  demo.simulator().run_to(Instant{milliseconds(5 * step_ms).ns});
  found.story = demo.finish();
  return found;
}

bool copies_differ(double loss, uint64_t seed, int writers) {
  sim::MessageSimulator<CourseNode> simulator(network(loss, seed));
  lab::add_nodes(simulator, 3, [](NodeId node, Now) { return CourseNode(node, 3, {}); });
  simulator.input(first, Replicate{"config_version", "1.2.3"});
  if (writers > 1) simulator.input(second, Replicate{"config_version", "1.2.4"});
  simulator.run_for(milliseconds(100));
  const auto& data = simulator.machine(first).data();
  return data != simulator.machine(second).data() || data != simulator.machine(third).data();
}

uint64_t broadcast_confirmed(double loss, uint64_t seed, bool once) {
  uint64_t reached = 0;
  for (const uint64_t target : {1, 2}) {
    sim::MessageSimulator<link::ReliableLink> simulator(network(loss, mix_seed(seed, target)));
    bool arrived = false;
    simulator.on_effects([&](NodeId, const link::ReliableLink::Effects& effects) {
      arrived |= !effects.delivered.empty();
    });
    for (const NodeId end : {first, second}) {
      link::Options options;
      options.peer = end == first ? second : first;
      options.timeout_first = milliseconds(150);
      simulator.add(end, [options](NodeId, Now) { return link::ReliableLink(options); });
    }
    simulator.input(first, link::Send{Payload::copy_of("System update available")});
    const bool in_time =
        simulator.run_until([&] { return arrived; }, once ? milliseconds(100) : seconds(600));
    reached += in_time ? 1 : 0;
  }
  return reached;
}

}  // namespace coterie::labs
