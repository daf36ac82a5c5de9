// coterie backup list: the spans of time that can be restored, and where a command stands in them.
#include <cstdio>
#include <iterator>
#include <sstream>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/operate/cluster_flags.h"
#include "cli/transfer/backup_flags.h"
#include "coterie/operate/backup/find.h"
#include "coterie/operate/backup/stream.h"

namespace coterie::cli {

namespace {

constexpr std::string_view list_command = "coterie backup list";

void print_chains(const std::vector<backup::Chain>& chains) {
  ClusterId cluster;
  for (const backup::Chain& chain : chains) {
    if (chain.manifest) {
      if (std::exchange(cluster, chain.manifest->cluster) != chain.manifest->cluster)
        fmt::print("cluster {}\n", cluster.text());
      fmt::print("{}  {} to {}  index {} to {}  {}{}\n", chain.name,
                 backup::time_text(chain.begin_ms()), backup::time_text(chain.end_ms()),
                 chain.manifest->position.index, chain.head.position.index,
                 backup_size_text(chain.stored_bytes),
                 chain.manifest->master_key == 0
                     ? ""
                     : "  key " + store::key_id_text(chain.manifest->master_key));
    } else {
      fmt::print("{}  cannot be restored\n", chain.name);
    }
    for (const std::string& problem : chain.problems) fmt::print("  {}\n", problem);
    if (!chain.head.left_out.empty()) fmt::print("  {}\n", left_out_text(chain.head));
    if (chain.is_marked) fmt::print("  `coterie backup verify` has found damage in it\n");
  }
}

boost::json::object chain_json(const backup::Chain& chain) {
  boost::json::object out{{"chain", chain.name},
                          {"stored_bytes", chain.stored_bytes},
                          {"segments", chain.all_segments().size()},
                          {"marked_damaged", chain.is_marked},
                          {"problems", boost::json::value_from(chain.problems)}};
  if (!chain.manifest) return out;
  out["cluster"] = chain.manifest->cluster.text();
  out["from"] = backup::time_text(chain.begin_ms());
  out["from_ms"] = chain.begin_ms();
  out["until"] = backup::time_text(chain.end_ms());
  out["until_ms"] = chain.end_ms();
  out["first_index"] = chain.manifest->position.index.value;
  out["last_index"] = chain.head.position.index.value;
  if (!chain.head.left_out.empty()) out["without_groups"] = left_out_json(chain.head);
  out["key"] = store::key_id_text(chain.manifest->master_key);
  return out;
}

void print_findings(const backup::Findings& findings, bool json) {
  boost::json::array found;
  if (!json && findings.count > findings.newest.size())
    fmt::print("the last {} of {}:\n", findings.newest.size(), findings.count);
  for (const auto& [chain, position, command] : findings.newest) {
    const std::string before = fmt::format("index:{}", position.index.previous());
    const std::string time = backup::time_text(position.stamp_ms);
    // The time would restore the command too, so it must not be what the line begins with.
    if (!json)
      fmt::print("{0}  just before {1} at {2}: --chain {3} --at {0}\n", before, command, time,
                 chain);
    found.push_back(boost::json::object{{"command", command},
                                        {"time", time},
                                        {"chain", chain},
                                        {"index", position.index.value},
                                        {"before", before}});
  }
  for (const std::string& problem : findings.problems)
    fmt::print(stderr, "{}: not all was searched: {}\n", list_command, problem);
  if (json) {
    fmt::print("{}\n", boost::json::serialize(boost::json::object{
                           {"count", findings.count},
                           {"found", found},
                           {"problems", boost::json::value_from(findings.problems)}}));
  } else if (findings.count == 0) {
    fmt::print(
        "the log in this backup has no such command. It lacks those that scripts call, and that of "
        "a standby has only their effects. `coterie backup history` lists all changes of a key or "
        "a prefix\n");
  }
}

}  // namespace

int list_backups(Arguments arguments) {
  Flags flags(std::string(list_command),
              "Shows the chains of a backup, and the span of time that each can restore.");
  std::string from, chain, command;
  bool json = false;
  flags.text("--from", "PLACE", from, "a directory, or s3://BUCKET/PREFIX");
  flags.text("--chain", "NAME", chain, "only this chain");
  flags.text("--find", "COMMAND", command,
             "show where the log has a command, such as FLUSHALL or \"DEL orders\", and how to "
             "restore the moment before it; the exit code is 1 if it has none, and 65 if some of "
             "it cannot be read");
  const BackupKeyFlags key_flags(flags);
  flags.on("--json", json, "print the result as JSON");
  if (const auto code = flags.parse(arguments)) return *code;
  if (from.empty() || backup::is_stream(from))
    return wrong_backup_flags(list_command, "--from must name a directory, or s3://BUCKET/PREFIX",
                              json);
  const auto keys = key_flags.read();
  if (!keys) return report_failure(list_command, keys.error(), json);
  const auto stored = open_backup(from, chain);
  if (!stored) return report_failure(list_command, stored.error(), json);
  if (flags.given("--find")) {
    std::istringstream text(command);
    const std::vector<std::string> words(std::istream_iterator<std::string>(text), {});
    Progress progress{std::string(list_command)};
    const auto findings = backup::find_command(*stored->store, stored->chains, words,
                                               reading_with(keys->get(), progress));
    progress.clear();
    if (!findings) return report_failure(list_command, findings.error(), json);
    print_findings(*findings, json);
    if (!findings->problems.empty()) return exit_data;
    return findings->count > 0 ? exit_done : exit_no;
  }
  if (!json) {
    print_chains(stored->chains);
    return exit_done;
  }
  boost::json::array chains;
  for (const backup::Chain& one : stored->chains) chains.push_back(chain_json(one));
  fmt::print("{}\n", boost::json::serialize(boost::json::object{{"chains", chains}}));
  return exit_done;
}

}  // namespace coterie::cli
