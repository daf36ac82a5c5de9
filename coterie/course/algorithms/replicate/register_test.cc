// Regular and atomic registers: one writer and many readers, under loss, repetition, reordering,
// cuts and crashes. The writer writes 1, 2, 3 ... one after the other, so the numbers alone show
// whether a history is right (Lamport, "On interprocess communication", 1986):
//   regular  a read returns at least the last write that was done before it began, and at most the
//            last one begun before it ended
//   atomic   besides, no read returns less than one that ended before it began
#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/course/algorithms/replicate/replica.h"
#include "coterie/course/algorithms/replicate/simulated_store_for_test.h"

namespace coterie::replicate {
namespace {

struct Operation {
  Instant begin, end = Instant::never();
  uint64_t value = 0;
  bool done = false;
};

struct History {
  std::vector<Operation> writes, reads;

  bool regular() const {
    return std::all_of(reads.begin(), reads.end(), [&](const Operation& read) {
      uint64_t least = 0, most = 0;
      for (const Operation& write : writes) {
        if (write.done && write.end < read.begin) least = std::max(least, write.value);
        if (write.begin <= read.end) most = std::max(most, write.value);
      }
      return least <= read.value && read.value <= most;
    });
  }
  bool atomic() const {
    return regular() && std::all_of(reads.begin(), reads.end(), [&](const Operation& later) {
             return std::all_of(reads.begin(), reads.end(), [&](const Operation& earlier) {
               return earlier.end >= later.begin || earlier.value <= later.value;
             });
           });
  }
};

// Clients that go on until the time is up: number 0 writes, the others read. Each asks another node
// every time.
class Clients {
 public:
  static constexpr uint64_t nodes = 5;

  Clients(const Options& options, uint64_t seed)
      : simulator_(nodes, options,
                   {.seed = seed,
                    .path = {.delay = sim::Delay::exponential(milliseconds(1), milliseconds(10)),
                             .loss = 0.05,
                             .duplicate = 0.05}}),
        random_(seed) {
    for (size_t client = 0; client < 4; ++client) think(client);
    trouble();
    simulator_.on_answer = [this](uint64_t request) { hear(request); };
  }

  History run() {
    simulator_.run_to(end_ + seconds(2));
    return std::move(history_);
  }

 private:
  void think(size_t client) {
    simulator_.after(microseconds(random_.between(0, 20'000)), [this, client] { ask(client); });
  }

  void ask(size_t client) {
    const uint64_t node = 1 + random_.below(nodes);
    if (simulator_.now() > end_) return;
    if (!simulator_.running(NodeId(node))) return think(client);
    busy_[node] += 1;
    Operation operation{simulator_.now()};
    uint64_t request = 0;
    if (client == 0) {
      operation.value = history_.writes.size() + 1;
      history_.writes.push_back(operation);  // at once: it may be seen before it is done
      request = simulator_.put(node, "k", std::to_string(operation.value), seen_);
    } else {
      request = simulator_.get(node, "k");
    }
    waiting_[request] = {client, node, operation};
  }

  void hear(uint64_t request) {
    auto [client, node, operation] = waiting_[request];
    const Answer& answer = simulator_.answers[request];
    waiting_.erase(request);
    busy_[node] -= 1;
    operation.end = simulator_.now();
    operation.done = answer.outcome == Outcome::done;
    if (client == 0) {
      if (answer.outcome != Outcome::failed) seen_ = answer.context;
      history_.writes.back() = operation;
    } else if (operation.done) {
      EXPECT_LE(answer.values.size(), 1u);  // one writer has no conflicts
      if (!answer.values.empty()) operation.value = std::stoull(answer.values.front());
      history_.reads.push_back(operation);
    }
    think(client);
  }

  // A cut, or a node that stops and comes back with its disk, every now and then.
  void trouble() {
    simulator_.after(milliseconds(random_.between(50, 400)), [this] {
      const uint64_t node = 1 + random_.below(nodes);
      if (random_.chance(0.5)) {
        simulator_.partition({NodeId(node), NodeId(1 + node % nodes)});
      } else if (busy_[node] == 0) {  // a client that never hears again tells nothing
        simulator_.stop(node);
      }
      simulator_.after(milliseconds(random_.between(50, 300)), [this, node] {
        simulator_.heal();
        if (!simulator_.running(NodeId(node))) simulator_.restart(NodeId(node));
        if (simulator_.now() < end_) trouble();
      });
    });
  }

  struct Waiting {
    size_t client = 0;
    uint64_t node = 0;
    Operation operation{};
  };

  SimulatedStore simulator_;
  Random random_;
  Instant end_{seconds(5).ns};
  std::map<uint64_t, Waiting> waiting_;  // by request
  std::map<uint64_t, int> busy_;         // how many wait for a node
  Context seen_;
  History history_;
};

struct Verdicts {
  int regular = 0, atomic = 0;
  size_t reads = 0, writes = 0;
};

constexpr int runs = 40;

Verdicts judge(Options options) {
  options.timeout = milliseconds(200);
  options.anti_entropy_every = milliseconds(500);
  Verdicts verdicts;
  for (uint64_t seed = 1; seed <= runs; ++seed) {
    const History history = Clients(options, seed).run();
    verdicts.regular += history.regular() ? 1 : 0;
    verdicts.atomic += history.atomic() ? 1 : 0;
    verdicts.reads += history.reads.size();
    verdicts.writes += history.writes.size();
  }
  return verdicts;
}

TEST(Register, IsRegularWhenReadsMeetWrites) {
  const Verdicts verdicts = judge({.quorums = {5, 3, 3}});
  EXPECT_EQ(verdicts.regular, runs);
  EXPECT_LT(verdicts.atomic, runs);  // a read saw a write under way, and the next one did not
  EXPECT_GT(verdicts.reads, 5'000u);
  EXPECT_GT(verdicts.writes, 2'000u);
}

TEST(Register, IsAtomicWhenReadsWriteBack) {
  const Verdicts verdicts = judge({.quorums = {5, 3, 3}, .write_back = true});
  EXPECT_EQ(verdicts.atomic, runs);
  EXPECT_GT(verdicts.reads, 5'000u);
}

TEST(Register, HoldsForAnyStrictQuorumsAskedAtRandom) {
  EXPECT_EQ(judge({.quorums = {5, 2, 4}, .expanding = false}).regular, runs);
  EXPECT_EQ(judge({.quorums = {5, 4, 3}, .expanding = false, .write_back = true}).atomic, runs);
}

TEST(Register, IsNeitherWhenQuorumsDoNotMeet) {
  EXPECT_LT(judge({.quorums = {5, 2, 3}}).regular, runs);
}

}  // namespace
}  // namespace coterie::replicate
