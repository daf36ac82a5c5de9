// See counter.h.
#include "coterie/course/labs/26-coupling/counter.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <limits>
#include <queue>
#include <utility>
#include <vector>

#include <fmt/format.h>

namespace coterie::labs::coupled {

namespace {

constexpr double never = std::numeric_limits<double>::infinity();

struct Turn {
  size_t worker = 0;
  double asked = 0, begins = 0, ends = 0;
};

struct Crash {
  size_t victim = 0;  // the server comes after the workers
  double at = never;
};

// In about this time each worker has a turn.
double cycle_s(const Design& design) {
  return design.away_s + static_cast<double>(design.workers) * design.turn_s;
}

// All turns that are asked for until `end`, and one more, first come first served.
std::vector<Turn> take_turns(const Design& design, Crash crash, double end, Random& random) {
  using Request = std::pair<double, size_t>;  // when, and whose
  std::priority_queue<Request, std::vector<Request>, std::greater<>> requests;
  for (size_t worker = 0; worker < design.workers; ++worker)
    requests.emplace(random.exponential(design.away_s), worker);
  std::vector<Turn> turns;
  for (double free = 0; !requests.empty() && (turns.empty() || turns.back().asked <= end);) {
    const auto [asked, worker] = requests.top();
    requests.pop();
    Turn turn{worker, asked, std::max(asked, free)};
    if (worker == crash.victim && turn.begins > crash.at) continue;
    turn.ends = turn.begins + random.exponential(design.turn_s);
    if (turn.ends > crash.at) {
      if (crash.victim == design.workers) turn.ends = never;
      if (crash.victim == worker && design.lock) turn.ends = design.robust ? crash.at : never;
    }
    free = turn.ends;
    turns.push_back(turn);
    if (free != never) requests.emplace(free + random.exponential(design.away_s), worker);
  }
  return turns;
}

void crash_follower(lab::RaftService& service) {
  service.cluster().crash(NodeId(service.leader().value % 3 + 1));
}

}  // namespace

Trial crash_one(const Design& design, Random& random) {
  const double steady = 5 * cycle_s(design);
  const Crash crash{static_cast<size_t>(random.below(design.workers + (design.server ? 1 : 0))),
                    3 * steady};
  const std::vector<Turn> turns = take_turns(design, crash, crash.at, random);
  const auto increments = std::count_if(turns.begin(), turns.end(), [&](const Turn& turn) {
    return turn.ends > steady && turn.ends < crash.at;
  });
  return {static_cast<double>(increments) / (crash.at - steady),
          !turns.empty() && turns.back().ends == never};
}

picture::Run lock_diagram(const Design& design, uint64_t seed) {
  // The same run twice: first to find a long turn, then to kill its worker in the middle of it.
  Random first(seed), second(seed);
  const std::vector<Turn> calm = take_turns(design, {}, 2 * cycle_s(design), first);
  const Turn fatal = *std::max_element(
      calm.begin() + std::ssize(calm) / 2, calm.end(),
      [](const Turn& a, const Turn& b) { return a.ends - a.begins < b.ends - b.begins; });
  const Crash crash{fatal.worker, (fatal.begins + fatal.ends) / 2};
  const double end = crash.at + 2 * cycle_s(design);
  const auto ns = [&](double seconds) -> int64_t {
    return std::llround(1e9 * std::min(seconds, end));
  };
  picture::Run run;
  run.title = fmt::format("Worker {} is killed while it holds the lock", crash.victim + 1);
  run.span = {0, ns(end)};
  for (uint32_t lane = 1; lane <= design.workers; ++lane)
    run.nodes.push_back({lane, fmt::format("worker {}", lane)});
  const auto add = [&](size_t worker, double from, double to, uint64_t colour, const char* text) {
    if (worker == crash.victim) to = std::min(to, crash.at);
    if (ns(from) >= ns(to)) return;
    run.standings.push_back({run.nodes[worker].id,
                             {ns(from), ns(to)},
                             picture::Standing::Role::other,
                             colour,
                             0,
                             text});
  };
  for (const Turn& turn : take_turns(design, crash, end, second)) {
    add(turn.worker, turn.asked, turn.begins, 2, turn.begins == never ? "waits for ever" : "waits");
    add(turn.worker, turn.begins, turn.ends, 1, "lock");
  }
  const uint32_t victim = run.nodes[crash.victim].id;
  run.marks = {{victim, picture::Mark::Kind::crashed, ns(crash.at), "kill -9"}};
  run.conditions = {{victim, picture::Condition::Kind::down, {ns(crash.at), ns(end)}, "killed"}};
  return run;
}

std::optional<Duration> next_commit(const Replicated& replicated, NodeId victim) {
  lab::RaftService service(replicated.service);
  raft::RaftCluster& cluster = service.cluster();
  if (replicated.one_down) crash_follower(service);
  if (victim && cluster.up(victim)) cluster.crash(victim);
  const Instant crashed = cluster.now();
  const Duration patience = replicated.service.timeout * 30;
  if (!service.await_leader(patience)) return std::nullopt;
  const NodeId leader = service.leader();
  const Index before = cluster.applied(leader);
  cluster.propose(leader, "INCR");
  if (!cluster.run_until([&] { return cluster.applied(leader) > before; }, patience))
    return std::nullopt;
  return cluster.now() - crashed;
}

picture::Run leader_diagram(const Replicated& replicated) {
  lab::RaftService service(replicated.service, true);
  raft::RaftCluster& cluster = service.cluster();
  if (replicated.one_down) crash_follower(service);
  service.recorder().begin(cluster);
  service.recorder().watch(cluster, replicated.service.timeout / 2);
  service.kill_leader();
  service.recorder().look(cluster);
  service.recorder().watch(cluster, replicated.service.timeout * 5 / 2);
  picture::Run run = service.recorder().finish(cluster);
  run.title = "The leader of three replicas is killed";
  return run;
}

}  // namespace coterie::labs::coupled
