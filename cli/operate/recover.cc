// coterie recover: what one survivor of a lost majority holds, and how to go on with it.
#include <cstdio>
#include <filesystem>
#include <string>

#include <fmt/format.h>
#include <unistd.h>

#include "cli/common/data_directory.h"
#include "cli/common/exit_codes.h"
#include "cli/serve/encryption_options.h"
#include "cli/subcommands.h"
#include "coterie/base/written_number.h"
#include "coterie/server/audit/audit_log.h"
#include "coterie/server/compression/zstd_codec.h"
#include "coterie/server/net/net_world.h"
#include "coterie/server/node/group/force_new_cluster.h"

namespace coterie::cli {

namespace {

constexpr int64_t clock_tolerance_ms = 5'000;

int refuse_to_recover(const Error& error, int if_invalid = exit_data) {
  fmt::print(stderr, "coterie recover: {}\n", error.message);
  switch (error.fault) {
    case Fault::refused:
      return exit_unavailable;
    case Fault::not_found:
      return exit_no_input;
    case Fault::io:
    case Fault::no_space:
      return exit_input_output;
    case Fault::timed_out:
      return exit_try_later;
    default:
      return if_invalid;
  }
}

void print(const node::DirectoryReport& report) {
  fmt::print("node {} of cluster {} (members: {})\n", report.node, report.cluster.text(),
             report.members);
  fmt::print("its log ends at index {} of term {}; newest snapshot at {}\n", report.last,
             report.last_term, report.snapshot);
  if (report.damaged) fmt::print("its log is damaged: it holds less than it once acknowledged\n");
  if (report.lost_term)
    fmt::print("its term and vote are lost: it may have voted in a term that it does not know\n");
  if (report.clock_behind_ms > clock_tolerance_ms) {
    fmt::print(
        "this machine's clock is {} s behind the last entry. If the clock is wrong, set it before "
        "you accept the loss: new fencing tokens are derived from it\n",
        report.clock_behind_ms / 1'000);
  }
}

int skip_entry(node::ForceNewCluster& survivor, const std::string& text) {
  const auto wrong = [](const Error& error) {
    fmt::print(stderr, "coterie recover: --skip-entry: {}\n", error.message);
    return exit_usage;
  };
  const Result<uint64_t> index = read_whole_number(text);
  if (!index) return wrong(index.error());
  const auto requests = survivor.skip(Index(*index));
  if (!requests) return wrong(requests.error());
  fmt::print("these requests of entry {} are to be taken out:\n", *index);
  for (const auto& [command, count] : *requests) fmt::print("  {} {}\n", count, command);
  return exit_done;
}

// The same flags as those of `coterie serve`.
void declare_key_flags(Flags& flags, ServeSettings& settings) {
  for (const ServeSetting& setting : serve_settings) {
    if (!std::string_view(setting.name).starts_with("encryption-")) continue;
    flags.text(fmt::format("--{}", setting.name), setting.value, settings.*setting.member,
               "as for `coterie serve`, if the directory is encrypted");
  }
}

// Before the directory is opened, which would create it.
Result<void> check_survivor(const std::string& data, const store::Keyring* keys) {
  if (std::error_code error; !std::filesystem::exists(data, error) && !error)
    return fail(Fault::not_found, fmt::format("there is no directory {}", data));
  COTERIE_CHECK(check_node_replaces_nothing(data));
  return encryption::check_directory_keys(data, keys);
}

int force(world::NetWorld& world, node::ForceNewCluster& survivor) {
  std::string failure;
  survivor.force([&](Result<void> done) {
    if (!done) failure = done.error().message;
    world.finish(done ? exit_done : exit_software);
  });
  if (!failure.empty()) return refuse_to_recover({Fault::invalid, failure});
  const world::End end = world.run(survivor);
  if (end.exit_code != exit_done) {
    fmt::print(stderr, "coterie recover: {}\n", failure.empty() ? end.reason : failure);
    return exit_software;
  }
  return exit_done;
}

// `audit_path` and `skipped` may be empty.
int accept_loss(world::NetWorld& world, node::ForceNewCluster& survivor,
                const node::DirectoryReport& report, const std::string& audit_path,
                std::string_view skipped) {
  if (audit_path.empty()) return force(world, survivor);
  const auto log = audit::AuditLog::open(audit_path, report.node);
  if (!log) return refuse_to_recover(log.error());
  audit::Record record{"recover", audit::Outcome::unknown, fmt::format("uid {}", ::getuid())};
  record.fields.text("before", report.cluster.text()).text("skipped_entry", skipped);
  const int code = force(world, survivor);
  if (code == exit_done) {
    record.outcome = audit::Outcome::ok;
    record.fields.text("cluster", survivor.new_cluster().text());
  }
  (*log)->write(record, world.now().wall);
  // The exit code stays that of the recovery, which must not be repeated.
  if (const Result<void> closed = (*log)->close(); !closed)
    fmt::print(stderr, "coterie recover: warning: {}\n", closed.error().message);
  return code;
}

}  // namespace

int recover(Arguments arguments) {
  std::string data;
  bool accept = false;
  std::string skip, audit_path;
  Flags flags("coterie recover",
              "For a cluster that has lost a majority of its disks. Shows what a surviving data "
              "directory holds, and with --accept-loss turns it into a new cluster.");
  flags.text("--data", "FOLDER", data, "the data directory of a node that is stopped");
  flags.on("--accept-loss", accept,
           "continue from this replica alone; writes that only the lost disks held are gone");
  flags.text(
      "--skip-entry", "INDEX", skip,
      "also remove the requests of this entry from the log; for an entry that crashes every node");
  ServeSettings key_settings;
  declare_key_flags(flags, key_settings);
  flags.text("--audit-log", "FILE", audit_path, "record the recovery in the node's audit log");
  flags.epilogue(
      "Without --accept-loss nothing is changed. Choose the node whose last entry has the highest "
      "term; among equal terms, the highest index. Keep a copy of all directories.");
  if (const auto code = flags.parse(arguments)) return *code;
  if (data.empty()) {
    fmt::print(stderr, "coterie recover: name the data directory with --data\n");
    return exit_usage;
  }
  server::ServeOptions with_keys;
  if (const Result<void> read = parse_encryption(key_settings, with_keys); !read)
    return refuse_to_recover(read.error(), exit_usage);
  if (const Result<void> fits = check_survivor(data, with_keys.keys.get()); !fits)
    return refuse_to_recover(fits.error());
  world::NetOptions options;
  options.self = NodeId(1);
  options.data_dir = data;
  options.log.level = world::LogLevel::error;
  auto opened = world::NetWorld::open(options);
  if (!opened) return refuse_to_recover(opened.error());
  world::NetWorld& world = **opened;
  node::ForceNewCluster survivor(world, with_keys.keys, &compression::zstd_codec());
  const auto report = survivor.look();
  if (!report) return refuse_to_recover(report.error());
  print(*report);
  if (const int code = skip.empty() ? exit_done : skip_entry(survivor, skip); code != exit_done)
    return code;
  if (!accept) {
    fmt::print(
        "nothing was changed; with --accept-loss this replica alone becomes a new cluster\n");
    return exit_done;
  }
  if (const int code = accept_loss(world, survivor, *report, audit_path, skip); code != exit_done)
    return code;
  fmt::print("accepted: this replica is now cluster {}, alone\n", survivor.new_cluster().text());
  fmt::print("start node {} with the same --cluster, then the others with empty data directories\n",
             report->node);
  fmt::print("new fencing tokens are above {}\n", survivor.revision_floor().value);
  fmt::print(
      "empty the data directories of all former members before they start again: a majority of "
      "them would go on as a second cluster\n");
  return exit_done;
}

}  // namespace coterie::cli
