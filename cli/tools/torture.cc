// coterie torture: real processes that are killed, stopped and cut off from each other while
// clients work, or a store that is there already; the checkers decide on what the clients saw.
#include "coterie/tools/torture/torture.h"

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <optional>
#include <sstream>

#include <fmt/format.h>
#include <poll.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "cli/common/complain.h"
#include "cli/common/exit_codes.h"
#include "cli/common/files.h"
#include "cli/common/login_flags.h"
#include "cli/common/terminal.h"
#include "cli/subcommands.h"
#include "coterie/base/text/date_time.h"
#include "coterie/client/redis_link.h"
#include "coterie/os/own_files.h"
#include "coterie/os/process.h"
#include "coterie/server/tls/certificate.h"
#include "coterie/tools/checker/check_history.h"
#include "coterie/tools/checker/json_lines.h"
#include "coterie/tools/checker/list_append/list_append.h"
#include "coterie/tools/checker/timeline.h"
#include "coterie/tools/picture/space_time_html.h"
#include "coterie/tools/torture/run_diagram.h"
#include "coterie/tools/torture/run_folder.h"

namespace coterie::cli {

namespace {

constexpr const char* who = "coterie torture";

namespace fs = std::filesystem;

constexpr uint64_t nodes_max = 9, clients_max = 100, seconds_max = 86'400, shards_max = 16,
                   rate_max = 1'000'000;
constexpr const char* shim_name = "coterie-disk-shim.so";

struct TortureFlags {
  uint64_t nodes = 5, clients = 12, seconds = 60, seed = 0, shards = 0, rate = 0;
  std::string workload = "mixed", faults = "all", target, history, html, keep, disk_shim;
  std::string network = "proxy";
  bool flush = false, quiet = false;

  torture::NetworkKind network_kind() const {
    return network == "proxy" ? torture::NetworkKind::proxy : torture::NetworkKind::namespaces;
  }
};

int refuse(std::string_view why, int code) { return complain(who, why, code); }

// INT, TERM and HUP are not delivered but read from here, so that a run can be ended in order. The
// threads that are started meanwhile block them too.
class Interruptions {
 public:
  Interruptions() {
    sigemptyset(&signals_);
    for (const int signal : {SIGINT, SIGTERM, SIGHUP}) sigaddset(&signals_, signal);
    sigprocmask(SIG_BLOCK, &signals_, nullptr);
    socket_ = signalfd(-1, &signals_, SFD_CLOEXEC | SFD_NONBLOCK);
  }
  ~Interruptions() {
    take();  // or they would end the program now
    ::close(socket_);
    sigprocmask(SIG_UNBLOCK, &signals_, nullptr);
  }
  Interruptions(const Interruptions&) = delete;
  Interruptions& operator=(const Interruptions&) = delete;

  // Waits until then; true when one has come, now or earlier.
  bool before(Instant until) {
    while (!come_) {
      const Duration left = std::max(Duration{}, until - os::monotonic_now());
      pollfd one{.fd = socket_, .events = POLLIN, .revents = 0};
      poll(&one, 1, static_cast<int>((left.ns + 999'999) / 1'000'000));
      take();
      if (left <= Duration{}) break;
    }
    return come_;
  }

 private:
  void take() {
    signalfd_siginfo info{};
    while (::read(socket_, &info, sizeof info) == sizeof info) come_ = true;
  }

  sigset_t signals_{};
  int socket_ = -1;
  bool come_ = false;
};

// What the run says: a line for each event, and on a terminal one that changes.
class Narration {
 public:
  Narration(bool quiet, Duration duration)
      : quiet_(quiet), changing_(is_terminal(stderr)), duration_(duration) {}
  ~Narration() { wipe(); }

  void note(const std::string& line) {
    lines_ += utc_text(tls::wall_clock()) + " " + line + "\n";
    if (quiet_) return;
    wipe();
    fmt::print("{}\n", line);
    std::fflush(stdout);
  }

  void progress(const torture::Progress& progress) {
    if (!changing_) return;
    wipe();
    const std::string line =
        fmt::format("{:.0f} of {:.0f} s, {} operations acknowledged, {} unknown; {}",
                    progress.elapsed.seconds(), duration_.seconds(),
                    progress.operations.acknowledged, progress.operations.unknown, progress.doing);
    fmt::print(stderr, "{}", line);
    std::fflush(stderr);
    shown_ = line.size();
  }

  void wipe() {
    if (shown_ > 0) fmt::print(stderr, "\r{:{}}\r", "", std::exchange(shown_, 0));
  }

  // With the time of each.
  const std::string& lines() const { return lines_; }

 private:
  bool quiet_, changing_;
  Duration duration_;
  size_t shown_ = 0;
  std::string lines_;
};

torture::Run run_narrated(Narration& narration,
                          const std::function<torture::Run(const torture::Surroundings&)>& work) {
  Interruptions interruptions;
  torture::Run run =
      work({.interrupted_before = [&](Instant until) { return interruptions.before(until); },
            .note = [&](const std::string& line) { narration.note(line); },
            .progress = [&](const torture::Progress& now) { narration.progress(now); }});
  narration.wipe();
  return run;
}

bool write_history(const std::string& path, const torture::Run& run) {
  if (!run.lists) {
    std::ostringstream text;
    checker::write_history(run.history, text);
    return write_file(who, path, text.str());
  }
  // Written out, the lists may not fit into memory.
  std::ofstream out(path, std::ios::binary);
  for (size_t i = 0; out && i < run.lists->size(); ++i)
    out << checker::line_of(run.lists->operation(i)) << '\n';
  if (out.flush()) return true;
  refuse(fmt::format("{} cannot be written", path), exit_cannot_create);
  return false;
}

// The flags that a run repeats only if they were changed.
std::string load_flags(const TortureFlags& flags) {
  return (flags.workload == "mixed" ? "" : " --workload " + flags.workload) +
         (flags.network == "proxy" ? "" : " --network " + flags.network) +
         (flags.shards == 0 ? "" : fmt::format(" --shards {}", flags.shards)) +
         (flags.rate == 0 ? "" : fmt::format(" --rate {}", flags.rate));
}

// "faults: 5 kill (3 at the leader), 2 cut"
void print_faults(const std::vector<torture::Struck>& struck) {
  struct Counts {
    uint64_t all = 0, at_the_leader = 0;
  };
  std::map<torture::FaultKind, Counts> counts;
  for (const torture::Struck& one : struck) {
    ++counts[one.fault.kind].all;
    if (one.fault.leader != 0) ++counts[one.fault.kind].at_the_leader;
  }
  std::string faults;
  for (const auto& [kind, count] : counts) {
    faults += fmt::format("{}{} {}", faults.empty() ? "" : ", ", count.all,
                          torture::fault_kind_name(kind));
    if (count.at_the_leader > 0) faults += fmt::format(" ({} at the leader)", count.at_the_leader);
  }
  if (!faults.empty()) fmt::print("faults: {}\n", faults);
}

void print_run(const torture::Run& run) {
  print_faults(run.events.faults);
  if (run.events.dropped_packets) fmt::print("{} packets dropped\n", *run.events.dropped_packets);
  fmt::print("{} operations acknowledged, {} unknown, {} not executed\n",
             run.operations.acknowledged, run.operations.unknown, run.operations.failed);
  if (run.lists) fmt::print("{} transactions with appends committed\n", run.appending);
  if (run.moves) {
    fmt::print("moves: {} commands of the operator finished; {} slots and {} replicas moved\n",
               run.moves->changes, run.moves->slots, run.moves->replicas);
  }
}

// Errors that a store answered with may hold any bytes.
std::string printable_lines(std::string_view text) {
  std::string lines;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    lines += checker::printable(line) + (text.empty() ? "" : "\n");
  }
  return lines;
}

struct Judgement {
  checker::CheckResult checked;  // on Run::history
  std::string why;               // of a violation, for the terminal
};

// Of a list-append run, leaves the part that is worth drawing in Run::history.
Judgement judge(torture::Run& run) {
  if (!run.lists) {
    const checker::CheckResult checked =
        checker::check_history(run.history, checker::Model::automatic, run.bounds);
    return {checked, checker::printable(checked.why) + "\n"};
  }
  const std::vector<checker::Anomaly> anomalies = checker::find_anomalies(*run.lists);
  checker::Excerpt excerpt = checker::excerpt_of(*run.lists, anomalies);
  run.history = std::move(excerpt.history);
  return {excerpt.checked, checker::explain(*run.lists, anomalies)};
}

// Of a vacuous run.
const char* what_is_lacking(const torture::Run& run) {
  if (run.moves && run.moves->slots == 0) return "slots have moved";
  return run.events.dropped_packets == 0u ? "packets were dropped" : "operations were acknowledged";
}

// The verdict, printed, as an exit code.
int rule(const torture::Run& run, const Judgement& judgement) {
  const checker::CheckResult& checked = judgement.checked;
  print_run(run);
  if (checked.verdict == checker::Verdict::violated)
    fmt::print("VIOLATED: {}\n{}\n", judgement.why,
               checker::timeline(run.history, checked.operations));
  if (run.end == torture::RunEnd::stalled) fmt::print("STALLED: {}\n", printable_lines(run.why));
  if (checked.verdict == checker::Verdict::violated || run.end == torture::RunEnd::stalled)
    return exit_no;
  if (checked.verdict == checker::Verdict::bound_met) {
    fmt::print("no verdict: {}\n", checker::printable(checked.why));
    return exit_bound;
  }
  if (run.vacuous) {
    fmt::print("VACUOUS: too few {} to say that anything holds\n", what_is_lacking(run));
    return exit_no;
  }
  fmt::print("holds\n");
  return exit_done;
}

// Without a result nothing is checked.
bool draw(const torture::Run& run, const checker::CheckResult* checked, const TortureFlags& flags,
          const std::string& again) {
  torture::Drawing drawing = torture::draw(run, checked);
  drawing.run.title =
      fmt::format("{}, {} s, seed {}",
                  flags.target.empty() ? fmt::format("torture of {} nodes", flags.nodes)
                                       : client::without_password(flags.target),
                  flags.seconds, flags.seed);
  drawing.run.command = again;
  if (!write_file(who, flags.html, picture::space_time_html(drawing.run))) return false;
  fmt::print("drawn in {}: {}\n", flags.html, drawing.drawn);
  return true;
}

// What is to be seen afterwards, and how the program ends.
int conclude(torture::Run& run, const TortureFlags& flags, const std::string& again) {
  using torture::RunEnd;
  if (!flags.history.empty() && !write_history(flags.history, run)) return exit_cannot_create;
  if (run.end == RunEnd::unable) return refuse(run.why, exit_unavailable);
  std::optional<checker::CheckResult> checked;
  int code = exit_bound;
  if (run.end == RunEnd::interrupted) {
    fmt::print("interrupted: nothing was judged\n");
    if (run.lists) run.history = checker::excerpt_of(*run.lists, {}).history;
  } else {
    const Judgement judgement = judge(run);
    checked = judgement.checked;
    code = rule(run, judgement);
    if (code != exit_done) fmt::print("the same again: {}\n", again);
  }
  if (!flags.html.empty() && !draw(run, checked ? &*checked : nullptr, flags, again))
    return exit_cannot_create;
  return code;
}

int torture_our_own(const TortureFlags& flags, const torture::LoadOptions& load,
                    const std::set<torture::FaultKind>& kinds) {
  const std::string program = os::find_own_file("coterie");
  if (program.empty())
    return refuse("the program coterie, which runs the nodes, is not beside this one",
                  exit_unavailable);
  torture::remove_dead_run_folders();
  torture::RunFolder folder(flags.keep);
  if (const Result<void> made = folder.make(); !made)
    return refuse(made.error().message, exit_cannot_create);
  torture::ClusterTortureOptions options;
  options.load = load;
  options.nodes = flags.nodes;
  options.shards = flags.shards;
  options.kinds = kinds;
  options.network = flags.network_kind();
  options.folder = folder.path();
  options.program = program;
  options.disk_shim = flags.disk_shim.empty() ? os::find_own_file(shim_name) : flags.disk_shim;
  Narration narration(flags.quiet, load.duration);
  torture::Run run = run_narrated(narration, [&](const torture::Surroundings& around) {
    return torture::torture_cluster(options, around);
  });
  const std::string again = fmt::format(
      "coterie torture --nodes {} --seconds {} --clients {} --faults {} --seed {}{}", flags.nodes,
      flags.seconds, flags.clients, flags.faults, load.seed, load_flags(flags));
  const int code = conclude(run, flags, again);
  if (code == exit_no) folder.keep();
  if (folder.stays()) {
    write_file(who, folder.path() + "/run.log", narration.lines());
    write_history(folder.path() + "/history.jsonl", run);
    fmt::print("what the nodes have logged, and the history, is in {}\n", folder.path());
  }
  return code;
}

int torture_another(const TortureFlags& flags, const LoginFlags& login,
                    const torture::LoadOptions& load) {
  Result<torture::Target> target = torture::parse_target(flags.target);
  if (!target) return refuse("--target: " + target.error().message, exit_usage);
  if (target->protocol == torture::Target::Protocol::etcd && login.any_given())
    return refuse("etcd:// takes neither a login nor TLS", exit_usage);
  if (target->protocol == torture::Target::Protocol::etcd &&
      load.workload != torture::Workload::mixed)
    return refuse("etcd has no lists: leave --workload out", exit_usage);
  drop_client_options(target->nodes);
  const auto nodes = login.apply(target->nodes);
  if (!nodes) return refuse(nodes.error().message, exit_code_for_login(nodes.error()));
  target->nodes = *nodes;
  for (client::RedisUrl& url : target->nodes) {
    if (target->protocol == torture::Target::Protocol::etcd) break;
    if (auto link = client::RedisLink::connect(url)) url = client::at_ordinary_port(url, *link);
  }
  if (const Result<void> prepared = torture::prepare_target(*target, flags.flush); !prepared)
    return refuse(prepared.error().message + login_advice(prepared.error()), exit_unavailable);
  Narration narration(flags.quiet, load.duration);
  narration.note(fmt::format("seed {}", load.seed));
  torture::Run run = run_narrated(narration, [&](const torture::Surroundings& around) {
    return torture::torture_target(*target, load, around);
  });
  return conclude(run, flags,
                  fmt::format("coterie torture --target {}{} --seconds {} --clients {} --seed {}{}",
                              client::without_password(flags.target), login.as_typed(),
                              flags.seconds, flags.clients, load.seed, load_flags(flags)));
}

std::string fault_help() {
  std::string text = "Faults:\n";
  for (size_t i = 0; i < torture::fault_kinds; ++i) {
    const auto kind = static_cast<torture::FaultKind>(i);
    text +=
        fmt::format("  {:<10}{}\n", torture::fault_kind_name(kind), torture::fault_kind_help(kind));
  }
  return text +
         "\nExit codes: 0 the history is consistent; 1 it is violated, or nodes or clients did not "
         "recover, or too little happened; 3 a limit was reached before the check was complete.";
}

void add_run_flags(Flags& flags, TortureFlags& given) {
  flags.number("--nodes", "N", given.nodes, "nodes of the cluster, 1 to 9");
  flags.number(
      "--shards", "N", given.shards,
      "shard the cluster into this many groups, and keep slots and replicas moving; 0: one group");
  flags.number("--seconds", "N", given.seconds, "how long clients work and faults strike");
  flags.number("--clients", "N", given.clients, "clients, 1 to 100");
  flags.choice("--workload", {"mixed", std::string(checker::list_append_name)}, given.workload,
               "what the clients do: commands of many kinds, or transactions on lists");
  flags.number("--rate", "N", given.rate,
               "the most commands or transactions that all clients together begin in a second; 0: "
               "50 per client");
  flags.number("--seed", "N", given.seed,
               "the seed for the faults and the clients' operations; 0: a random seed");
  flags.text("--faults", "LIST", given.faults, "all, none, kill,cut,... or all-but-kill,cut,...");
  flags.choice("--network", {"proxy", "namespaces"}, given.network,
               "what connects the nodes: a proxy on loopback, or network namespaces in which "
               "nftables drops packets (needs root)");
}

}  // namespace

int torture_processes(Arguments arguments) {
  TortureFlags given;
  Flags flags("coterie torture",
              "Starts a cluster of real processes, and kills, pauses and disconnects them while "
              "clients work. Then checks what the clients saw. With --target, checks a running "
              "server without injecting faults.");
  add_run_flags(flags, given);
  flags.text("--target", "URL", given.target,
             "test a running server, without faults: redis://HOST:PORT[,HOST:PORT...], the same "
             "with rediss://, or "
             "etcd://HOST:PORT, on this machine");
  LoginFlags login(flags);
  flags.on("--flush", given.flush, "empty the target first");
  flags.text("--history", "FILE", given.history, "write what the clients saw, for coterie check");
  flags.text(
      "--html", "FILE", given.html,
      "draw the run: all of it if it is short, otherwise the part around a violation or its end");
  flags.text("--keep", "FOLDER", given.keep,
             "the folder in which to keep the nodes' data and logs");
  flags.text("--disk-shim", "FILE", given.disk_shim,
             "the library that makes syncs fail, if it is not beside the program");
  flags.on("--quiet", given.quiet, "print only the verdict");
  flags.epilogue(fault_help());
  if (const auto code = flags.parse(arguments)) return *code;
  if (given.nodes < 1 || given.nodes > nodes_max) return refuse("--nodes takes 1 to 9", exit_usage);
  if (given.clients < 1 || given.clients > clients_max)
    return refuse("--clients takes 1 to 100", exit_usage);
  if (given.seconds < 1 || given.seconds > seconds_max)
    return refuse("--seconds takes 1 to 86400", exit_usage);
  if (given.shards > shards_max) return refuse("--shards takes 0 to 16", exit_usage);
  if (given.rate != 0 && (given.rate < given.clients || given.rate > rate_max))
    return refuse("--rate takes 0, or from the number of clients to 1000000", exit_usage);
  const Result<std::set<torture::FaultKind>> kinds =
      torture::parse_fault_kinds(given.faults, given.network_kind());
  if (!kinds) return refuse("--faults: " + kinds.error().message, exit_usage);
  if (!given.disk_shim.empty() && !fs::exists(given.disk_shim))
    return refuse(fmt::format("--disk-shim: there is no {}", given.disk_shim), exit_no_input);
  if (given.seed == 0)
    given.seed = static_cast<uint64_t>(os::monotonic_now().ns / 1'000) % 1'000'000'000 + 1;
  const torture::LoadOptions load{.seed = given.seed,
                                  .clients = static_cast<uint32_t>(given.clients),
                                  .duration = seconds(static_cast<int64_t>(given.seconds)),
                                  .workload = given.workload == "mixed"
                                                  ? torture::Workload::mixed
                                                  : torture::Workload::list_append,
                                  .rate = given.rate};
  if (!given.target.empty()) {
    for (const char* other :
         {"--nodes", "--faults", "--keep", "--disk-shim", "--shards", "--network"}) {
      if (flags.given(other))
        return refuse(fmt::format("--target and {} exclude each other", other), exit_usage);
    }
    return torture_another(given, login, load);
  }
  if (given.flush) return refuse("--flush is for a --target", exit_usage);
  if (login.any_given()) return refuse("a login and TLS are for a --target", exit_usage);
  return torture_our_own(given, load, *kinds);
}

}  // namespace coterie::cli
