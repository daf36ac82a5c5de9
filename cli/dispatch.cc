// The table of subcommands. See subcommands.h.
#include <cstdio>
#include <iterator>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/subcommands.h"
#include "cli/version.h"
#include "coterie/base/closest_name.h"

namespace coterie::cli {

namespace {

struct Subcommand {
  std::string_view name;
  int (*run)(Arguments);  // null: in coterie-tools
  std::string_view summary;
  bool in_transfer = false;  // with a null `run`: in coterie-transfer instead
};

constexpr Subcommand subcommands[] = {
    {"up", up, "start a cluster of real processes on this machine; Ctrl-C stops it"},
    {"down", down, "stop the cluster that `up --detach` has started"},
    {"status", status, "ask every node for its own view of the cluster"},
    {"drain", drain, "move leadership and clients away from a node or a zone, for maintenance"},
    {"doctor", doctor, "check this machine or a cluster for problems, and say what to do"},
    {"logs", logs, "print the logs of the nodes started by `up`"},
    {"kill", kill_node, "send a signal to a node started by `up`, to see how the cluster reacts"},
    {"demo", demo, "show replication, failover and recovery on a real cluster, each step checked"},
    {"lock", hold_lock, "run a command while holding a lock, a read lock or a semaphore's permit"},
    {"elect", elect_leader, "run a command while being the elected leader, or observe who leads"},
    {"barrier", meet_at_barrier, "wait until all members have arrived"},
    {"recipes", manage_recipes,
     "load, list or print the functions behind locks, queues and the like"},
    {"service", manage_service, "register a server, find its instances, or keep a proxy current"},
    {"bench", bench, "measure throughput and latency of Coterie, Redis or etcd"},
    {"queue", manage_queue, "add jobs to a work queue, run a command for each, or inspect them"},
    {"quote", quote_command, "print a command with any values as one line, for a job's writes"},
    {"cron", manage_schedules, "put jobs into a queue at the times of a cron expression"},
    {"limit", limit_rate, "wait for a turn at a shared rate limiter"},
    {"cache", cache_output, "cache a command's output, and let only one caller at a time run it"},
    {"sim", nullptr, "run simulated clusters with faults, or replay one seed"},
    {"torture", nullptr,
     "kill, stop and disconnect real processes while clients work, and check what the clients saw"},
    {"check", nullptr, "check whether a recorded history is consistent, and explain any violation"},
    {"lab", nullptr, "experiments on distributed systems, compared with theory"},
    {"exercise", nullptr, "run your own node, in any language, in the simulator; mark a class"},
    {"algorithm", nullptr, "run Paxos, PBFT or another of the course's algorithms as processes"},
    {"member", manage_members, "list, add, remove or replace the nodes of a running cluster"},
    {"shard", manage_shards, "spread the keys over several groups of nodes; list or change those"},
    {"backup", nullptr, "back up a running cluster, once or continuously; verify a backup", true},
    {"restore", nullptr, "build a new cluster from a backup, at any point in time", true},
    {"import", nullptr, "copy the data of Redis or Valkey, from a server or an RDB file", true},
    {"pipe", nullptr, "copy keys, streams or files into PostgreSQL, files or Coterie, and follow",
     true},
    {"mapreduce", nullptr, "run any programs as mappers and reducers: here, or on a cluster", true},
    {"certs", manage_certificates, "create and renew the authorities and certificates for TLS"},
    {"recover", recover,
     "after losing a majority of the disks: inspect a surviving one, and continue from it"},
    {"audit", verify_audit_log, "check that a node's audit log has not been changed"},
    {"serve", serve, "run one node: alone, or as a member of a cluster"},
};

std::string help() {
  std::string text =
      "Coterie: a Redis-compatible server that keeps what it has acknowledged.\n\n"
      "Usage: coterie SUBCOMMAND [FLAGS]\n\nSubcommands:\n";
  for (const Subcommand& one : subcommands)
    text += fmt::format("  {:<9}  {}\n", one.name, one.summary);
  return text +
         "\ncoterie SUBCOMMAND --help gives details; coterie --version prints the versions of the "
         "program and its formats.\n";
}

}  // namespace

int dispatch(Arguments arguments, int (*tools)(Arguments)) {
  const std::string first = arguments.empty() ? "" : arguments[0];
  if (first == "--help" || first == "-h" || first == "help") {
    std::fputs(help().c_str(), stdout);
    return exit_done;
  }
  if (first == "--version") {
    std::fputs(version_text().c_str(), stdout);
    return exit_done;
  }
  for (const Subcommand& one : subcommands) {
    if (one.name != first) continue;
    if (one.in_transfer) return start_transfer(arguments);
    return one.run == nullptr ? tools(arguments) : one.run(arguments.subspan(1));
  }
  if (first.empty()) {
    std::fputs(help().c_str(), stderr);
  } else {
    std::vector<std::string> names;
    for (const Subcommand& one : subcommands) names.emplace_back(one.name);
    fmt::print(stderr, "coterie: there is no subcommand '{}'{} (see coterie --help)\n", first,
               did_you_mean(first, names));
  }
  return exit_usage;
}

}  // namespace coterie::cli
