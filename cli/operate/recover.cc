// coterie recover: what one survivor of a lost majority holds, and how to go on with it.
#include <cstdio>
#include <filesystem>
#include <functional>
#include <ranges>
#include <set>
#include <string>

#include <fmt/format.h>
#include <unistd.h>

#include "cli/common/complain.h"
#include "cli/common/data_directory.h"
#include "cli/common/exit_codes.h"
#include "cli/serve/encryption_options.h"
#include "cli/subcommands.h"
#include "coterie/base/text/written_number.h"
#include "coterie/os/files.h"
#include "coterie/server/audit/audit_log.h"
#include "coterie/server/compression/zstd_codec.h"
#include "coterie/server/journal/journaled_disk.h"
#include "coterie/server/log/recovery.h"
#include "coterie/server/net/net_world.h"
#include "coterie/server/node/group/force_new_cluster.h"
#include "coterie/server/shard/groups/group_files.h"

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

void print(const node::DirectoryReport& report, GroupId group) {
  if (group) fmt::print("group {}: ", group);
  fmt::print("node {} of {}{} (members: {})\n", report.node, group ? "" : "cluster ",
             report.cluster.text(), report.members);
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
  if (end.exit_code == exit_done) return exit_done;
  return complain("coterie recover", failure.empty() ? end.reason : failure, exit_software);
}

// What is to be done with one replica of a data directory.
struct RecoverOrder {
  std::string data, skip, audit_path;
  bool accept = false, give_up = false;
  std::shared_ptr<const store::Keyring> keys;
  GroupId group;  // 0: the cluster is not sharded
};

// Carries out `change`, which returns the exit code and may add to the record.
int with_audit(world::NetWorld& world, const node::DirectoryReport& report,
               const RecoverOrder& order, const std::function<int(audit::Record&)>& change) {
  audit::Record record{"recover", audit::Outcome::unknown, fmt::format("uid {}", ::getuid())};
  if (order.audit_path.empty()) return change(record);
  const auto log = audit::AuditLog::open(order.audit_path, report.node);
  if (!log) return refuse_to_recover(log.error());
  record.fields.text("before", report.cluster.text()).text("skipped_entry", order.skip);
  if (order.group) record.fields.text("group", std::to_string(order.group.value));
  const int code = change(record);
  if (code == exit_done) record.outcome = audit::Outcome::ok;
  (*log)->write(record, world.now().wall);
  // The exit code stays that of the recovery, which must not be repeated.
  if (const Result<void> closed = (*log)->close(); !closed)
    fmt::print(stderr, "coterie recover: warning: {}\n", closed.error().message);
  return code;
}

// A replica without its term and vote never runs again, but keeps its data until it is replaced.
int give_replica_up(const RecoverOrder& order) {
  const std::string file = order.group > node::only_group
                               ? node::file_of_group(order.group, store::state_file)
                               : std::string(store::state_file);
  std::error_code error;
  std::filesystem::remove(std::filesystem::path(order.data) / file, error);
  if (error) return refuse_to_recover({Fault::io, file + " cannot be removed: " + error.message()});
  error.assign(os::sync_folder(order.data), std::generic_category());
  if (error)
    return refuse_to_recover({Fault::io, order.data + " cannot be synced: " + error.message()});
  fmt::print("given up: this node will get a new copy from the group's leader\n");
  return exit_done;
}

void print_next_steps(const node::ForceNewCluster& survivor, NodeId node, GroupId group) {
  if (group) {
    fmt::print("accepted: group {} goes on from this replica alone, as {}\n", group,
               survivor.new_cluster().text());
  } else {
    fmt::print("accepted: this replica is now cluster {}, alone\n", survivor.new_cluster().text());
    fmt::print(
        "start node {} with the same --cluster, then the others with empty data directories\n",
        node);
  }
  fmt::print("new fencing tokens are above {}\n", survivor.revision_floor().value);
  if (group > node::only_group) return;
  fmt::print("the users are those of this replica: check ACL LIST before you let clients in\n");
}

int recover_replica(const RecoverOrder& order) {
  world::NetOptions options;
  options.self = NodeId(1);
  options.data_dir = order.data;
  options.log.level = world::LogLevel::error;
  auto opened = world::NetWorld::open(options);
  if (!opened) return refuse_to_recover(opened.error());
  world::NetWorld& world = **opened;
  journal::JournaledWorld storage(world);
  if (const Result<void> read = storage.disk().open(); !read)
    return refuse_to_recover(read.error());
  shard::GroupFiles files(storage, order.group);
  node::ForceNewCluster survivor(storage, order.keys, &compression::zstd_codec());
  if (order.group > node::only_group) survivor.choose(order.group, files);
  const auto report = survivor.look();
  if (!report) {
    const std::string where = order.group ? fmt::format("group {}: ", order.group) : "";
    return refuse_to_recover({report.error().fault, where + report.error().message});
  }
  print(*report, order.group);
  if (const int code = order.skip.empty() ? exit_done : skip_entry(survivor, order.skip);
      code != exit_done || (!order.accept && !order.give_up))
    return code;
  return with_audit(world, *report, order, [&](audit::Record& record) {
    if (order.give_up) return give_replica_up(order);
    const int code = force(world, survivor);
    if (code != exit_done) return code;
    record.fields.text("cluster", survivor.new_cluster().text());
    print_next_steps(survivor, report->node, order.group);
    return code;
  });
}

// Empty: the cluster is not sharded.
std::set<GroupId> groups_in_directory(const std::string& data) {
  std::set<GroupId> groups;
  std::error_code error;
  for (std::filesystem::directory_iterator file(data, error), end; !error && file != end;
       file.increment(error)) {
    const std::string name = file->path().filename();
    const auto parsed = shard::parse_file_of_group(name);
    if (parsed) groups.insert(parsed->first);
    if (parsed || name == node::shard_map_file) groups.insert(node::only_group);
  }
  return groups;
}

// `list`: the value of --group.
Result<std::set<GroupId>> groups_to_recover(std::string_view list, const std::set<GroupId>& held,
                                            const RecoverOrder& order) {
  const auto wrong = [&](std::string_view why) {
    return fail(Fault::invalid,
                fmt::format("{}. This directory holds the groups {}", why, fmt::join(held, ", ")));
  };
  if (list.empty() && (order.accept || order.give_up || !order.skip.empty()))
    return wrong("a sharded cluster is recovered group by group: name the groups with --group");
  std::set<GroupId> chosen;
  for (const auto word : std::views::split(list == "all" ? "" : list, ',')) {
    const Result<uint64_t> number = read_whole_number(std::string_view(word));
    if (!number) return wrong("--group: " + number.error().message);
    if (!held.contains(GroupId(*number)))
      return wrong(fmt::format("group {} is not here", *number));
    chosen.emplace(*number);
  }
  if (!order.skip.empty() && chosen.size() != 1)
    return wrong("each group has its own log, so --skip-entry needs exactly one");
  return chosen.empty() ? held : chosen;
}

int recover_groups(RecoverOrder order, std::string_view list, const std::set<GroupId>& held) {
  const Result<std::set<GroupId>> groups = groups_to_recover(list, held, order);
  if (!groups) return refuse_to_recover(groups.error(), list.empty() ? exit_data : exit_usage);
  int failure = exit_done;
  for (const GroupId group : *groups) {
    order.group = group;
    const int code = recover_replica(order);
    if (code == exit_unavailable) return code;  // the node is running
    if (code != exit_done) failure = code;
  }
  if (failure != exit_done || order.give_up) return failure;
  fmt::print("{}\n",
             order.accept
                 ? "recover these groups on no other node. Start all nodes as usual, with this "
                   "version, and keep their data directories: they replace only these groups"
                 : "nothing was changed; with --group and --accept-loss a group goes on from this "
                   "replica alone. If that is group 1, a login whose revocation it has missed "
                   "works again");
  return exit_done;
}

int recover_cluster(const RecoverOrder& order) {
  if (const int code = recover_replica(order); code != exit_done) return code;
  fmt::print("{}\n",
             order.accept
                 ? "empty the data directories of all former members before they start again: a "
                   "majority of them would go on as a second cluster"
                 : "nothing was changed; with --accept-loss this replica alone becomes a new "
                   "cluster. The writes that it has missed are then lost, and a login whose "
                   "revocation it has missed works again");
  return exit_done;
}

}  // namespace

int recover(Arguments arguments) {
  RecoverOrder order;
  std::string groups;
  Flags flags("coterie recover",
              "For a cluster that has lost a majority of its disks. Shows what a surviving data "
              "directory holds, and with --accept-loss turns it into a new cluster.");
  flags.text("--data", "FOLDER", order.data, "the data directory of a node that is stopped");
  flags.on("--accept-loss", order.accept,
           "continue from this replica alone; writes and changes of users that only the lost disks "
           "held are gone");
  flags.text(
      "--skip-entry", "INDEX", order.skip,
      "also remove the requests of this entry from the log; for an entry that crashes every node");
  flags.text("--group", "N,M", groups,
             "in a sharded cluster: the groups to recover, or 'all'; 1 is the control group");
  flags.on("--give-up", order.give_up,
           "in a sharded cluster: never run this replica again, as another one is recovered");
  ServeSettings key_settings;
  declare_key_flags(flags, key_settings);
  flags.text("--audit-log", "FILE", order.audit_path,
             "record the recovery in the node's audit log");
  flags.epilogue(
      "Without --accept-loss or --give-up nothing is changed. Choose the node whose last entry has "
      "the "
      "highest term; among equal terms, the highest index. Keep a copy of all directories.");
  if (const auto code = flags.parse(arguments)) return *code;
  const auto misused = [](const char* why) {
    return refuse_to_recover({Fault::invalid, why}, exit_usage);
  };
  if (order.data.empty()) return misused("name the data directory with --data");
  if (order.give_up && (order.accept || !order.skip.empty()))
    return misused(
        "--give-up is for the other replicas: give it without --accept-loss and --skip-entry");
  server::ServeOptions with_keys;
  if (const Result<void> read = parse_encryption(key_settings, with_keys); !read)
    return refuse_to_recover(read.error(), exit_usage);
  order.keys = with_keys.keys;
  if (const Result<void> fits = check_survivor(order.data, order.keys.get()); !fits)
    return refuse_to_recover(fits.error());
  if (const std::set<GroupId> held = groups_in_directory(order.data); !held.empty())
    return recover_groups(order, groups, held);
  if (flags.given("--group") || order.give_up)
    return misused("--group and --give-up are for a sharded cluster, and this one is not sharded");
  return recover_cluster(order);
}

}  // namespace coterie::cli
