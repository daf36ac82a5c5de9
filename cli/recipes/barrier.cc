// `coterie barrier`: waits for the other members, and with a command also after it. See
// docs/recipes/barrier.md.
#include "coterie/client/recipes/barrier.h"

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/operate/cluster_flags.h"
#include "cli/recipes/child.h"
#include "cli/recipes/child_flags.h"
#include "cli/recipes/report.h"
#include "cli/subcommands.h"
#include "coterie/base/text/readable.h"

namespace coterie::cli {

namespace {

constexpr const char* barrier_subcommand = "coterie barrier";

std::string generation_json(const recipes::Generation& generation) {
  std::string members;
  for (const recipes::Generation::Member& one : generation.members) {
    members += fmt::format(R"({}{{"owner":{},"rank":{},"finished":{},"lease_left_ms":{}}})",
                           members.empty() ? "" : ",", json_of_bytes(one.owner), one.rank,
                           one.finished, one.lease_left.ms());
  }
  return fmt::format(
      R"({{"token":{},"state":{},"count":{},"double":{},"arrived":{},"finished":{},"reason":{},"members":[{}]}})",
      generation.token, json_of_bytes(generation.state), generation.count, generation.is_double,
      generation.arrived, generation.finished, json_of_bytes(generation.reason), members);
}

void print_generation(const recipes::Generation& generation) {
  fmt::print("generation {}: {}, {} of {} arrived{}{}\n", generation.token,
             readable(generation.state), generation.arrived, generation.count,
             generation.is_double ? fmt::format(", {} finished", generation.finished) : "",
             generation.reason.empty() ? "" : ": " + readable(generation.reason));
  for (const recipes::Generation::Member& one : generation.members) {
    fmt::print("  {}  {}  lease left {}{}\n", one.rank, readable(one.owner),
               in_tenths_of_seconds(one.lease_left), one.finished ? "  finished" : "");
  }
}

int show_barrier(const recipes::Barrier& barrier, const std::string& name, bool json) {
  const Result<std::vector<recipes::Generation>> generations = barrier.inspect();
  if (!generations) return report_recipe_error(barrier_subcommand, generations.error(), json);
  if (json) {
    std::string list;
    for (const recipes::Generation& one : *generations)
      list += (list.empty() ? "" : ",") + generation_json(one);
    fmt::print("{{\"name\":{},\"generations\":[{}]}}\n", json_of_bytes(name), list);
    return exit_done;
  }
  if (generations->empty()) fmt::print("no members\n");
  for (const recipes::Generation& one : *generations) print_generation(one);
  return exit_done;
}

struct BarrierVisit {
  client::Limit limit() const { return limit_of_wait(wait, signals.stop()); }

  int failed(const Error& error) const {
    if (signals.received() != 0) return signals.end_like_signal();
    return report_recipe_error(barrier_subcommand, error, json);
  }

  int pass() const {
    const Result<recipes::Passage> passage = barrier.wait(limit());
    if (!passage) return failed(passage.error());
    if (signals.received() != 0) return signals.end_like_signal();
    if (json) fmt::print("{{\"token\":{},\"rank\":{}}}\n", passage->token, passage->rank);
    return exit_done;
  }

  int run_inside(ChildOptions child) const {
    Result<recipes::Inside> inside = barrier.enter(limit());
    if (!inside) return failed(inside.error());
    child.environment.emplace_back("COTERIE_TOKEN", std::to_string(inside->token()));
    child.environment.emplace_back("COTERIE_RANK", std::to_string(inside->rank()));
    child.lease = ChildLease::of(*inside);
    child.signals = &signals;
    const Result<ChildEnd> end = run_child(child);
    if (!end) return failed(end.error());
    if (end->succeeded()) {
      const Result<void> left = inside->leave(limit());
      return left ? exit_done : failed(left.error());
    }
    const std::optional<Error> loss = inside->loss();
    inside->abort();
    if (end->cause == ChildEnd::Cause::lease_lost && loss && recipes::has_code(*loss, "BROKEN"))
      return report_recipe_error(barrier_subcommand, *loss, json);
    return end_like_child(barrier_subcommand, *end);
  }

  const recipes::Barrier& barrier;
  Signals& signals;
  std::optional<Duration> wait;
  bool json = false;
};

}  // namespace

int meet_at_barrier(Arguments arguments) {
  const std::string who = barrier_subcommand;
  Flags flags(who,
              "Waits until all members have arrived: coterie barrier NAME --count N [FLAGS] [-- "
              "COMMAND...]");
  std::string name;
  uint64_t count = 0;
  bool show = false;
  flags.argument(name_argument, name, "any name; all who use the same one meet", true);
  flags.number("--count", "N", count, "how many members must arrive, from 1 to 10000");
  const WaitFlags patience(flags, "give up after this time, which breaks the barrier");
  flags.on("--show", show, "print who has arrived");
  const LeaseFlags lease(flags);
  ClusterFlags cluster(flags);
  flags.epilogue(
      "With a COMMAND it is a double barrier: all members start their commands together, and then "
      "wait until all have succeeded. A command that fails breaks the barrier, which stops the "
      "others.\nExit codes: the command's own; 69 no node answers; 75 gave up waiting; 77 refused; "
      "80 the barrier is broken; 81 the others may or may not have passed.");
  const std::vector<std::string> command = take_child_command(arguments, flags);
  if (const std::optional<int> code = flags.parse(arguments)) return *code;
  cluster.set_harmful(!show);
  if (name.empty()) return report_usage(who, "NAME must not be empty");
  if (show && !command.empty()) return report_usage(who, "--show runs no command");
  if (!show && (count < 1 || count > 10'000))
    return report_usage(who, "--count must say how many members meet, from 1 to 10000");
  const Result<LeaseTimes> times = lease.times();
  if (!times) return report_usage(who, times.error().message);
  const Result<std::optional<Duration>> wait = patience.time();
  if (!wait) return report_usage(who, wait.error().message);
  if (show) flags.warn_unused({"--count", "--wait", "--try", "--ttl"}, "with --show");
  if (command.empty()) flags.warn_unused({"--grace"}, "without a command");
  const Result<client::Client> client = cluster.client();
  if (!client) return report_connection_flags(who, client.error(), cluster.json());
  const recipes::Barrier barrier(*client, name, static_cast<uint32_t>(count), {.ttl = times->ttl});
  if (show) return show_barrier(barrier, name, cluster.json());

  Signals signals;
  const BarrierVisit visit{barrier, signals, *wait, cluster.json()};
  if (command.empty()) return visit.pass();
  return visit.run_inside(
      {.command = command, .environment = {{"COTERIE_NAME", name}}, .grace = times->grace});
}

}  // namespace coterie::cli
