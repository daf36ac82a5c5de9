// See repaired.h.
#include "coterie/course/labs/01-day-one/repaired.h"

#include <algorithm>
#include <map>
#include <string>
#include <variant>

#include "coterie/base/assert.h"
#include "coterie/course/lab_runner/raft_recorder.h"
#include "coterie/course/lab_runner/raft_service.h"
#include "coterie/course/labs/01-day-one/demo.h"
#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/raft_cluster/raft_cluster.h"

namespace coterie::labs {

namespace {

constexpr NodeId first(1), second(2), third(3);

class Repaired {
 public:
  Repaired(double loss, uint64_t seed, bool told) : told_(told), cluster_(options(loss, seed)) {
    lab::make_leader(cluster_, first);
    cluster_.run_for(milliseconds(500));
    began_ = cluster_.now();
  }

  // Writes it to the log, and waits until these nodes have it. Returns how long that took, in ms.
  double write(const std::string& text, std::initializer_list<NodeId> nodes) {
    const Instant asked = cluster_.now();
    while (!have(nodes, text)) {  // who leads may have changed, and the entry be gone
      propose(text);
      wait([&] { return have(nodes, text); }, seconds(5));
    }
    return 1e3 * (cluster_.now() - asked).seconds();
  }
  // Both are proposed at the same moment. True: all nodes end with the same one of them.
  bool agree(const std::string& one, const std::string& other) {
    propose(one), propose(other);
    const auto all = {first, second, third};
    wait([&] { return have(all, one) && have(all, other); }, seconds(5));
    write(one, all), write(other, all);  // if a change of leader has cost one of them its place
    cluster_.run_for(milliseconds(500));
    const auto ends_with_one = [&](NodeId node) {
      const std::string text = cluster_.applied_text(node);
      return text.rfind(one) > text.rfind(other);
    };
    return ends_with_one(first) == ends_with_one(second) &&
           ends_with_one(first) == ends_with_one(third);
  }
  void fail() { cluster_.crash(second), look(); }
  double recover(const std::string& missed, bool no_catch_up) {
    const Instant back = cluster_.now();
    cluster_.restart(second);
    for (const NodeId node : {first, third}) {
      cluster_.block(node, second, no_catch_up);
      cluster_.block(second, node, no_catch_up);
    }
    wait([&] { return has(second, missed); }, no_catch_up ? seconds(2) : seconds(600));
    return 1e3 * (cluster_.now() - back).seconds();
  }
  bool has(NodeId node, const std::string& text) const {
    return cluster_.up(node) && cluster_.applied_text(node).find(text) != std::string::npos;
  }

  // False: it is later than that already.
  bool begin(int step, std::string what) {
    const Instant at = began_ + milliseconds((step - 1) * step_ms);
    const bool in_time = cluster_.now() <= at;
    wait([&] { return cluster_.now() >= at; }, std::max(at - cluster_.now(), Duration{}));
    if (!what.empty()) note(first, std::move(what));
    return in_time;
  }
  void note(NodeId node, std::string text) { story_.note(now(), node, std::move(text)); }
  picture::Run finish() {
    story_.run().omissions.push_back(
        {"heartbeats, and repeated announcements of each node's state"});
    return story_.finish(now());
  }

 private:
  bool have(std::initializer_list<NodeId> nodes, const std::string& text) const {
    return std::all_of(nodes.begin(), nodes.end(), [&](NodeId node) { return has(node, text); });
  }
  void propose(const std::string& text) {
    const auto accepted = [&] {
      if (!cluster_.leader()) return false;
      texts_[cluster_.machine(cluster_.leader()).last_index().next()] = text;
      return cluster_.propose(cluster_.leader(), text);
    };
    const bool in_time = wait(accepted, seconds(600));
    COTERIE_ASSERT(in_time);
  }
  raft::ClusterOptions options(double loss, uint64_t seed) {
    raft::ClusterOptions options = lab::bare_cluster(seed, 3);
    options.delay_min = quickest, options.delay_max = slowest;
    options.loss = loss;
    options.keep_notes = true;  // applied_text()
    options.on_message = [this](const raft::Transmitted& message) { heard(message); };
    return options;
  }
  Instant now() const { return {(cluster_.now() - began_).ns}; }
  bool wait(const std::function<bool()>& holds, Duration limit) {
    return cluster_.run_until(
        [&] {
          look();
          return holds();
        },
        limit);
  }

  void heard(const raft::Transmitted& transmitted) {
    if (!told_ || began_ == Instant{}) return;
    const raft::Message& message = transmitted.message;
    const auto* append = std::get_if<raft::Append>(&message.body);
    const auto* reply = std::get_if<raft::AppendReply>(&message.body);
    const bool entries = append != nullptr && !append->entries.empty();
    // A follower says more than once how far it is; the first word of what is on its disk counts.
    const bool news = reply != nullptr && reply->durable > durable_[message.from_node];
    if (news) durable_[message.from_node] = reply->durable;
    if (!entries && !news) return;
    const std::string text = !entries                      ? "has it"
                             : append->entries.size() == 1 ? texts_[append->previous_index.next()]
                                                           : "all it has missed";
    lab::add_transmitted(story_.run(), transmitted, began_,
                         {entries ? "entry" : "confirmation", text});
  }
  // What each node holds, as it has applied it.
  void look() {
    if (!told_ || began_ == Instant{}) return;
    for (const NodeId node : {first, second, third}) {
      const bool up = cluster_.up(node);
      const auto [last, fresh] = held_.emplace(node, "?");
      const std::string holds = !up                                   ? "down"
                                : !has(node, "max_connections = 100") ? ""
                                : has(node, "1.2.4")                  ? "1.2.4, 200"
                                : has(node, "max_connections = 200")  ? "1.2.3, 200"
                                                                      : "1.2.3, 100";
      if (holds == last->second) continue;
      const std::string before = std::exchange(last->second, holds);
      if (!up) story_.observe({now(), sim::TraceKind::crashed, node, {}, 0, 0, {}, nullptr});
      if (before == "down")
        story_.observe({now(), sim::TraceKind::started, node, {}, 0, 0, {}, nullptr});
      story_.rests(now(), node);
      if (!up || holds.empty()) continue;
      story_.stands(now(), node, picture::Standing::Role::other, holds, colour_of(holds));
    }
  }

  std::map<Index, std::string> texts_;
  std::map<NodeId, std::string> held_;
  std::map<NodeId, Index> durable_;
  picture::RunRecorder story_{3};
  Instant began_;
  bool told_;
  raft::RaftCluster cluster_;
};

}  // namespace

RepairedDemo run_repaired_demo(double loss, uint64_t seed, bool no_catch_up, bool story) {
  Repaired demo(loss, seed, story);
  RepairedDemo found;
  const auto begin = [&](int step, const char* what) {
    if (story) found.in_time &= demo.begin(step, what);
  };
  begin(1, "1 messages");
  found.message_ms = demo.write("Hello!", {second});
  begin(2, "2 broadcast");
  found.broadcast_ms = demo.write("update available", {second, third});
  begin(3, "3 data: version, connections");
  found.data_ms = demo.write("config_version = 1.2.3", {second, third});
  demo.write("max_connections = 100", {second, third});
  begin(4, "4 a node fails");
  demo.fail();
  demo.write("emergency", {third});
  const std::string missed = "max_connections = 200";
  demo.write(missed, {third});
  begin(5, "5 it is back");
  found.back_ms = demo.recover(missed, no_catch_up);
  found.back_up_to_date = demo.has(second, missed);
  if (!story && !no_catch_up)
    found.alike = demo.agree("config_version = 1.3", "config_version = 1.4");
  if (!story) return found;
  demo.write("config_version = 1.2.4", {first, third});
  found.in_time &= demo.begin(6, "");
  found.story = demo.finish();
  return found;
}

}  // namespace coterie::labs
