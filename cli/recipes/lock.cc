// `coterie lock` and `coterie elect`: run a command while holding a lock or an office. See
// docs/recipes/shell.md.
#include "coterie/client/recipes/lock.h"

#include <cstdio>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/operate/cluster_flags.h"
#include "cli/recipes/child.h"
#include "cli/recipes/child_flags.h"
#include "cli/recipes/object_list.h"
#include "cli/recipes/report.h"
#include "cli/subcommands.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/recipes/election.h"

namespace coterie::cli {

namespace {

// The command line that the two have in common.
struct HoldFlags {
  HoldFlags(std::string subcommand, std::string summary)
      : who(std::move(subcommand)),
        flags(who, std::move(summary)),
        patience(flags, "give up after this time"),
        lease(flags),
        cluster(flags) {
    flags.argument(name_argument, name, "any name; all who use the same one take turns", true);
    flags.on("--show", show, "print who holds it and who waits");
    flags.epilogue(
        "`" + who +
        " list`, without a command or --show, prints all that are held.\n"
        "COMMAND runs without a shell. It gets the fencing token in COTERIE_TOKEN, and is stopped "
        "before the lease can have ended.\nExit codes: the command's own; 69 no node answers; 75 "
        "gave up waiting; 77 refused; 80 the lease was lost.");
  }

  // As Flags::parse. `watches`: a flag other than --show that stands in for the command.
  std::optional<int> parse(Arguments arguments, const bool& watches) {
    const Arguments all = arguments;
    command = take_child_command(arguments, flags);
    if (const std::optional<int> code = flags.parse(arguments)) return code;
    lists = asks_for_list(name, all, show || watches);
    cluster.set_harmful(!lists && !show);
    if (lists) return std::nullopt;
    if (name.empty()) return report_usage(who, "NAME must not be empty");
    if ((show ? 1 : 0) + (watches ? 1 : 0) + (command.empty() ? 0 : 1) != 1)
      return report_usage(who, "give either a command after --, or a flag such as --show");
    if (command.empty()) {
      flags.warn_unused({"--wait", "--try", "--ttl", "--grace", "--shared", "--permits", "--value"},
                        "without a command");
    }
    const Result<LeaseTimes> given_times = lease.times();
    if (!given_times) return report_usage(who, given_times.error().message);
    times = *given_times;
    const Result<std::optional<Duration>> given_wait = patience.time();
    if (!given_wait) return report_usage(who, given_wait.error().message);
    only_try = *given_wait == Duration{};
    if (!only_try) wait = *given_wait;
    return std::nullopt;
  }

  int failed(const Error& error) const { return report_recipe_error(who, error, cluster.json()); }

  std::string who;
  Flags flags;
  WaitFlags patience;
  LeaseFlags lease;
  ClusterFlags cluster;
  std::string name;
  bool only_try = false;
  bool show = false;
  bool lists = false;
  std::vector<std::string> command;
  LeaseTimes times = {};
  std::optional<Duration> wait;
};

std::string contenders_json(const std::vector<recipes::Contender>& contenders) {
  std::string text;
  for (const recipes::Contender& one : contenders) {
    text += fmt::format(
        R"({}{{"owner":{},"value":{},"shared":{},"token":{},"permit":{},"age_ms":{},"lease_left_ms":{}}})",
        text.empty() ? "" : ",", json_of_bytes(one.owner), json_of_bytes(one.value), one.shared,
        one.token, one.permit, one.age.ms(), one.lease_left.ms());
  }
  return "[" + text + "]";
}

std::string contenders_text(std::string_view role,
                            const std::vector<recipes::Contender>& contenders, uint64_t count) {
  std::string text;
  for (const recipes::Contender& one : contenders) {
    text += fmt::format("{:<7} {}{}{}  for {}  lease left {}{}\n", role, readable(one.owner),
                        one.shared ? "  shared" : "",
                        one.token == 0 ? "" : fmt::format("  token {}", one.token),
                        in_tenths_of_seconds(one.age), in_tenths_of_seconds(one.lease_left),
                        one.value.empty() ? "" : "  " + readable(one.value));
  }
  if (count > contenders.size()) text += fmt::format("and {} more\n", count - contenders.size());
  return text;
}

Description describe_line(const std::string& name, std::string_view holder,
                          const recipes::LockState& state) {
  return {
      .text = (state.holder_count == 0 ? fmt::format("no {}\n", holder) : "") +
              (state.permits > 1 ? fmt::format("{} permits\n", state.permits) : "") +
              contenders_text(holder, state.holders, state.holder_count) +
              contenders_text("waiter", state.waiters, state.waiter_count),
      .json = fmt::format(
          R"({{"name":{},"permits":{},"holder_count":{},"waiter_count":{},"holders":{},"waiters":{}}})",
          json_of_bytes(name), state.permits, state.holder_count, state.waiter_count,
          contenders_json(state.holders), contenders_json(state.waiters)),
      .is_in_use = state.holder_count + state.waiter_count > 0};
}

int show_line(const HoldFlags& given, std::string_view holder,
              const Result<recipes::LockState>& state) {
  if (!state) return given.failed(state.error());
  describe_line(given.name, holder, *state).print(given.cluster.json());
  return exit_done;
}

int list_lines(const HoldFlags& given, const client::Client& client, std::string_view kind) {
  const auto describe = [&](const std::string& name) -> Result<Description> {
    COTERIE_TRY(state, kind == "lock" ? recipes::Lock(client, name).inspect()
                                      : recipes::Election(client, name).inspect());
    return describe_line(name, kind == "lock" ? "holder" : "leader", state);
  };
  return list_objects(given.who, client, kind, given.cluster.json(), describe);
}

int report_not_acquired(const HoldFlags& given, const Signals& signals, Error error) {
  if (signals.received() != 0) return signals.end_like_signal();
  // Whatever the cluster has done, the command has not run.
  if (error.fault == Fault::outcome_unknown) error.fault = Fault::timed_out;
  return given.failed(error);
}

int run_while_holding(const HoldFlags& given, Signals& signals, recipes::Held& held) {
  Result<ChildEnd> end =
      run_child({.command = given.command,
                 .environment = {{"COTERIE_NAME", given.name},
                                 {"COTERIE_TOKEN", std::to_string(held.token())},
                                 {"COTERIE_RESOURCE", held.resource()},
                                 {"COTERIE_PERMIT", std::to_string(held.permit())}},
                 .lease = ChildLease::of(held),
                 .grace = given.times.grace,
                 .signals = &signals});
  if (!end) return given.failed(end.error());
  const Instant valid_until = held.valid_until();
  const bool was_stopped = end->cause == ChildEnd::Cause::lease_lost;
  const Result<void> released = held.release(client::Limit::in(seconds(was_stopped ? 1 : 5)));
  if (!released && !was_stopped) {
    if (!recipes::has_code(released.error(), "LOST")) {
      fmt::print(stderr, "{}: cannot release, so others wait for the end of the lease: {}\n",
                 given.who, released.error().message);
    } else if (client::now() < valid_until) {  // not by expiry, so perhaps while the command ran
      return given.failed(released.error());
    }
  }
  return end_like_child(given.who, *end);
}

// Prints the leader, and then each change.
int observe_leaders(const HoldFlags& given, const recipes::Election& election) {
  Result<std::optional<recipes::Leader>> leader = election.leader();
  for (; leader; leader = election.observe(*leader ? (*leader)->token : 0)) {
    const recipes::Leader one = leader->value_or(recipes::Leader{});
    if (!*leader) {
      fmt::print("{}\n", given.cluster.json() ? R"({"leader":null})" : "no leader");
    } else if (given.cluster.json()) {
      fmt::print(R"({{"leader":{{"token":{},"owner":{},"value":{}}}}})"
                 "\n",
                 one.token, json_of_bytes(one.owner), json_of_bytes(one.value));
    } else {
      fmt::print("leader  {}  token {}{}\n", readable(one.owner), one.token,
                 one.value.empty() ? "" : "  " + readable(one.value, one.value.size()));
    }
    if (std::fflush(stdout) != 0) return exit_input_output;
  }
  return given.failed(leader.error());
}

}  // namespace

int hold_lock(Arguments arguments) {
  HoldFlags given(
      "coterie lock",
      "Runs a command while it holds a lock, as flock does on one machine: coterie lock "
      "NAME [FLAGS] -- COMMAND...");
  bool shared = false;
  uint64_t permits = 1;
  given.flags.on("--shared", shared, "hold it as a reader, together with other readers");
  given.flags.number("--permits", "N", permits, "a semaphore: let so many hold it at a time");
  if (const std::optional<int> code = given.parse(arguments, false)) return *code;
  if (permits < 1 || permits > 10'000)
    return report_usage(given.who, "--permits must be from 1 to 10000");
  if (shared && permits != 1)
    return report_usage(given.who, "--shared and --permits exclude each other");
  const Result<client::Client> client = given.cluster.client();
  if (!client) return report_connection_flags(given.who, client.error(), given.cluster.json());
  if (given.lists) return list_lines(given, *client, "lock");
  if (given.show) return show_line(given, "holder", recipes::Lock(*client, given.name).inspect());

  // Only the program's name: its arguments may hold secrets.
  const recipes::LockOptions options{.ttl = given.times.ttl,
                                     .value = given.command.front().substr(0, 1024)};
  const recipes::ReadWriteLock both(*client, given.name, options);
  const recipes::Semaphore counted(*client, given.name, static_cast<uint32_t>(permits), options);
  const recipes::Line& line = shared ? both.read() : counted;
  Signals signals;
  const client::Limit limit = limit_of_wait(given.wait, signals.stop());
  Result<recipes::Held> held = given.only_try ? line.try_acquire(limit) : line.acquire(limit);
  if (!held) return report_not_acquired(given, signals, held.error());
  return run_while_holding(given, signals, *held);
}

int elect_leader(Arguments arguments) {
  HoldFlags given("coterie elect",
                  "Runs a command while it is the elected leader: coterie elect NAME [FLAGS] -- "
                  "COMMAND...");
  std::string value;
  bool observe = false;
  given.flags.text("--value", "TEXT", value, "what observers see, such as the leader's address");
  given.flags.on("--observe", observe, "print the leader, and then a line for each change");
  if (const std::optional<int> code = given.parse(arguments, observe)) return *code;
  const Result<client::Client> client = given.cluster.client();
  if (!client) return report_connection_flags(given.who, client.error(), given.cluster.json());
  if (given.lists) return list_lines(given, *client, "election");
  const recipes::Election election(*client, given.name, {.ttl = given.times.ttl});
  if (given.show) return show_line(given, "leader", election.inspect());
  if (observe) return observe_leaders(given, election);

  Signals signals;
  const client::Limit limit = limit_of_wait(given.wait, signals.stop());
  Result<recipes::Term> term =
      given.only_try ? election.try_campaign(value, limit) : election.campaign(value, limit);
  if (!term) return report_not_acquired(given, signals, term.error());
  return run_while_holding(given, signals, *term);
}

}  // namespace coterie::cli
