// See leaders.h.
#include "coterie/course/labs/08-lost-update/leaders.h"

#include <optional>
#include <string>
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/course/lab_runner/nodes.h"
#include "coterie/tools/trial/cluster/stall.h"

namespace coterie::labs::lost {

namespace {

using Words = std::vector<std::string>;

constexpr NodeId first{1}, other{2}, third{3};

uint64_t leader_of(lab::Nodes& nodes) {
  for (const NodeId node : nodes.world().nodes()) {
    const raft::Raft* raft = trial::raft_of(nodes.world(), node);
    if (raft != nullptr && raft->committed_in_term()) return node.value;
  }
  return 0;
}

Index last_index(lab::Nodes& nodes, NodeId node) {
  return trial::raft_of(nodes.world(), node)->last_index();
}

class Asking {
 public:
  Asking(bool numbered, uint64_t seed, bool story)
      : nodes_({.seed = seed, .leader = first, .patience = seconds(10), .watched = story}),
        words_(numbered ? Words{"ONCE", "web-7", "1234", "INCR", "views"}
                        : Words{"INCR", "views"}) {}

  lab::Nodes& nodes() { return nodes_; }
  void ask(NodeId node) { ask(node, words_); }
  void ask(NodeId node, const Words& words) {
    heard_.reset();
    asked_ = nodes_.now();
    nodes_.ask(node, words, [this](const lab::Reply& reply) { heard_ = reply; });
  }
  bool heard() const { return heard_.has_value(); }
  const lab::Reply& wait() {
    nodes_.world().run_until([this] { return heard(); }, seconds(20));
    COTERIE_ASSERT(heard_);
    return *heard_;
  }
  // The last question and its answer, as a line in the picture.
  void tell(NodeId node) {
    checker::Operation operation;
    operation.client = 7;
    operation.calls = {{words_.front(), "", {words_.begin() + 1, words_.end()}}};
    operation.called_ns = asked_.ns, operation.returned_ns = nodes_.now().ns;
    operation.outcome = heard_->outcome;
    operation.result = checker::Value::of(heard_->text);
    told_.push_back({std::move(operation), static_cast<uint32_t>(node.value)});
  }
  picture::Run finish() { return nodes_.finish(std::move(told_)); }

 private:
  lab::Nodes nodes_;
  Words words_;
  Instant asked_;
  std::optional<lab::Reply> heard_;
  std::vector<picture::ClientOperation> told_;
};

}  // namespace

AskedTwice ask_two_leaders(bool numbered, uint64_t seed, bool story) {
  Asking asking(numbered, seed, story);
  lab::Nodes& nodes = asking.nodes();
  asking.ask(first, {"SET", "views", "0"});
  asking.wait();
  nodes.world().run_for(milliseconds(200));
  const Instant began = nodes.now();
  AskedTwice told;
  told.old_leader = leader_of(nodes);
  // Another node has it in its log, so it will stand; the leader does not know, and crashes.
  const Index before = last_index(nodes, first);
  asking.ask(first);
  const bool written = nodes.world().run_until(
      [&] { return last_index(nodes, other) > before || last_index(nodes, third) > before; },
      seconds(10));
  COTERIE_ASSERT(written && !asking.heard());
  nodes.world().crash(first);
  told.first_ms = (nodes.now() - began).ms();
  const bool unknown = asking.wait().outcome == checker::Outcome::unknown;
  COTERIE_ASSERT(unknown);
  asking.tell(first);

  // Whoever does not know asks again, until somebody answers.
  do {
    asking.ask(other);
    asking.wait();
    asking.tell(other);
  } while (asking.wait().outcome != checker::Outcome::ok);
  told.second_ms = (nodes.now() - began).ms();
  told.new_leader = leader_of(nodes);
  told.counted = std::stoll(nodes.held(other, "views"));
  if (!story) return told;
  nodes.world().run_for(milliseconds(100));
  told.story = asking.finish();
  told.story->title = "The leader dies before it can reply, and the retry goes to another node";
  return told;
}

}  // namespace coterie::labs::lost
