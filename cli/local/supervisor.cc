// See supervisor.h.
#include "cli/local/supervisor.h"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>

#include <fmt/format.h>
#include <poll.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/common/complain.h"
#include "cli/common/exit_codes.h"
#include "cli/common/login_flags.h"
#include "cli/common/secret_arguments.h"
#include "cli/common/terminal.h"
#include "cli/local/link_journal.h"
#include "cli/local/up_security.h"
#include "cli/version.h"
#include "coterie/operate/certs/layout.h"
#include "coterie/os/descriptor.h"
#include "coterie/os/loopback.h"
#include "coterie/server/serve/serve.h"

namespace coterie::cli {

namespace {

constexpr Duration readiness_interval = milliseconds(50);
constexpr Duration complaint_interval = seconds(10);
constexpr Duration renewal_interval = seconds(3'600);
constexpr Duration sharding_patience = seconds(10);

bool port_is_free(uint16_t port) {
  const auto socket = os::listen_on_loopback(port, 1);
  if (socket) ::close(*socket);
  return socket.has_value();
}

// A socket from which the signals that matter here can be read; they are blocked otherwise.
int open_signals() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : {SIGCHLD, SIGINT, SIGTERM, SIGHUP, link_rules_signal})
    sigaddset(&signals, signal);
  sigprocmask(SIG_BLOCK, &signals, nullptr);
  return signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
}

// Reads what has come; true when one of them asks us to stop.
bool take_signals(int signal_socket) {
  bool stop = false;
  signalfd_siginfo info{};
  while (::read(signal_socket, &info, sizeof info) == sizeof info)
    stop |= info.ssi_signo != SIGCHLD && info.ssi_signo != link_rules_signal;
  return stop;
}

void wait_readable(int socket, int milliseconds) {
  pollfd one{.fd = socket, .events = POLLIN, .revents = 0};
  poll(&one, 1, milliseconds);
}

// The codes of sysexits: a node that ends so will not do better the next time.
bool says_why_it_cannot_start(int wait_status) {
  return WIFEXITED(wait_status) && WEXITSTATUS(wait_status) >= exit_usage &&
         WEXITSTATUS(wait_status) <= exit_config;
}

}  // namespace

Supervisor::Supervisor(const ClusterFolder& folder, SupervisorOptions options)
    : folder_(folder),
      options_(std::move(options)),
      access_(access_to(folder, options_.tls, options_.serve_arguments)),
      children_(options_.nodes) {}

uint16_t Supervisor::port_of(size_t child, uint16_t offset) const {
  return static_cast<uint16_t>(options_.port + child + offset);
}

std::string Supervisor::address_of(size_t child, uint16_t offset) const {
  return fmt::format("127.0.0.1:{}", port_of(child, offset));
}

Result<void> Supervisor::check_ports() const {
  for (size_t i = 0; i < children_.size(); ++i) {
    for (const uint16_t offset : {uint16_t{0}, http_port_offset, peer_port_offset}) {
      if (port_is_free(port_of(i, offset))) continue;
      return fail(Fault::refused,
                  fmt::format("port {} is in use; choose others with --port (the cluster uses PORT "
                              "to PORT+{}, and the same ranges 100 and 200 higher)",
                              port_of(i, offset), children_.size() - 1));
    }
    if (options_.shards != 0 && !port_is_free(port_of(i, cluster_port_offset))) {
      return fail(Fault::refused,
                  fmt::format("port {} is in use; choose others with --port (with --shards, each "
                              "node has a cluster port {} above its client port)",
                              port_of(i, cluster_port_offset), cluster_port_offset));
    }
  }
  return {};
}

Result<void> Supervisor::start_relay() {
  std::vector<uint16_t> ports(children_.size());
  for (size_t i = 0; i < ports.size(); ++i) ports[i] = port_of(i, peer_port_offset);
  COTERIE_TRY(started, relay::Relay::start(ports));
  relay_ = std::move(started);
  ::unlink(folder_.link_rules().c_str());
  return {};
}

void Supervisor::apply_new_link_rules() {
  if (!relay_) return;
  GivenLinkRules given = read_link_rules(folder_, children_.size());
  if (given.count == link_rules_ && given.table == relay_->table()) return;
  relay_->set(std::move(given.table));
  link_rules_ = given.count;
  write_record(true);
  note(fmt::format("links: {}", fmt::join(relay_->table().describe(), "; ")));
}

std::vector<std::string> Supervisor::arguments_of(size_t child) const {
  std::string cluster;
  for (size_t i = 0; i < children_.size(); ++i) {
    cluster += fmt::format("{}{}={}", i == 0 ? "" : ",", i + 1, address_of(i, peer_port_offset));
  }
  std::vector<std::string> arguments{"coterie",  "serve",
                                     "--node",   std::to_string(child + 1),
                                     "--listen", address_of(child, 0),
                                     "--http",   address_of(child, http_port_offset),
                                     "--data",   folder_.data_of(child + 1)};
  if (children_.size() > 1) arguments.insert(arguments.end(), {"--cluster", cluster});
  if (relay_) arguments.insert(arguments.end(), {"--peer-routes", relay_->routes_of(child + 1)});
  if (options_.tls)
    arguments.insert(arguments.end(),
                     {"--tls-dir", certs::node_folder(folder_.certificates(), child + 1).string()});
  if (options_.shards != 0)
    arguments.insert(arguments.end(),
                     {"--cluster-port", std::to_string(port_of(child, cluster_port_offset))});
  if (options_.audit)
    arguments.insert(arguments.end(), {"--audit-log", folder_.audit_log_of(child + 1)});
  arguments.insert(arguments.end(), options_.serve_arguments.begin(),
                   options_.serve_arguments.end());
  return arguments;
}

void Supervisor::note(const std::string& line) const {
  fmt::print("{}\n", line);
  std::fflush(stdout);
}

void Supervisor::start(size_t child) {
  Child& one = children_[child];
  one.start_at = Instant::never();
  one.started = os::monotonic_now();
  one.answered = false;
  std::vector<std::string> arguments = arguments_of(child);
  const std::vector<std::string> secrets = move_secrets_to_environment(arguments);
  const Result<os::ProcessId> process = os::spawn({.program = options_.program,
                                                   .arguments = arguments,
                                                   .output = folder_.log_of(child + 1),
                                                   .environment = secrets,
                                                   .dies_with_parent = options_.nodes_die_with_us});
  if (process) {
    one.process = *process;
  } else {
    note(fmt::format("node {}: {}", child + 1, process.error().message));
    one.start_at = os::monotonic_now() + one.policy.after_death({});
  }
  write_record(true);
}

void Supervisor::bury(size_t child, int wait_status) {
  Child& one = children_[child];
  const int64_t pid = one.process.pid;
  one.process = {};
  write_record(true);
  if (stopping_) return;
  const std::string end =
      fmt::format("node {} (pid {}) {}", child + 1, pid, os::describe_end(wait_status));
  one.removed = WIFEXITED(wait_status) && WEXITSTATUS(wait_status) == server::exit_removed;
  if (one.removed) return note(end + ": it was removed from the cluster, and is not started again");
  if (!ready_ && says_why_it_cannot_start(wait_status)) {
    fmt::print(stderr, "coterie up: {}: {}\n", end, last_line(folder_.log_of(child + 1)));
    failure_code_ = WEXITSTATUS(wait_status);
    return;
  }
  if (!options_.restart) return note(end);
  const Instant now = os::monotonic_now();
  const Duration delay = one.policy.after_death(now - one.started);
  one.start_at = now + delay;
  if (one.policy.in_a_loop()) {
    note(fmt::format("{}: it keeps dying; next try in {:.1f} s. Its last words, in {}:\n  {}", end,
                     delay.seconds(), folder_.log_of(child + 1),
                     last_line(folder_.log_of(child + 1))));
  } else {
    note(fmt::format("{}; starting it again in {:.1f} s", end, delay.seconds()));
  }
}

void Supervisor::reap() {
  int wait_status = 0;
  for (pid_t pid = waitpid(-1, &wait_status, WNOHANG); pid > 0;
       pid = waitpid(-1, &wait_status, WNOHANG)) {
    for (size_t i = 0; i < children_.size(); ++i) {
      if (children_[i].process.pid == pid) bury(i, wait_status);
    }
  }
}

void Supervisor::start_what_is_due() {
  const Instant now = os::monotonic_now();
  for (size_t i = 0; i < children_.size(); ++i) {
    if (children_[i].start_at > now) continue;
    ++children_[i].restarts;
    start(i);
    note(fmt::format("node {} was started again (pid {})", i + 1, children_[i].process.pid));
  }
}

void Supervisor::look_for_readiness(const std::function<void()>& on_ready) {
  if (ready_) return;
  std::string missing;
  for (size_t i = 0; i < children_.size(); ++i) {
    Child& one = children_[i];
    if (one.answered || one.removed) continue;
    const Result<void> ready = check_ready(address_of(i, http_port_offset), access_);
    one.answered = ready.has_value();
    if (!ready && missing.empty())
      missing = fmt::format("node {}: {}", i + 1, ready.error().message);
  }
  if (missing.empty() && options_.shards != 0) missing = shards_missing();
  if (missing.empty()) {
    ready_ = true;
    write_record(true);
    note("ready");
    on_ready();
  } else if (os::monotonic_now() >= complain_at_) {
    note(fmt::format("not ready after {:.0f} s: {}", (os::monotonic_now() - begun_).seconds(),
                     missing));
    complain_at_ = os::monotonic_now() + complaint_interval;
  }
}

// Shards the cluster if that is still to be done. Returns what it is waiting for; empty: nothing.
std::string Supervisor::shards_missing() {
  const auto failed = [&](const Error& error) {
    if (error.fault != Fault::invalid && error.fault != Fault::refused) return error.message;
    failure_code_ = complain("coterie up: --shards", error.message, exit_no);
    return error.message;
  };
  if (!shard_link_) {
    const auto client =
        client::Client::create({.urls = urls_of(current_record(true)), .discover = false});
    if (!client) return failed(client.error());
    shard_link_.emplace(*client);
  }
  const Result<ShardList> list = shard_link_->list();
  if (!list) return failed(list.error());
  const std::string count = std::to_string(options_.shards);
  if (!list->sharded) {
    const Result<ShardPlan> plan = shard_link_->change({"add", "total", count});
    if (plan) return "the groups are being founded";
    // Nodes are ready before they have all heard each other, and before their feature level has risen.
    const Instant now = os::monotonic_now();
    if (plan.error().fault == Fault::invalid)
      stop_asking_at_ = std::min(stop_asking_at_, now + sharding_patience);
    const bool may_pass = plan.error().fault == Fault::invalid && now < stop_asking_at_;
    return may_pass ? plan.error().message : failed(plan.error());
  }
  // What an operator has begun since may take hours, and the cluster serves meanwhile.
  if (list->cause == "add total " + count) return list->waits_for();
  for (const ListedGroup& group : list->groups) {
    if (group.leader == 0 && group.slot_count > 0)
      return fmt::format("group {} has no leader", group.id);
  }
  if (options_.checks_shards && list->count(false) != options_.shards) {
    fmt::print(stderr,
               "coterie up: warning: the cluster keeps its {} groups: `coterie shard` adds and "
               "removes them\n",
               list->count(false));
  }
  return {};
}

// The nodes notice the new files by themselves.
void Supervisor::renew_when_due() {
  if (os::monotonic_now() < renew_at_) return;
  renew_at_ = os::monotonic_now() + renewal_interval;
  if (const Result<void> kept = keep_certificates(folder_, children_.size()); !kept)
    note("cannot renew the certificates: " + kept.error().message);
}

bool Supervisor::any_running() const {
  return std::any_of(children_.begin(), children_.end(),
                     [](const Child& child) { return child.process.pid != 0; });
}

int Supervisor::wait_milliseconds() const {
  Instant until = ready_ ? renew_at_ : os::monotonic_now() + readiness_interval;
  for (const Child& child : children_) until = std::min(until, child.start_at);
  if (until == Instant::never()) return -1;
  return static_cast<int>(std::max<int64_t>(0, (until - os::monotonic_now()).ms() + 1));
}

// TERM for all, and KILL for those that are still there after the grace, or after a second signal.
int Supervisor::stop_all(int signal_socket) {
  stopping_ = true;
  if (any_running()) note("stopping the nodes");
  for (const Child& child : children_) {
    if (child.process.pid == 0) continue;
    ::kill(static_cast<pid_t>(child.process.pid), SIGTERM);
    ::kill(static_cast<pid_t>(child.process.pid), SIGCONT);  // until then it gets no other signal
  }
  const Instant deadline = os::monotonic_now() + options_.grace;
  bool killed = false;
  reap();
  while (any_running()) {
    const Duration left = deadline - os::monotonic_now();
    wait_readable(signal_socket,
                  killed ? -1 : static_cast<int>(std::max<int64_t>(0, left.ms() + 1)));
    const bool impatient = take_signals(signal_socket);
    reap();
    if (killed || (!impatient && os::monotonic_now() < deadline)) continue;
    for (size_t i = 0; i < children_.size(); ++i) {
      if (children_[i].process.pid == 0) continue;
      note(fmt::format("node {} has not stopped: killing it", i + 1));
      ::kill(static_cast<pid_t>(children_[i].process.pid), SIGKILL);
    }
    killed = true;
  }
  write_record(false);
  return failure_code_;
}

int Supervisor::run(const std::function<void()>& on_ready) {
  const os::Descriptor signals(open_signals());
  begun_ = os::monotonic_now();
  complain_at_ = begun_ + complaint_interval;
  if (options_.tls) renew_at_ = begun_ + renewal_interval;
  for (size_t i = 0; i < children_.size(); ++i) start(i);
  print_table();
  bool stop = false;
  while (!stop && failure_code_ == 0) {
    look_for_readiness(on_ready);
    wait_readable(signals.fd(), wait_milliseconds());
    stop = take_signals(signals.fd());
    reap();
    if (stop || failure_code_ != 0) break;
    start_what_is_due();
    renew_when_due();
    apply_new_link_rules();
    const bool all_removed = std::ranges::all_of(children_, &Child::removed);
    if ((!options_.restart || all_removed) && !any_running())
      failure_code_ = complain("coterie up", "all nodes have died", exit_no);
  }
  return stop_all(signals.fd());
}

void Supervisor::print_table() const {
  const Style style(is_terminal(stdout));
  std::string table = style.bold(
      fmt::format("{:<6}{:<18}{:<18}{:<9}{}\n", "node", "clients", "http", "pid", "data"));
  for (size_t i = 0; i < children_.size(); ++i) {
    table += fmt::format("{:<6}{:<18}{:<18}{:<9}{}\n", i + 1, address_of(i, 0),
                         address_of(i, http_port_offset), children_[i].process.pid,
                         folder_.data_of(i + 1));
  }
  note(table + fmt::format("The data stay in {}, the logs are in {}/logs.", folder_.root(),
                           folder_.root()));
  if (options_.shards != 0) {
    note(fmt::format("Redis Cluster clients connect to {}. The other nodes have the next ports.",
                     address_of(0, cluster_port_offset)));
  }
  if (relay_)
    note("The nodes talk through a relay: `coterie link` cuts, delays and heals their links.");
  if (access_.tls) note("Connect with: " + redis_cli_command(port_of(0, 0), access_));
  note(fmt::format("The console is at {}://{}/console", access_.tls ? "https" : "http",
                   address_of(0, http_port_offset)));
  if (build_name() == quick_build) note(build_sentence(quick_build));
}

ClusterRecord Supervisor::current_record(bool running) const {
  ClusterRecord record;
  record.detached = !options_.nodes_die_with_us;
  record.access = access_;
  if (relay_) record.link_rules = link_rules_;
  if (running) record.supervisor = os::identify(getpid());
  for (size_t i = 0; i < children_.size(); ++i) {
    record.nodes.push_back({.id = i + 1,
                            .process = children_[i].process,
                            .restarts = children_[i].restarts,
                            .resp = address_of(i, 0),
                            .http = address_of(i, http_port_offset),
                            .peer = address_of(i, peer_port_offset)});
  }
  return record;
}

void Supervisor::write_record(bool running) const {
  if (const Result<void> written = folder_.write(current_record(running)); !written) {
    fmt::print(stderr, "coterie up: {}\n", written.error().message);
  }
}

}  // namespace coterie::cli
