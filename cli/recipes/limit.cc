// `coterie limit`: waits for a turn at a shared rate limiter, and may then run a command. See
// docs/recipes/rate-limiter.md.
#include <cctype>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/operate/cluster_flags.h"
#include "cli/recipes/child.h"
#include "cli/recipes/child_flags.h"
#include "cli/recipes/report.h"
#include "cli/subcommands.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_number.h"
#include "coterie/client/recipes/rate_limiter.h"

namespace coterie::cli {

namespace {

constexpr const char* limit_subcommand = "coterie limit";

// "100/5m", or "10/s" for 10/1s.
Result<recipes::Rate> read_rate(const std::string& text) {
  const size_t slash = text.find('/');
  const std::string period_text = slash == std::string::npos ? "" : text.substr(slash + 1);
  const bool is_unit = std::isalpha(static_cast<unsigned char>(period_text[0])) != 0;
  const Result<uint64_t> count = read_whole_number(text.substr(0, slash));
  const Result<Duration> period = read_duration((is_unit ? "1" : "") + period_text);
  if (count && period) return recipes::Rate{*count, *period};
  return fail(Fault::invalid,
              fmt::format("--rate needs a whole number and a duration, such as 10/s or 100/5m{}",
                          text.empty() ? "" : ", not '" + readable(text) + "'"));
}

int show_limiter(const recipes::RateLimiter& limiter, const std::string& name, bool json) {
  const Result<std::optional<recipes::LimiterState>> found = limiter.inspect();
  if (!found) return report_recipe_error(limit_subcommand, found.error(), json);
  if (!*found) {
    fmt::print("{}\n", json ? fmt::format(R"({{"name":{},"idle":true}})", json_of_bytes(name))
                            : "idle: the whole burst is available");
    return exit_done;
  }
  const recipes::LimiterState& state = **found;
  const uint64_t burst = state.rate.burst.value_or(0);
  if (json) {
    fmt::print(
        R"({{"name":{},"idle":false,"count":{},"period_ms":{},"burst":{},"available":{},"wait_ms":{}}})"
        "\n",
        json_of_bytes(name), state.rate.count, state.rate.period.ms(), burst, state.available,
        state.wait.ms());
  } else {
    fmt::print("{} per {} s; {} of a burst of {} available; the next turn is in {}\n",
               state.rate.count, state.rate.period.seconds(), state.available, burst,
               in_tenths_of_seconds(state.wait));
  }
  return exit_done;
}

struct TurnRequest {
  uint64_t cost = 1;
  std::optional<Duration> wait;  // zero: only try
  bool json = false;
};

// Returns exit_done if the caller may proceed.
int take_turn(const recipes::RateLimiter& limiter, const TurnRequest& request,
              const Signals& signals) {
  Result<recipes::Admission> turn = recipes::Admission{.allowed = true, .retry_after = {}};
  if (request.wait == Duration{}) {
    turn = limiter.try_acquire(request.cost, {.stop = signals.stop()});
  } else if (const Result<void> waited =
                 limiter.acquire(request.cost, limit_of_wait(request.wait, signals.stop()));
             !waited) {
    turn = std::unexpected(waited.error());
  }
  if (signals.received() != 0) return signals.end_like_signal();
  if (!turn) return report_recipe_error(limit_subcommand, turn.error(), request.json);
  if (request.json) {
    fmt::print("{{\"allowed\":{},\"retry_after_ms\":{}}}\n", turn->allowed, turn->retry_after.ms());
  } else if (!turn->allowed) {
    fmt::print(stderr, "{}: the rate is used up; the next turn is in {} s\n", limit_subcommand,
               turn->retry_after.seconds());
  }
  return turn->allowed ? exit_done : exit_try_later;
}

}  // namespace

int limit_rate(Arguments arguments) {
  const std::string who = limit_subcommand;
  Flags flags(who,
              "Waits for a turn at a shared rate limiter: coterie limit NAME --rate N/DURATION "
              "[FLAGS] [-- COMMAND...]");
  std::string name, rate_text;
  uint64_t burst = 0;
  TurnRequest request;
  bool show = false;
  flags.argument(name_argument, name, "any name; all who use the same one share the rate", true);
  flags.text("--rate", "N/DURATION", rate_text, "such as 10/s or 100/5m");
  flags.number("--burst", "N", burst, "how much may pass at once after a rest; 0: N of the rate");
  flags.number("--cost", "N", request.cost, "how much this call counts");
  const WaitFlags patience(flags, "give up at once if the turn is further away than this");
  flags.on("--show", show, "print how much is available");
  ClusterFlags cluster(flags);
  flags.epilogue(
      "Exit codes: 0, or the command's own; 69 no node answers; 75 the rate is used up; 77 "
      "refused; 81 the turn may have been used up, and the command was not run.");
  const std::vector<std::string> command = take_child_command(arguments, flags);
  if (const std::optional<int> code = flags.parse(arguments)) return *code;
  cluster.set_harmful(!show);
  if (name.empty()) return report_usage(who, "NAME must not be empty");
  if (show && !command.empty()) return report_usage(who, "--show runs no command");
  Result<recipes::Rate> rate = show ? recipes::Rate{} : read_rate(rate_text);
  if (!rate) return report_usage(who, rate.error().message);
  if (burst != 0) rate->burst = burst;
  const Result<std::optional<Duration>> wait = patience.time();
  if (!wait) return report_usage(who, wait.error().message);
  request.wait = *wait;
  if (show) flags.warn_unused({"--rate", "--burst", "--cost", "--wait", "--try"}, "with --show");
  const Result<client::Client> client = cluster.client();
  if (!client) return report_connection_flags(who, client.error(), cluster.json());
  const recipes::RateLimiter limiter(*client, name, *rate);
  if (show) return show_limiter(limiter, name, cluster.json());

  Signals signals;
  request.json = cluster.json() && command.empty();  // standard output is the command's
  const int code = take_turn(limiter, request, signals);
  if (code != exit_done || command.empty()) return code;
  const Result<ChildEnd> end =
      run_child({.command = command, .environment = {{"COTERIE_NAME", name}}, .signals = &signals});
  return end ? end_like_child(who, *end) : report_recipe_error(who, end.error(), false);
}

}  // namespace coterie::cli
