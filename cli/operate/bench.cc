// coterie bench: the flags of the load generator, coterie/tools/load.
#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <utility>

#include <fmt/format.h>
#include <unistd.h>

#include "cli/common/complain.h"
#include "cli/common/exit_codes.h"
#include "cli/common/login_flags.h"
#include "cli/operate/bench_report.h"
#include "cli/subcommands.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_number.h"
#include "coterie/client/redis_link.h"
#include "coterie/server/net/sockets/descriptors.h"
#include "coterie/tools/load/run.h"

namespace coterie::cli {

namespace {

// What is not a field of the plan as it is typed.
struct Options {
  std::string url = "redis://127.0.0.1:7379";
  std::vector<std::string> commands{"SET {key} {value}"};
  std::string duration = "10s";
  std::string warm_up = "0s";
  std::string timeout = "5s";
  std::string distribution = "uniform";
  std::string skew = "0.99";
  bool as_json = false;
};

void declare_bench_flags(Flags& flags, Options& options, load::Plan& plan) {
  load::Mixture& mixture = plan.mixture;
  flags.text(
      "--url", "URL", options.url,
      "redis://[[USER]:PASSWORD@]HOST:PORT, the same with rediss:// for TLS, or etcd://HOST:PORT");
  flags.texts("--command", "TEMPLATE", options.commands,
              "templates of the commands to send (see below); several form a mix. Default: 'SET "
              "{key} {value}'");
  flags.number("--clients", "N", plan.clients, "connections");
  flags.number("--pipeline", "N", plan.pipeline, "requests that each client keeps in flight");
  flags.number("--threads", "N", plan.threads,
               "generator threads, which share the clients and the requests");
  flags.number("--rate", "N", plan.rate,
               "open loop: requests per second, however fast the server answers; 0: each client "
               "waits for its replies before it sends again");
  flags.text("--duration", "TIME", options.duration, "how long to measure");
  flags.number("--requests", "N", plan.requests,
               "how many requests to measure, instead of --duration");
  flags.text("--warm-up", "TIME", options.warm_up, "how long to apply the load before measuring");
  flags.text("--timeout", "TIME", options.timeout,
             "how long to wait for connections at the start, and for answers at the end");
  flags.number("--keys", "N", mixture.keys.count, "the number of distinct keys");
  flags.choice("--distribution", {"uniform", "zipf", "sequential"}, options.distribution,
               "how keys are chosen");
  flags.text("--skew", "NUMBER", options.skew, "the exponent of zipf");
  flags.number("--key-bytes", "N", mixture.key_bytes, "the length of {key}");
  flags.number("--value-bytes", "N", mixture.value_bytes, "the length of {value}");
  flags.number("--seed", "N", mixture.seed, "seed for the choice of commands, keys and values");
  flags.on("--json", options.as_json, "print the report as JSON");
  flags.epilogue(
      "A template may hold {key}, {same-key}, {value} and {number:N}; {{ is a brace.\n"
      "Weights: --command '9: GET {key}' '1: SET {key} {value}'\n"
      "Several commands as one request: --command 'SET {key} {value}; WAIT 2 0'\n"
      "Keys such as key:000000000042 are overwritten, and are not deleted afterwards.");
}

template <class T>
Result<void> assign(T& field, std::string_view flag, Result<T> parsed) {
  if (!parsed) return fail(Fault::invalid, fmt::format("{}: {}", flag, parsed.error().message));
  field = *std::move(parsed);
  return {};
}

Result<void> complete(load::Plan& plan, const Options& options, const Flags& flags) {
  if (flags.given("--duration") && flags.given("--requests"))
    return fail(Fault::invalid, "give --duration or --requests, not both");
  if (flags.given("--requests") && plan.requests == 0)
    return fail(Fault::invalid, "--requests takes 1 or more");
  if (flags.given("--skew") && options.distribution != "zipf")
    return fail(Fault::invalid, "--skew needs --distribution zipf");
  COTERIE_CHECK(
      assign(plan.target, "--url",
             load::parse_target(options.url, {.has_password = flags.given("--password-file")})));
  COTERIE_CHECK(assign(plan.duration, "--duration", read_duration(options.duration)));
  COTERIE_CHECK(assign(plan.warm_up, "--warm-up", read_duration(options.warm_up)));
  COTERIE_CHECK(assign(plan.patience, "--timeout", read_duration(options.timeout)));
  load::Keys& keys = plan.mixture.keys;
  COTERIE_CHECK(assign(keys.skew, "--skew", read_number(options.skew)));
  if (options.distribution == "zipf") keys.distribution = load::Distribution::zipf;
  if (options.distribution == "sequential") keys.distribution = load::Distribution::sequential;
  for (const std::string& command : options.commands) {
    COTERIE_CHECK(assign(plan.mixture.templates.emplace_back(),
                         fmt::format("--command '{}'", readable(command)),
                         load::parse_request_template(command)));
  }
  return load::check_plan(plan);
}

std::atomic<bool> interrupted = false;

// The first signal ends the run with its report, the second ends the program.
void stop_on_signals() {
  struct sigaction action {};
  action.sa_handler = [](int) { interrupted = true; };
  action.sa_flags = SA_RESETHAND | SA_RESTART;
  for (const int number : {SIGINT, SIGTERM}) ::sigaction(number, &action, nullptr);
}

Result<load::Tally> run_with_display(const load::Plan& plan) {
  const bool is_watched = ::isatty(STDERR_FILENO) == 1;
  bool shown = false;
  Result<load::Tally> tally =
      load::run(plan, interrupted, [&](Duration time, const load::Tally& recent) {
        if (!is_watched) return;
        if (!std::exchange(shown, true)) std::fputs(bench_progress_heading().c_str(), stderr);
        std::fputs(bench_progress(plan, time, recent).c_str(), stderr);
      });
  if (shown) std::fputs("\n", stderr);
  return tally;
}

Result<void> add_login(load::Target& target, const LoginFlags& login, bool url_given) {
  if (target.protocol == load::Target::Protocol::etcd) {
    if (login.any_given()) return fail(Fault::invalid, "etcd:// takes neither a login nor TLS");
    return {};
  }
  if (!url_given) COTERIE_CHECK(check_default_target({target.url}));
  for (const client::RedisUrl& node : running_local_nodes(login)) {
    if (!url_given && node.address() == target.url.address()) target.url = node;
  }
  COTERIE_TRY(urls, login.apply({target.url}));
  drop_client_options(urls);
  target.url = urls.front();
  return {};
}

// Empty: the server does not say, as Redis, or a node that denies INFO to this user.
std::string build_of_server(const load::Plan& plan) {
  if (plan.target.protocol == load::Target::Protocol::etcd) return "";
  const Duration patience = std::min(plan.patience, seconds(5));
  auto link = client::RedisLink::connect(plan.target.url, {.connect = patience, .reply = patience});
  if (!link) return "";
  const Result<resp::Value> info = link->command({"INFO", "server"});
  constexpr std::string_view field = "\ncoterie_build:";
  const size_t at = info ? info->text.find(field) : std::string::npos;
  if (at == std::string::npos) return "";
  const std::string_view rest = std::string_view(info->text).substr(at + field.size());
  return readable(rest.substr(0, rest.find('\r')));
}

std::string advice(const Error& error) {
  return error.fault == Fault::refused
             ? login_advice(error)
             : " (`coterie up` starts a cluster, --url names another server)";
}

}  // namespace

int bench(Arguments arguments) {
  Options options;
  load::Plan plan;
  constexpr const char* who = "coterie bench";
  Flags flags(who,
              "Measures throughput and latency of Coterie, Redis or etcd. Exit code 1: not every "
              "request succeeded.");
  declare_bench_flags(flags, options, plan);
  LoginFlags login(flags);
  if (const auto code = flags.parse(arguments)) return *code;
  warn_of_inherited_url(flags);
  if (const Result<void> completed = complete(plan, options, flags); !completed)
    return complain(who, completed.error().message, exit_usage);
  if (const Result<void> added = add_login(plan.target, login, flags.given("--url")); !added)
    return complain(who, added.error().message, exit_code_for_login(added.error()));
  const uint64_t descriptors = plan.clients + 2 * plan.threads + 3;  // pollers, standard streams
  if (descriptors > world::raise_descriptor_limit()) {
    fmt::print(stderr, "coterie bench: --clients {} needs {} open files: raise ulimit -n\n",
               plan.clients, descriptors);
    return exit_usage;
  }
  stop_on_signals();
  const Result<load::Tally> tally = run_with_display(plan);
  if (!tally) {
    fmt::print(stderr, "coterie bench: {}: {}{}\n", plan.target.url.address(),
               tally.error().message, advice(tally.error()));
    return exit_unavailable;
  }
  // Only now, so that this connection takes no client's place, and no wrong password is sent twice.
  const std::string build = build_of_server(plan);
  std::fputs((options.as_json ? bench_json(plan, *tally, build) : bench_report(plan, *tally, build))
                 .c_str(),
             stdout);
  return tally->succeeded > 0 && tally->succeeded == tally->requests() ? exit_done : exit_no;
}

}  // namespace coterie::cli
