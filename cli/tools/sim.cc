// coterie sim: whole clusters on trial in the simulator, a seed each; one seed replayed, drawn,
// made small; a scenario run; a campaign in shards.
#include <algorithm>
#include <cstdio>
#include <set>
#include <string>
#include <thread>

#include <fmt/format.h>

#include "cli/common/complain.h"
#include "cli/common/exit_codes.h"
#include "cli/common/files.h"
#include "cli/subcommands.h"
#include "cli/tools/sim_run.h"
#include "coterie/base/mutant.h"
#include "coterie/base/text/closest_name.h"
#include "coterie/base/text/written_number.h"
#include "coterie/base/text/written_text.h"
#include "coterie/server/encryption/cryptography.h"
#include "coterie/tools/checker/timeline.h"
#include "coterie/tools/rehearsal/rehearsals.h"
#include "coterie/tools/trial/key_changes.h"
#include "coterie/tools/trial/plan/mutants.h"
#include "coterie/tools/trial/plan/plan_everything.h"
#include "coterie/tools/trial/plan/plan_focus.h"
#include "coterie/tools/trial/side/side_runs.h"
#include "coterie/tools/trial/trial.h"

namespace coterie::cli {

namespace {

// "3/16", "1..1000", or one number, which is both. `marks` are what may stand between the two.
bool parse_pair(std::string_view text, std::initializer_list<std::string_view> marks,
                uint64_t& first, uint64_t& second) {
  const auto read = [](std::string_view part, uint64_t& number) {
    const auto whole = read_whole_number(part);
    if (whole) number = *whole;
    return whole.has_value();
  };
  for (const std::string_view mark : marks) {
    const size_t at = text.find(mark);
    if (at == std::string_view::npos) continue;
    return read(text.substr(0, at), first) && read(text.substr(at + mark.size()), second) &&
           first <= second;
  }
  return read(text, first) && (second = first, true);
}

bool parse_kinds(std::string_view text, std::set<trial::FaultKind>& kinds) {
  while (!text.empty()) {
    const size_t end = std::min(text.find(','), text.size());
    const std::string name = in_lower_case(without_blanks(text.substr(0, end)));
    size_t kind = 0;
    while (kind < trial::fault_kinds &&
           fault_kind_name(static_cast<trial::FaultKind>(kind)) != name)
      ++kind;
    if (kind == trial::fault_kinds) return false;
    kinds.insert(static_cast<trial::FaultKind>(kind));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return true;
}

std::string all_kinds() {
  std::string text;
  for (size_t kind = 0; kind < trial::fault_kinds; ++kind)
    text += fmt::format("{}{}", kind == 0 ? "" : ", ",
                        fault_kind_name(static_cast<trial::FaultKind>(kind)));
  return text;
}

int refuse(std::string_view why, int code = exit_usage) {
  return complain("coterie sim", why, code);
}

// The flags with a value that shape a drawn run.
constexpr const char* run_values[] = {"--nodes",    "--clients", "--restricted", "--eventual",
                                      "--recipes",  "--feeds",   "--shards",     "--workload",
                                      "--duration", "--pause",   "--faults",     "--limits"};

struct SimFlags {
  using Options = trial::PlanOptions;

  std::string seeds = "1..100", seed, scenario, shard = "1/1", faults = "all", limits = "hostile",
              mutant, workload, focus;
  uint64_t nodes = 3, clients = 16, restricted = 0, duration_s = 10, pause_us = 0,
           shrink_runs = 2'000;
  uint64_t eventual = 0, recipes = 0, feeds = 0, shards = 0, jobs = 0;
  bool shrink = false;
  Options features;                                               // only its switches
  std::vector<std::pair<const char*, bool Options::*>> switches;  // the flags for those
  OneRun one;
  ManyRuns many;

  void feature(Flags& flags, const char* name, bool Options::*member, std::string help) {
    switches.emplace_back(name, member);
    flags.on(name, features.*member, std::move(help));
  }

  void declare(Flags& flags) {
    flags.text("--seed", "N", seed, "replay one seed, and print the logs of its nodes");
    flags.text("--seeds", "A..B", seeds, "run this range of seeds");
    flags.text("--scenario", "FILE", scenario,
               "run a scenario file, such as one written by --write");
    feature(
        flags, "--everything", &Options::everything,
        "try all features: most seeds focus on one mechanism, and the others mix features. With "
        "further flags for the run, each seed mixes features, and adds those of the flags; the "
        "defaults "
        "are then 3 to 5 nodes and 5 seconds. With --shards, --tiering, --search, --witness or "
        "--progress, it draws none of these five");
    flags.text("--focus", "NAME", focus, "with --everything: all seeds focus on this mechanism");
    flags.number("--nodes", "N", nodes, "nodes in the cluster, 1 to 9");
    flags.number("--clients", "N", clients, "simulated clients, 1 to 100");
    flags.number("--restricted", "N", restricted,
                 "further clients, which log in as users whose permissions keep changing, 0 to 50");
    flags.number("--eventual", "N", eventual,
                 "further clients, which use EVENTUAL, 0 to 50; snapshots are then compressed");
    flags.number("--recipes", "N", recipes,
                 "further clients, which use locks, queues and the other recipes, 0 to 50");
    feature(flags, "--dependent-jobs", &Options::dependent_jobs,
            "those clients also add jobs that wait for others");
    flags.number("--feeds", "N", feeds,
                 "further clients, which mirror the data through feeds and views, 0 to 50");
    flags.number("--duration", "SECONDS", duration_s,
                 "how long clients work and faults occur, in virtual time, 1 to 3600");
    flags.number(
        "--pause", "MICROSECONDS", pause_us,
        "the mean pause between two commands of a client; 0: chosen at random from 3000 to 30000");
    flags.text("--faults", "KINDS", faults,
               "all (a random half of them in each run), none, or names separated by commas");
    flags.choice("--limits", {"hostile", "production"}, limits,
                 "hostile: some limits are set very low, and different ones in each run");
    declare_features(flags);
    declare_results(flags);
  }

  void declare_features(Flags& flags) {
    feature(flags, "--encryption", &Options::encryption,
            "the nodes encrypt their files, and their keys change while faults strike");
    feature(flags, "--sites", &Options::zones,
            "nodes have zones and are drained, and clients read with bounds on staleness");
    feature(flags, "--leases", &Options::leases,
            "leaders and followers answer reads under read leases");
    feature(flags, "--governor", &Options::governor,
            "each node is short of memory at times, and defragments");
    feature(flags, "--tiering", &Options::tiering,
            "nodes keep values on their disks, with caches of random size, and some are damaged");
    feature(
        flags, "--local-delays", &Options::local_delays,
        "in each sharded run, delay and interleave the messages between a node and its own groups");
    feature(flags, "--distant", &Options::distant,
            "nodes take the shortcuts for distant peers, such as early commits");
    feature(flags, "--witness", &Options::witness,
            "the last node is a witness, and at times holds the only copy of entries");
    feature(flags, "--progress", &Options::progress,
            "after the faults, links become distant and thin, and clients share keys: nobody may "
            "starve, and no election may happen");
    feature(flags, "--quotas", &Options::quotas,
            "some clients set memory quotas, and the others send any command");
    feature(flags, "--search", &Options::search,
            "some clients create indexes, search them and change their keys, and the others send "
            "any command");
    feature(flags, "--documents", &Options::documents,
            "half of the clients work on JSON documents, and the others send any command");
    feature(flags, "--members", &Options::members,
            "nodes are added, promoted, moved and removed while faults strike");
    flags.number(
        "--shards", "N", shards,
        "shard the cluster into N groups, 0 to 16, and keep moving their slots and replicas; "
        "the defaults are then 5 nodes, 12 clients and 3 seconds");
    feature(flags, "--shard-first", &Options::shard_first,
            "shard the cluster before the clients begin");
    flags.text("--workload", "KIND", workload,
               "with --shards: all clients are of this kind, instead of a mix");
    flags.text("--mutant", "NAME", mutant,
               "enable a planted bug, in a build that has them; `list` shows their names");
  }

  void declare_results(Flags& flags) {
    flags.on("--shrink", shrink, "with --seed: minimize the failing run");
    flags.number("--shrink-runs", "N", shrink_runs, "the maximum number of runs for --shrink");
    flags.text("--write", "FILE", one.scenario_path, "with --seed: write the scenario");
    flags.text("--html", "FILE", one.html_path, "with --seed or --scenario: draw the run");
    flags.number("--from", "MS", one.from_ms, "start the picture at this virtual time");
    flags.number("--to", "MS", one.to_ms,
                 "end the picture at this virtual time; 0: at the end of the run");
    flags.on("--picture", one.text_picture, "draw the run as text on the terminal");
    flags.text("--history", "FILE", one.history_path,
               "with --seed or --scenario: write what the clients saw, for `coterie check`");
    flags.on("--quiet", one.quiet, "with --seed or --scenario: do not print the logs of the nodes");
    flags.on("--reached", many.reached, "print how often each rare path was taken");
    flags.on("--all-reached", many.all_reached,
             "like --reached, and fail if a rare path was never taken");
    flags.on("--common-reached", many.common_reached,
             "like --reached, and fail if fewer than 1 % of the seeds took a path that is not "
             "listed as rare");
    flags.number("--failures", "N", many.failures_max, "stop after this many failures; 0: never");
    flags.number("--jobs", "N", jobs,
                 "run so many seeds at once, up to 256; 0: one for each core with --everything and "
                 "no --shard, otherwise one");
    flags.text("--shard", "I/N", shard, "run only every N-th seed, starting with the I-th");
    flags.text("--results", "FILE", many.results_path,
               "write the results, for `coterie sim merge`");
    flags.epilogue("coterie sim merge FILE...  combines the results of shards.\nFaults: " +
                   all_kinds() + "\nWorkloads: " + trial::all_shard_clients() +
                   fmt::format("\nFocus: {}", fmt::join(trial::focus_names(), ", ")));
  }
};

void warn_of_unused_sim_flags(const SimFlags& given, const Flags& flags) {
  if (!given.shrink) flags.warn_unused({"--shrink-runs"}, "without --shrink");
  if (given.seed.empty() && given.scenario.empty()) {
    return flags.warn_unused(
        {"--shrink", "--write", "--html", "--from", "--to", "--picture", "--history"},
        "without --seed");
  }
  flags.warn_unused({"--seeds", "--reached", "--all-reached", "--common-reached", "--failures",
                     "--jobs", "--shard", "--results"},
                    "on a single run");
  if (given.scenario.empty()) return;
  flags.warn_unused({"--seed", "--focus"}, "with --scenario");
  for (const char* name : run_values) flags.warn_unused({name}, "with --scenario");
  for (const auto& [name, member] : given.switches) flags.warn_unused({name}, "with --scenario");
}

int list_mutants() {
  for (const std::string& name : all_mutants()) {
    const trial::MutantDescription* mutant = trial::described_mutant(name);
    fmt::print("{:28} {}\n", name, mutant == nullptr ? "" : mutant->mistake);
  }
  if (!all_mutants().empty()) return exit_done;
  return refuse("this build has no planted bugs: cmake --preset mutants", exit_no);
}

int merge_shards(Arguments arguments) {
  std::vector<std::string> paths;
  ManyRuns what;
  for (const std::string& argument : arguments.subspan(1)) {
    if (argument == "--reached") {
      what.reached = true;
    } else if (argument == "--all-reached") {
      what.all_reached = true;
    } else if (argument == "--common-reached") {
      what.common_reached = true;
    } else if (argument.starts_with("-")) {
      return refuse("merge takes --reached, --all-reached, --common-reached and files");
    } else {
      paths.push_back(argument);
    }
  }
  if (paths.empty()) return refuse("merge takes the files that --results wrote");
  return merge_results(paths, what);
}

constexpr size_t scenario_bytes_max = 4u << 20;  // of a scenario in UTF-16 too

int sim_scenario(const SimFlags& flags) {
  const auto text = read_text_file(flags.scenario, scenario_bytes_max);
  if (!text)
    return refuse(text.error().message,
                  text.error().fault == Fault::invalid ? exit_data : exit_no_input);
  const auto scenario = trial::read_scenario(*text);
  if (!scenario)
    return refuse(flags.scenario + ": " + checker::printable(scenario.error().message), exit_data);
  OneRun one = flags.one;
  one.mutant = flags.mutant;
  one.command = "coterie sim --scenario " + flags.scenario;
  if (!flags.mutant.empty()) one.command += " --mutant " + flags.mutant;
  if (flags.shrink) return shrink_one(scenario->plan, one, flags.shrink_runs);
  return run_scenario(*scenario, one);
}

// nullptr: there is none.
const char* plan_flags_error(const SimFlags& given) {
  const trial::PlanOptions& on = given.features;
  const bool apart = !on.everything;  // else the clients spare each other's data
  if (given.nodes < 1 || given.nodes > 9) return "--nodes takes 1 to 9";
  if (given.clients < 1 || given.clients > 100) return "--clients takes 1 to 100";
  if (given.restricted > 50) return "--restricted takes 0 to 50";
  if (given.recipes > 50) return "--recipes takes 0 to 50";
  if (apart && given.recipes > 0 && on.quotas) return "--recipes does not go with --quotas";
  if (on.dependent_jobs && given.recipes == 0) return "--dependent-jobs needs --recipes";
  if (given.eventual > 50) return "--eventual takes 0 to 50";
  if (apart && given.eventual > 0 && on.quotas) return "--eventual does not go with --quotas";
  if (apart && (on.documents || on.search) && given.recipes + given.eventual > 0)
    return "--documents and --search do not go with --recipes or --eventual";
  if (given.feeds > 50) return "--feeds takes 0 to 50";
  if (apart && given.feeds > 0 &&
      (given.recipes + given.eventual + given.restricted > 0 || on.zones))
    return "--feeds does not go with --recipes, --eventual, --restricted or --sites";
  if (on.shard_first && given.shards == 0) return "--shard-first needs --shards";
  if (on.witness && given.nodes < 3) return "--witness needs 3 nodes or more";
  if (on.witness && (on.members || on.zones))
    return "--witness does not go with --members or --sites";
  if (on.progress && (on.zones || on.governor || on.quotas))
    return "--progress does not go with --sites, --governor or --quotas";
  if (given.shards > 16) return "--shards takes 0 to 16";
  if (!given.workload.empty() &&
      (on.everything || given.feeds > 0 || on.quotas || on.documents || on.search))
    return "--workload does not go with --everything, --feeds, --quotas, --search or --documents";
  if (given.workload == "evictions" && on.zones)
    return "--workload evictions does not go with --sites";
  if (!given.workload.empty() && given.shards == 0) return "--workload needs --shards";
  if (!given.workload.empty() && !trial::shard_client_of(given.workload))
    return "there is no such workload: --help lists them";
  if (given.duration_s < 1 || given.duration_s > 3'600) return "--duration takes 1 to 3600 seconds";
  if (given.jobs > 256) return "--jobs takes 0 to 256";
  if (!given.focus.empty() && std::ranges::count(trial::focus_names(), given.focus) == 0)
    return "there is no such focus: --help lists them";
  if (given.pause_us > 60'000'000) return "--pause takes 0 to 60000000 microseconds";
  return nullptr;
}

// What to add to --seed for the same run, apart from the flags that go with a focus.
std::string flags_of_run(const SimFlags& given, const Flags& flags) {
  std::string text;
  for (const auto& [name, member] : given.switches) {
    const bool goes_with_focus =
        member == &trial::PlanOptions::local_delays || member == &trial::PlanOptions::distant;
    if (given.features.*member && !goes_with_focus) text += fmt::format(" {}", name);
  }
  for (const char* name : run_values) {
    if (flags.given(name)) text += fmt::format(" {} {}", name, flags.value(name));
  }
  if (flags.given("--mutant")) text += " --mutant " + flags.value("--mutant");
  return text;
}

// Without the seed and the kinds of faults.
trial::PlanOptions plan_options(const SimFlags& given, const Flags& flags) {
  trial::PlanOptions plan;
  if (given.features.everything) plan = trial::everything_plan_options();
  if (given.shards > 0) plan = trial::sharded_plan_options(static_cast<uint32_t>(given.shards));
  for (const auto& [name, member] : given.switches) plan.*member = given.features.*member;
  const auto counts = [&](const char* name) {
    return (given.shards == 0 && !plan.everything) || flags.given(name);
  };
  if (counts("--nodes")) plan.nodes = static_cast<uint32_t>(given.nodes);
  if (counts("--clients")) plan.clients = static_cast<uint32_t>(given.clients);
  plan.restricted = static_cast<uint32_t>(given.restricted);
  plan.recipes = static_cast<uint32_t>(given.recipes);
  plan.feeds = static_cast<uint32_t>(given.feeds);
  plan.eventual = static_cast<uint32_t>(given.eventual);
  if (counts("--duration")) plan.duration = seconds(static_cast<int64_t>(given.duration_s));
  plan.pause_mean = microseconds(static_cast<int64_t>(given.pause_us));
  plan.hostile = given.limits == "hostile";
  plan.defers_indexing = plan.search && !plan.everything;
  plan.faults = given.faults != "none";
  plan.draws_cluster = plan.everything && !flags.given("--shards") && !plan.tiering &&
                       !plan.search && !plan.witness && !plan.progress;
  plan.workload = trial::shard_client_of(given.workload);
  return plan;
}

}  // namespace

int sim(Arguments arguments) {
  if (!arguments.empty() && arguments[0] == "merge") return merge_shards(arguments);
  SimFlags given;
  Flags flags("coterie sim",
              "Runs simulated clusters: real nodes, simulated clients, faults from a seed, and "
              "checkers that know nothing of the store.");
  given.declare(flags);
  if (const auto code = flags.parse(arguments)) return *code;
  warn_of_unused_sim_flags(given, flags);
  if (given.mutant == "list") return list_mutants();
  if (!given.mutant.empty() && !choose_mutant(given.mutant))
    return refuse(all_mutants().empty()
                      ? "this build has no planted bugs: cmake --preset mutants"
                      : fmt::format("there is no planted bug '{}'{} (coterie sim --mutant list)",
                                    given.mutant, did_you_mean(given.mutant, all_mutants())));
  if (given.one.from_ms >= given.one.to_ms && given.one.from_ms + given.one.to_ms != 0)
    return refuse("the time of --to must be later than that of --from");
  if (given.one.to_ms > 10'000'000) return refuse("--to takes 10000000 at most");
  trial::use_cryptography(encryption::openssl_cryptography());
  trial::use_rehearsals(rehearsal::rehearse);
  if (!given.scenario.empty()) return sim_scenario(given);

  trial::CampaignOptions campaign;
  campaign.mutant = given.mutant;
  const std::string& range = given.seed.empty() ? given.seeds : given.seed;
  if (!parse_pair(range, {"..", "\xe2\x80\xa6", "-", "\xe2\x80\x93"}, campaign.first_seed,
                  campaign.last_seed))
    return refuse(given.seed.empty()
                      ? fmt::format("--seeds takes A..B, as in 1..1000, not '{}'", given.seeds)
                      : fmt::format("--seed takes a whole number, not '{}'", given.seed));
  if (!parse_pair(given.shard, {"/"}, campaign.shard, campaign.shards) || campaign.shard < 1)
    return refuse(fmt::format("--shard takes I/N, as in 3/16, not '{}'", given.shard));
  if (const char* error = plan_flags_error(given)) return refuse(error);
  trial::PlanOptions& plan = campaign.plan = plan_options(given, flags);
  plan.seed = campaign.first_seed;
  if (given.faults != "none" && given.faults != "all" && !parse_kinds(given.faults, plan.only))
    return refuse("there is no such kind of fault; they are: " + all_kinds());

  campaign.flags = flags_of_run(given, flags);
  plan.draws_focus =
      campaign.flags == " --everything" + (given.mutant.empty() ? "" : " --mutant " + given.mutant);
  if (plan.local_delays) campaign.flags += " --local-delays";
  if (plan.distant) campaign.flags += " --distant";
  if (!given.focus.empty()) {
    if (!plan.draws_focus)
      return refuse("--focus needs --everything, and goes with no other flag that shapes the run");
    plan.focus = given.focus;
    campaign.flags += " --focus " + given.focus;
  }
  if (plan.everything && !flags.given("--shard"))
    given.many.jobs = std::max(std::thread::hardware_concurrency(), 1u);
  if (given.jobs > 0) given.many.jobs = given.jobs;
  if (given.seed.empty()) return run_many(campaign, given.many);
  given.one.mutant = given.mutant;
  given.one.command = fmt::format("coterie sim --seed {}{}", given.seed, campaign.flags);
  if (plan.everything) fmt::print("features: {}\n", trial::drawn_features(campaign, plan.seed));
  const trial::Plan drawn = trial::draw_plan(plan);
  return given.shrink ? shrink_one(drawn, given.one, given.shrink_runs) : run_one(drawn, given.one);
}

}  // namespace coterie::cli
