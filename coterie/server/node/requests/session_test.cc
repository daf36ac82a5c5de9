// A session against a real state: whatever is lost, repeated or skipped by a snapshot, each request
// counts once and each reply arrives once.
#include "coterie/server/node/requests/session.h"

#include <map>

#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::node {
namespace {

Now at(int64_t ms) { return {Instant{0} + milliseconds(ms), WallTime{1'000 + ms}}; }

// A log of entries, each with the sections that were given, and the state that has applied a part of
// it.
class Bench {
 public:
  explicit Bench(uint64_t window = 4'096, Duration request_timeout = seconds(10)) {
    SessionOptions options;
    options.request_timeout = request_timeout;
    options.node = NodeId(1);
    options.replica = ReplicaId{{0, 10}};
    options.nonce = 7;
    options.window = window;
    session = std::make_unique<Session>(options);
  }

  void submit(Ticket ticket, const char* name, std::vector<std::string_view> args, int64_t ms = 0) {
    session->submit(ticket, *state::find_command(name), 0, args, at(ms));
  }

  // What the session gives now becomes an entry.
  bool take(int64_t ms = 0) {
    const Payload blocks = session->flush(at(ms));
    if (blocks.empty()) return false;
    append(blocks, ms);
    return true;
  }

  // The same, and it is applied.
  bool commit(int64_t ms = 0) {
    const bool taken = take(ms);
    apply(ms);
    return taken;
  }

  void append(const Payload& blocks, int64_t ms) {
    entries.push_back(
        state::entry_of(entries.size() + 1, 1'000 + ms, blocks.view(), EntryKind::commands, level));
  }

  void apply(int64_t ms = 0) {
    while (state.applied().value < entries.size()) {
      const state::ApplyEffects effects = apply_next();
      for (const auto& reply : effects.replies) session->replied(reply, at(ms));
      for (SessionId closed : effects.closed) session->closed(closed);
      for (const auto& opened : effects.opened) session->opened(opened);
    }
    session->advanced(state, at(ms));
    collect();
  }

  // The session sees no entry, but only the state after them all.
  void install_snapshot(int64_t ms = 0) {
    while (state.applied().value < entries.size()) apply_next();
    session->reconcile(state, at(ms));
    collect();
  }

  state::ApplyEffects apply_next() {
    state::ApplyEffects effects;
    state.apply(entries[state.applied().value], effects);
    return effects;
  }

  // The cluster has not heard of this node for long and closes its session.
  void append_close(SessionId session_id, int64_t ms = 0) {
    const std::string close = state::encoded({"#2", std::to_string(session_id.value)});
    append(Payload::copy_of(state::block_of({}, {close})), ms);
  }

  void collect() {
    for (auto& [ticket, reply] : session->take_answers()) {
      EXPECT_FALSE(answers.contains(ticket)) << "ticket " << ticket << " was answered twice";
      answers[ticket] = reply.text();
    }
  }

  void open() {
    commit();
    ASSERT_TRUE(session->id());
  }

  uint16_t level = 1;  // of the entries
  std::unique_ptr<Session> session;
  std::vector<Entry> entries;
  state::State state;
  std::map<Ticket, std::string> answers;
};

struct OpenBench : Bench {
  explicit OpenBench(uint64_t window = 4'096, Duration request_timeout = seconds(10))
      : Bench(window, request_timeout) {
    open();
  }
};

TEST(Session, RequestsBeforeItIsOpenAreSentWhenItIs) {
  Bench bench;
  bench.submit(1, "incr", {"n"});
  bench.open();
  ASSERT_TRUE(bench.commit());
  EXPECT_EQ(bench.answers[1], ":1\r\n");
  EXPECT_EQ(bench.session->pending(), 0u);
}

TEST(Session, SentAgainIsAppliedOnce) {
  OpenBench bench;
  bench.submit(1, "incr", {"n"});
  bench.submit(2, "incr", {"n"});
  ASSERT_TRUE(bench.take());
  bench.session->send_again();  // the leader changed: nobody knows whether the section arrived
  ASSERT_TRUE(bench.commit());
  EXPECT_EQ(bench.answers[1], ":1\r\n");
  EXPECT_EQ(bench.answers[2], ":2\r\n");
  bench.submit(3, "incr", {"n"});
  ASSERT_TRUE(bench.commit());
  EXPECT_EQ(bench.answers[3], ":3\r\n");
}

TEST(Session, ALostBlockLeavesAGapThatIsMended) {
  OpenBench bench;
  bench.submit(1, "incr", {"n"});
  const Payload lost = bench.session->flush(at(0));
  ASSERT_FALSE(lost.empty());
  bench.submit(2, "incr", {"n"});
  ASSERT_TRUE(bench.commit());
  EXPECT_TRUE(bench.answers.empty());  // a gap is not applied
  bench.session->refused(bench.session->id(), 1, bench.session->pass());
  ASSERT_TRUE(bench.commit());
  EXPECT_EQ(bench.answers[1], ":1\r\n");
  EXPECT_EQ(bench.answers[2], ":2\r\n");
}

TEST(Session, WithoutProgressItSendsAgainByItself) {
  OpenBench bench;
  bench.submit(1, "incr", {"n"});
  ASSERT_FALSE(bench.session->flush(at(0)).empty());  // lost
  bench.session->tick(at(500));
  EXPECT_TRUE(bench.session->flush(at(500)).empty());
  bench.session->tick(at(1'000));
  ASSERT_TRUE(bench.commit(1'000));
  EXPECT_EQ(bench.answers[1], ":1\r\n");
}

TEST(Session, RepliesComeFromASnapshotThatSkippedTheEntries) {
  OpenBench bench;
  bench.submit(1, "incr", {"n"});
  bench.submit(2, "blpop", {"q", "0"});
  ASSERT_TRUE(bench.take());
  bench.install_snapshot();
  EXPECT_EQ(bench.answers[1], ":1\r\n");
  EXPECT_FALSE(bench.answers.contains(2));  // it waits in the state
  bench.submit(3, "rpush", {"q", "a"});
  ASSERT_TRUE(bench.commit());
  EXPECT_EQ(bench.answers[2], "*2\r\n$1\r\nq\r\n$1\r\na\r\n");
  EXPECT_EQ(bench.answers[3], ":1\r\n");
}

TEST(Session, AWaitersReplySurvivesLaterAcknowledgementsAndASnapshot) {
  OpenBench bench;
  bench.submit(1, "blpop", {"q", "0"});
  ASSERT_TRUE(bench.commit());
  // Many later requests are answered and acknowledged while it waits.
  for (Ticket ticket = 2; ticket < 50; ++ticket) {
    bench.submit(ticket, "incr", {"n"});
    ASSERT_TRUE(bench.commit());
  }
  EXPECT_EQ(bench.session->pending(), 0u);
  bench.submit(50, "rpush", {"q", "late"});
  ASSERT_TRUE(bench.take());
  bench.submit(51, "incr", {"n"});
  ASSERT_TRUE(bench.take());
  bench.install_snapshot();
  EXPECT_EQ(bench.answers[1], "*2\r\n$1\r\nq\r\n$4\r\nlate\r\n");
  EXPECT_EQ(bench.answers[51], ":49\r\n");
}

TEST(Session, ACancelledWaiterTakesNothing) {
  OpenBench bench;
  bench.submit(1, "blpop", {"q", "0"});
  ASSERT_TRUE(bench.commit());
  bench.session->cancel(1, at(0));
  ASSERT_TRUE(bench.commit());
  bench.submit(2, "rpush", {"q", "a"});
  bench.submit(3, "llen", {"q"});
  ASSERT_TRUE(bench.commit());
  EXPECT_FALSE(bench.answers.contains(1));
  EXPECT_EQ(bench.answers[3], ":1\r\n");
}

TEST(Session, TimeOutsSayWhetherItWasSent) {
  OpenBench bench;
  bench.submit(1, "incr", {"n"});
  ASSERT_FALSE(bench.session->flush(at(0)).empty());
  bench.submit(2, "incr", {"n"});  // no leader: never sent
  bench.session->tick(at(10'000));
  bench.collect();
  EXPECT_EQ(bench.answers[1], "-UNKNOWN the outcome of this command is not known\r\n");
  EXPECT_EQ(bench.answers[2], "-CLUSTERDOWN not executed: no majority\r\n");
  // The first one is still sent until its outcome is known; the second is dropped.
  ASSERT_TRUE(bench.take(10'000));
  bench.submit(3, "incr", {"n"}, 10'000);
  ASSERT_TRUE(bench.commit(10'000));
  EXPECT_EQ(bench.answers[3], ":2\r\n");
}

// Clients are read again once nobody waits any more, though the outcome of what was sent is open.
TEST(Session, WhatWasGivenUpIsNotPending) {
  OpenBench bench;
  bench.submit(1, "set", {"k", std::string_view("vvvvvvvvvv")});
  bench.submit(2, "incr", {"n"});
  ASSERT_FALSE(bench.session->flush(at(0)).empty());
  bench.submit(3, "incr", {"n"});
  EXPECT_GT(bench.session->pending_bytes(), 30u);
  bench.session->cancel(1, at(0));
  bench.session->tick(at(10'000));
  EXPECT_EQ(bench.session->pending_bytes(), 0u);
  EXPECT_EQ(bench.session->pending(), 2u);
}

// On a slow link the same again would only be in the way of what comes next.
TEST(Session, WithoutProgressItSendsAgainEverMoreSlowly) {
  OpenBench bench(4'096, seconds(3'600));
  bench.submit(1, "incr", {"n"});
  ASSERT_FALSE(bench.session->flush(at(0)).empty());
  std::vector<int64_t> sent;
  for (int64_t ms = 0; ms <= 32'000; ms += 100) {
    if (ms < 500) bench.session->link_is_busy(at(ms));
    const bool unapplied = sent.size() < 5;
    bench.session->tick(at(ms));
    if (unapplied && !bench.session->flush(at(ms)).empty()) sent.push_back(ms);
  }
  EXPECT_EQ(sent, (std::vector<int64_t>{1'400, 3'400, 7'400, 15'400, 23'400}));
}

TEST(Session, ClosedByTheLogItGoesOnInANewOneExactlyOnce) {
  OpenBench bench;
  const SessionId first = bench.session->id();
  bench.submit(1, "blpop", {"q", "0"});
  ASSERT_TRUE(bench.commit());
  bench.submit(2, "incr", {"n"});
  ASSERT_FALSE(bench.session->flush(at(0)).empty());  // lost with the leader
  bench.append_close(first);
  bench.apply();
  EXPECT_TRUE(bench.answers[1].starts_with("-UNBLOCKED"));
  ASSERT_TRUE(bench.commit());
  EXPECT_NE(bench.session->id(), first);
  ASSERT_TRUE(bench.commit());
  EXPECT_EQ(bench.answers[2], ":1\r\n");
}

// The node sees neither the push nor its own cancellation, but only the state after them.
std::string unblocked_behind_a_snapshot(uint16_t level, bool served) {
  Bench bench;
  bench.level = level;
  bench.open();
  bench.submit(1, "blpop", {"q", "0"});
  bench.commit();
  if (served) bench.submit(2, "rpush", {"q", "job"});
  EXPECT_TRUE(bench.session->unblock(1, at(0)));
  bench.take();
  bench.install_snapshot();
  bench.session->keep_alive(at(0).monotonic);
  bench.commit();
  EXPECT_FALSE(bench.state.kept_reply(bench.session->id(), 1)) << "it stays though acknowledged";
  return bench.answers[1];
}

TEST(Session, AnUnblockedClientFindsItsReplyInASnapshot) {
  EXPECT_EQ(unblocked_behind_a_snapshot(7, true), "*2\r\n$1\r\nq\r\n$3\r\njob\r\n");
  EXPECT_TRUE(unblocked_behind_a_snapshot(7, false).starts_with("-UNBLOCKED"));
  EXPECT_TRUE(unblocked_behind_a_snapshot(6, true).starts_with("-UNKNOWN"));
}

// What had been sent may have been applied, and nothing is left that could tell: it is unknown, and
// never sent again. What had not been sent goes on in a new session.
TEST(Session, FoundClosedInASnapshotItSendsNothingTwice) {
  OpenBench bench(2);
  bench.submit(1, "blpop", {"q", "0"});
  bench.submit(2, "incr", {"n"});
  bench.submit(3, "incr", {"n"});  // beyond the window
  ASSERT_TRUE(bench.take());
  bench.append_close(bench.session->id());
  bench.install_snapshot();
  EXPECT_TRUE(bench.answers[1].starts_with("-UNKNOWN")) << bench.answers[1];
  EXPECT_TRUE(bench.answers[2].starts_with("-UNKNOWN")) << bench.answers[2];
  EXPECT_FALSE(bench.answers.contains(3));
  bench.open();
  ASSERT_TRUE(bench.commit());
  EXPECT_EQ(bench.answers[3], ":2\r\n");
  EXPECT_FALSE(bench.take());
}

TEST(Session, TheWindowIsKept) {
  OpenBench bench(10);
  for (Ticket ticket = 1; ticket <= 25; ++ticket) bench.submit(ticket, "incr", {"n"});
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(bench.take());
    EXPECT_FALSE(bench.take());
    bench.apply();
  }
  EXPECT_EQ(bench.answers.size(), 25u);
  EXPECT_EQ(bench.answers[25], ":25\r\n");
}

// Sections are lost, repeated and delayed at random; snapshots skip entries; the counter is exact all
// the same.
TEST(Session, RandomTroubleChangesNothing) {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    Random random(seed);
    Bench bench(1 + random.below(20), seconds(3'600));
    std::vector<Payload> delayed;
    Ticket last = 0;
    int64_t ms = 0;
    for (int step = 0; step < 300 || bench.session->pending() > 0; ++step) {
      ms += 10;
      if (step < 300 && random.chance(0.5)) bench.submit(++last, "incr", {"n"}, ms);
      if (random.chance(0.1)) bench.session->send_again();
      const Payload blocks = bench.session->flush(at(ms));
      if (!blocks.empty()) {
        if (random.chance(0.2)) delayed.push_back(blocks);
        if (random.chance(0.6)) bench.append(blocks, ms);
      }
      if (!delayed.empty() && random.chance(0.1))
        bench.append(delayed[random.below(delayed.size())], ms);
      if (random.chance(0.5)) {
        const bool snapshot = random.chance(0.1) && bench.session->id();
        snapshot ? bench.install_snapshot(ms) : bench.apply(ms);
      }
      bench.session->tick(at(ms));
      bench.collect();
      ASSERT_LT(step, 5'000) << "seed " << seed;
    }
    const std::string_view key = "n";
    EXPECT_EQ(bench.state.read(*state::find_command("get"), 0, {&key, 1}).text(),
              state::bulk(std::to_string(last)))
        << "seed " << seed;
    EXPECT_EQ(bench.answers.size(), last) << "seed " << seed;
  }
}

// The same with sessions that are closed, in the log or in what a snapshot skips: what is answered
// has happened once, what is unknown once or not at all.
TEST(Session, ClosedAtRandomNothingHappensTwice) {
  uint64_t unknown = 0;
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    Random random(seed);
    Bench bench(1 + random.below(20), seconds(3'600));
    Ticket last = 0;
    int64_t ms = 0;
    for (int step = 0; step < 200 || bench.answers.size() < last; ++step) {
      ms += 10;
      if (step < 200 && random.chance(0.5)) {
        const std::string element = std::to_string(++last);
        bench.submit(last, "rpush", {"all", element}, ms);
      }
      if (random.chance(0.1)) bench.session->send_again();
      const Payload blocks = bench.session->flush(at(ms));
      if (!blocks.empty() && random.chance(0.7)) bench.append(blocks, ms);
      const SessionId id = bench.session->id();
      if (id && step < 200 && random.chance(0.05)) bench.append_close(id, ms);
      if (random.chance(0.4)) {
        const bool snapshot = id && random.chance(0.3);
        snapshot ? bench.install_snapshot(ms) : bench.apply(ms);
      }
      bench.session->tick(at(ms));
      bench.collect();
      ASSERT_LT(step, 5'000) << "seed " << seed;
    }
    const std::string_view all[] = {"all", "0", "-1"};
    const std::string there = bench.state.read(*state::find_command("lrange"), 0, all).text() + "$";
    for (Ticket ticket = 1; ticket <= last; ++ticket) {
      const std::string element = "\r\n" + std::to_string(ticket) + "\r\n$";
      const size_t first = there.find(element);
      const bool twice = first != there.npos && there.find(element, first + 1) != there.npos;
      ASSERT_FALSE(twice) << "seed " << seed << ", ticket " << ticket;
      if (bench.answers[ticket].starts_with("-UNKNOWN")) {
        unknown += 1;
      } else {
        ASSERT_NE(first, there.npos) << "seed " << seed << ", ticket " << ticket;
      }
    }
  }
  EXPECT_GT(unknown, 100u);
}

}  // namespace
}  // namespace coterie::node
