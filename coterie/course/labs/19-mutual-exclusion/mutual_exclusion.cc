// A lock server is a single point of failure. The algorithms that do without one are counted here:
// their messages, and the machines that each of them cannot do without. Then barriers.
#include <cmath>
#include <map>
#include <set>
#include <string>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/19-mutual-exclusion/contest.h"
#include "coterie/course/labs/19-mutual-exclusion/theory.h"
#include "coterie/course/labs/19-mutual-exclusion/workers.h"

namespace coterie::labs {

namespace critical_section {

namespace {

using enum Design;
using lab::counted;
using picture::Curve;
using Claim = lab::Row::Claim;

struct Measured {
  std::map<uint64_t, Contest> contests;  // by how many want the lock
  uint64_t indispensable = 0;

  double alone() const { return contests.begin()->second.messages; }
  double contended() const { return contests.rbegin()->second.messages; }
};
using Designs = std::map<Design, Measured>;

Designs measure(uint64_t n, const LockMistakes& mistakes, const lab::Setup& setup) {
  Designs designs;
  for (const Design design : {lamport, ricart_agrawala, maekawa, token_ring, server}) {
    const Group group(design, n, mistakes);
    Measured& measured = designs[design];
    for (const uint64_t wanting : std::set<uint64_t>{1, 2, (n + 3) / 4, (n + 1) / 2, n})
      measured.contests[wanting] =
          run_contest(group, wanting, setup.runs / 20, mix_seed(setup.seed, wanting));
    measured.indispensable = count_indispensable(group);
  }
  return designs;
}

// For Maekawa's algorithm it holds only without contention.
double expected_messages(Design design, uint64_t n, uint64_t wanting) {
  switch (design) {
    case lamport:
      return lamport_messages(n);
    case ricart_agrawala:
      return ricart_agrawala_messages(n);
    case maekawa:
      return maekawa_messages_alone(n);
    case token_ring:
      return token_messages(n, wanting);
    case server:
      break;
  }
  return server_messages;
}

picture::Plot messages_plot(uint64_t n, const Designs& designs) {
  picture::Plot plot;
  plot.title = fmt::format(
      "Among {} nodes an entry costs {} messages with a server, and up to {} without", n,
      lab::spoken(designs.at(server).contended()), lab::spoken(designs.at(lamport).contended()));
  plot.x = {"nodes that want the lock all the time"};
  plot.y = {"messages for each entry", "", true};
  for (const auto& [design, measured] : designs) {
    Curve points{design_name(design)};
    Curve theory{points.name, Curve::Role::theory};
    for (const auto& [wanting, contest] : measured.contests)
      if (contest.stuck == 0)
        points.points.push_back({static_cast<double>(wanting), contest.messages});
    for (uint64_t wanting = 1; wanting <= n; ++wanting)
      theory.points.push_back(
          {static_cast<double>(wanting), expected_messages(design, n, wanting)});
    if (design != maekawa) plot.curves.push_back(std::move(theory));  // there it is a range
    plot.curves.push_back(std::move(points));
  }
  return plot;
}

picture::Plot crashes_plot(const Designs& designs) {
  picture::Plot plot;
  plot.title =
      fmt::format("Asking everybody makes {} single points of failure in place of {}",
                  designs.at(ricart_agrawala).indispensable, designs.at(server).indispensable);
  plot.y = {"machines whose crash keeps node 1 out", "", false, 0};
  Curve bars{"measured", Curve::Role::measured, {}, Curve::Shape::bars};
  for (const auto& [design, measured] : designs) {
    bars.points.push_back(
        {static_cast<double>(plot.x.names.size()), static_cast<double>(measured.indispensable)});
    plot.x.names.emplace_back(design_name(design));
  }
  plot.curves = {std::move(bars)};
  return plot;
}

std::vector<lab::Row> lock_rows(uint64_t n, const Designs& designs) {
  uint64_t overlaps = 0, stuck = 0;
  for (const auto& [design, measured] : designs)
    for (const auto& [wanting, contest] : measured.contests) {
      overlaps += contest.overlaps;
      stuck += contest.stuck;
    }
  const auto cost = [&](const char* name, Design design, uint64_t wanting, const char* formula) {
    return lab::bounded(name, Claim::equal, designs.at(design).contests.at(wanting).messages,
                        expected_messages(design, n, wanting), "", formula);
  };
  return {counted("entries while another node is inside", overlaps, 0, "", "safety"),
          counted("nodes that wait for ever", stuck, 0, "", "liveness"),
          example(cost("lock server: messages for an entry", server, n, "request, reply, release")),
          cost("Lamport: messages for an entry", lamport, n, "3(n-1)"),
          cost("Ricart-Agrawala: messages for an entry", ricart_agrawala, n, "2(n-1)"),
          counted("... machines that it cannot do without",
                  designs.at(ricart_agrawala).indispensable, n - 1, "", "n-1"),
          cost("Maekawa: messages for an entry, one asks", maekawa, 1, "3(K-1)"),
          lab::bounded("... when all ask", Claim::at_most, designs.at(maekawa).contended(),
                       maekawa_messages_contended(n), "", "5(K-1)"),
          counted("... machines that one node cannot do without", designs.at(maekawa).indispensable,
                  request_set_size(n) - 1, "", "K-1"),
          cost("token ring: messages for an entry, one asks", token_ring, 1, "n"),
          example(cost("... when all want it", token_ring, n, "to the next node"))};
}

// Returns how long a round takes.
lab::Answer add_barrier(const Workers& workers, uint64_t count, std::vector<lab::Row>& rows) {
  const Rounds rounds = run_rounds(workers, count, false);
  const lab::Moments slowest = slowest_of(workers.count);
  const double work_ms = workers.work.seconds() * 1e3, delay_ms = workers.delay.seconds() * 1e3;
  rows.push_back(counted("barrier: workers that leave too early", rounds.left_early, 0, "",
                         "each name counts once"));
  rows.push_back(counted("... that are told when one is dead",
                         run_rounds(workers, 1, true).told_broken, workers.count - 1, "", "n-1"));
  rows.push_back(counted("... rounds that end", rounds.round_ms.count(), count, "", "all"));
  if (rounds.round_ms.count() == 0) return {"it never ends", "", {}};
  rows.push_back(simulated("... a round takes", rounds.round_ms,
                           work_ms * slowest.mean + 4 * delay_ms, "ms", "w H(n) + 4d"));
  // From theory: few rounds tell their own spread badly.
  rows.back().standard_error = work_ms * std::sqrt(slowest.variance / static_cast<double>(count));
  return answer_from(rows.back());
}

picture::Run draw(const std::string& scene, LockMistakes mistakes, const Workers& workers) {
  if (scene == "barrier") return draw_round(workers);
  if (scene == "lamport") return draw_contest(lamport, mistakes);
  if (scene == "ricart-agrawala") return draw_contest(ricart_agrawala, mistakes);
  if (scene == "token") return draw_contest(token_ring, mistakes);
  mistakes.no_yield |= scene == "deadlock";
  return draw_split_votes(mistakes);
}

lab::Outcome run(const lab::Setup& setup) {
  const auto n = setup.settings.whole<uint64_t>("nodes");
  const LockMistakes mistakes{.no_yield = setup.breaks("no-yield"),
                              .small_sets = setup.breaks("small-sets"),
                              .old_list = setup.breaks("old-list"),
                              .unordered = setup.breaks("unordered"),
                              .second_token = setup.breaks("second-token")};
  const Workers workers{.count = n,
                        .work = setup.settings.duration("work"),
                        .seed = setup.seed,
                        .counter = setup.breaks("counter"),
                        .own_barrier = setup.breaks("own-barrier"),
                        .no_deadline = setup.breaks("no-deadline")};
  const Designs designs = measure(n, mistakes, setup);
  setup.at(0.6);

  lab::Outcome outcome;
  outcome.rows = lock_rows(n, designs);
  const lab::Answer round = add_barrier(workers, setup.runs, outcome.rows);
  outcome.plots = {messages_plot(n, designs), crashes_plot(designs)};
  if (setup.story) outcome.story = draw(setup.settings.choice("story"), mistakes, workers);
  const Measured &all = designs.at(ricart_agrawala), &some = designs.at(maekawa);
  outcome.finding = fmt::format(
      "Among {} nodes, asking everybody takes {} messages where a lock server takes {}, and the "
      "crash of any of {} machines keeps a node out. With Maekawa's algorithm a node depends on {} "
      "of them, and an entry takes {} messages when nobody else asks.",
      n, lab::spoken(all.alone()), lab::spoken(designs.at(server).alone()), all.indispensable,
      some.indispensable, lab::spoken(some.alone()));
  outcome.answers = {
      answer_from(outcome.row("Ricart-Agrawala: messages for an entry")),
      {fmt::format("the crash of any of {} machines keeps node 1 out", all.indispensable),
       "silence means \"wait\"", 2},
      round};
  return outcome;
}

}  // namespace

}  // namespace critical_section

lab::Lab mutual_exclusion() {
  lab::Lab lab;
  lab.question = "Take the lock server away. What does a lock cost then?";
  lab.summary = "locks without a server: Lamport, Ricart-Agrawala, Maekawa, a token; barriers";
  lab.texts = "BEGINNER, 8.2 and 8.3; Day 001";
  lab.rows = {"R107", "R108"};
  lab.parameters = {
      lab::whole("nodes", "how many nodes share the lock, or meet at the barrier", 13, 3, 31),
      lab::duration("work", "how long a worker works in each round of the barrier, on average",
                    "100ms", "20ms", "1m"),
      lab::choice("story", "what the diagram shows",
                  {"ricart-agrawala", "lamport", "deadlock", "maekawa", "token", "barrier"})};
  lab.key = "nodes";
  lab.stops = {"3", "5", "7", "10", "13", "21", "31"};
  lab.scene = "story";
  lab.questions = {
      {"With a lock server, each entry into the critical section costs 3 messages. Now 13 nodes do "
       "without one: a node that wants the lock gets the permission of all others. How many "
       "messages does an entry cost?",
       "messages"},
      {"One of the 13 crashes. It neither has the lock nor wants it. Who can still get it?",
       "",
       {"all the others", "about half of them", "nobody"}},
      {"Each of the 13 works for an exponentially distributed time with a mean of 100 ms, and then "
       "waits at a barrier until all have finished. How long does a round take?",
       "ms"}};
  lab.breaks = {
      {"counter", "the barrier counts arrivals, including repeated ones: the course's increment()"},
      {"own-barrier", "every worker makes a barrier of its own: the course's uuid4()"},
      {"no-deadline", "the barrier waits for a dead worker for ever: the course's while True"},
      {"no-yield", "in Maekawa's algorithm a vote is never given back"},
      {"small-sets", "each of Maekawa's request sets lacks one node, so not all of them overlap"},
      {"old-list", "the topology is assumed to be fixed: a node was added, and nobody asks it"},
      {"unordered", "messages are processed as they arrive, though one may overtake another"},
      {"second-token", "a node assumes that the token is lost, and creates another"}};
  lab.runs = 800;
  lab.runs_least = 40;
  lab.runs_most = 10'000;
  lab.run = critical_section::run;
  return lab;
}

}  // namespace coterie::labs
