// The pool and the probes of dispatcher.h. The calls are in dispatcher_call.cc.
#include "coterie/client/dispatcher.h"

#include <algorithm>
#include <list>
#include <utility>

#include "coterie/base/text/readable.h"
#include "coterie/client/client.h"

namespace coterie::client {

namespace {

constexpr Duration probe_tick = milliseconds(250), idle_time_max = seconds(60);
constexpr Duration context_age_max = seconds(10);
constexpr std::string_view survey_requests[] = {
    "*2\r\n$7\r\nCOTERIE\r\n$6\r\nSTATUS\r\n", "*2\r\n$7\r\nCLUSTER\r\n$5\r\nNODES\r\n",
    "*2\r\n$7\r\nCLUSTER\r\n$6\r\nSHARDS\r\n", "*1\r\n$4\r\nPING\r\n"};

}  // namespace

void poll_until(std::vector<pollfd>& files, Instant until) {
  // The clock of the wait stands still while the machine is suspended.
  const Duration wait = std::clamp(until - now(), Duration{}, seconds(1));
  const timespec time{.tv_sec = wait.ns / seconds(1).ns, .tv_nsec = wait.ns % seconds(1).ns};
  ::ppoll(files.data(), files.size(), &time, nullptr);
}

bool Dispatcher::Greeting::ask(Connection& connection) {
  const std::lock_guard lock(dispatcher_.mutex_);
  asked_ = dispatcher_.survey_;
  // Only the status tells which port this is.
  if (asked_ != Survey::status && !has_left_) return leave_cluster_port(connection);
  connection.send(survey_requests[static_cast<size_t>(*asked_)], 1);
  return false;
}

// There the client would get MOVED, and a part of the keys. Nodes of 0.5 refuse this, and serve it as before.
bool Dispatcher::Greeting::leave_cluster_port(Connection& connection) {
  is_leaving_ = has_left_ = true;
  connection.send("*3\r\n$5\r\nHELLO\r\n$1\r\n2\r\n$12\r\nWHOLECLUSTER\r\n", 1);
  return false;
}

Result<bool> Dispatcher::Greeting::advance(Connection& connection) {
  if (!asked_ || std::exchange(is_leaving_, false)) return ask(connection);
  COTERIE_TRY(done, take(connection, connection.take_replies().front()));
  connection.is_identified = done;
  return done;
}

Result<bool> Dispatcher::Greeting::take(Connection& connection, const resp::Value& reply) {
  if (outcome_of(reply) == guard::Outcome::failed) return fail(Fault::io, readable(reply.text));
  if (is_error_with(reply, "NOAUTH") || is_error_with(reply, "DENIED"))
    return fail(Fault::refused, readable(reply.text, 500));
  const Result<NodeView> view = asked_ == Survey::status          ? parse_view(reply.text)
                                : asked_ == Survey::cluster_nodes ? parse_cluster_nodes(reply.text)
                                                                  : parse_cluster_shards(reply);
  if (asked_ == Survey::status && !view && !is_error_with(reply, "NOPERM")) {
    return fail(
        Fault::refused,
        "this server is not Coterie. The client needs Coterie's ONCE to repeat writes safely");
  }
  if (view && view->at_cluster_port && !has_left_) return leave_cluster_port(connection);
  std::unique_lock lock(dispatcher_.mutex_);
  if (!view && asked_ != Survey::ping) {
    dispatcher_.survey_ = asked_ == Survey::status          ? Survey::cluster_nodes
                          : asked_ == Survey::cluster_nodes ? Survey::cluster_shards
                                                            : Survey::ping;
    lock.unlock();
    return ask(connection);
  }
  if (view && !dispatcher_.router_.learn(route_, *view, now())) {
    return fail(Fault::io, view->cluster.empty() ? "this node is in no cluster yet"
                                                 : "this node belongs to another cluster");
  }
  is_ready_ = !view || view->ready;
  dispatcher_.start_probing();
  return true;
}

Dispatcher::Dispatcher(const RouterOptions& options, std::optional<tls::Context> context,
                       Duration dial_timeout)
    : options_(options),
      dial_timeout_(dial_timeout),
      router_(options, now()),
      context_(std::move(context)),
      context_loaded_at_(now()) {}

Dispatcher::~Dispatcher() {
  stop_probing_.request_stop();
  if (prober_.joinable()) prober_.join();
}

std::unique_ptr<Dispatcher> Dispatcher::after_fork() {
  RouterOptions options = options_;
  options.seed = random_bits();
  // A thread that no longer exists may hold the lock. Then the child knows only the given addresses.
  const std::unique_lock lock(mutex_, std::try_to_lock);
  std::optional<tls::Context> context;
  if (lock) {
    context = context_;
    options.urls.clear();
    // The child takes these as given, and an address that was only announced may lead to another cluster.
    for (const RouteId route : router_.routes()) {
      if (router_.is_trusted(route)) options.urls.push_back(router_.url(route));
    }
  }
  return std::make_unique<Dispatcher>(options, std::move(context), dial_timeout_);
}

// Certificates are renewed while a program runs. Files that are wrong for the moment do no harm.
std::optional<tls::Context> Dispatcher::fresh_context() {
  std::unique_lock lock(mutex_);
  if (context_ && now() - context_loaded_at_ < context_age_max) return context_;
  context_loaded_at_ = now();
  lock.unlock();
  Result<tls::Context> loaded = tls_context_for(options_.urls.front());
  lock.lock();
  if (loaded) context_ = *std::move(loaded);
  return context_;
}

// Null: the files for TLS cannot be read.
std::unique_ptr<Connection> Dispatcher::connection_to(RouteId route) {
  std::unique_lock lock(mutex_);
  while (!idle_[route].empty()) {
    std::unique_ptr<Connection> connection = std::move(idle_[route].back().connection);
    idle_[route].pop_back();
    lock.unlock();
    if (connection->is_usable()) return connection;
    lock.lock();
  }
  const RedisUrl url = router_.url(route);
  lock.unlock();
  std::optional<tls::Context> context = url.use_tls ? fresh_context() : std::nullopt;
  if (url.use_tls && !context) return nullptr;
  return std::make_unique<Connection>(url, std::move(context), dial_timeout_);
}

void Dispatcher::put_back(RouteId route, std::unique_ptr<Connection> connection) {
  std::vector<Idle>& idle = idle_[route];
  if (idle.size() < idle_max) idle.push_back({std::move(connection), now()});
}

void Dispatcher::close_unwanted(Instant at) {
  std::erase_if(idle_, [this](const auto& one) { return !router_.is_wanted(one.first); });
  for (auto& [route, idle] : idle_)
    std::erase_if(idle, [&](const Idle& one) { return at - one.since > idle_time_max; });
}

// If there is no thread to spare, calls still work, and the next new connection tries again.
void Dispatcher::start_probing() {
  if (stop_probing_.stop_requested() || prober_started_) return;
  Result<std::thread> thread = start_quiet_thread([this] { probe(stop_probing_.get_token()); });
  prober_started_ = thread.has_value();
  if (thread) prober_ = *std::move(thread);
}

struct Dispatcher::Probe {
  RouteId route;
  std::unique_ptr<Connection> connection;
  Greeting greeting;
  Instant heard_at;
};

// True: the probe is over.
bool Dispatcher::advance(Probe& probe, Duration patience) {
  Result<bool> done = fail(Fault::io, "");
  if (probe.connection) {
    const Result<bool> moved = probe.connection->advance(now());
    if (moved && *moved) probe.heard_at = now();
    if (moved)
      done = probe.connection->is_ready() ? probe.greeting.advance(*probe.connection) : false;
    if (done && !*done && (now() - probe.heard_at < patience || probe.connection->is_dialling()))
      return false;
  }
  using enum Router::Health;
  const bool answered = done && *done;
  const std::lock_guard lock(mutex_);
  router_.probed(probe.route,
                 !answered                   ? silent
                 : probe.greeting.is_ready() ? ready
                                             : not_ready,
                 now());
  if (answered) {
    put_back(probe.route, std::move(probe.connection));
  } else {
    idle_.erase(probe.route);  // they are probably as dead as this one
  }
  return true;
}

void Dispatcher::probe(const std::stop_token& stop) {
  const Bell bell;
  const std::stop_callback wake(stop, [&] { bell.ring(); });
  std::list<Probe> probes;
  while (!stop.stop_requested()) {
    std::unique_lock lock(mutex_);
    close_unwanted(now());
    const std::vector<RouteId> due = router_.begin_probes(now());
    const Duration patience = router_.patience(CallKind::write) * 3;
    lock.unlock();
    for (const RouteId route : due)
      probes.push_back({route, connection_to(route), Greeting(*this, route), now()});
    probes.remove_if([&](Probe& one) { return advance(one, patience); });
    std::vector<pollfd> files{bell.awaited()};
    files.reserve(probes.size() + 1);
    for (const Probe& one : probes) files.push_back(one.connection->awaited());
    poll_until(files, now() + probe_tick);
  }
}

}  // namespace coterie::client
