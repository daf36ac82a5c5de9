// For tests only: three hubs whose states apply one log, each at its own pace, and a model follower. Whenever
// its data change, they must be those that the log had at the mark of that round.
#pragma once

#include <array>
#include <deque>
#include <map>
#include <optional>

#include <gmock/gmock.h>

#include "coterie/server/connection/testing/model_sync_client.h"
#include "coterie/server/state/changes/sync_marks.h"

namespace coterie::server {

class FollowedCluster {
 public:
  struct Gateway : FakeGateway {
    const state::State* shown_state() const override { return &state; }

    state::State state;
    size_t proposed = 0;             // of those that were asked
    std::map<Index, size_t> in_log;  // likewise
  };
  using Node = TestNode<Gateway>;

  explicit FollowedCluster(uint64_t seed) : random(seed) {
    append(state::block_of({}, {state::encoded({"#1", "9", std::string(32, 'a'), "1"})}));
    for (size_t i = 0; i < nodes.size(); ++i) restart(i);
    follower.on_changed = [this] {
      const state::State& then = marked_.at(follower.history);
      EXPECT_THAT(visible_data(follower.data(), then.now_ms()),
                  ::testing::ContainerEq(visible_data(then.data(), then.now_ms())));
    };
  }

  void commit(const Entry& entry) {
    state::ApplyEffects effects;
    newest.apply(log_.emplace_back(entry), effects);
  }
  void write(const std::vector<std::string>& words, uint8_t db = 0) {
    const SessionId session = newest.sessions_of(NodeId(9)).at(0);
    const uint64_t last = newest.session(session)->last_applied;
    append(state::block_of({.session = session, .first_number = last + 1, .acknowledged = last},
                           {state::encoded(words, db)}));
  }

  void connect(size_t i) { follower.connect(nodes[followed_ = i]->hub); }
  void restart(size_t i) {
    if (followed_ == i) follower.link.reset();
    Settings settings;
    settings.process = &process_;
    nodes[i].emplace(settings);
    install_snapshot(i);
  }
  // The node misses the marks up to here, and its copies share nothing with its new state.
  void install_snapshot(size_t i) {
    nodes[i]->gateway.state = state::load(state::snapshot_of(newest, random), random).value();
    nodes[i]->gateway.state.observe_by(nodes[i]->hub.observer());
  }

  // Commits the node's marks, applies some entries, and answers the marks among them.
  void step(size_t i, uint64_t entries_max = UINT64_MAX, std::string_view answer = "+OK\r\n") {
    Gateway& own = nodes[i]->gateway;
    for (; own.proposed < own.asked.size(); ++own.proposed) {
      if (!own.asked[own.proposed].text.starts_with("follower-mark")) continue;
      std::vector<std::string> words = own.asked[own.proposed].args;
      words.insert(words.begin(), fmt::format("#{}", state::sync_mark_number));
      write(words);
      if (words[3] == "FREEZE") marked_[words[1]] = newest;
      own.in_log[newest.applied()] = own.proposed;
    }
    state::ApplyEffects effects;
    for (; entries_max > 0 && own.state.applied() < newest.applied(); --entries_max)
      own.state.apply(log_.at(own.state.applied().value), effects);
    while (!own.in_log.empty() && own.in_log.begin()->first <= own.state.applied())
      own.answer(own.in_log.extract(own.in_log.begin()).mapped(), answer);
    now.monotonic = now.monotonic + milliseconds(20);
    nodes[i]->hub.turn(now);
    follower.pass_time(now.monotonic);
  }

  // Runs without faults until COTERIE FOLLOWERS WAIT is answered.
  std::string await_follower(size_t bytes_in_step = SIZE_MAX) {
    TestClient asker(nodes[followed_]->hub);
    std::string answer = asker.call({"COTERIE", "FOLLOWERS", "WAIT", "20000"});
    for (; answer.empty(); answer = asker.take()) {
      for (size_t i = 0; i < nodes.size(); ++i) step(i);
      if (follower.link) follower.receive(bytes_in_step);
    }
    return answer;
  }

 private:
  struct Process : HostProcess {
    std::optional<uint64_t> random_bits() override { return ++drawn; }
    uint64_t drawn = 0;
  };

  void append(const std::string& body) {
    commit(state::entry_of(log_.size() + 1, std::max<int64_t>(newest.now_ms(), 1'000), body));
  }

  Process process_;
  std::deque<Entry> log_;
  std::map<std::string, state::State> marked_;  // by history
  size_t followed_ = 0;

 public:
  Random random;
  Now now;
  state::State newest;
  std::array<std::optional<Node>, 3> nodes;
  ModelSyncClient follower;
};

}  // namespace coterie::server
