// coterie kill: sends a signal to a node, to see what happens.
#include <csignal>
#include <cstdio>
#include <string_view>

#include <fmt/format.h>

#include "cli/common/cluster_folder.h"
#include "cli/common/complain.h"
#include "cli/common/exit_codes.h"
#include "cli/common/login_flags.h"
#include "cli/local/local_leader.h"
#include "cli/subcommands.h"

namespace coterie::cli {

namespace {

int refuse_to_kill(std::string_view why, int code) { return complain("coterie kill", why, code); }

}  // namespace

int kill_node(Arguments arguments) {
  std::string data = "./coterie-data", target, signal_name = "KILL", password;
  Flags flags("coterie kill",
              "Sends a signal to a node started by `coterie up`. A node that exits is restarted, "
              "unless `coterie up` has --no-restart.");
  flags.argument("node", target, "the node's number, or `leader`", true);
  flags.text("--signal", "NAME", signal_name, "KILL, TERM, STOP, CONT ... or a number");
  flags.text("--data", "FOLDER", data, "the folder given to `coterie up`");
  flags.text(
      "--password", "PASSWORD", password,
      "the password that is needed to find the leader, unless `coterie up` was given its file");
  LoginFlags login(flags);
  if (const auto code = flags.parse(arguments)) return *code;
  if (target != "leader") warn_of_connection_flags(flags, "with the number of a node");
  if (!login.password_file.empty()) flags.warn_unused({"--password"}, "with --password-file");
  const Result<int> signal = os::parse_signal(signal_name);
  if (!signal) return refuse_to_kill("--signal: " + signal.error().message, exit_usage);
  const Result<ClusterRecord> record = ClusterFolder(data).read();
  if (!record) return refuse_to_kill(record.error().message, exit_no_input);
  if (target == "leader") {
    const Result<uint64_t> leader = find_local_leader(*record, login, password);
    if (!leader)
      return refuse_to_kill(leader.error().message + login_advice(leader.error()),
                            exit_unavailable);
    target = std::to_string(*leader);
  }
  for (const NodeRecord& one : record->nodes) {
    if (std::to_string(one.id) != target) continue;
    if (!os::send_signal(one.process, *signal))
      return refuse_to_kill(fmt::format("node {} is not running", one.id), exit_no);
    fmt::print("sent {} to node {} (pid {})\n",
               sigabbrev_np(*signal) != nullptr ? sigabbrev_np(*signal) : signal_name.c_str(),
               one.id, one.process.pid);
    return exit_done;
  }
  return refuse_to_kill(
      fmt::format("there is no node '{}': 1 to {}, or `leader`", target, record->nodes.size()),
      exit_usage);
}

}  // namespace coterie::cli
