// What does one lost packet in a hundred cost a Raft cluster? Single writes hardly notice it as long as
// a follower is spare. Under load it costs much of the throughput, and most over a reliable link.
#include <algorithm>
#include <array>
#include <cmath>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/23-packet-loss/cluster.h"
#include "coterie/course/labs/23-packet-loss/stream.h"
#include "coterie/course/labs/23-packet-loss/theory.h"

namespace coterie::labs {

namespace lossy {

namespace {

using lab::Row;
using picture::Curve;

// With fewer losses than this in a run its throughput says little.
constexpr double losses_least = 10;

struct Case {
  Transport transport = Transport::datagrams;
  size_t down = 0;
  Latencies latencies = {};

  std::string name() const {
    return fmt::format("{}, {}", transport == Transport::link ? "link" : "datagrams",
                       down == 0 ? "all up" : fmt::format("{} down", down));
  }
};
using Cases = std::array<Case, 4>;

struct Load {
  Throughput lossless, datagrams, link;

  double percent_lost(const Throughput& one) const {
    return std::max(0.0, 100 * (1 - one.per_second / lossless.per_second));
  }
};

Given with_loss(Given given, double loss) {
  given.loss = loss;
  return given;
}

double lossless_rate(const Given& given) {
  return static_cast<double>(given.clients) / given.round_trip().seconds();
}

// Of one connection that never has a timeout.
double link_rate(const Given& given) {
  return std::min(lossless_rate(given),
                  theory::packets_per_round_trip(given.loss) / given.round_trip().seconds());
}

picture::Plot load_plot(const Given& given, const Load& load) {
  picture::Plot plot;
  plot.title = fmt::format(
      "Losing {} of the packets costs {:.0f} % of the throughput, or {:.0f} % over a reliable link",
      lab::spoken(100 * given.loss, "%"), load.percent_lost(load.datagrams),
      load.percent_lost(load.link));
  plot.x.names = {"without losses", "over datagrams", "over a reliable link"};
  plot.y = {"writes a second", "", false, 0};
  plot.curves = {{"measured",
                  Curve::Role::measured,
                  {{0, load.lossless.per_second},
                   {1, load.datagrams.per_second, load.datagrams.standard_error},
                   {2, load.link.per_second, load.link.standard_error}},
                  Curve::Shape::bars}};
  return plot;
}

picture::Plot tail_plot(Cases& cases) {
  picture::Plot plot;
  plot.title =
      fmt::format("Single writes: {} are late while all nodes are up, {} when no follower is spare",
                  lab::spoken(100 * cases[0].latencies.late.share(), "%"),
                  lab::spoken(100 * cases[1].latencies.late.share(), "%"));
  plot.x = {"one write in this many", "", true};
  plot.y = {"takes at least", "ms", true};
  for (Case& one : cases) {
    Curve curve{.name = one.name(), .shape = Curve::Shape::line};
    for (const double among : {2, 5, 10, 20, 30, 50, 70, 100, 200, 500, 1000})
      if (among <= static_cast<double>(one.latencies.ms.size()))
        curve.points.push_back({among, lab::quantile(one.latencies.ms, 1 - 1 / among)});
    plot.curves.push_back(std::move(curve));
  }
  return plot;
}

// Each rate of loss gets as many writes as it needs for the same number of losses. It is left out if
// those are more than `runs`.
void add_sweep(const Given& given, uint64_t runs, uint64_t seed,
               std::vector<picture::Plot>& plots) {
  const double losses = std::max(losses_least, static_cast<double>(runs) / 1000);
  Curve datagrams{"datagrams"}, link{"reliable link"},
      expected{"one link without timeouts", Curve::Role::theory};
  for (const double percent : {0.1, 0.2, 0.5, 1.0, 2.0, 5.0}) {
    const Given other = with_loss(given, percent / 100);
    const auto writes = static_cast<uint64_t>(losses / other.loss);
    if (writes > runs) continue;
    const Throughput bare = full_load(other, Transport::datagrams, writes, seed);
    const Throughput linked = full_load(other, Transport::link, writes, seed);
    datagrams.points.push_back({percent, bare.per_second, bare.standard_error});
    link.points.push_back({percent, linked.per_second, linked.standard_error});
    expected.points.push_back({percent, link_rate(other)});
  }
  if (link.points.size() < 2) return;
  picture::Plot plot;
  plot.title = "The throughput at other rates of loss, from shorter runs";
  plot.x = {"packets lost", "%", true};
  plot.y = {"writes a second", "", false, 0};
  plot.curves = {std::move(datagrams), std::move(link)};
  if (given.burst.ns == 0) plot.curves.push_back(std::move(expected));
  plots.push_back(std::move(plot));
}

lab::Table latency_table(Cases& cases) {
  lab::Table table{"One write at a time", {"", "late", "median", "99 %", "99.9 %"}};
  for (Case& one : cases) {
    const auto within = [&](double share) {
      return one.latencies.unanswered > 0
                 ? "stuck"
                 : lab::spoken(lab::quantile(one.latencies.ms, share), "ms");
    };
    table.lines.push_back({one.name(), lab::spoken(100 * one.latencies.late.share(), "%"),
                           within(0.5), within(0.99), within(0.999)});
  }
  return table;
}

// `set`: as the user has set it, whatever is broken.
std::vector<Row> rows_of(const Given& set, uint64_t runs, const Cases& cases, const Load& load,
                         const Stream& stream) {
  std::vector<Row> rows;
  for (const Case* one : {&cases[0], &cases[1]})
    rows.push_back(simulated(one->name() + ": late writes", one->latencies.late,
                             theory::late_writes(set.nodes, one->down, set.loss),
                             "binomial, 1 - (1-p)^2 each"));
  const auto count = static_cast<double>(runs);
  if (set.loss * count >= losses_least) {
    rows.push_back(lab::bounded("link: writes a second", Row::Claim::at_most, load.link.per_second,
                                link_rate(set), "", "sqrt(1.5/p) a round trip"));
    rows.back().standard_error = load.link.standard_error;
  }
  rows.push_back(lab::bounded("a stream: packets for 100 messages", Row::Claim::at_least,
                              100 * static_cast<double>(stream.packets) / count,
                              100 / (1 - set.loss), "", "1/(1-p)"));
  rows.back().standard_error = 100 * std::sqrt(set.loss / count) / (1 - set.loss);
  if (set.burst.ns > 0)
    for (Row& row : rows)
      row = lab::told(row.name, row.measured, 0, row.unit, "no formula for bursts");
  uint64_t unanswered = 0;
  for (const Case& one : cases) unanswered += one.latencies.unanswered;
  rows.insert(
      rows.end(),
      {lab::counted("... messages missing", stream.missing, 0, "", "acknowledged or sent again"),
       lab::counted("... twice or out of order", stream.disordered, 0, "", "sequence numbers"),
       lab::counted("Raft: writes never answered", unanswered, 0, "", "the leader sends again"),
       example(lab::bounded("without losses: writes a second", Row::Claim::equal,
                            load.lossless.per_second, lossless_rate(set), "",
                            "clients / round trip"))});
  return rows;
}

// The formula bounds the link's throughput from above, and says nothing of bursts.
lab::Answer throughput_lost(const Given& set, const Load& load) {
  lab::Answer answer{fmt::format("{:.0f} %", load.percent_lost(load.link)), "", {}};
  if (set.burst.ns > 0) return answer;
  const double kept = set.loss > 0 ? link_rate(set) / lossless_rate(set) : 1;
  answer.theory = fmt::format("about {:.0f} % or more", 100 * (1 - kept));
  return answer;
}

Given set_by(const lab::Setup& setup) {
  const lab::Settings& settings = setup.settings;
  return {.loss = settings.real("loss") / 100,
          .burst = settings.duration("burst"),
          .delay = settings.duration("delay"),
          .retransmit = settings.duration("retransmit"),
          .nodes = settings.whole<size_t>("nodes"),
          .clients = settings.whole<uint64_t>("clients"),
          .sends_once = setup.breaks("reliable-network"),
          .ignores_numbers = setup.breaks("no-numbers"),
          .waits_for_all = setup.breaks("wait-for-all")};
}

picture::Run story_of(const Given& given, const std::string& scene) {
  if (scene == "three-messages") return tell_three_messages(given);
  return tell_two_losses(given, scene == "link" ? Transport::link : Transport::datagrams);
}

lab::Outcome run(const lab::Setup& setup) {
  const Given set = set_by(setup);
  const Given given = setup.breaks("loopback") ? with_loss(set, 0) : set;
  const size_t spare = (given.nodes - 1) / 2;
  Cases cases{{{Transport::datagrams, 0},
               {Transport::datagrams, spare},
               {Transport::link, 0},
               {Transport::link, spare}}};
  Random seeds(setup.seed);
  for (Case& one : cases)
    one.latencies = single_writes(given, one.transport, one.down, setup.runs, seeds.next());
  setup.at(0.4);
  const uint64_t load_seed = seeds.next();
  const Load load{full_load(with_loss(given, 0), Transport::datagrams, given.clients, load_seed),
                  full_load(given, Transport::datagrams, setup.runs, load_seed),
                  full_load(given, Transport::link, setup.runs, load_seed)};

  lab::Outcome outcome;
  outcome.rows =
      rows_of(set, setup.runs, cases, load, send_stream(given, setup.runs, seeds.next()));
  outcome.plots = {load_plot(given, load), tail_plot(cases)};
  add_sweep(given, setup.runs, load_seed, outcome.plots);
  outcome.tables = {latency_table(cases)};
  if (setup.story) outcome.story = story_of(given, setup.settings.choice("scene"));
  outcome.finding = fmt::format(
      "With {} of the packets lost, a busy cluster commits {:.0f} % fewer writes over datagrams, "
      "and {:.0f} % fewer over a link that works like TCP.",
      lab::spoken(100 * given.loss, "%"), load.percent_lost(load.datagrams),
      load.percent_lost(load.link));
  outcome.answers = {throughput_lost(set, load), answer_from(outcome.rows[0]),
                     answer_from(outcome.rows[1])};
  return outcome;
}

}  // namespace

}  // namespace lossy

lab::Lab packet_loss() {
  lab::Lab lab;
  lab.question = "One packet in a hundred is lost. Is the cluster 1 % slower?";
  lab.summary =
      "what lost packets cost Raft in latency and throughput, with and without a reliable link";
  lab.texts = "BEGINNER, fallacy 1 and 7.2";
  lab.rows = {"R64", "R88"};
  lab.parameters = {
      lab::real("loss", "the share of packets that are lost, in each direction", "1", 0, 10, "%"),
      lab::duration(
          "burst",
          "the mean length of a burst in which a link loses everything; 0s means single packets",
          "0s", "0s", "200ms"),
      lab::duration("delay", "how long each packet takes", "5ms", "100us", "100ms"),
      lab::duration("retransmit",
                    "the link's shortest timeout before it retransmits; TCP in Linux uses 200ms",
                    "200ms", "1ms", "300ms"),
      lab::whole("nodes", "how many nodes the cluster has", 3, 3, 7),
      lab::whole("clients", "how many clients generate the load, each with one write in flight", 50,
                 1, 64),
      lab::choice("scene", "what the diagram shows", {"datagrams", "link", "three-messages"})};
  lab.key = "loss";
  lab.stops = {"0", "0.1", "0.2", "0.5", "1", "2", "5"};
  lab.scene = "scene";
  lab.questions = {{"Three Raft nodes are a round trip of 10 ms apart, on connections that work "
                    "like TCP. 50 clients together complete 5,000 writes a second, of one packet "
                    "each. Now 1 % of the packets are lost. How much of the throughput is lost?",
                    "%"},
                   {"The same losses, but one write at a time, over plain datagrams. A write takes "
                    "four packets: one to each of the two followers, and their replies. What share "
                    "of the writes takes longer than a round trip?",
                    "%"},
                   {"And what share while one follower is down?", "%"}};
  lab.breaks = {
      {"reliable-network",
       "the first fallacy: every datagram is assumed to arrive, so none is sent again"},
      {"no-numbers",
       "lost messages are sent again, but the receiver delivers them in the order they arrive"},
      {"wait-for-all", "a write is answered when all live followers have it, not a majority"},
      {"loopback", "the cluster is measured on one machine, where no packet is lost"}};
  lab.runs = 3000;
  lab.runs_least = 100;
  lab.runs_most = 100'000;
  lab.run = lossy::run;
  return lab;
}

}  // namespace coterie::labs
