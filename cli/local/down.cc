// coterie down: stops what `coterie up` has started.
#include <csignal>
#include <cstdio>

#include <fmt/format.h>

#include "cli/common/cluster_folder.h"
#include "cli/common/complain.h"
#include "cli/common/exit_codes.h"
#include "cli/subcommands.h"

namespace coterie::cli {

namespace {

constexpr Duration patience_with_supervisor = seconds(30);  // it gives its nodes 10 s
constexpr Duration patience_with_node = seconds(10);

// Nodes whose supervisor has ended: it was detached, so they went on.
void stop_orphan(const NodeRecord& node) {
  if (!os::send_signal(node.process, SIGTERM)) return;
  os::send_signal(node.process, SIGCONT);
  if (os::wait_for_end(node.process, patience_with_node)) return;
  os::send_signal(node.process, SIGKILL);
  os::wait_for_end(node.process, patience_with_node);
}

}  // namespace

int down(Arguments arguments) {
  std::string data = "./coterie-data";
  Flags flags("coterie down",
              "Stops the cluster that `coterie up` started in a folder. Its data are kept.");
  flags.text("--data", "FOLDER", data, "the folder given to `coterie up`");
  if (const auto code = flags.parse(arguments)) return *code;
  const ClusterFolder folder(data);
  const Result<ClusterRecord> record = folder.read();
  if (!record) return complain("coterie down", record.error().message, exit_no_input);
  bool found = os::send_signal(record->supervisor, SIGTERM);
  if (found && !os::wait_for_end(record->supervisor, patience_with_supervisor)) {
    fmt::print(stderr, "coterie down: the supervisor (pid {}) does not stop: killing it\n",
               record->supervisor.pid);
    os::send_signal(record->supervisor, SIGKILL);
  }
  // What the supervisor has started last is in the record it left.
  const Result<ClusterRecord> left = folder.read();
  bool all_ended = true;
  for (const NodeRecord& node : left ? left->nodes : record->nodes) {
    found |= os::is_alive(node.process);
    stop_orphan(node);
    if (!os::is_alive(node.process)) continue;
    all_ended = false;
    fmt::print(stderr,
               "coterie down: node {} (pid {}) is still running: it may belong to another user\n",
               node.id, node.process.pid);
  }
  if (!all_ended) return exit_no;
  fmt::print("{}\n", found ? "stopped" : "nothing was running");
  return exit_done;
}

}  // namespace coterie::cli
