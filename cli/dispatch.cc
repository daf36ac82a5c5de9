// The table of subcommands. See subcommands.h.
#include <algorithm>
#include <cstdio>
#include <span>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/subcommands.h"
#include "cli/version.h"
#include "coterie/base/text/closest_name.h"
#include "coterie/base/text/written_text.h"

namespace coterie::cli {

namespace {

struct Subcommand {
  std::string_view name;
  int (*run)(Arguments);  // null: in coterie-tools
  std::string_view summary;
  bool in_transfer = false;  // with a null `run`: in coterie-transfer instead
};

constexpr Subcommand for_starting[] = {
    {"up", up, "start a cluster of real processes on this machine; Ctrl-C stops it"},
    {"serve", serve, "run one node: alone, or as a member of a cluster"},
    {"stand-in", stand_in, "run one node from the flags and files of redis-server"},
    {"down", down, "stop the cluster that `up --detach` has started"},
};

constexpr Subcommand for_trying[] = {
    {"demo", demo, "show replication, failover and recovery on a real cluster, each step checked"},
    {"kill", kill_node, "send a signal to a node started by `up`, to see how the cluster reacts"},
    {"link", change_links,
     "cut, delay, narrow or heal the links between the nodes of `up --relay`"},
    {"logs", logs, "print the logs of the nodes started by `up`"},
};

constexpr Subcommand for_operating[] = {
    {"status", status, "ask every node for its own view of the cluster"},
    {"doctor", doctor, "check this machine or a cluster for problems, and say what to do"},
    {"member", manage_members, "list, add, remove or replace the nodes of a running cluster"},
    {"shard", manage_shards, "spread the keys over several groups of nodes; list or change those"},
    {"drain", drain, "move leadership and clients away from a node or a zone, for maintenance"},
    {"recover", recover,
     "after losing a majority of the disks: inspect a surviving one, and continue from it"},
    {"certs", manage_certificates, "create and renew the authorities and certificates for TLS"},
    {"audit", verify_audit_log, "check that a node's audit log has not been changed"},
};

constexpr Subcommand for_moving[] = {
    {"backup", nullptr, "back up a running cluster, once or continuously; verify a backup", true},
    {"restore", nullptr, "build a new cluster from a backup, or bring keys back into a running one",
     true},
    {"standby", nullptr, "keep a second cluster up to date, and switch to it", true},
    {"import", nullptr, "copy the data of Redis or Valkey, from a server or an RDB file", true},
    {"export", nullptr, "write an RDB file for a given version of Redis or Valkey", true},
    {"pipe", nullptr, "copy keys, streams or files into PostgreSQL, files or Coterie, and follow",
     true},
    {"mapreduce", nullptr, "run any programs as mappers and reducers: here, or on a cluster", true},
};

constexpr Subcommand for_coordinating[] = {
    {"lock", hold_lock, "run a command while holding a lock, a read lock or a semaphore's permit"},
    {"elect", elect_leader, "run a command while being the elected leader, or observe who leads"},
    {"barrier", meet_at_barrier, "wait until all members have arrived"},
    {"queue", manage_queue, "add jobs to a work queue, run a command for each, or inspect them"},
    {"cron", manage_schedules, "put jobs into a queue at the times of a cron expression"},
    {"quote", quote_command, "print a command with any values as one line, for a job's writes"},
    {"service", manage_service, "register a server, find its instances, or keep a proxy current"},
    {"limit", limit_rate, "wait for a turn at a shared rate limiter"},
    {"breaker", guard_with_breaker, "run a command through a shared circuit breaker"},
    {"cache", cache_output, "cache a command's output, and let only one caller at a time run it"},
    {"recipes", manage_recipes,
     "load, list or print the functions behind locks, queues and the like"},
};

constexpr Subcommand for_testing[] = {
    {"bench", bench, "measure throughput and latency of Coterie, Redis or etcd"},
    {"sim", nullptr, "run simulated clusters with faults, or replay one seed"},
    {"torture", nullptr,
     "kill, stop and disconnect real processes while clients work, and check what the clients saw"},
    {"check", nullptr, "check whether a recorded history is consistent, and explain any violation"},
};

constexpr Subcommand for_learning[] = {
    {"lab", nullptr, "experiments on distributed systems, compared with theory"},
    {"exercise", nullptr, "run your own node, in any language, in the simulator; mark a class"},
    {"algorithm", nullptr, "run Paxos, PBFT or another of the course's algorithms as processes"},
};

struct HelpSection {
  std::string_view heading;
  std::span<const Subcommand> subcommands;
};

constexpr HelpSection help_sections[] = {
    {"Start and stop", for_starting},
    {"Try a cluster on this machine", for_trying},
    {"Operate a cluster", for_operating},
    {"Back up, move and process data", for_moving},
    {"Coordinate programs", for_coordinating},
    {"Measure and test", for_testing},
    {"Learn", for_learning},
};

const Subcommand* find_subcommand(std::string_view name) {
  for (const HelpSection& section : help_sections) {
    for (const Subcommand& one : section.subcommands) {
      if (one.name == name) return &one;
    }
  }
  return nullptr;
}

// What follows "there is no subcommand". It may be empty.
std::string subcommand_hint(const std::string& given) {
  const std::string word = in_lower_case(given);
  const auto is = [&](std::initializer_list<std::string_view> guesses) {
    return std::ranges::contains(guesses, word);
  };
  if (is({"version", "-v", "-version"})) return "; use coterie --version";
  if (is({"start", "run", "init"}))
    return "; `coterie up` starts a cluster on this machine, and `coterie serve` one node";
  if (is({"stop", "shutdown"})) return "; use coterie down";
  if (is({"info", "health", "ps", "nodes"})) return "; use coterie status";
  if (is({"benchmark"})) return "; use coterie bench";
  if (is({"cli", "shell", "get", "set", "del", "keys", "ping"}))
    return "; send commands with any Redis client, such as redis-cli -p 7379";
  if (is({"console", "ui", "dashboard"}))
    return "; each node serves the console at its HTTP address, such as http://127.0.0.1:7479";
  if (is({"redis-server", "valkey-server"})) return "; use coterie stand-in";
  if (word.ends_with(".conf"))
    return "; use coterie stand-in FILE for a redis.conf, or coterie serve --config FILE, with a "
           "file in TOML";
  if (word.ends_with(".toml")) return "; use coterie serve --config FILE, with a file in TOML";
  if (word.starts_with('-')) return "; flags follow the subcommand, as in coterie up --port 7379";
  std::vector<std::string> names;
  for (const HelpSection& section : help_sections) {
    for (const Subcommand& one : section.subcommands) names.emplace_back(one.name);
  }
  return did_you_mean(given, names);
}

std::string help() {
  std::string text =
      "Coterie: a Redis-compatible server that keeps what it has acknowledged.\n\n"
      "Usage: coterie SUBCOMMAND [FLAGS]\n";
  for (const HelpSection& section : help_sections) {
    text += fmt::format("\n{}:\n", section.heading);
    for (const Subcommand& one : section.subcommands)
      text += fmt::format("  {:<9}  {}\n", one.name, one.summary);
  }
  return text +
         "\ncoterie SUBCOMMAND --help gives details; coterie --version prints the versions of the "
         "program and its formats.\n";
}

}  // namespace

int dispatch(Arguments arguments, int (*tools)(Arguments)) {
  const std::string first = arguments.empty() ? "" : arguments[0];
  if (first == "--help" || first == "-h" || first == "help") {
    if (arguments.size() > 1 && find_subcommand(arguments[1]) != nullptr)
      return dispatch(std::vector<std::string>{arguments[1], "--help"}, tools);
    std::fputs(help().c_str(), stdout);
    return exit_done;
  }
  if (first == "--version") {
    std::fputs(version_text().c_str(), stdout);
    return exit_done;
  }
  if (const Subcommand* one = find_subcommand(first)) {
    if (one->in_transfer) return start_transfer(arguments);
    return one->run == nullptr ? tools(arguments) : one->run(arguments.subspan(1));
  }
  if (first.empty()) {
    std::fputs(help().c_str(), stderr);
  } else {
    fmt::print(stderr, "coterie: there is no subcommand '{}'{} (see coterie --help)\n", first,
               subcommand_hint(first));
  }
  return exit_usage;
}

}  // namespace coterie::cli
