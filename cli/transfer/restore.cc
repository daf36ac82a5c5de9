// coterie restore: builds the first node of a new cluster from a backup.
#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>

#include <boost/json.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/common/exit_codes.h"
#include "cli/operate/cluster_flags.h"
#include "cli/serve/encryption_options.h"
#include "cli/subcommands.h"
#include "cli/transfer/backup_flags.h"
#include "cli/transfer/restore_warnings.h"
#include "coterie/base/readable.h"
#include "coterie/operate/backup/new_cluster.h"
#include "coterie/operate/backup/stream.h"
#include "coterie/os/shell_word.h"

namespace coterie::cli {

namespace {

constexpr std::string_view restore_command = "coterie restore";
constexpr int64_t restore_clock_tolerance_ms = 5'000;

struct RestoreWishes {
  std::string from, data, chain;
  backup::Moment moment;
  uint64_t node = 1;
  ServeSettings settings;  // only those for the key of the directory
  std::shared_ptr<const store::Keyring> backup_keys, directory_keys;

  bool is_of_the_end() const { return chain.empty() && moment == backup::Moment{}; }
  bool encrypts() const { return directory_keys && directory_keys->current() != 0; }
};

// Without the state, whose memory may be needed for a later snapshot.
struct Restored {
  ClusterId cluster;  // the new one
  backup::RestoredPoint point;
  int64_t until_ms = 0;
  uint64_t keys = 0, digests_compared = 0, tokens_above = 0;
  store::KeyId master_key = 0;
  std::shared_ptr<const state::ShardMap> shards;
  std::vector<std::string> warnings = {};
};

Restored summary_of(const backup::Replayed& replayed, ClusterId cluster) {
  const state::State& state = replayed.state;
  return {.cluster = cluster,
          .point = {replayed.snapshot.cluster,
                    replayed.snapshot.chain,
                    {state.applied(), state.applied_term(), 0, state.now_ms()},
                    state.users()},
          .until_ms = replayed.until_ms,
          .keys = state.keys(),
          .digests_compared = replayed.digests_compared,
          .tokens_above = state.revision().value,
          .master_key = replayed.master_key,
          .shards = replayed.shards};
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
  const backup::Reading reading = reading_with(wishes.backup_keys.get(), progress);
  COTERIE_TRY(replayed, chains.empty()
                            ? load_stream(wishes.from, reading)
                            : backup::replay(*stored.store, chains, wishes.moment, reading));
  const WallTime now{std::chrono::duration_cast<std::chrono::milliseconds>(
                         std::chrono::system_clock::now().time_since_epoch())
                         .count()};
  const int64_t end_ms = chains.empty() ? replayed.until_ms : chains.front()->end_ms();
  if (end_ms - now.ms > restore_clock_tolerance_ms) {
    progress.clear();
    fmt::print(
        stderr,
        "{}: warning: this machine's clock is {} s behind the end of the backup. If it is wrong, "
        "set it before the node starts: new fencing tokens are derived from it\n",
        restore_command, (end_ms - now.ms) / 1'000);
  }
  COTERIE_TRY(state, backup::for_new_cluster(replayed.state, std::max(now, WallTime{end_ms})));
  replayed.state = std::move(state);
  const auto show = [&progress](uint64_t bytes) {
    if (progress.due()) progress.show("wrote " + backup_size_text(bytes));
  };
  COTERIE_TRY(cluster,
              directory.fill(replayed.state, NodeId(wishes.node), wishes.directory_keys, show));
  Restored restored = summary_of(replayed, cluster);
  if (!chains.empty() && wishes.is_of_the_end())
    restored.warnings = warnings_about_chains(stored, *chains.front());
  if (wishes.moment.time_ms == restored.point.position.stamp_ms) {
    restored.warnings.emplace_back(
        "--at includes the writes of that very millisecond. To leave out a command that `coterie "
        "backup list --find` shows, give the index:N with which its line begins");
  }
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

std::string command_to_start(const RestoreWishes& wishes) {
  std::string command =
      fmt::format("coterie serve --node {} --data {}", wishes.node, os::shell_word(wishes.data));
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

void print_restored(const Restored& restored, const RestoreWishes& wishes) {
  fmt::print("restored {} key{} as of {} (index {} of cluster {})\n", restored.keys,
             restored.keys == 1 ? "" : "s", backup::time_text(restored.until_ms),
             restored.point.position.index, restored.point.cluster.text());
  fmt::print("this directory is node {} of the new cluster {}; new fencing tokens are above {}\n",
             wishes.node, restored.cluster.text(), restored.tokens_above);
  fmt::print(
      "start it with `{}`, then further nodes with empty directories. Add --peer-listen if they "
      "are to --join it\n",
      command_to_start(wishes));
  fmt::print(
      "a backup does not hold the flags that protect a node. Add those that the old nodes had, "
      "such as --requirepass-file, --tls-dir, {}--audit-log, --http-auth and --jwt-keys-file\n",
      wishes.encrypts() ? "" : "--encryption-key-file, ");
  if (needs_no_password(restored))
    fmt::print("without --requirepass-file, this node serves clients that give no password\n");
  if (restored.shards == nullptr) return;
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
                          {"start_with", command_to_start(wishes)},
                          {"needs_requirepass", needs_no_password(restored)},
                          {"undone_users", users},
                          {"warnings", boost::json::value_from(restored.warnings)}};
  if (restored.shards != nullptr)
    out["shard_with"] = boost::json::value_from(commands_to_shard(*restored.shards));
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
  if (!wishes.is_of_the_end()) {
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
  std::string at;
  bool json = false;
  flags.text("--from", "PLACE", wishes.from,
             "a directory, s3://BUCKET/PREFIX, a file, or - for standard input");
  flags.text("--data", "FOLDER", wishes.data, "the data directory to write: an empty or a new one");
  flags.text("--at", "TIME", at,
             "2026-12-26T14:30:00+01:00, Unix milliseconds, or index:N; without it, the end of the "
             "backup");
  flags.text("--chain", "NAME", wishes.chain, "use only this chain (see `coterie backup list`)");
  flags.number("--node", "N", wishes.node, "the number of the node that will have the directory");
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
