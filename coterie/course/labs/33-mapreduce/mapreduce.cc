// A job ends with its last task, so one slow machine costs more than a whole rack that dies, until
// late tasks are run twice. The words are really counted, by coterie/course/algorithms/mapreduce.
#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/33-mapreduce/cluster.h"
#include "coterie/course/labs/33-mapreduce/page_rank.h"
#include "coterie/course/labs/33-mapreduce/theory.h"

namespace coterie::labs {

namespace word_counting {

namespace {

using lab::Row;
using picture::Curve;

// The mistakes.

void split_at_blanks(std::string_view line, mr::Records& out) {
  for (const std::string_view word : lab::split_at(line, ' '))
    out.push_back({std::string(word), "1"});
}

void count_values(const std::string& word, const std::vector<std::string>& values,
                  mr::Records& out) {
  out.push_back({word, std::to_string(values.size())});
}

std::vector<NodeId> place_in_one_rack(const mr::Racks& racks, Random& random) {
  std::vector<NodeId> holders = mr::place_block({1, racks.size}, random);
  const uint64_t rack = random.below(racks.count);
  for (NodeId& id : holders) id = id + rack * racks.size;
  return holders;
}

Plan plan_of(const lab::Setup& setup) {
  Plan plan;
  plan.racks = {setup.settings.whole<uint32_t>("racks"),
                setup.settings.whole<uint32_t>("machines")};
  plan.blocks = setup.settings.whole<uint32_t>("blocks") * plan.racks.workers();
  plan.words = setup.settings.whole<uint32_t>("words");
  plan.timeout = setup.settings.duration("timeout");
  plan.seed = setup.seed;
  plan.slowdown = setup.breaks("equal-machines") ? 1 : setup.settings.real("slowdown");
  plan.backup_tasks = !setup.breaks("no-backup");
  plan.prefer_local = !setup.breaks("any-worker");
  if (setup.breaks("blanks-only")) plan.job.map = split_at_blanks;
  if (setup.breaks("count-values")) plan.job.reduce = count_values;
  if (setup.breaks("no-combiner")) plan.job.combine = {};
  if (setup.breaks("one-rack")) plan.place = place_in_one_rack;
  return plan;
}

struct Jobs {
  JobRun backed_up, slow, healthy, rack_dies;
};

Jobs run_jobs(Plan plan) {
  Jobs jobs;
  jobs.backed_up = run_job(plan);
  plan.backup_tasks = false;
  jobs.slow = run_job(plan);
  plan.slowdown = 1;
  jobs.healthy = run_job(plan);
  plan.rack_dies_at = task_time * 3 / 2;
  jobs.rack_dies = run_job(plan);
  return jobs;
}

std::string time_of(const JobRun& job) {
  return job.finished ? fmt::format("{:.0f} s", job.seconds) : "forever";
}

picture::Plot progress_plot(const Plan& plan, const Jobs& jobs) {
  picture::Plot plot;
  plot.title = fmt::format("One slow machine of {} turns {} into {}", plan.racks.workers(),
                           time_of(jobs.healthy), time_of(jobs.slow));
  if (plan.backup_tasks) plot.title += "; with backup tasks, into " + time_of(jobs.backed_up);
  plot.x = {"tasks done: first map, then reduce"};
  plot.y = {"time since the job began", "s", false, 0};
  plot.marks = {{static_cast<double>(plan.blocks), "the last map task"}};
  const auto curve = [](const char* name, const JobRun& job) {
    return Curve{name, Curve::Role::measured, job.progress, Curve::Shape::line};
  };
  plot.curves = {
      curve("one is slow", jobs.slow),
      curve(plan.backup_tasks ? "with backup tasks" : "backup tasks are off", jobs.backed_up),
      curve("none is slow", jobs.healthy)};
  return plot;
}

lab::Table jobs_table(const Jobs& jobs) {
  lab::Table table{"The same text, counted four times",
                   {"", "time", "map tasks", "backups", "bytes sent", "\"the\""}};
  const auto add = [&](const char* name, const JobRun& job) {
    table.lines.push_back(
        {name, time_of(job), std::to_string(job.map_attempts()), std::to_string(job.backups),
         lab::number_text(static_cast<double>(job.bytes_sent)),
         job.counted.contains("the") ? std::to_string(job.counted.at("the")) : "-"});
  };
  add("none is slow", jobs.healthy);
  add("one is slow", jobs.slow);
  add("... with backup tasks", jobs.backed_up);
  add("a rack dies after 15 s", jobs.rack_dies);
  return table;
}

// Over as many jobs as have `runs` blocks together, each with its blocks in other places. The formula
// for the share of local tasks is an approximation without an error bound, so it is shown without
// a verdict. What is claimed is the rule that it rests on, which is exact.
void add_locality_rows(const lab::Setup& setup, Plan plan, const JobRun& first,
                       std::vector<Row>& rows) {
  lab::Sample percent;
  uint64_t passed_over = 0;
  const auto add = [&](const JobRun& job) {
    percent.add(100 * lab::Share{job.maps[0], job.map_attempts()}.share());
    passed_over += job.local_passed_over;
  };
  add(first);
  plan.slowdown = 1;
  plan.words = 1;
  while ((percent.count() + 1) * plan.blocks <= setup.runs) {
    plan.seed = mix_seed(setup.seed, 1 + percent.count());
    add(run_job(plan));
  }
  rows.push_back(simulated("map tasks on a machine that has the block", percent,
                           100 * local_share(plan.blocks, plan.racks.workers()), "%",
                           "an approximation, so not checked"));
  rows.back().claim = Row::Claim::none;
  rows.push_back(lab::counted("... elsewhere, though a local task waited", passed_over, 0, "",
                              "local tasks are assigned first"));
}

std::vector<Row> job_rows(const lab::Setup& setup, const Plan& plan, const Jobs& jobs) {
  const uint32_t workers = plan.racks.workers();
  const double task_s = task_time.seconds();
  constexpr double patience = 1.3;  // a fifth more than a task, and a second until the next check
  const double bound = phase_with_backups(plan.blocks, workers, patience) +
                       phase_with_backups(workers, workers, patience);
  const auto rounded = [](double seconds) { return std::round(10 * seconds) / 10; };
  return {
      lab::bounded("one machine is slow: the job takes", Row::Claim::at_least,
                   rounded(jobs.slow.seconds),
                   std::floor(2 * setup.settings.real("slowdown") * task_s), "s",
                   "one slow task in each phase"),
      lab::bounded("... with backup tasks", Row::Claim::at_most, rounded(jobs.backed_up.seconds),
                   rounded(bound * task_s), "s", "however slow it is"),
      lab::counted("words with a wrong count, with backup tasks", jobs.backed_up.words_wrong(), 0,
                   "", "counted as the text was written"),
      lab::counted("a rack dies: words with a wrong count", jobs.rack_dies.words_wrong(), 0, "",
                   "its tasks run again"),
      lab::counted("... blocks left with fewer than three copies", jobs.rack_dies.blocks_short, 0,
                   "", "they are copied again")};
}

// Each run is one block that is mapped, and five that are placed.
void add_block_rows(const lab::Setup& setup, const Plan& plan, std::vector<Row>& rows) {
  Random random(mix_seed(setup.seed, 1));
  const mr::Racks& racks = plan.racks;
  const auto within = [](const std::vector<NodeId>& holders, uint32_t first) {
    return std::max_element(holders.begin(), holders.end())->value <= first;
  };
  lab::Sample pairs;
  lab::Share lost, lost_at_random;
  Counts written;
  for (uint64_t run = 0; run < setup.runs; ++run) {
    pairs.add(static_cast<double>(
        run_map(plan.job, random_text(plan.words, random, written), 1)[0].size()));
    for (int i = 0; i < 5; ++i) {
      lost.add(within(plan.place(racks, random), racks.size + 1));
      lost_at_random.add(within(mr::place_block({1, racks.workers()}, random), racks.size));
    }
  }
  rows.push_back(simulated("pairs that a map task sends", pairs,
                           distinct_words(plan.words, vocabulary_size), "",
                           "one for each different word"));
  rows.back().course = plan.words;
  rows.push_back(simulated("a rack and one more machine die: blocks lost", lost,
                           in_rack_and_machine(racks.count, racks.size), "1 / (r (r-1) k)"));
  rows.push_back(example(simulated("copies at random, a rack dies: blocks lost", lost_at_random,
                                   all_in_rack(racks.count, racks.size), "C(k,3) / C(w,3)")));
}

void add_iterations(const lab::Setup& setup, lab::Outcome& outcome) {
  const uint32_t count = setup.settings.whole<uint32_t>("iterations"), death = count / 2;
  const Keep keep = setup.breaks("no-persist")   ? Keep::nothing
                    : setup.breaks("no-lineage") ? Keep::no_lineage
                                                 : Keep::in_memory;
  const mr::Records links = random_links(setup.seed);
  const Ranked stored = page_rank(links, {Keep::in_storage, count, death});
  const Ranked kept = page_rank(links, {keep, count, death});
  uint64_t differ = 0;
  for (size_t i = 0; i < links.size(); ++i) differ += stored.ranks[i] == kept.ranks[i] ? 0 : 1;
  outcome.rows.insert(
      outcome.rows.end(),
      {lab::counted("PageRank in memory: partitions read", kept.work.back().read, rank_workers + 1,
                    "", "each once, the lost one twice"),
       lab::counted("... computed again after a death",
                    kept.work.back().computed - stored.work.back().computed, 2 * death + 1, "",
                    "2 i + 1 after i iterations"),
       lab::counted("... ranks unlike those through storage", differ, 0, "",
                    "recomputing gives the same ranks"),
       example(lab::counted("PageRank through storage: partitions read", stored.work.back().read,
                            uint64_t{rank_workers} * (2 * count - 1), "",
                            "links and ranks, each time"))});

  const auto cost = [&](const mr::Datasets::Work& work) {
    return static_cast<double>(work.computed) +
           setup.settings.real("storage") * static_cast<double>(work.read + work.written);
  };
  const auto curve = [&](const char* name, const Ranked& ranked) {
    Curve each{name, Curve::Role::measured, {}, Curve::Shape::line};
    for (uint32_t i = 0; i < count; ++i)
      each.points.push_back(
          {i + 1.0, cost(ranked.work[i]) - (i == 0 ? 0 : cost(ranked.work[i - 1]))});
    return each;
  };
  outcome.plots.push_back(
      {fmt::format("PageRank through storage is {:.1f} times the work of PageRank in memory",
                   cost(stored.work.back()) / cost(kept.work.back())),
       {"iteration"},
       {"work (computing one partition = 1)", "", false, 0},
       {curve("through storage", stored), curve("in memory", kept)},
       {{death + 0.5, "a worker dies"}}});
}

// Few machines and slow messages, so that each can be seen.
std::optional<picture::Run> story_of(const lab::Setup& setup, Plan plan) {
  plan.racks = {3, 1};
  plan.place = mr::place_block;
  plan.blocks = 5;
  plan.delay = milliseconds(400);
  plan.story = true;
  plan.backup_tasks &= setup.settings.is("scene", "backup-tasks");
  if (setup.settings.is("scene", "worker-dies")) {
    plan.slowdown = 1;
    plan.rack_dies_at = seconds(13);
  }
  JobRun job = run_job(plan);
  const char* what =
      plan.rack_dies_at    ? "Worker 3 dies, and the map task that it had finished is run again"
      : plan.slowdown == 1 ? "All workers are equally fast"
      : job.backups > 0    ? "Worker 1 is slow, so other workers also run its late tasks"
                           : "Worker 1 is slow, and all the others wait for it";
  if (job.story) job.story->title = fmt::format("{}: five blocks take {}.", what, time_of(job));
  return job.story;
}

lab::Outcome run(const lab::Setup& setup) {
  const Plan plan = plan_of(setup);
  const Jobs jobs = run_jobs(plan);
  lab::Outcome outcome;
  outcome.rows = job_rows(setup, plan, jobs);
  outcome.plots = {progress_plot(plan, jobs)};
  outcome.tables = {jobs_table(jobs)};
  add_locality_rows(setup, plan, jobs.healthy, outcome.rows);
  add_block_rows(setup, plan, outcome.rows);
  add_iterations(setup, outcome);
  if (setup.story) outcome.story = story_of(setup, plan);
  const std::string with_backups =
      plan.backup_tasks ? fmt::format(", or {} with backup tasks", time_of(jobs.backed_up)) : "";
  outcome.finding = fmt::format(
      "{} machines count the words in {}. If one of them is {} times as slow, they take {}{}. "
      "If {} of them die, they take {}.",
      plan.racks.workers(), time_of(jobs.healthy), lab::spoken(plan.slowdown), time_of(jobs.slow),
      with_backups, plan.racks.size, time_of(jobs.rack_dies));
  const bool slow_is_worse = jobs.rack_dies.finished && jobs.slow.seconds > jobs.rack_dies.seconds;
  outcome.answers = {
      {time_of(jobs.slow), "at least " + answer_from(outcome.rows.front()).theory, {}},
      {fmt::format("{} with the slow machine, {} with the dead ones", time_of(jobs.slow),
                   time_of(jobs.rack_dies)),
       "", slow_is_worse ? 0 : 1},
      answer_from(outcome.row("map tasks on a machine that has the block"))};
  return outcome;
}

std::vector<lab::Break> breaks() {
  return {
      {"blanks-only",
       "words are split only at spaces, so 'The' and 'the.' are not 'the': the course's "
       "StringTokenizer"},
      {"no-combiner", "every word is sent as a pair of its own: the course's WordCount"},
      {"count-values",
       "reduce counts its values instead of adding them, which is correct only without a combiner"},
      {"no-backup", "a task is run again only when its worker is dead"},
      {"equal-machines", "the job was timed on machines that are all equally fast"},
      {"any-worker", "tasks are assigned in order, regardless of where their blocks are"},
      {"one-rack", "the three copies of a block are in one rack, where copying is cheapest"},
      {"no-persist", "nothing is kept in memory, so each iteration recomputes all earlier ones"},
      {"no-lineage", "the ranks in a dead worker's memory are left out, and the job goes on"}};
}

}  // namespace

}  // namespace word_counting

lab::Lab mapreduce() {
  lab::Lab lab;
  lab.question = "Twelve machines count words. One is slow. How late is the result?";
  lab.summary = "blocks in racks, stragglers and backup tasks, dying workers, iterations in memory";
  lab.texts = "Smith, Hadoop and Spark; BEGINNER, 2.3 and fallacy 3";
  lab.rows = {"R16", "R72", "R127", "R128"};
  lab.parameters = {
      lab::real("slowdown", "how many times as long the slow machine takes", "10", 1, 100),
      lab::whole("racks", "how many racks there are; the machines of a rack fail together", 3, 2,
                 6),
      lab::whole("machines", "how many machines a rack has", 4, 3, 8),
      lab::whole("blocks", "how many blocks of text there are for each machine", 3, 2, 10),
      lab::whole("words", "how many words a block has", 50, 10, 200),
      lab::duration("timeout", "the time until a silent worker counts as dead", "10s", "5s", "10m"),
      lab::whole("iterations", "how many iterations PageRank makes", 10, 2, 40),
      lab::real(
          "storage",
          "the cost of reading or writing a partition, if computing one costs 1 (an example value)",
          "5", 0, 1000),
      lab::choice("scene", "what the diagram shows",
                  {"backup-tasks", "no-backup-tasks", "worker-dies"})};
  lab.key = "slowdown";
  lab.stops = {"1", "2", "3", "5", "7", "10", "15"};
  lab.scene = "scene";
  lab.questions = {
      {"12 machines run 36 map tasks, which each count the words in one block of a text, and then "
       "12 reduce tasks, which add up the counts. A task takes 10 s and goes to the next free "
       "machine, so the job takes 40 s. How long does it take if one machine is ten times as slow?",
       "s"},
      {"Which delays the job more?",
       "",
       {"that one slow machine", "four machines that die after 15 s"}},
      {"Each block of the text is on 3 of the 12 machines. What share of the map tasks can run on "
       "a machine that has their block?",
       "%"}};
  lab.breaks = word_counting::breaks();
  lab.runs = 2'000;
  lab.runs_least = 50;
  lab.runs_most = 20'000;
  lab.run = word_counting::run;
  return lab;
}

}  // namespace coterie::labs
