// See supervisor.h.
#include "coterie/course/algorithm_runner/supervisor.h"

#include <cerrno>
#include <cstring>
#include <optional>

#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/base/text/written_number.h"
#include "coterie/course/algorithm_runner/lines.h"
#include "coterie/os/process.h"
#include "coterie/server/net/loop/signal_events.h"
#include "coterie/server/net/sockets/address.h"
#include "coterie/server/net/sockets/descriptors.h"
#include "coterie/tools/relay/relay.h"

namespace coterie::algorithm_runner {

namespace {

// The peer links write log lines, which begin with a time and a node of their own.
std::string_view without_log_prefix(std::string_view line) {
  const auto [time, rest] = split_first_word(line);
  if (!time.ends_with('Z') || !rest.starts_with("node ")) return line;
  return split_first_word(split_first_word(rest).second).second;
}

Result<relay::Relay> start_relay(const Plan& plan) {
  std::vector<uint16_t> ports;
  for (const std::string& text : plan.addresses) {
    COTERIE_TRY(address, world::parse_host_port(text));
    if (address.host != "127.0.0.1")
      return fail(Fault::invalid, "all --peers must be on 127.0.0.1");
    ports.push_back(address.port);
  }
  // A link has a port and the two sockets of its connection, and more while it is cut.
  if (world::raise_descriptor_limit() < 4 * ports.size() * ports.size() + 32)
    return fail(Fault::io, "this process may open too few files (ulimit -n)");
  return relay::Relay::start(ports);
}

class Supervisor {
 public:
  Supervisor(const Plan& plan, const std::string& dir, const std::vector<std::string>& arguments)
      : plan_(plan), dir_(dir), node_arguments_(arguments), children_(plan.addresses.size()) {
    for (size_t i = 0; i < children_.size(); ++i) children_[i].node = NodeId(i + 1);
  }
  ~Supervisor() {
    for (Child& child : children_)
      if (child.running) kill_and_reap(child);
  }

  Result<void> run() {
    signals_.listen([this](int) { outcome_.emplace(); }, {SIGINT, SIGTERM, SIGHUP, SIGPIPE});
    print_line(fmt::format("{}: {} nodes in {}", plan_.algorithm->name, children_.size(), dir_));
    print_help();
    for (Child& child : children_) {
      COTERIE_CHECK(start(child));
    }
    LineReader typed(poller_, STDIN_FILENO, [this](std::string_view line) { obey(line); });
    while (!outcome_) {
      poller_.wait(seconds(3600));
      while (!outcome_ && poller_.dispatch_one()) {
      }
    }
    return *outcome_;
  }

 private:
  struct Child {
    NodeId node;
    os::ProcessId process;
    bool running = false;
    size_t starts = 0;
    world::Descriptor channel;  // its standard streams
    std::unique_ptr<LineReader> events;
  };

  void print_help() const {
    print_line("Type kill N, start N, pause N, resume N, help or quit.");
    print_line("For the links, type cut N, delay 80ms, narrow 10mbit or heal.");
    if (plan_.algorithm->commands.empty()) return;
    print_line(fmt::format("Type N COMMAND for node N, or COMMAND for all nodes: {}",
                           plan_.algorithm->commands));
  }

  void show(const Child& child, std::string_view event) const {
    const Duration elapsed = os::monotonic_now() - began_;
    print_line(fmt::format("{:7.3f}  node {}  {}", elapsed.seconds(), child.node, event));
  }

  Result<void> start(Child& child) {
    if (child.running) return fail(Fault::refused, "is running already");
    int ends[2];
    if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
      return fail(Fault::io, fmt::format("cannot start a node: {}", std::strerror(errno)));
    child.channel = world::Descriptor(ends[0]);
    const world::Descriptor far_end(ends[1]);
    os::SpawnOptions options{.arguments = node_arguments_, .streams = far_end.fd()};
    options.arguments.insert(options.arguments.begin(), options.program);
    if (relay_) options.arguments.push_back("--peer-routes=" + relay_->routes_of(child.node.value));
    options.arguments.push_back(folder_of(dir_, child.node));
    COTERIE_TRY(spawned, os::spawn(options));
    child.process = spawned;
    child.running = true;
    child.starts += 1;
    child.events = std::make_unique<LineReader>(
        poller_, child.channel.fd(),
        [this, &child](std::string_view line) { show(child, without_log_prefix(line)); },
        [this, &child] { on_end(child); });
    return {};
  }

  // Returns the status of waitpid.
  static int reap(Child& child) {
    int status = W_EXITCODE(1, 0);
    const auto pid = static_cast<pid_t>(child.process.pid);
    if (pid > 0) system_call([&] { return ::waitpid(pid, &status, 0); });
    child.running = false;
    return status;
  }

  static int kill_and_reap(Child& child) {
    os::send_signal(child.process, SIGKILL);
    return reap(child);
  }

  void on_end(Child& child) {
    if (!child.running) return;
    const int status = reap(child);
    show(child, os::describe_end(status));
    if (child.starts == 1 && WIFEXITED(status) && WEXITSTATUS(status) != 0)
      outcome_ = fail(Fault::refused, fmt::format("node {} failed; see above", child.node));
  }

  void obey(std::string_view line) {
    const auto [first, rest] = split_first_word(line);
    if (first == "quit") {
      outcome_.emplace();
    } else if (first == "help") {
      print_help();
      print_line(fmt::format("\n{}", relay::link_rules_help));
    } else if (relay::is_link_verb(first)) {
      change_links(line);
    } else if (first == "kill" || first == "start" || first == "pause" || first == "resume") {
      if (Child* child = find(rest)) control(*child, first);
    } else if (read_whole_number(first)) {
      if (const Child* child = find(first)) pass_on(*child, rest);
    } else {
      for (const Child& child : children_)
        if (child.running) pass_on(child, line);
    }
  }

  void change_links(std::string_view line) {
    if (!relay_) return print_line("these links cannot be changed: " + relay_.error().message);
    const Result<relay::LinkRule> rule = relay::parse_link_rule(line, children_.size());
    if (!rule) return print_line(rule.error().message);
    relay::LinkTable table = relay_->table();
    table.apply(*rule);
    relay_->set(std::move(table));
    for (const std::string& link : relay_->table().describe()) print_line(link);
  }

  Child* find(std::string_view number) {
    const uint64_t node = read_whole_number(number).value_or(0);
    if (node >= 1 && node <= children_.size()) return &children_[node - 1];
    print_line(fmt::format("name a node from 1 to {}", children_.size()));
    return nullptr;
  }

  void control(Child& child, std::string_view verb) {
    if (verb == "start") {
      if (const auto started = start(child); !started) show(child, started.error().message);
    } else if (!child.running) {
      show(child, "is not running");
    } else if (verb == "kill") {
      show(child, os::describe_end(kill_and_reap(child)));
    } else {
      os::send_signal(child.process, verb == "pause" ? SIGSTOP : SIGCONT);
      show(child, verb == "pause" ? "paused" : "resumed");
    }
  }

  // Never waits, because the node may be paused.
  void pass_on(const Child& child, std::string_view command) const {
    if (!child.running) return show(child, "is not running");
    const std::string line = fmt::format("{}\n", command);
    if (::send(child.channel.fd(), line.data(), line.size(), MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
      show(child, "is not reading its commands, so this one was dropped");
  }

  const Plan& plan_;
  const std::string& dir_;
  const std::vector<std::string>& node_arguments_;
  const Instant began_ = os::monotonic_now();
  world::Poller poller_;
  world::SignalEvents signals_{poller_};
  Result<relay::Relay> relay_ = start_relay(plan_);
  std::vector<Child> children_;
  std::optional<Result<void>> outcome_;  // none while it runs
};

}  // namespace

Result<void> supervise(const Plan& plan, const std::string& dir,
                       const std::vector<std::string>& node_arguments) {
  return Supervisor(plan, dir, node_arguments).run();
}

}  // namespace coterie::algorithm_runner
