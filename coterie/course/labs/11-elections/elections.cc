// Who leads, when nobody does? By strength (the bully), by majority (Raft), and by the course's
// rules, which elect two leaders or none ever.
#include <algorithm>
#include <cmath>
#include <limits>
#include <optional>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/lab_runner/raft_service.h"
#include "coterie/course/labs/11-elections/bully_run.h"
#include "coterie/course/labs/11-elections/cut_run.h"
#include "coterie/course/labs/11-elections/first_vote.h"
#include "coterie/course/labs/11-elections/plots.h"
#include "coterie/course/labs/11-elections/vote_run.h"
#include "coterie/course/labs/11-elections/vote_story.h"

namespace coterie::labs {

namespace {

using lab::Row;

constexpr double ms_a_second = 1e3;

constexpr double never = std::numeric_limits<double>::infinity();

// Milliseconds without a leader, ascending.
std::vector<double> paper_outages(const PaperElection& election, uint64_t runs, uint64_t seed) {
  std::vector<double> outages;
  outages.reserve(runs);
  for (uint64_t run = 0; run < runs; ++run) {
    const std::optional<Duration> outage = paper_outage(election, mix_seed(seed, run));
    outages.push_back(outage ? ms_a_second * outage->seconds() : never);
  }
  std::sort(outages.begin(), outages.end());
  return outages;
}

lab::RaftServiceOptions served_options(size_t nodes, Duration spread) {
  lab::RaftServiceOptions options{.replicas = nodes, .timeout = paper_timeout, .spread = spread};
  options.heartbeat_interval = milliseconds(70);
  // A candidate is safe from the others 15 ms after its timeout: three messages, two
  // syncs.
  options.sync = microseconds(500);
  options.delay = {(milliseconds(15) - options.sync * 2).ns / 3};
  return options;
}

std::vector<double> server_outages(size_t nodes, Duration spread, uint64_t runs, uint64_t seed) {
  std::vector<double> outages;
  lab::RaftServiceOptions options = served_options(nodes, spread);
  for (uint64_t run = 0; run < runs; ++run) {
    options.seed = mix_seed(seed, run);
    lab::RaftService service(options);
    service.kill_leader();
    const bool led = service.await_leader(paper_patience);
    outages.push_back(led ? ms_a_second * service.since_death().seconds() : never);
  }
  std::sort(outages.begin(), outages.end());
  return outages;
}

void add_voting(const lab::Setup& setup, std::vector<Row>& rows) {
  const uint64_t runs = std::max<uint64_t>(setup.runs / 8, 25);
  const bool broken = setup.breaks("course-vote");
  uint64_t again = 0, twice = 0, course_again = 0, course_twice = 0;
  for (uint64_t run = 0; run < runs; ++run) {
    const uint64_t seed = mix_seed(setup.seed, 1'000 + run);
    const Reigns course = elect_again({.one_vote_for_ever = true, .forgets_its_vote = false}, seed);
    const Reigns forgetful =
        elect_again({.one_vote_for_ever = false, .forgets_its_vote = true}, seed);
    const Reigns right =
        broken ? Reigns{course.again, forgetful.twice} : elect_again(elect::no_mistakes, seed);
    again += right.again ? 1 : 0;
    twice += right.twice ? 1 : 0;
    course_again += course.again ? 1 : 0;
    course_twice += forgetful.twice ? 1 : 0;
  }
  const auto add = [&rows, runs](std::string name, uint64_t measured, double predicted,
                                 uint64_t course, std::string reference) {
    const double percent = 100 / static_cast<double>(runs);
    rows.push_back(lab::estimated(std::move(name), percent * static_cast<double>(measured),
                                  predicted, 0, "%", std::move(reference)));
    rows.back().course = std::round(percent * static_cast<double>(course));
  };
  add("the first leader died: there is another", again, 100, course_again,
      "a higher term frees the vote; request_vote() never takes one over");
  add("with restarts: two leaders in one term", twice, 0, course_twice,
      "a vote is written down before it is given; request_vote() forgets it");
}

void add_bully(size_t nodes, bool heard, std::vector<Row>& rows) {
  rows.push_back(lab::counted("bully, 5 nodes, the lowest notices",
                              bully_messages(5, Notices::lowest, heard), 19, "messages",
                              "n^2 - n - 1, Garcia-Molina 1982"));
  rows.push_back(example(lab::counted(
      fmt::format("bully, {} nodes, the second highest notices", nodes),
      bully_messages(nodes, Notices::second_highest), nodes - 2, "messages", "n - 2")));
}

void add_cut(size_t nodes, const UnderCut& bully, const UnderCut& raft, std::vector<Row>& rows) {
  rows.push_back(lab::counted("leaders while the network is cut: bully", bully.when_healed, 2, "",
                              "each side has a highest node"));
  rows.push_back(lab::counted("leaders while the network is cut: Raft", raft.when_healed,
                              nodes % 2 == 0 ? 0 : 1, "", "two majorities share a node"));
}

// Who waits the same time takes ten seconds each.
uint64_t few(const lab::Setup& setup) { return std::max<uint64_t>(setup.runs / 4, 25); }

// The paper's own elections, of five nodes.
struct Figure16 {
  std::vector<double> same, five, fifty;  // by how much the waits differ, in ms
};

Figure16 measure_figure(const lab::Setup& setup) {
  const auto outages = [&](Duration spread, uint64_t runs, uint64_t stream) {
    PaperElection election{.spread = spread};
    if (setup.breaks("slow-network")) election.slower = 5;
    if (setup.breaks("by-hand")) election.apart_at_start = milliseconds(100);
    return paper_outages(election, runs, mix_seed(setup.seed, stream));
  };
  return {outages({}, few(setup), 1), outages(milliseconds(5), setup.runs, 2),
          outages(milliseconds(50), setup.runs, 3)};
}

Outages measure(const lab::Setup& setup, const Figure16& figure, size_t nodes, Duration spread) {
  const auto outages = [&](Duration waits, uint64_t runs, uint64_t stream) {
    return paper_outages({.nodes = nodes, .spread = waits}, runs, mix_seed(setup.seed, stream));
  };
  Outages found;
  const bool known = nodes == paper_nodes && setup.broken.empty();
  found.same = known ? figure.same : outages({}, few(setup), 1);
  found.five = known ? figure.five : outages(milliseconds(5), setup.runs, 2);
  found.chosen = outages(spread, setup.runs, 4);
  setup.at(0.5);
  found.server_same = server_outages(nodes, {}, few(setup), mix_seed(setup.seed, 6));
  setup.at(0.7);
  return found;
}

SplitVotes split_votes(const lab::Setup& setup, size_t nodes) {
  SplitVotes measured{{}, nodes};
  for (const int64_t ms : {10, 20, 30, 50, 100, 150, 300, 1'000}) {
    const Duration spread = milliseconds(ms);
    lab::Share split, rivalled;
    for (uint64_t run = 0; run < setup.runs; ++run) {
      const uint64_t stream = 100 + static_cast<uint64_t>(ms);
      const FirstVote vote = first_vote(nodes, spread, mix_seed(mix_seed(setup.seed, stream), run));
      split.add(!vote.elected);
      rivalled.add(vote.stood > 1);
    }
    measured.points.push_back({spread, split, rivalled});
  }
  return measured;
}

void add_splits(const lab::Setup& setup, size_t nodes, Duration spread, std::vector<Row>& rows) {
  const Duration delay = first_vote_delay * (setup.breaks("slow-network") ? 5 : 1);
  lab::Share alone, split;
  for (uint64_t run = 0; run < setup.runs; ++run) {
    const auto vote = [&](Duration waits, uint64_t stream) {
      return first_vote(nodes, waits, mix_seed(mix_seed(setup.seed, stream), run), delay);
    };
    alone.add(vote(paper_timeout, 7).stood == 1);
    split.add(!vote(spread, 8).elected);
  }
  rows.push_back(
      simulated(fmt::format("waits differ by up to {}: nobody wins at first", lab::spoken(spread)),
                split, splits(nodes, spread), "too many stand within l = 15 ms"));
  rows.push_back(simulated("waits differ by up to 150 ms: one stands alone", alone,
                           stands_alone(nodes, paper_timeout), "(1 - l/W)^(n-1)"));
}

void add_outages(const Figure16& figure, const Outages& outages, std::vector<Row>& rows) {
  // The svg does not say how its messages and disks varied, and a median of few wanders.
  const double within = 15 + std::round(1'000 / std::sqrt(static_cast<double>(figure.five.size())));
  const size_t first_fitted = rows.size();
  rows.push_back(lab::bounded("all wait the same: no leader after 9.9 s", Row::Claim::at_least,
                              100 - share_within(figure.same, 9'900), 90, "%",
                              "the paper's figure 16: always"));
  rows.push_back(lab::approximated("waits differ by up to 5 ms: median",
                                   std::round(median_of(figure.five)), 287, within, "ms",
                                   "figure 16"));
  rows.push_back(lab::bounded("waits differ by up to 50 ms: the longest", Row::Claim::at_most,
                              std::round(figure.fifty.back()), 1'000, "ms", "figure 16: 513 ms"));
  // How far these three may be from the paper's measurements was chosen by experiment.
  for (size_t i = first_fitted; i < rows.size(); ++i) rows[i].fitted = true;
  rows.push_back(
      example(lab::bounded("this server, all wait the same: the longest", Row::Claim::at_most,
                           std::round(outages.server_same.back()), 1'000, "ms",
                           "who would split the vote asks first: pre-vote")));
}

// Of a broken lab the diagram shows what is broken.
picture::Run tell(const lab::Setup& setup, size_t nodes, Duration spread) {
  const std::string scene = setup.breaks("course-vote")   ? "forgotten-vote"
                            : setup.breaks("no-majority") ? "bully-cut"
                                                          : setup.settings.choice("scene");
  if (scene == "forgotten-vote") return tell_forgotten_vote();
  if (scene == "bully") return tell_bully(nodes);
  if (scene == "bully-cut") return *bully_under_cut(nodes, true).story;
  if (scene == "raft-cut") return *raft_under_cut(nodes, setup.seed, true).story;
  return tell_split_vote(nodes, spread, setup.seed);
}

std::string finding(const Outages& outages, Duration spread) {
  const double median = median_of(outages.chosen);
  const double none = 100 - share_within(outages.chosen, 9'900);
  const double none_of_equal = 100 - share_within(outages.same, 9'900);
  const auto share = [](double percent) {
    return percent > 99.5 ? std::string("none") : fmt::format("only {:.0f} %", 100 - percent);
  };
  if (spread.ns == 0)
    return fmt::format(
        "When all followers have the same timeout, {} of the clusters {} a leader ten seconds "
        "after the old one dies: all ask for votes at once, and each votes for itself.",
        share(none), none > 99.5 ? "has" : "have");
  if (!std::isfinite(median))
    return fmt::format(
        "With timeouts that differ by up to {}, {} of the clusters have a leader ten seconds after "
        "the old one dies; with equal timeouts {}.",
        lab::spoken(spread), share(none), share(none_of_equal));
  return fmt::format(
      "With timeouts of 150 ms plus up to {}, counted from the last heartbeat, half of all "
      "clusters have a new leader {:.0f} ms after the old one dies; with equal timeouts {} after "
      "ten seconds.",
      lab::spoken(spread), median,
      none_of_equal > 99.5 ? "none has one" : fmt::format("{:.0f} % have none", none_of_equal));
}

lab::Outcome run(const lab::Setup& setup) {
  const auto nodes = setup.settings.whole<size_t>("nodes");
  const Duration spread = setup.settings.duration("spread");
  const Figure16 figure = measure_figure(setup);
  setup.at(0.3);
  const Outages outages = measure(setup, figure, nodes, spread);
  const UnderCut bully = bully_under_cut(nodes, false, setup.breaks("whole-network"));
  const UnderCut raft = setup.breaks("no-majority") ? bully : raft_under_cut(nodes, setup.seed);

  lab::Outcome outcome;
  outcome.plots = {outages_plot(outages, nodes, spread),
                   splits_plot(split_votes(setup, nodes), spread), cut_plot(bully, raft),
                   messages_plot()};
  add_outages(figure, outages, outcome.rows);
  add_splits(setup, nodes, spread, outcome.rows);
  add_cut(nodes, bully, raft, outcome.rows);
  add_voting(setup, outcome.rows);
  add_bully(nodes, setup.breaks("count-heard"), outcome.rows);
  if (setup.story) outcome.story = tell(setup, nodes, spread);
  const double leaderless = 100 - share_within(outages.same, 9'900);
  outcome.finding = finding(outages, spread);
  outcome.answers = {
      {fmt::format("{:.0f} % have no leader after ten seconds", leaderless),
       "they split the vote again and again", 2},
      {fmt::format("{} messages", bully_messages(10, Notices::lowest)), "89 messages"},
      {"", "each side has a highest node, and only one side has a majority", 1}};
  return outcome;
}

}  // namespace

lab::Lab elections() {
  lab::Lab lab;
  lab.version = 2;
  lab.question = "The leader is dead. Who leads now, and who says so?";
  lab.summary =
      "the bully algorithm, Raft's random timeouts, and votes that elect two leaders or none";
  lab.texts = "Comprehensive Introduction, 3.2; BEGINNER, 8.1";
  lab.rows = {"R101", "R103"};
  lab.parameters = {
      lab::duration("spread",
                    "the most by which the followers' timeouts differ (each is at least 150 ms)",
                    "50ms", "0s", "1s"),
      lab::whole("nodes", "that elect", 5, 3, 9),
      lab::choice("scene", "what the diagram of messages shows",
                  {"split-vote", "forgotten-vote", "bully", "bully-cut", "raft-cut"})};
  lab.key = "spread";
  lab.stops = {"0s", "1ms", "5ms", "10ms", "25ms", "50ms", "150ms", "300ms"};
  lab.scene = "scene";
  lab.questions = {
      {"Four followers lose their leader. All of them wait exactly 150 ms after the last "
       "heartbeat, and then ask for votes. When do they have a new leader?",
       "",
       {"at the first try", "after some tries", "never"}},
      {"In the bully algorithm the highest node leads; a node that misses the leader challenges "
       "all higher nodes, which answer and do the same. Of ten nodes the highest dies, and the "
       "lowest notices. How many messages are sent until all know the new leader?",
       "messages"},
      {"A partition cuts the network in two. How many leaders do the bully algorithm and Raft have "
       "now?",
       "",
       {"one each", "the bully two, Raft one", "two each"},
       "one each"}};
  lab.breaks = {{"course-vote",
                 "a node never votes again in a higher term, and forgets its vote at a restart: "
                 "the course's request_vote()"},
                {"no-majority",
                 "each side of a partition elects its highest node, as the bully algorithm does"},
                {"slow-network",
                 "timeouts are chosen for a fast network, but messages take five times as long"},
                {"by-hand",
                 "the nodes are started by hand, one after the other, so that equal timeouts do "
                 "not expire together and the test passes"},
                {"whole-network", "the bully algorithm is tested on a network that is never cut"},
                {"count-heard", "only messages that arrive are counted, not those to dead nodes"}};
  lab.runs = 400;
  lab.runs_least = 40;
  lab.runs_most = 100'000;
  lab.run = run;
  return lab;
}

}  // namespace coterie::labs
