// coterie link: cuts, delays, narrows and heals the links of a cluster that `coterie up --relay` runs.
#include <cstdio>

#include <fmt/format.h>

#include "cli/common/complain.h"
#include "cli/common/exit_codes.h"
#include "cli/local/link_journal.h"
#include "cli/local/local_leader.h"
#include "cli/subcommands.h"
#include "coterie/base/text/readable.h"

namespace coterie::cli {

namespace {

constexpr Duration relay_patience = seconds(30);

int refuse_link(std::string_view why, int code) { return complain("coterie link", why, code); }

Result<void> replace_leader(std::string& line, const ClusterRecord& record,
                            const LoginFlags& login) {
  constexpr std::string_view word = "leader";
  if (line.find(word) == std::string::npos) return {};
  COTERIE_TRY(leader, find_local_leader(record, login));
  for (size_t at = line.find(word); at != std::string::npos; at = line.find(word))
    line.replace(at, word.size(), std::to_string(leader));
  return {};
}

// Returns when the rule is in force.
Result<void> submit_link_rule(const ClusterFolder& folder, const ClusterRecord& record,
                              const std::string& line) {
  COTERIE_CHECK(append_link_rule(folder, line));
  const uint64_t rules = read_link_rules(folder, record.nodes.size()).count;
  const Instant end = os::monotonic_now() + relay_patience;
  for (bool runs = os::send_signal(record.supervisor, link_rules_signal);
       runs && os::monotonic_now() < end;
       runs = !os::wait_for_end(record.supervisor, milliseconds(5))) {
    COTERIE_TRY(now, folder.read());
    if (now.link_rules.value_or(0) >= rules) return {};
  }
  return fail(Fault::timed_out,
              fmt::format("`coterie up` (pid {}) does not answer, and may apply the rule later",
                          record.supervisor.pid));
}

}  // namespace

int change_links(Arguments arguments) {
  std::string data = default_cluster_folder, action, words[3];
  bool one_way = false;
  Flags flags("coterie link",
              "Breaks and heals the links between the nodes of `coterie up --relay`. Clients still "
              "reach every node.");
  flags.argument("action", action, "see below", true);
  flags.argument("first", words[0], "the action's first operand", false);
  flags.argument("second", words[1], "its second operand", false);
  flags.argument("third", words[2], "its third operand", false);
  flags.on("--one-way", one_way, "change only what NODES send to OTHERS");
  flags.text("--data", "FOLDER", data, "the folder given to `coterie up`");
  LoginFlags login(flags);
  flags.epilogue(fmt::format(
      "Actions:\n{}  list                          show the faults that are in force\n\n"
      "NODES and OTHERS are numbers or `leader`, with commas between them. OTHERS are by default "
      "all the other nodes. Without NODES, an action changes every link.",
      relay::link_rules_help));
  if (const auto code = flags.parse(arguments)) return *code;
  if (action != "list" && !relay::is_link_verb(action)) {
    return refuse_link(
        fmt::format("expected cut, delay, narrow, heal or list, not '{}'", readable(action)),
        exit_usage);
  }
  if (action == "list" && (one_way || !words[0].empty()))
    return refuse_link("list takes no operands and no --one-way", exit_usage);
  const ClusterFolder folder(data);
  const Result<ClusterRecord> record = folder.read();
  if (!record) return refuse_link(record.error().message, exit_no_input);
  if (!os::is_alive(record->supervisor))
    return refuse_link("the cluster is not running: `coterie up --relay` starts it", exit_no);
  if (!record->link_rules) {
    return refuse_link(
        "this cluster has no relay: stop it, and start it again with `coterie up --relay`",
        exit_no);
  }
  if (action != "list") {
    std::string line =
        fmt::format("{} {}{}", action, fmt::join(words, " "), one_way ? " one-way" : "");
    if (const Result<void> found = replace_leader(line, *record, login); !found)
      return refuse_link(found.error().message + login_advice(found.error()), exit_unavailable);
    if (const auto rule = relay::parse_link_rule(line, record->nodes.size()); !rule)
      return refuse_link(rule.error().message, exit_usage);
    if (const Result<void> done = submit_link_rule(folder, *record, line); !done)
      return refuse_link(done.error().message, exit_unavailable);
  }
  const relay::LinkTable table = read_link_rules(folder, record->nodes.size()).table;
  fmt::print("{}\n", fmt::join(table.describe(), "\n"));
  return exit_done;
}

}  // namespace coterie::cli
