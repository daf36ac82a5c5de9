// May a lock be trusted? One with a lease may not, however long the lease, unless what it protects
// asks for the token. All commands run in the server's own state machine.
#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/12-locks/diagram.h"
#include "coterie/course/labs/12-locks/holder.h"
#include "coterie/course/labs/12-locks/late_reply.h"

namespace coterie::labs {

namespace {

using lab::Row;

struct Given {
  Turn turn;
  double pause_mean_ms = 0;
  bool idle = false;  // the machine has nothing else to do: nobody ever stands still
  // A pause is longer than what the lease leaves (Gray & Cheriton, "Leases", 1989, in reverse).
  double late() const {
    const auto spare = static_cast<double>(turn.lease_ms - turn.work_ms);
    return spare <= 0 ? 1 : portable_exp(-spare / pause_mean_ms);
  }
};

struct Counted {
  lab::Share overwritten, released_other;
};

Counted count(const Given& given, uint64_t turns, uint64_t seed) {
  Random random(seed);
  lab::Store store;
  int64_t now_ms = 1'000;
  Counted counted;
  for (uint64_t i = 0; i < turns; ++i) {
    Turn turn = given.turn;
    const double pause_ms = random.exponential(given.pause_mean_ms);
    turn.pause_ms = given.idle ? 0 : static_cast<int64_t>(std::ceil(pause_ms));
    const TurnOutcome outcome = take_turn(store, now_ms, turn);
    counted.overwritten.add(outcome.overwritten);
    counted.released_other.add(outcome.released_other);
  }
  return counted;
}

// The course's lock: nobody asks for a token, and release() deletes whatever is there.
Given as_in_the_course(const Given& given) {
  Given course = given;
  course.turn.fenced = course.turn.owner_checked = false;
  return course;
}

std::string percent_text(const lab::Share& share) {
  const double percent = 100 * share.share();
  return fmt::format("{:.{}f}", percent, percent < 1 ? 2 : percent < 10 ? 1 : 0);
}

picture::Plot leases_plot(const Given& given, const Counted& course, uint64_t turns,
                          uint64_t seed) {
  picture::Plot plot;
  plot.title =
      fmt::format("Under a lease of {}, {} % of the holders write when the lock is another's",
                  time_text(given.turn.lease_ms), percent_text(course.overwritten));
  plot.x = {"the lock is free again after", "s"};
  plot.y = {.label = "holders whose late write counts", .unit = "%", .low = 0};
  plot.marks = {{static_cast<double>(given.turn.lease_ms) / 1e3, "as set"}};
  picture::Curve bare{"the lock alone"}, fenced{"with a fencing token"};
  picture::Curve theory{bare.name, picture::Curve::Role::theory};
  // The same leases for all that are about as long, so that what moves is the mark.
  const double set_s = static_cast<double>(given.turn.lease_ms) / 1e3;
  const double unit_s = set_s >= 5 && set_s <= 90 ? 1 : set_s / 30;
  const auto with_lease = [&](int units) {
    Given other = given;
    other.turn.lease_ms = std::llround(1e3 * unit_s * units);
    return other;
  };
  for (const int units : {5, 10, 15, 20, 30, 45, 60, 90}) {
    const Given other = with_lease(units);
    const uint64_t own_seed = mix_seed(seed, static_cast<uint64_t>(units));
    const Counted alone = count(as_in_the_course(other), turns, own_seed);
    bare.points.push_back(lab::point_of(unit_s * units, alone.overwritten, other.late()));
    fenced.points.push_back(
        {unit_s * units, 100 * count(other, turns, own_seed).overwritten.share()});
  }
  for (int units = 5; units <= 90; ++units)
    theory.points.push_back({unit_s * units, 100 * with_lease(units).late()});
  plot.curves = {std::move(theory), std::move(bare), std::move(fenced)};
  return plot;
}

// The course's case, with one part of the cure after the other.
lab::Table cures_table(const Given& given) {
  Turn turn = given.turn;
  turn.work_ms = 0;
  turn.pause_ms = turn.lease_ms / 30 * 31;
  lab::Table table{fmt::format("A holder stands still for {}, under a lease of {}",
                               time_text(turn.pause_ms), time_text(turn.lease_ms)),
                   {"", "its late write", "its release"}};
  struct Cure {
    const char* name;
    bool owner_checked, fenced;
  };
  for (const Cure& cure : {Cure{"the course's lock", false, false},
                           Cure{"+ only the owner may release it (DELIFEQ)", true, false},
                           Cure{"+ the account asks for the token (FENCE)", true, true}}) {
    turn.owner_checked = cure.owner_checked, turn.fenced = cure.fenced;
    lab::Store store;
    int64_t now_ms = 1'000;
    const TurnOutcome outcome = take_turn(store, now_ms, turn);
    table.lines.push_back({cure.name, outcome.overwritten ? "undoes the next one's" : "is refused",
                           outcome.released_other ? "frees the next one's lock" : "is refused"});
  }
  return table;
}

void add_turns(const Given& given, const Counted& course, const Counted& ours,
               std::vector<Row>& rows) {
  rows = {simulated("the lock alone: late writes that count", course.overwritten, given.late(),
                    "e^(-(L-w)/m)"),
          lab::counted("... where the account asks for the token", ours.overwritten.hits, 0,
                       "writes", "FENCE refuses a lower one"),
          simulated("the course's release(): frees another's lock", course.released_other,
                    given.late(), "whoever is late deletes the next one's"),
          lab::counted("... when it asks whose the lock is", ours.released_other.hits, 0, "locks",
                       "DELIFEQ")};
  rows[0].course = rows[2].course = 0;
}

void add_replies(int64_t lease_ms, const lab::Setup& setup, std::vector<Row>& rows) {
  const auto charged = [](bool once) {
    return static_cast<uint64_t>(charge_with_late_reply(once));
  };
  rows.push_back(example(lab::counted("late answer: 100 are asked for again, charged",
                                      charged(false), 200, "", "the server has done both")));
  rows.back().course = 100;
  rows.push_back(lab::counted("... under the request's number", charged(!setup.breaks("ask-again")),
                              100, "", "ONCE: one number is applied once"));
  const auto wait_s = [&](bool knows_itself) {
    return static_cast<double>(wait_after_lost_reply_ms(lease_ms, knows_itself)) / 1e3;
  };
  rows.push_back(example(lab::counted(
      "a holder dies: the course's acquire() succeeds", acquire_after_death(lease_ms) ? 1 : 0,
      lease_ms <= last_try_ms ? 1 : 0, "times", "it gives up after 10 s")));
  rows.back().course = 1;
  rows.push_back(example(
      lab::bounded("lost answer: the holder waits for itself", Row::Claim::at_least, wait_s(false),
                   static_cast<double>(lease_ms) / 1e3, "s", "until its own lease is over")));
  rows.push_back(lab::bounded("... when the value names the owner", Row::Claim::at_most,
                              wait_s(!setup.breaks("nameless")), 0.1, "s", "one look at the lock"));
  rows.back().fitted = true;  // 0.1 s is a round number above what is measured
}

Given given_by(const lab::Setup& setup) {
  Given given;
  given.turn.lease_ms = setup.settings.duration("lease").ms();
  given.turn.work_ms = setup.settings.duration("work").ms();
  given.pause_mean_ms = setup.settings.duration("pause").seconds() * 1e3;
  given.turn.fenced = !setup.breaks("no-fence");
  given.turn.owner_checked = !setup.breaks("release");
  given.idle = setup.breaks("idle-machine");
  return given;
}

lab::Outcome run(const lab::Setup& setup) {
  const Given given = given_by(setup);
  const Counted course = count(as_in_the_course(given), setup.runs, mix_seed(setup.seed, 1));
  const Counted ours = count(given, setup.runs, mix_seed(setup.seed, 2));
  setup.at(0.4);

  lab::Outcome outcome;
  add_turns(given, course, ours, outcome.rows);
  add_replies(given.turn.lease_ms, setup, outcome.rows);
  outcome.plots = {leases_plot(given, course, std::max<uint64_t>(setup.runs / 10, 50), setup.seed)};
  outcome.tables = {cures_table(given)};
  if (setup.story) outcome.story = tell(given.turn);
  outcome.finding = fmt::format(
      "{} % of all holders pause until their lease of {} has expired, do not notice, and write all "
      "the same; {}",
      percent_text(course.overwritten), time_text(given.turn.lease_ms),
      given.turn.fenced ? "where the account asks for a fencing token, none of these writes counts."
                        : "nothing stops them.");
  outcome.answers = {
      answer_from(outcome.rows[0]),
      {"only the token stops every late write", "a holder cannot know", 2},
      {"the lock is free while its holder works", "DEL does not ask whose it is", 1}};
  return outcome;
}

}  // namespace

lab::Lab locks() {
  lab::Lab lab;
  lab.question = "You hold the lock. Are you sure?";
  lab.summary = "locks with a lease: pauses that outlive it, careless releases, fencing tokens";
  lab.texts = "BEGINNER, 8.2 and 7.3";
  lab.rows = {"R89", "R104", "R105"};
  lab.parameters = {
      lab::duration("lease", "the time after which the lock expires", "30s", "1s", "10m"),
      lab::duration("pause", "the mean time that a holder pauses before it writes", "10s", "1s",
                    "2m"),
      lab::duration("work", "the time that a holder works, apart from the pause", "3s", "0s",
                    "1m")};
  lab.key = "pause";
  lab.stops = {"1s", "2s", "5s", "10s", "15s", "20s", "30s", "1m"};
  lab.questions = {
      {"A lock expires after 30 s. Each holder works for 3 s, then pauses before it writes: a "
       "garbage collection, a slow disk, a closed laptop. The pauses are exponential, with a mean "
       "of 10 s. What share of the holders writes when the lock is no longer theirs?",
       "%",
       {},
       "0 %"},
      {"What stops them?",
       "",
       {"a longer lease", "a look at the clock before each write",
        "a fencing token, which the account asks for"},
       "a fencing token, which the account asks for"},
      {"Ann's lease has expired, and Ben has the lock. Ann finishes, and releases the lock with "
       "DEL lock. What happens?",
       "",
       {"nothing, it is Ben's", "a third client may take it while Ben works", "Ben is told"}}};
  lab.breaks = {
      {"no-fence", "the lock gives out tokens, but what it protects does not ask for them"},
      {"release", "the lock is deleted without checking who owns it now: the course's release()"},
      {"ask-again", "a request whose reply was late is sent again without its request number"},
      {"idle-machine", "the lock is tested on an idle machine, where no process ever pauses"},
      {"nameless",
       "the lock's value does not name its owner, so a holder cannot recognise its own lock"}};
  lab.runs = 10'000;
  lab.runs_least = 500;
  lab.runs_most = 1'000'000;
  lab.run = run;
  return lab;
}

}  // namespace coterie::labs
