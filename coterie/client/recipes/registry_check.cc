// See registry_check.h.
#include "coterie/client/recipes/registry_check.h"

#include <algorithm>
#include <csignal>
#include <system_error>

#include <fmt/format.h>
#include <unistd.h>

#include "coterie/base/text/readable.h"
#include "coterie/client/http/http_connection.h"
#include "coterie/client/stream.h"
#include "coterie/os/child.h"

namespace coterie::recipes {

namespace {

Duration time_for_check(const client::Limit& limit) {
  return limit.deadline ? *limit.deadline - client::now() : seconds(1);
}

Result<client::RedisUrl> checked_endpoint(std::string_view address) {
  Result<client::RedisUrl> endpoint = client::parse_redis_url(address);
  if (endpoint && endpoint->address() == address) return endpoint;
  return fail(Fault::invalid, fmt::format("'{}' is not HOST:PORT, such as 10.0.0.7:8080 or "
                                          "[fd00::7]:8080",
                                          readable(address)));
}

Result<void> check_by_http(const client::RedisUrl& endpoint, const client::HttpRequest& request,
                           const client::Limit& limit) {
  const Instant deadline = client::Stream::now() + time_for_check(limit);
  client::HttpConnection connection(endpoint);
  COTERIE_CHECK(connection.connect(time_for_check(limit)));
  COTERIE_CHECK(connection.send(request, deadline));
  const Result<client::HttpStatus> status = connection.receive_status(deadline);
  if (!status) return fail(status.error().fault, endpoint.address() + " has sent no HTTP response");
  connection.drain(std::min(deadline, client::Stream::now() + time_for_check(limit) / 2));
  if (status->code >= 200 && status->code < 400) return {};
  return fail(Fault::refused,
              fmt::format("{} has answered '{}'", endpoint.address(), readable(status->line, 60)));
}

Result<void> check_by_command(std::vector<std::string> words, const client::Limit& limit,
                              bool is_check) {
  using enum os::ChildOutcome::Kind;
  const std::string name = readable(words[0]);
  const pid_t child = os::start_child({.command = std::move(words),
                                       .output = is_check ? -1 : STDOUT_FILENO,
                                       .errors = is_check ? -1 : STDERR_FILENO});
  if (child < 0)
    return fail(Fault::io,
                fmt::format("cannot run '{}': {}", name, std::generic_category().message(-child)));
  const os::ChildOutcome end =
      os::watch_child(child, {.patience = time_for_check(limit), .stop = limit.stop});
  const bool has_ended = end.kind == exited || end.kind == killed;
  if (is_check || !has_ended) kill(-child, SIGKILL);
  os::reap(child);
  if (!has_ended) return fail(Fault::timed_out, "'" + name + "' has not ended in time");
  if (end.succeeded()) return {};
  return fail(
      Fault::refused,
      fmt::format("'{}' {} {}", name,
                  end.kind == exited ? "has exited with" : "was killed by signal", end.code));
}

}  // namespace

Result<HealthCheck> tcp_check(std::string_view address) {
  COTERIE_TRY(endpoint, checked_endpoint(address));
  return HealthCheck([endpoint](const client::Limit& limit) -> Result<void> {
    COTERIE_CHECK(client::Stream::connect(endpoint, time_for_check(limit)));
    return {};
  });
}

Result<HealthCheck> http_check(std::string_view url) {
  constexpr std::string_view scheme = "http://";
  if (!url.starts_with(scheme) ||
      std::any_of(url.begin(), url.end(), [](char c) { return c <= ' ' || c > '~'; }))
    return fail(Fault::invalid,
                fmt::format("'{}' is not a URL such as http://10.0.0.7:8080/healthz, with spaces "
                            "and special characters percent-encoded",
                            readable(url)));
  url.remove_prefix(scheme.size());
  const std::string host(url.substr(0, url.find('/')));
  const std::string path(host.size() < url.size() ? url.substr(host.size()) : "/");
  const bool has_port = host.find(':') != std::string::npos && !host.ends_with(']');
  COTERIE_TRY(endpoint, checked_endpoint(has_port ? host : host + ":80"));
  return HealthCheck([endpoint, host, path](const client::Limit& limit) {
    constexpr std::string_view headers = "User-Agent: coterie\r\nConnection: close\r\n";
    return check_by_http(endpoint, {.path = path, .host = host, .headers = headers}, limit);
  });
}

Result<HealthCheck> command_check(std::vector<std::string> words) {
  if (words.empty()) return fail(Fault::invalid, "the health check's command is empty");
  return HealthCheck([words = std::move(words)](const client::Limit& limit) {
    return check_by_command(words, limit, true);
  });
}

Result<void> run_reload_command(std::vector<std::string> words, const client::Limit& limit) {
  if (words.empty()) return fail(Fault::invalid, "the reload command is empty");
  return check_by_command(std::move(words), limit, false);
}

}  // namespace coterie::recipes
