// Day one: five steps with three nodes. As the course has them, something is lost one time in four,
// and a node that comes back knows less than the others; repaired, neither.
#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/01-day-one/course_node.h"
#include "coterie/course/labs/01-day-one/demo.h"
#include "coterie/course/labs/01-day-one/diagram.h"
#include "coterie/course/labs/01-day-one/repaired.h"
#include "coterie/course/labs/01-day-one/status.h"

namespace coterie::labs {

namespace {

using lab::Row;

constexpr int demo_messages = 5;

struct Observed {
  lab::Share reached[3];  // nobody, one, both, by a message that is sent once
  lab::Share arrived, all_arrived, one_down, both_down, course_back;
  lab::Sample delay_ms;
  lab::Share differ, both_write;  // copies of data that was sent once
  lab::Share confirmed, repaired_back, repaired_alike;
  lab::Sample message_ms, broadcast_ms, data_ms, back_ms;
  lab::Share slandered;
  lab::Sample noticed_ms;
  Status status;  // one of them
};

void observe_course(const lab::Setup& setup, double loss, Observed& found) {
  const Duration longest = setup.breaks("own-desk") ? slowest * 9 / 5 : slowest;
  for (uint64_t run = 0; run < setup.runs; ++run) {
    const uint64_t seed = mix_seed(setup.seed, run);
    const CourseDemo demo = run_course_demo(loss, seed, false, longest);
    for (uint64_t count = 0; count < 3; ++count) found.reached[count].add(demo.reached == count);
    found.arrived.add(demo.delay_ms > 0);
    found.all_arrived.add(demo.arrived == demo_messages);
    found.one_down.add(demo.reached_few == 1);
    found.both_down.add(demo.reached_few == 2);
    found.course_back.add(demo.back_up_to_date);
    if (demo.delay_ms > 0) found.delay_ms.add(demo.delay_ms);
    found.differ.add(copies_differ(loss, mix_seed(seed, 1), 1));
    found.both_write.add(copies_differ(loss, mix_seed(seed, 2), 2));
  }
}

Observed observe(const lab::Setup& setup, double loss) {
  Observed found;
  observe_course(setup, loss, found);
  setup.at(0.4);
  for (uint64_t run = 0; run < std::max<uint64_t>(setup.runs / 8, 50); ++run) {
    found.status = ask_for_status(loss, mix_seed(setup.seed, 2'000'000 + run));
    found.slandered.add(found.status.slandered);
    found.noticed_ms.add(found.status.noticed_ms);
  }
  for (uint64_t run = 0; run < std::max<uint64_t>(setup.runs / 20, 20); ++run) {
    const uint64_t seed = mix_seed(setup.seed, 1'000'000 + run);
    found.confirmed.add(broadcast_confirmed(loss, seed, setup.breaks("send-once")) == 2);
    const RepairedDemo demo = run_repaired_demo(loss, seed, setup.breaks("no-catch-up"), false);
    found.message_ms.add(demo.message_ms);
    found.broadcast_ms.add(demo.broadcast_ms);
    found.data_ms.add(demo.data_ms);
    found.repaired_back.add(demo.back_up_to_date);
    found.repaired_alike.add(demo.alike);
    found.back_ms.add(demo.back_ms);
  }
  setup.at(0.8);
  return found;
}

double power(double base, int times) {
  double product = 1;
  for (int i = 0; i < times; ++i) product *= base;
  return product;
}

// Two write at the same moment, and each overwrites the other's value with its own: they end alike
// only if just one of the two messages between them is lost, and the third node has the same in the
// end.
double expected_both_write(double loss) {
  const double kept = 1 - loss;
  return 1 - 2 * loss * kept * (kept * loss + kept * kept / 2);
}

Row against(Row row, double course) {
  row.course = course;
  return row;
}

void add_messages(const Observed& found, double loss, std::vector<Row>& rows) {
  const double kept = 1 - loss;
  rows.push_back(against(
      simulated("sent once: both others hear it", found.reached[2], kept * kept, "(1-p)^2"), 100));
  rows.push_back(simulated("... one of them does", found.reached[1], 2 * loss * kept, "2p(1-p)"));
  rows.push_back(simulated("... nobody does", found.reached[0], loss * loss, "p^2"));
  rows.push_back(simulated("one node is down: the other hears it", found.one_down, kept, "1-p"));
  rows.push_back(
      example(lab::counted("... both do", found.both_down.hits, 0, "times", "1 of 2 at most")));
  rows.push_back(against(simulated("the five messages of the demo all arrive", found.all_arrived,
                                   power(kept, demo_messages), "(1-p)^5"),
                         100));
  rows.push_back(lab::counted("sent until confirmed: both hear it", found.confirmed.hits,
                              found.confirmed.count, "times", "acknowledgements, sent again"));
  if (found.delay_ms.count() > 1)
    rows.push_back(simulated("a message takes", found.delay_ms, 29.5, "ms",
                             "uniform from 10 to 50, in whole ms"));
}

void add_data(const Observed& found, double loss, std::vector<Row>& rows) {
  const double kept = 1 - loss;
  rows.push_back(against(
      simulated("data sent once: the copies differ", found.differ, 1 - kept * kept, "1 - (1-p)^2"),
      0));
  rows.push_back(against(simulated("... two nodes write at once", found.both_write,
                                   expected_both_write(loss), "each takes the other's value"),
                         0));
  rows.push_back(lab::counted("... through Raft",
                              found.repaired_alike.count - found.repaired_alike.hits, 0, "times",
                              "one order for everybody"));
  rows.push_back(example(lab::counted("course's recover(): knows what it missed",
                                      found.course_back.hits, 0, "times", "nobody tells it")));
  rows.push_back(lab::counted("Raft: knows what it missed", found.repaired_back.hits,
                              found.repaired_back.count, "times",
                              "the leader sends what its log lacks"));
}

void add_status(const Observed& found, double loss, std::vector<Row>& rows) {
  rows.push_back(against(simulated("a dead node counts as up for", found.noticed_ms,
                                   expected_notice_ms(loss), "ms", "two heartbeats missed"),
                         0));
  rows.push_back(simulated("a living one is taken for dead", found.slandered, loss * loss,
                           "p^2: two lost in a row"));
}

std::string often(const lab::Share& share) {
  if (share.hits == share.count) return "always";
  if (share.hits == 0) return "never";
  return lab::number_text(100 * share.share(), 1) + " %";
}

lab::Table steps_table(const Observed& found) {
  const auto after = [](const lab::Sample& ms) {
    return fmt::format("always, after {:.0f} ms", ms.mean());
  };
  return {"The five steps, as the course has them and repaired",
          {"", "course", "repaired"},
          {{"a message arrives", often(found.arrived), after(found.message_ms)},
           {"a broadcast reaches both", often(found.reached[2]), after(found.broadcast_ms)},
           {"data is the same everywhere",
            fmt::format("{:.1f} %, if it were sent", 100 - 100 * found.differ.share()),
            after(found.data_ms)},
           {"one node is down: a broadcast reaches both", often(found.both_down),
            "the second when it is back"},
           {"it is back, and knows what it missed", often(found.course_back),
            found.repaired_back.hits == 0 ? "never" : after(found.back_ms)}}};
}

// The course prints a table of who is up, as somebody outside would see it.
lab::Table status_table(const Status& status) {
  lab::Table table{"Node 2 has just failed. Who is up?", {"", "node 1", "node 2", "node 3"}};
  const auto add = [&](std::string who, const std::vector<std::string>& view) {
    table.lines.push_back({std::move(who)});
    table.lines.back().insert(table.lines.back().end(), view.begin(), view.end());
  };
  add("the course's get_system_status()", {"up", "down", "up"});
  add("node 1, 100 ms later", status.soon[0]);
  add("node 3, 100 ms later", status.soon[1]);
  add("node 1, 400 ms later", status.later[0]);
  add("node 3, 400 ms later", status.later[1]);
  return table;
}

picture::Plot steps_plot(const Observed& found) {
  picture::Plot plot;
  plot.title = fmt::format("Each step leaks: a broadcast reaches everybody {:.0f} % of the time",
                           100 * found.reached[2].share());
  if (found.arrived.share() == 1)
    plot.title = "No message is lost, but two nodes that write at once each take the other's value";
  using picture::Curve;
  Curve once{.name = "sent once, as the course does", .shape = Curve::Shape::bars};
  Curve log{"through a log that all share", Curve::Role::other, {}, Curve::Shape::bars};
  const auto add = [&](const char* step, double hits, double repaired) {
    const auto x = static_cast<double>(plot.x.names.size());
    plot.x.names.emplace_back(step);
    once.points.push_back({x, 100 * hits});
    log.points.push_back({x, 100 * repaired});
  };
  // run_repaired_demo() is not over before all have everything.
  add("a message arrives", found.arrived.share(), 1);
  add("a broadcast reaches both others", found.reached[2].share(), 1);
  add("a value is the same everywhere", 1 - found.differ.share(), 1);
  add("... when two write at once", 1 - found.both_write.share(), found.repaired_alike.share());
  add("a node is back, and knows what it missed", found.course_back.share(),
      found.repaired_back.share());
  plot.x.label = "step";
  plot.y = {"of all runs", "%"};
  plot.curves = {std::move(once), std::move(log)};
  return plot;
}

picture::Plot losses_plot(uint64_t runs, uint64_t seed) {
  picture::Plot plot;
  plot.title = "Five messages, and the more are lost, the rarer a demo without a gap";
  plot.x = {"messages lost", "%"};
  plot.y = {"demos in which all five arrive", "%"};
  picture::Curve measured{"all arrive"}, theory{measured.name, picture::Curve::Role::theory};
  for (const int percent : {0, 1, 2, 5, 10, 20, 30}) {
    const double loss = percent / 100.0, expected = power(1 - loss, demo_messages);
    lab::Share all;
    for (uint64_t run = 0; run < runs; ++run)
      all.add(run_course_demo(loss, mix_seed(seed, run), false).arrived == demo_messages);
    measured.points.push_back(lab::point_of(percent + 0.0, all, expected));
    theory.points.push_back({percent + 0.0, 100 * expected});
  }
  plot.curves = {std::move(theory), std::move(measured)};
  return plot;
}

// The course looks at live nodes from outside, all at once, and compares what they hold.
lab::Table check_table() {
  const CourseNode::Data empty, old = {{"k", "1"}}, fresh = {{"k", "2"}};
  const auto says = [](const std::vector<const CourseNode::Data*>& alive) {
    return std::string(course_check(alive, "k") == Found::consistent ? "consistent"
                                                                     : "inconsistent");
  };
  return {"What the course's check_consistency() says",
          {"three nodes", "it says", "and in truth"},
          {{"all hold the same", says({&fresh, &fresh, &fresh}), "consistent"},
           {"one was away", says({&fresh, &old, &fresh}), "inconsistent"},
           {"the value is lost everywhere", says({&empty, &empty, &empty}), "lost"},
           {"nobody is alive", says({}), "unknown"}}};
}

lab::Outcome run(const lab::Setup& setup) {
  const double loss = setup.settings.real("loss");
  // What was tried on one's own desk meets another network.
  const Observed found = observe(setup, setup.breaks("own-desk") ? std::min(3 * loss, 0.9) : loss);
  lab::Outcome outcome;
  add_messages(found, loss, outcome.rows);
  add_data(found, loss, outcome.rows);
  add_status(found, loss, outcome.rows);
  outcome.plots = {steps_plot(found),
                   losses_plot(std::max<uint64_t>(setup.runs / 8, 50), setup.seed)};
  outcome.tables = {steps_table(found), status_table(found.status), check_table()};
  if (setup.story)
    outcome.story = tell_five_steps(setup.settings.choice("version"), loss, setup.seed,
                                    setup.breaks("no-catch-up"));
  outcome.finding = fmt::format(
      "Sent once, a broadcast reaches both other nodes {:.0f} % of the time, and a node that comes "
      "back has none of the writes that it missed. {}",
      100 * found.reached[2].share(),
      found.repaired_back.hits == 0
          ? "That happens when no other node sends it those writes."
          : fmt::format("With a shared log no write is lost, and the node catches up in {:.0f} ms.",
                        found.back_ms.mean()));
  outcome.answers = {answer_from(outcome.rows[0]),
                     answer_from(outcome.row("... two nodes write at once")),
                     {"it has never heard of it", "nobody tells it", 1}};
  return outcome;
}

}  // namespace

lab::Lab day_one() {
  lab::Lab lab;
  lab.question = "You told everybody. Who has heard it?";
  lab.summary = "three nodes, five steps: messages, a broadcast, replication, a failure, recovery";
  lab.texts = "Day 001";
  lab.rows = {"R21", "R22", "R23", "R24", "R25", "R26", "R27"};
  lab.parameters = {lab::choice("version", "which version of the five steps the picture shows",
                                {"both", "course", "repaired"}),
                    lab::real("loss", "the probability that a message is lost", "0.05", 0, 0.5)};
  lab.key = "loss";
  lab.stops = {"0", "0.01", "0.02", "0.05", "0.1", "0.2", "0.3"};
  lab.questions = {
      {"One message in twenty is lost. A node sends a message to two others, once. How often do "
       "both receive it?",
       "%",
       {},
       "100 %"},
      {"Two nodes write different values at the same moment, and each sends its value to the "
       "others, which overwrite their own. How often do the three copies differ in the end?",
       "%",
       {},
       "0 %"},
      {"A node fails. Meanwhile the others write a new value. It comes back, and nobody writes "
       "again. Which value does it hold?",
       "",
       {"the new value", "nothing new", "that depends on chance"},
       "the new value"}};
  lab.breaks = {
      {"send-once", "a message is sent once and not acknowledged: the course's broadcast()"},
      {"no-catch-up", "nobody tells a node what it has missed: the course's recover()"},
      {"own-desk",
       "the system is tested on one desk and run over a wireless network, which loses three times "
       "as many messages and is slower"}};
  lab.runs = 4'000;
  lab.runs_least = 200;
  lab.runs_most = 1'000'000;
  lab.run = run;
  return lab;
}

}  // namespace coterie::labs
