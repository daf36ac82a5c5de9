// coterie restore: builds the first node of a new cluster from a backup.
#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <set>

#include <boost/json.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/common/exit_codes.h"
#include "cli/operate/cluster_flags.h"
#include "cli/serve/encryption_options.h"
#include "cli/subcommands.h"
#include "cli/transfer/backup_flags.h"
#include "cli/transfer/restore_warnings.h"
#include "coterie/base/text/readable.h"
#include "coterie/operate/backup/merged_groups.h"
#include "coterie/operate/backup/new_cluster.h"
#include "coterie/operate/backup/restored_groups.h"
#include "coterie/operate/backup/stream.h"
#include "coterie/os/shell_word.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::cli {

namespace {

constexpr std::string_view restore_command = "coterie restore";
constexpr int64_t restore_clock_tolerance_ms = 5'000;

struct RestoreWishes {
  std::string from, data, chain;
  backup::Moment moment;
  uint64_t node = 1;
  std::set<NodeId> nodes;  // empty: the cluster is restored as one group
  ServeSettings settings;  // only those for the key of the directory
  std::shared_ptr<const store::Keyring> backup_keys, directory_keys;

  bool is_of_the_end() const { return chain.empty() && moment == backup::Moment{}; }
  bool encrypts() const { return directory_keys && directory_keys->current() != 0; }
};

// Without the state, whose memory may be needed for a later snapshot.
struct Restored {
  ClusterId cluster;  // the new one; zero: another node has its control group
  backup::RestoredPoint point;
  int64_t until_ms = 0;
  uint64_t keys = 0, digests_compared = 0, tokens_above = 0;
  store::KeyId master_key = 0;
  std::shared_ptr<const state::ShardMap> shards;
  std::vector<std::string> warnings = {};
  std::vector<uint64_t> groups = {};  // in this directory, with --nodes
  bool tiering = false;
};

Restored summary_of(const backup::Replayed& replayed, ClusterId cluster) {
  const state::State& state = replayed.state;
  return {.cluster = cluster,
          .point = {replayed.snapshot.cluster,
                    replayed.snapshot.chain,
                    {state.applied(), state.applied_term(), 0, state.now_ms()},
                    state.users()},
          .until_ms = replayed.until_ms,
          .keys = replayed.keys(),
          .digests_compared = replayed.digests_compared,
          .tokens_above = state.revision().value,
          .master_key = replayed.master_key,
          .shards = replayed.shards,
          .tiering = state.settings().tiering};
}

WallTime restore_clock() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return {std::chrono::duration_cast<std::chrono::milliseconds>(now).count()};
}

void warn_of_slow_clock(WallTime now, int64_t end_ms, Progress& progress) {
  if (end_ms - now.ms > restore_clock_tolerance_ms) {
    progress.clear();
    fmt::print(
        stderr,
        "{}: warning: this machine's clock is {} s behind the end of the backup. If it is wrong, "
        "set it before the node starts: new fencing tokens are derived from it\n",
        restore_command, (end_ms - now.ms) / 1'000);
  }
}

void warn_of_moment(const backup::Replayed& replayed, const RestoreWishes& wishes,
                    Restored& restored) {
  if (!replayed.snapshot.left_out.empty())
    restored.warnings.push_back("this backup was taken " + left_out_text(replayed.snapshot));
  if (replayed.shards != nullptr && replayed.state.data().feeds != nullptr &&
      backup::lacks_an_outbox(*replayed.shards, replayed.snapshot)) {
    restored.warnings.emplace_back(
        "feeds are restored without their entries, because a group was left out or had no slots. "
        "Their readers must start again from a view");
  }
  if (wishes.moment.time_ms > replayed.until_ms + restore_clock_tolerance_ms) {
    restored.warnings.push_back(
        "a sharded cluster is restored to the last round of its backup before --at. Any writes "
        "after " +
        backup::time_text(replayed.until_ms) + " are left out");
  }
  if (wishes.moment.time_ms == restored.point.position.stamp_ms) {
    restored.warnings.emplace_back(
        "--at includes the writes of that very millisecond. To leave out a command that `coterie "
        "backup list --find` shows, give the index:N with which its line begins");
  }
}

// What can be refused without reading the data is refused before the directory is touched.
Result<Restored> run_restore(const RestoreWishes& wishes, StoredBackup& stored) {
  COTERIE_CHECK(backup::NewDirectory::check(wishes.data));
  std::vector<const backup::Chain*> chains;
  if (!backup::is_stream(wishes.from)) {
    COTERIE_TRY(opened, open_backup(wishes.from, wishes.chain));
    stored = std::move(opened);
    COTERIE_TRY(chosen, backup::chains_for(stored.chains, wishes.moment));
    chains = std::move(chosen);
    COTERIE_CHECK(
        backup::check_key(chains.front()->manifest->master_key, wishes.backup_keys.get()));
  }
  COTERIE_TRY(directory, backup::NewDirectory::claim(wishes.data));
  Progress progress{std::string(restore_command)};
  backup::Reading reading = reading_with(wishes.backup_keys.get(), progress);
  const auto show = [&progress](uint64_t bytes) {
    if (progress.due()) progress.show("wrote " + backup_size_text(bytes));
  };
  const NodeId node(wishes.node);
  std::vector<uint64_t> written;
  std::optional<backup::RestoredGroups> groups;
  const WallTime began =
      std::max(restore_clock(), WallTime{chains.empty() ? 0 : chains.front()->end_ms()});
  if (!wishes.nodes.empty()) {
    reading.needs_keys = false;
    reading.each_group = &groups.emplace(
        wishes.nodes, node, began, [&](const state::GroupRecord& group, const state::State& state) {
          written.push_back(group.id.value);
          return directory.add_group(group.id, group.identity, state, node, wishes.directory_keys,
                                     show);
        });
  }
  COTERIE_TRY(replayed, chains.empty()
                            ? load_stream(wishes.from, reading)
                            : backup::replay(*stored.store, chains, wishes.moment, reading));
  const WallTime now = restore_clock();
  const int64_t end_ms = chains.empty() ? replayed.until_ms : chains.front()->end_ms();
  warn_of_slow_clock(now, end_ms, progress);
  COTERIE_TRY(state, backup::for_new_cluster(replayed.state,
                                             groups ? began : std::max(now, WallTime{end_ms})));
  replayed.state = std::move(state);
  Result<ClusterId> cluster = ClusterId();
  if (groups && !groups->has_control_group()) {
    COTERIE_CHECK(directory.finish());
    replayed.keys_of_shards -= groups->control().keys();
  } else {
    cluster = directory.fill(groups ? groups->control() : replayed.state, node,
                             wishes.directory_keys, show);
    written.push_back(state::control_group.value);
  }
  if (!cluster) return tl::unexpected(cluster.error());
  Restored restored = summary_of(replayed, *cluster);
  std::ranges::sort(written);
  restored.groups = std::move(written);
  if (groups) restored.tokens_above = groups->control().revision().value;
  if (!chains.empty() && wishes.is_of_the_end())
    restored.warnings = warnings_about_chains(stored, *chains.front());
  warn_of_moment(replayed, wishes, restored);
  return restored;
}

// A tag may hold any bytes, and an escaped one would pin another slot.
std::string shell_word_of_tag(const std::string& tag) {
  if (readable(tag, tag.size()) == tag) return os::shell_word("{" + tag + "}");
  std::string octal;
  for (const char c : tag) octal += fmt::format("\\{:03o}", static_cast<unsigned char>(c));
  return "\"$(printf '{" + octal + "}')\"";
}

// The commands that give the new cluster the groups and the pinned tags of the old one.
std::vector<std::string> commands_to_shard(const state::ShardMap& map) {
  std::vector<state::GroupRecord> groups(map.groups.begin() + (map.groups.empty() ? 0 : 1),
                                         map.groups.end());
  std::erase_if(groups, [](const state::GroupRecord& group) { return group.leaving; });
  std::ranges::stable_sort(groups, {}, &state::GroupRecord::pinned_only);
  const auto rules = [](const state::GroupRecord& group) {
    const std::string zones = readable(fmt::to_string(fmt::join(group.zones, ",")), 2'000);
    return fmt::format("--copies {} --zones {} {}", group.copies,
                       os::shell_word(zones.empty() ? "*" : zones),
                       group.pinned_only ? "--pinned-only" : "--all-keys");
  };
  std::vector<std::string> commands;
  for (size_t first = 0, end = 0; first < groups.size(); first = end) {
    while (end < groups.size() && rules(groups[end]) == rules(groups[first])) ++end;
    commands.push_back(fmt::format("coterie shard add {} {}", end - first, rules(groups[first])));
  }
  for (const state::Pin& pin : map.pins) {
    const auto group = std::ranges::find(groups, pin.group, &state::GroupRecord::id);
    if (group == groups.end()) continue;
    commands.push_back(fmt::format("coterie shard pin {} {}", shell_word_of_tag(pin.tag),
                                   group - groups.begin() + 2));
  }
  return commands;
}

std::string command_to_start(const Restored& restored, const RestoreWishes& wishes) {
  std::string command =
      fmt::format("coterie serve --node {} --data {}", wishes.node, os::shell_word(wishes.data));
  if (restored.tiering) command += " --tiering yes";
  for (const auto& [flag, value] :
       {std::pair{"--encryption-key-file", wishes.settings.encryption_key_file},
        std::pair{"--encryption-key-command", wishes.settings.encryption_key_command}}) {
    if (!value.empty()) command += fmt::format(" {} {}", flag, os::shell_word(value));
  }
  return command;
}

// --requirepass guards the default user only on its own node, and is in no backup.
bool needs_no_password(const Restored& restored) {
  if (restored.point.users == nullptr) return true;
  const state::acl::User& user = restored.point.users->default_user()->rules;
  return user.on && user.nopass;
}

// All directories must be of the same point, also if the backup has gone on meanwhile.
std::string flags_of_other_nodes(const Restored& restored, const RestoreWishes& wishes) {
  const std::string nodes = fmt::format("--nodes {}", fmt::join(wishes.nodes, ","));
  return backup::is_stream(wishes.from)
             ? nodes
             : fmt::format("{} --chain {} --at index:{}", nodes, restored.point.chain,
                           restored.point.position.index);
}

void print_steps_for_groups(const Restored& restored, const RestoreWishes& wishes) {
  fmt::print(
      "this directory is node {} of a new sharded cluster, and has {}; new fencing tokens are "
      "above {}\n",
      wishes.node,
      restored.groups.empty()
          ? "no group yet"
          : fmt::format("the group{} {}", restored.groups.size() == 1 ? "" : "s",
                        fmt::join(restored.groups, ", ")),
      restored.tokens_above);
  fmt::print("restore each other node with its --node and `{}`\n",
             flags_of_other_nodes(restored, wishes));
  fmt::print("then start all nodes with the same --cluster, this one with `{}`\n",
             command_to_start(restored, wishes));
}

void print_steps_for_one_group(const Restored& restored, const RestoreWishes& wishes) {
  fmt::print("this directory is node {} of the new cluster {}; new fencing tokens are above {}\n",
             wishes.node, restored.cluster.text(), restored.tokens_above);
  fmt::print(
      "start it with `{}`, then further nodes with empty directories. Add --peer-listen if they "
      "are to --join it\n",
      command_to_start(restored, wishes));
}

void print_restored(const Restored& restored, const RestoreWishes& wishes) {
  fmt::print("restored {} key{} as of {} (index {} of cluster {})\n", restored.keys,
             restored.keys == 1 ? "" : "s", backup::time_text(restored.until_ms),
             restored.point.position.index, restored.point.cluster.text());
  wishes.nodes.empty() ? print_steps_for_one_group(restored, wishes)
                       : print_steps_for_groups(restored, wishes);
  fmt::print(
      "a backup does not hold the flags that protect a node. Add those that the old nodes had, "
      "such as --requirepass-file, --tls-dir, {}--audit-log, --http-auth and --jwt-keys-file\n",
      wishes.encrypts() ? "" : "--encryption-key-file, ");
  if (needs_no_password(restored))
    fmt::print("without --requirepass-file, this node serves clients that give no password\n");
  if (restored.shards == nullptr || !wishes.nodes.empty()) return;
  fmt::print(
      "the cluster was sharded, and is restored as one group. To shard it as before:\n    {}\n",
      fmt::join(commands_to_shard(*restored.shards), "\n    "));
}

boost::json::object restored_json(const Restored& restored, const backup::UndoneUsers& undone,
                                  const RestoreWishes& wishes) {
  boost::json::array users;
  for (const auto& [name, change] : undone.users)
    users.push_back(boost::json::object{{"user", readable(name)}, {"change", change}});
  boost::json::object out{{"cluster", restored.cluster.text()},
                          {"node", wishes.node},
                          {"from_cluster", restored.point.cluster.text()},
                          {"chain", restored.point.chain},
                          {"index", restored.point.position.index.value},
                          {"until", backup::time_text(restored.until_ms)},
                          {"until_ms", restored.until_ms},
                          {"keys", restored.keys},
                          {"digests_compared", restored.digests_compared},
                          {"tokens_above", restored.tokens_above},
                          {"encrypted", wishes.encrypts()},
                          {"start_with", command_to_start(restored, wishes)},
                          {"needs_requirepass", needs_no_password(restored)},
                          {"undone_users", users},
                          {"warnings", boost::json::value_from(restored.warnings)}};
  if (!wishes.nodes.empty()) {
    if (!restored.cluster) out["cluster"] = nullptr;
    out["groups"] = boost::json::value_from(restored.groups);
    out["restore_others_with"] = flags_of_other_nodes(restored, wishes);
  } else if (restored.shards != nullptr) {
    out["shard_with"] = boost::json::value_from(commands_to_shard(*restored.shards));
  }
  return out;
}

// The directory is ready before the rest of the backup is searched for changes of users.
void report_restored(Restored restored, const StoredBackup& stored, const RestoreWishes& wishes,
                     bool json) {
  if (restored.master_key != 0 && !wishes.encrypts()) {
    fmt::print(stderr,
               "{}: the backup is encrypted, but the directory is not: see --encryption-key-file\n",
               restore_command);
  } else if (restored.master_key == 0 && wishes.backup_keys) {
    fmt::print(stderr, "{}: a key was given, but this backup is not encrypted\n", restore_command);
  }
  if (!json) print_restored(restored, wishes);
  std::fflush(stdout);
  backup::UndoneUsers undone;
  if (!wishes.is_of_the_end() && restored.cluster) {
    Progress progress{fmt::format("{}: looking for later changes of users", restore_command)};
    undone = backup::find_undone_users(*stored.store, stored.ends, restored.point,
                                       reading_with(wishes.backup_keys.get(), progress));
  }
  for (std::string& warning : warnings_about_users(undone))
    restored.warnings.push_back(std::move(warning));
  for (const std::string& warning : restored.warnings)
    fmt::print(stderr, "{}: warning: {}\n", restore_command, warning);
  if (json) fmt::print("{}\n", boost::json::serialize(restored_json(restored, undone, wishes)));
}

Result<std::shared_ptr<const store::Keyring>> keys_of_directory(const ServeSettings& settings) {
  COTERIE_TRY(source, key_source(settings));
  if (!source) return std::shared_ptr<const store::Keyring>();
  return encryption::read_keys(*source);
}

}  // namespace

int restore(Arguments arguments) {
  Flags flags(
      std::string(restore_command),
      "Builds the data directory of a new cluster's first node from a backup. Further nodes "
      "start empty and copy from it.");
  RestoreWishes wishes;
  ServeSettings& settings = wishes.settings;
  std::string at, nodes;
  bool json = false;
  flags.text("--from", "PLACE", wishes.from,
             "a directory, s3://BUCKET/PREFIX, a file, or - for standard input");
  flags.text("--data", "FOLDER", wishes.data, "the data directory to write: an empty or a new one");
  flags.text("--at", "TIME", at,
             "2026-12-26T14:30:00+01:00, Unix milliseconds, or index:N; without it, the end of the "
             "backup");
  flags.text("--chain", "NAME", wishes.chain, "use only this chain (see `coterie backup list`)");
  flags.number("--node", "N", wishes.node, "the number of the node that will have the directory");
  flags.text("--nodes", "N,...", nodes,
             "keep a sharded cluster's groups, and divide them among these nodes. Run the restore "
             "once for each");
  const BackupKeyFlags key_flags(flags);
  flags.text("--encryption-key-file", "FILE", settings.encryption_key_file,
             "encrypt the directory, as for `coterie serve`");
  flags.text("--encryption-key-command", "COMMAND", settings.encryption_key_command, "the same");
  flags.on("--json", json, "print the result as JSON");
  if (const auto code = flags.parse(arguments)) return *code;
  const auto wrong = [json](const std::string& mistake) {
    return wrong_backup_flags(restore_command, mistake, json);
  };
  if (wishes.from.empty() || wishes.data.empty())
    return wrong("name the backup with --from, and an empty data directory with --data");
  if (wishes.node == 0) return wrong("--node: a node is a number from 1 on");
  if (flags.given("--nodes")) {
    const auto numbers = read_numbers(nodes);
    if (!numbers) return wrong("--nodes: " + numbers.error().message);
    if (!numbers->contains(wishes.node)) return wrong("--node must be one of --nodes");
    for (const uint64_t number : *numbers) wishes.nodes.emplace(number);
  }
  if (flags.given("--chain") && wishes.chain.empty())
    return wrong("--chain is empty: give a name that `coterie backup list` shows");
  if (flags.given("--at")) {
    const auto moment = backup::read_moment(at);
    if (!moment) return wrong("--at: " + moment.error().message);
    wishes.moment = *moment;
  }
  if (backup::is_stream(wishes.from) && (flags.given("--at") || flags.given("--chain")))
    return wrong(
        "--at and --chain need a directory or a bucket: a file or a pipe holds one snapshot");
  const auto backup_keys = key_flags.read();
  if (!backup_keys) return report_failure(restore_command, backup_keys.error(), json);
  const auto directory_keys = keys_of_directory(settings);
  if (!directory_keys) return report_failure(restore_command, directory_keys.error(), json);
  wishes.backup_keys = *backup_keys;
  wishes.directory_keys = *directory_keys;
  std::signal(SIGXFSZ, SIG_IGN);
  StoredBackup stored;
  auto restored = run_restore(wishes, stored);
  if (!restored) return report_failure(restore_command, restored.error(), json);
  report_restored(*std::move(restored), stored, wishes, json);
  return exit_done;
}

}  // namespace coterie::cli
