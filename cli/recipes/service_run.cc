// coterie service run: runs a server, and keeps it registered. Unlike the holder of a lock, the server
// is never stopped for the sake of its lease.
#include <chrono>
#include <csignal>
#include <cstdio>
#include <thread>

#include <fmt/format.h>

#include "cli/operate/cluster_flags.h"
#include "cli/recipes/child.h"
#include "cli/recipes/child_flags.h"
#include "cli/recipes/report.h"
#include "cli/recipes/service.h"
#include "coterie/base/text/host.h"
#include "coterie/base/text/readable.h"

namespace coterie::cli {

namespace {

constexpr const char* service_run_name = "coterie service run";
// How long an unreachable cluster may delay the start of the server, and its end.
constexpr Duration service_run_patience = seconds(5);
constexpr const char* service_run_checks =
    R"(The command follows after --. --zone is also the zone of the instance. CHECK is one of:
  tcp                    --address accepts a connection
  http:/PATH             a GET at --address has a status from 200 to 399
  tcp://HOST:PORT        the same at another address, and likewise http://HOST:PORT/PATH
  'command:PROGRAM ARG'  the program exits with 0; quotes group words, and no shell is involved
  none                   the instance is offered at once)";

struct ServiceRunFlags {
  std::string name;
  std::string address;
  uint64_t weight = 1;
  std::vector<std::string> metadata;
  std::string ttl = "10s";
  std::string check = "tcp";
  std::string interval = "2s";
  std::string timeout = "1s";
  uint64_t rise = 2;
  uint64_t fall = 3;
  std::string linger = "3s";

  void add_to(Flags& flags) {
    flags.argument(name_argument, name, "the service", true);
    flags.text("--address", "HOST:PORT", address, "where clients reach this instance");
    flags.number("--weight", "N", weight, "its share of the calls, from 1 to 256");
    flags.texts("--meta", "NAME=VALUE", metadata, "metadata for clients and templates");
    flags.text("--ttl", "DURATION", ttl, "how long the instance is offered after it has died");
    flags.text("--check", "CHECK", check, "the health check: see below");
    flags.text("--check-interval", "DURATION", interval, "the time between two checks");
    flags.text("--check-timeout", "DURATION", timeout, "after this time a check has failed");
    flags.number("--rise", "N", rise, "offer the instance after so many good checks in a row");
    flags.number("--fall", "N", fall, "stop offering it after so many failed checks in a row");
    flags.text("--linger", "DURATION", linger,
               "after TERM, the time between leaving the registry and stopping the command");
    flags.epilogue(service_run_checks);
  }
};

Result<std::vector<std::string>> check_command_words(std::string_view text) {
  std::vector<std::string> words;
  bool in_word = false;
  char quote = 0;
  for (const char c : text) {
    if (quote == 0 && (c == ' ' || c == '\t')) {
      in_word = false;
      continue;
    }
    if (!std::exchange(in_word, true)) words.emplace_back();
    if (quote == 0 && (c == '\'' || c == '"'))
      quote = c;
    else if (c == quote)
      quote = 0;
    else
      words.back() += c;
  }
  if (quote != 0) return fail(Fault::invalid, "a quote in the check's command is not closed");
  return words;
}

Result<recipes::HealthCheck> health_check_for(const std::string& check,
                                              const std::string& address) {
  if (check == "none") return recipes::HealthCheck();
  if (check == "tcp") return recipes::tcp_check(address);
  if (check.starts_with("tcp://")) return recipes::tcp_check(check.substr(6));
  if (check.starts_with("http://")) return recipes::http_check(check);
  if (check == "http") return recipes::http_check("http://" + address);
  if (check.starts_with("http:/"))
    return recipes::http_check("http://" + address + check.substr(5));
  if (check.starts_with("command:")) {
    COTERIE_TRY(words, check_command_words(std::string_view(check).substr(8)));
    return recipes::command_check(std::move(words));
  }
  return fail(Fault::invalid, fmt::format("--check: '{}' is not tcp, http:/PATH, tcp://HOST:PORT, "
                                          "http://HOST:PORT/PATH, command:PROGRAM or none",
                                          readable(check)));
}

struct ServiceRunOrder {
  recipes::Instance instance;
  recipes::RegistrationOptions options;
  Duration linger;
};

Result<ServiceRunOrder> service_run_order(const ServiceRunFlags& given) {
  if (given.name.empty()) return fail(Fault::invalid, "NAME must not be empty");
  if (given.address.empty()) return fail(Fault::invalid, "--address HOST:PORT is required");
  // The cluster checks the address and the weight too, but may not answer before the command starts.
  COTERIE_CHECK(recipes::tcp_check(given.address));
  std::string host = given.address.substr(0, given.address.rfind(':'));
  std::erase_if(host, [](char c) { return c == '[' || c == ']'; });
  if (is_wildcard_host(host))
    return fail(Fault::invalid, "--address must be one that clients can connect to, not " + host);
  if (given.weight < 1 || given.weight > 256)
    return fail(Fault::invalid, "--weight must be from 1 to 256");
  if (given.rise > 1000 || given.fall > 1000)
    return fail(Fault::invalid, "--rise and --fall may be at most 1000");
  recipes::Instance instance{given.address, static_cast<uint32_t>(given.weight)};
  for (const std::string& pair : given.metadata) {
    const size_t equals = pair.find('=');
    if (equals == 0 || equals == std::string::npos)
      return fail(Fault::invalid, fmt::format("--meta: '{}' is not NAME=VALUE", readable(pair)));
    instance.metadata[pair.substr(0, equals)] = pair.substr(equals + 1);
  }
  COTERIE_TRY(ttl, read_duration_flag("--ttl", given.ttl));
  COTERIE_TRY(check, health_check_for(given.check, given.address));
  COTERIE_TRY(interval, read_duration_flag("--check-interval", given.interval));
  COTERIE_TRY(timeout, read_duration_flag("--check-timeout", given.timeout));
  COTERIE_TRY(linger, read_duration_flag("--linger", given.linger));
  const auto log = [](const std::string& line) {
    std::fputs(fmt::format("{}: {}\n", service_run_name, line).c_str(), stderr);
  };
  return ServiceRunOrder{
      std::move(instance),
      {ttl, std::move(check), interval, timeout, static_cast<uint32_t>(given.rise),
       static_cast<uint32_t>(given.fall), log},
      linger};
}

Result<ChildEnd> run_while_registered(ChildOptions child, const ServiceRunOrder& order,
                                      recipes::Registration& registration) {
  const auto leave = [&] {
    if (const Result<void> left = registration.leave(client::Limit::in(service_run_patience));
        !left)
      order.options.log("cannot leave the registry, so the lease will end by itself: " +
                        left.error().message);
  };
  bool has_left = false;
  // The child's listener comes after this one, so the signal is forwarded only when this has returned.
  // HUP is left out, because it makes many servers reload.
  std::optional<Signals::Listener> listener(std::in_place, *child.signals, [&](int signal) {
    if (signal != SIGTERM && signal != SIGINT && signal != SIGQUIT) return;
    if (std::exchange(has_left, true)) return;
    leave();
    std::this_thread::sleep_for(std::chrono::nanoseconds(order.linger.ns));
  });
  Result<ChildEnd> end = run_child(child);
  listener.reset();
  leave();
  return end;
}

}  // namespace

int run_service_instance(Arguments arguments) {
  ServiceRunFlags given;
  Flags flags(service_run_name, "Runs a server, and offers it to clients while it is healthy.");
  given.add_to(flags);
  const ClusterFlags cluster(flags);
  const std::vector<std::string> command = take_child_command(arguments, flags);
  if (const auto code = flags.parse(arguments)) return *code;
  Result<ServiceRunOrder> order = service_run_order(given);
  if (!order) return report_usage(service_run_name, order.error().message);
  if (command.empty())
    return report_usage(service_run_name, "the server's command must follow after --");
  if (given.check == "none")
    flags.warn_unused({"--check-interval", "--check-timeout", "--rise", "--fall"},
                      "with --check none");
  const Result<client::Client> client = cluster.client();
  if (!client) return report_connection_flags(service_run_name, client.error(), cluster.json());
  order->instance.zone = client->zone();

  Signals signals;
  Result<recipes::Registration> registration =
      recipes::Service(*client, given.name)
          .add(order->instance, order->options,
               {client::after(service_run_patience), signals.stop()});
  if (!registration)
    return report_recipe_error(service_run_name, registration.error(), cluster.json());
  const Result<ChildEnd> end = run_while_registered(
      {.command = command,
       .environment = {{"COTERIE_NAME", given.name}, {"COTERIE_ADDRESS", given.address}},
       .grace = seconds(10),
       .signals = &signals},
      *order, *registration);
  if (!end) return report_recipe_error(service_run_name, end.error(), cluster.json());
  return end_like_child(service_run_name, *end);
}

}  // namespace coterie::cli
