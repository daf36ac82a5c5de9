// See vote_story.h.
#include "coterie/course/labs/11-elections/vote_story.h"

#include <map>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/algorithms/elect/course_vote.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/course/labs/11-elections/first_vote.h"
#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs {

namespace {

using elect::CourseElection;
using Kind = elect::CourseMessage::Kind;
using Role = picture::Standing::Role;

picture::MessageName words_of(const elect::CourseMessage& message) {
  switch (message.kind) {
    case Kind::request:
      return {"vote request", "your vote?"};
    case Kind::granted:
      return {"vote", "yes"};
    case Kind::refused:
      return {"no vote", "no"};
    case Kind::heartbeat:
      break;
  }
  return {"heartbeat", "I lead", true};
}

// An election that is watched: what each node does with its vote stands on its lane.
class Watched {
 public:
  Watched(uint64_t nodes, uint64_t seed)
      : simulator({.seed = seed, .path = {.delay = sim::Delay::constant(first_vote_delay)}}),
        story(nodes),
        nodes_(nodes) {
    picture::record(simulator, story, words_of);
  }

  // Until somebody leads, or for so long.
  bool run(Duration how_long, bool until_led) {
    return simulator.run_until([&] { return look() && until_led; }, how_long);
  }

  size_t standing() const {
    size_t count = 0;
    for (uint64_t i = 1; i <= nodes_; ++i)
      count += simulator.running(NodeId(i)) && simulator.machine(NodeId(i)).stands() ? 1 : 0;
    return count;
  }

  sim::MessageSimulator<CourseElection> simulator;
  picture::RunRecorder story;

 private:
  bool look() {
    bool led = false;
    for (uint64_t i = 1; i <= nodes_; ++i) {
      if (!simulator.running(NodeId(i))) {
        if (!told_[i].empty()) story.rests(simulator.now(), NodeId(i));
        told_[i].clear();
        continue;
      }
      const CourseElection& machine = simulator.machine(NodeId(i));
      const NodeId voted = machine.ballot().voted_for;
      const Role role = machine.leads()    ? Role::leader
                        : machine.stands() ? Role::candidate
                                           : Role::other;
      const std::string text = role == Role::candidate ? "votes for itself"
                               : role == Role::leader  ? "leads"
                               : voted ? fmt::format("has voted for {}", voted.value)
                                       : "waits";
      led = led || machine.leads();
      const std::string now = fmt::format("{} {}", text, machine.term().value);
      if (std::exchange(told_[i], now) != now)
        story.stands(simulator.now(), NodeId(i), role, text, voted ? machine.term().value : 0);
    }
    return led;
  }

  uint64_t nodes_;
  std::map<uint64_t, std::string> told_;
};

}  // namespace

picture::Run tell_split_vote(size_t nodes, Duration spread, uint64_t seed) {
  constexpr uint64_t tries = 200;
  constexpr Duration least = milliseconds(80);  // shorter than usual: nothing is to be seen before
  const Duration one_round = least + spread + first_vote_delay * 2;
  for (uint64_t i = 0;; ++i) {
    Watched election(nodes, mix_seed(seed, i));
    lab::add_nodes(election.simulator, nodes, [=](NodeId node, Now now) {
      elect::CourseOptions options{node, nodes, mix_seed(seed, i), elect::no_mistakes};
      options.heartbeat_interval = milliseconds(50);
      options.election_timeout_min = least;
      options.election_timeout_max = least + spread;
      return CourseElection(options, now);
    });
    election.simulator.crash(NodeId(nodes));
    const bool at_once = election.run(one_round, true);
    // As few as can split the vote are the easiest to follow: three of five.
    if (election.standing() > (nodes + 1) / 2 && i < tries / 2) continue;
    const bool then = !at_once && election.run(one_round, true);
    if (!then && i < tries) continue;
    election.run(milliseconds(80), false);
    picture::Run run = election.story.finish(election.simulator.now());
    run.title = then ? fmt::format(
                           "Too many candidates stand at once: none gets {} votes of {}, and all "
                           "wait again.",
                           nodes / 2 + 1, nodes)
                : at_once ? "One candidate stands well before the others, and is elected."
                          : "All nodes have the same timeout: they stand at once, again and again.";
    return run;
  }
}

picture::Run tell_forgotten_vote() {
  constexpr uint64_t nodes = 3;
  Watched election(nodes, 1);
  // 1 stands first, 3 does so before it has heard of that, and 2 restarts in between.
  const std::map<NodeId, Duration> waits = {
      {NodeId(1), milliseconds(50)}, {NodeId(2), seconds(10)}, {NodeId(3), milliseconds(130)}};
  for (const auto& [id, wait] : waits) {
    election.simulator.add(id, [wait = wait](NodeId node, Now now) {
      elect::CourseOptions options{.self = node, .nodes = nodes};
      options.mistakes = {.one_vote_for_ever = false, .forgets_its_vote = true};
      options.heartbeat_interval = milliseconds(60);
      options.election_timeout_min = options.election_timeout_max = wait;
      return CourseElection(options, now);
    });
  }
  election.simulator.set_path(NodeId(1), NodeId(3),
                              {.delay = sim::Delay::constant(milliseconds(90))});
  election.run(milliseconds(90), false);
  election.simulator.crash(NodeId(2));
  election.run(milliseconds(20), false);
  election.simulator.restart(NodeId(2));
  election.story.note(election.simulator.now(), NodeId(2), "has forgotten its vote");
  election.run(milliseconds(150), false);
  picture::Run run = election.story.finish(election.simulator.now());
  run.title = "The course's request_vote(): node 2 votes twice, and one term has two leaders.";
  return run;
}

}  // namespace coterie::labs
