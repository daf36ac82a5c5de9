// `coterie breaker`: runs a command through a shared circuit breaker. The rules are in
// functions/lua/breaker.lua. See docs/recipes/circuit-breaker.md.
#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/operate/cluster_flags.h"
#include "cli/recipes/child.h"
#include "cli/recipes/child_flags.h"
#include "cli/recipes/object_list.h"
#include "cli/recipes/report.h"
#include "cli/subcommands.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/recipes/object.h"
#include "coterie/client/recipes/reply_shape.h"

namespace coterie::cli {

namespace {

constexpr const char* breaker_subcommand = "coterie breaker";

// For --open-for and --probe-timeout.
Result<std::string> read_breaker_ms(std::string_view flag, const std::string& text) {
  COTERIE_TRY(time, read_duration_flag(flag, text));
  if (time < milliseconds(1) || time > seconds(86'400))
    return fail(Fault::invalid, fmt::format("{} must be from 1ms to 24h", flag));
  return std::to_string(time.ms());
}

std::string describe_breaker(const std::string& state, Duration wait) {
  if (state == "closed") return state;
  if (wait == Duration{}) return state + "; the next call is a probe";
  return fmt::format("{}; the next probe is in {}{}", state, state == "open" ? "" : "at most ",
                     in_tenths_of_seconds(wait));
}

recipes::Object breaker_named(const client::Client& client, const std::string& name) {
  return {client, functions::library("breaker"), functions::object_key("breaker", name)};
}

Result<Description> inspect_breaker(const client::Client& client, const std::string& name) {
  COTERIE_TRY(reply, recipes::with_elements(3, breaker_named(client, name).look("inspect", {})));
  const std::string& state = reply.elements[0].text;
  const int64_t failures = reply.elements[1].integer, wait_ms = reply.elements[2].integer;
  return Description{
      fmt::format("{}; failures in a row: {}\n",
                  describe_breaker(readable(state), milliseconds(wait_ms)), failures),
      fmt::format(R"({{"name":{},"state":{},"failures":{},"retry_after_ms":{}}})",
                  json_of_bytes(name), json_of_bytes(state), failures, wait_ms)};
}

int show_breaker(const client::Client& client, const std::string& name, bool json) {
  const Result<Description> described = inspect_breaker(client, name);
  if (!described) return report_recipe_error(breaker_subcommand, described.error(), json);
  described->print(json);
  return exit_done;
}

int run_through_breaker(const recipes::Object& breaker, const client::Command& settings,
                        const std::string& name, const std::vector<std::string>& command) {
  Signals signals;
  const Result<resp::Value> reply =
      recipes::with_elements(3, breaker.call("admit", settings, {.stop = signals.stop()}));
  if (!reply) {
    return signals.received() != 0 ? signals.end_like_signal()
                                   : report_recipe_error(breaker_subcommand, reply.error(), false);
  }
  const std::string& ticket = reply->elements[0].text;
  if (ticket.empty()) {
    fmt::print(stderr, "{}: not run: the breaker is {}\n", breaker_subcommand,
               describe_breaker(reply->elements[1].text, milliseconds(reply->elements[2].integer)));
    return exit_try_later;
  }
  const Result<ChildEnd> end =
      run_child({.command = command, .environment = {{"COTERIE_NAME", name}}, .signals = &signals});
  // A command that was interrupted, or never ran, says nothing about the service.
  const bool counts = end && end->cause == ChildEnd::Cause::itself && signals.received() == 0 &&
                      !end->interrupted_at_terminal;
  const char* outcome = counts && end->succeeded() ? "succeed" : "fail";
  if (const Result<resp::Value> told =
          breaker.call(counts ? outcome : "cancel", {ticket}, client::Limit::in(seconds(3)));
      !told) {
    fmt::print(stderr, "{}: warning: the outcome may not have been recorded: {}\n",
               breaker_subcommand, told.error().message);
  }
  return end ? end_like_child(breaker_subcommand, *end)
             : report_recipe_error(breaker_subcommand, end.error(), false);
}

}  // namespace

int guard_with_breaker(Arguments arguments) {
  const std::string who = breaker_subcommand;
  Flags flags(who,
              "Runs a command unless it keeps failing, here or on other machines: coterie breaker "
              "NAME [FLAGS] -- COMMAND...");
  std::string name, open_for = "30s", probe_timeout = "1m";
  uint64_t failures = 5;
  bool show = false, reset = false;
  flags.argument(name_argument, name, "any name; all who use the same one share the breaker", true);
  flags.number("--failures", "N", failures, "open after this many failures in a row");
  flags.text("--open-for", "DURATION", open_for, "refuse calls this long, then let one probe pass");
  flags.text("--probe-timeout", "DURATION", probe_timeout,
             "let another probe pass if one has not ended after this time");
  flags.on("--show", show, "print the breaker's state");
  flags.on("--reset", reset, "close the breaker, and print its state");
  ClusterFlags cluster(flags);
  flags.epilogue(
      "`coterie breaker list`, without a command, --show or --reset, prints all breakers.\n"
      "Exit codes: the command's own, where all but 0 count as failures. Or the command was not "
      "run: 69 or 81 no node answers; 75 the breaker is open; 77 refused.");
  const Arguments all = arguments;
  const std::vector<std::string> command = take_child_command(arguments, flags);
  if (const std::optional<int> code = flags.parse(arguments)) return *code;
  if (name.empty()) return report_usage(who, "NAME must not be empty");
  const bool lists = asks_for_list(name, all, show || reset);
  cluster.set_harmful(!lists && !show);
  if (!lists && (show || reset) != command.empty())
    return report_usage(who, "give either a command after --, or --show or --reset");
  const Result<std::string> open_ms = read_breaker_ms("--open-for", open_for);
  if (!open_ms) return report_usage(who, open_ms.error().message);
  const Result<std::string> probe_ms = read_breaker_ms("--probe-timeout", probe_timeout);
  if (!probe_ms) return report_usage(who, probe_ms.error().message);
  if (command.empty())
    flags.warn_unused({"--failures", "--open-for", "--probe-timeout"}, "without a command");
  const Result<client::Client> client = cluster.client();
  if (!client) return report_connection_flags(who, client.error(), cluster.json());
  if (lists) {
    return list_objects(who, *client, "breaker", cluster.json(),
                        [&](const std::string& one) { return inspect_breaker(*client, one); });
  }
  const recipes::Object breaker = breaker_named(*client, name);
  if (reset) {
    if (const Result<resp::Value> done = breaker.call("reset", {}); !done)
      return report_recipe_error(who, done.error(), cluster.json());
  }
  if (command.empty()) return show_breaker(*client, name, cluster.json());
  return run_through_breaker(
      breaker, {"FAILURES", std::to_string(failures), "OPEN", *open_ms, "PROBE", *probe_ms}, name,
      command);
}

}  // namespace coterie::cli
