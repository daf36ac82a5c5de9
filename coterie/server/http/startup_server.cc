// See startup_server.h.
#include "coterie/server/http/startup_server.h"

#include <algorithm>
#include <utility>

#include "coterie/server/net/loop/signal_events.h"

namespace coterie::http {

HttpReply page_at_startup(const HttpRequest& request) {
  if (request.method != "GET" && request.method != "HEAD")
    return {.status = 405, .body = "only GET and HEAD\n"};
  if (request.path == "/healthz") return {.body = "ok\n"};
  return {.status = 503,
          .body = "not ready: this node is loading its data\n",
          .headers = "Retry-After: 1\r\n"};
}

StartupServer::StartupServer(Options options) : options_(std::move(options)) {
  options_.limits.keeps_alive = false;
  if (auto thread = world::start_thread_without_signals([this] { run(); }))
    thread_ = *std::move(thread);
}

std::vector<world::Descriptor> StartupServer::finish() {
  if (!thread_.joinable()) return {};
  poller_.post([this] { finishing_ = true; });
  thread_.join();
  return std::move(sockets_);
}

template <class Condition>
void StartupServer::turn_until(Instant end, Condition done) {
  for (Instant now = world::monotonic_now(); !done() && now < end; now = world::monotonic_now()) {
    poller_.wait(std::min({end, timers_.next(), now + seconds(60)}) - now);
    while (poller_.dispatch_one()) {
    }
    timers_.run_due(world::monotonic_now());
  }
}

void StartupServer::run() {
  constexpr Duration last_requests_time = milliseconds(500);
  const auto finishing = [this] { return finishing_; };
  turn_until(world::monotonic_now() + options_.delay, finishing);
  if (finishing_) return;
  // The node's log is for its own thread.
  const HttpLoop loop{poller_, timers_, [](world::LogLevel, const std::string&) {}};
  const auto opened =
      HttpServer::open(loop, options_.address, options_.limits, options_.handler, options_.tls);
  if (!opened) return;
  HttpServer& server = **opened;
  server.set_filter(options_.filter);
  turn_until(Instant::never(), finishing);
  sockets_ = server.release_sockets();
  turn_until(world::monotonic_now() + last_requests_time,
             [&] { return !server.has_connections(); });
}

}  // namespace coterie::http
