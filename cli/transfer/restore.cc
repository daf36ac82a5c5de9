// coterie restore: builds the first node of a new cluster from a backup. Its other form is in restore_keys.h.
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
#include "cli/transfer/restore_keys.h"
#include "cli/transfer/restore_losses.h"
#include "coterie/base/text/losses.h"
#include "coterie/base/text/readable.h"
#include "coterie/operate/backup/later_users.h"
#include "coterie/operate/backup/new_cluster.h"
#include "coterie/operate/backup/restored_groups.h"
#include "coterie/operate/backup/stream.h"
#include "coterie/os/shell_word.h"
#include "coterie/server/serve/security/protection_record.h"
#include "coterie/server/state/acl/users.h"

namespace coterie::cli {

namespace {

constexpr std::string_view restore_command = "coterie restore";
constexpr size_t changed_users_shown_max = 20;

struct RestoreWishes {
  std::string from, data, chain, users = "both";
  bool accepts_loss = false, plaintext = false;
  backup::Moment moment;
  uint64_t node = 1;
  std::set<NodeId> nodes;  // empty: the cluster is restored as one group
  ServeSettings settings;  // only those for the key of the directory
  std::shared_ptr<const store::Keyring> backup_keys, directory_keys;

  bool is_of_the_end() const { return chain.empty() && moment == backup::Moment{}; }
  bool has_control_group() const { return nodes.empty() || *nodes.begin() == NodeId(node); }
  backup::UsersFrom users_from() const {
    using enum backup::UsersFrom;
    return users == "latest" ? latest : users == "restored" ? restored : both;
  }
  bool encrypts() const { return directory_keys && directory_keys->current() != 0; }
};

struct Restored {
  ClusterId cluster;  // the new one; zero: another node has its control group
  backup::PartHeader snapshot;
  Index index;
  int64_t until_ms = 0;
  uint64_t keys = 0, digests_compared = 0, tokens_above = 0;
  store::KeyId master_key = 0;
  std::shared_ptr<const state::ShardMap> shards;
  std::shared_ptr<const state::Users> users;  // null: no user was ever changed
  std::vector<backup::ChangedUser> changed_users;
  std::vector<std::string> warnings;  // the losses that were accepted
  std::vector<uint64_t> groups;       // in this directory, with --nodes
  uint32_t safeguards = 0;            // that the node needs
  bool tiering = false;
};

// --requirepass guards the default user only on its own node, and is in no backup.
bool needs_no_password(const std::shared_ptr<const state::Users>& users) {
  if (users == nullptr) return true;
  const state::acl::User& user = users->default_user()->rules;
  return user.on && user.nopass;
}

WallTime restore_clock() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return {std::chrono::duration_cast<std::chrono::milliseconds>(now).count()};
}

// What can be refused without reading the data is refused before the directory is touched.
class Restore {
 public:
  explicit Restore(const RestoreWishes& wishes) : wishes_(wishes) {}

  Result<Restored> run();

 private:
  Result<void> choose_chains();
  Result<void> accept(const std::vector<std::string>& losses);
  Result<state::State> with_later_users(const state::State& state,
                                        const backup::Replayed& replayed);
  Result<void> demand_safeguards(const backup::Replayed& replayed, const state::State& control);
  void summarize(const backup::Replayed& replayed, const state::State& control);

  const RestoreWishes& wishes_;
  Progress progress_{std::string(restore_command)};
  const backup::Reading reading_ = reading_with(wishes_.backup_keys.get(), progress_);
  StoredBackup stored_;
  std::vector<const backup::Chain*> chains_;  // empty: the backup is a stream
  std::optional<backup::LaterUsers> later_users_;
  Restored restored_;
};

Result<void> Restore::accept(const std::vector<std::string>& losses) {
  if (!losses.empty() && !wishes_.accepts_loss)
    return fail(Fault::refused, refusal_of_loss(fmt::to_string(fmt::join(losses, "; and "))));
  restored_.warnings.insert(restored_.warnings.end(), losses.begin(), losses.end());
  return {};
}

// A stream that is given a key counts as encrypted, since it can be read only once.
Result<void> Restore::choose_chains() {
  bool is_encrypted = wishes_.backup_keys != nullptr;
  if (!backup::is_stream(wishes_.from)) {
    COTERIE_TRY(opened, open_backup(wishes_.from, wishes_.chain));
    stored_ = std::move(opened);
    COTERIE_TRY(chosen, backup::chains_for(stored_.chains, wishes_.moment));
    chains_ = std::move(chosen);
    const store::KeyId key = chains_.front()->manifest->master_key;
    COTERIE_CHECK(backup::check_key(key, wishes_.backup_keys.get()));
    is_encrypted = key != 0;
  }
  if (is_encrypted && !wishes_.encrypts() && !wishes_.plaintext) {
    return fail(Fault::refused,
                "the backup is encrypted, and the directory would not be: give its key with "
                "--encryption-key-file. To store the data unencrypted, add --plaintext");
  }
  if (chains_.empty()) return {};
  if (wishes_.is_of_the_end()) return accept(losses_of_newer_chains(stored_, *chains_.front()));
  if (wishes_.has_control_group())
    later_users_.emplace(*stored_.store, stored_.ends, chains_, reading_);
  return {};
}

// Data groups get the users from the control group, before their first request.
Result<state::State> Restore::with_later_users(const state::State& state,
                                               const backup::Replayed& replayed) {
  if (!later_users_) return state;
  state::StateData data = state.data();
  COTERIE_TRY(changed, later_users_->carry_into(data, replayed, wishes_.users_from()));
  restored_.changed_users = std::move(changed);
  if (!later_users_->problem().empty() && wishes_.users_from() != backup::UsersFrom::restored) {
    COTERIE_CHECK(accept({fmt::format(
        "not all later changes of users can be read ({}), so a revoked login may work again",
        later_users_->problem())}));
  }
  return state::State(std::move(data));
}

// The node then starts only with what the old ones had. Encryption is up to this command's flags.
Result<void> Restore::demand_safeguards(const backup::Replayed& replayed,
                                        const state::State& control) {
  const backup::PartHeader& last = chains_.empty() ? replayed.snapshot : chains_.front()->head;
  using enum server::Safeguard;
  restored_.safeguards = last.safeguards & ~bit_of(encryption);
  if (!needs_no_password(control.users()))
    restored_.safeguards &= ~(bit_of(login) | bit_of(http_login));
  if (restored_.safeguards == 0) return {};
  server::ServeOptions node;
  node.data = wishes_.data;
  return server::save_protection(node, {restored_.safeguards});
}

void Restore::summarize(const backup::Replayed& replayed, const state::State& control) {
  restored_.snapshot = replayed.snapshot;
  restored_.index = replayed.state.applied();
  const auto standby = backup::standby_moment_of(replayed.state);
  restored_.until_ms = standby ? standby->until_ms : replayed.until_ms;
  restored_.keys = replayed.keys() - (wishes_.has_control_group() ? 0 : control.keys());
  restored_.digests_compared = replayed.digests_compared;
  restored_.tokens_above = control.revision().value;
  restored_.master_key = replayed.master_key;
  restored_.shards = replayed.shards;
  restored_.users = control.users();
  restored_.tiering = control.settings().tiering;
  std::ranges::sort(restored_.groups);
  if (wishes_.moment.time_ms != replayed.state.now_ms()) return;
  restored_.warnings.emplace_back(
      "--at includes the writes of that very millisecond. To leave out a command that `coterie "
      "backup list --find` shows, give the index:N with which its line begins");
}

Result<Restored> Restore::run() {
  COTERIE_CHECK(backup::NewDirectory::check(wishes_.data));
  COTERIE_CHECK(choose_chains());
  COTERIE_TRY(directory, backup::NewDirectory::claim(wishes_.data));
  backup::Reading reading = reading_;
  const auto show = [this](uint64_t bytes) {
    if (progress_.due()) progress_.show("wrote " + backup_size_text(bytes));
  };
  const NodeId node(wishes_.node);
  std::optional<backup::RestoredGroups> groups;
  if (!wishes_.nodes.empty()) {
    reading.needs_keys = false;
    reading.each_group = &groups.emplace(
        wishes_.nodes, node,
        std::max(restore_clock(), WallTime{chains_.empty() ? 0 : chains_.front()->end_ms()}),
        [&](const state::GroupRecord& group, const state::State& state) {
          restored_.groups.push_back(group.id.value);
          return directory.add_group(group.id, group.identity, state, node, wishes_.directory_keys,
                                     show);
        });
  }
  COTERIE_TRY(replayed, chains_.empty()
                            ? load_stream(wishes_.from, reading)
                            : backup::replay(*stored_.store, chains_, wishes_.moment, reading));
  const WallTime now = restore_clock();
  const int64_t end_ms = chains_.empty() ? replayed.until_ms : chains_.front()->end_ms();
  COTERIE_CHECK(accept(losses_of_replay(replayed, wishes_.moment, end_ms, now)));
  COTERIE_TRY(renewed,
              groups ? Result<state::State>(groups->control())
                     : backup::for_new_cluster(replayed.state, std::max(now, WallTime{end_ms})));
  COTERIE_TRY(control, with_later_users(renewed, replayed));
  COTERIE_CHECK(demand_safeguards(replayed, control));
  if (wishes_.has_control_group()) {
    COTERIE_TRY(cluster, directory.fill(replayed.snapshot.cluster, control, node,
                                        wishes_.directory_keys, show));
    restored_.cluster = cluster;
    restored_.groups.push_back(state::control_group.value);
  } else {
    COTERIE_CHECK(directory.finish());
  }
  summarize(replayed, control);
  return std::move(restored_);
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

// All directories must be of the same point, also if the backup has gone on meanwhile.
std::string flags_of_other_nodes(const Restored& restored, const RestoreWishes& wishes) {
  std::string nodes = fmt::format("--nodes {}", fmt::join(wishes.nodes, ","));
  if (wishes.users != "both") nodes += " --users " + wishes.users;
  if (wishes.accepts_loss) nodes += std::string(" ") + accept_loss_flag;
  return backup::is_stream(wishes.from) ? nodes
                                        : fmt::format("{} --chain {} --at index:{}", nodes,
                                                      restored.snapshot.chain, restored.index);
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

std::string_view fate_of_user(const Restored& restored, const std::string& name) {
  const state::SharedAccount account =
      (restored.users != nullptr ? *restored.users : state::Users::initial()).named(name);
  return account == nullptr ? "absent" : account->rules.on ? "on" : "off";
}

void print_changed_users(const Restored& restored) {
  const std::vector<backup::ChangedUser>& users = restored.changed_users;
  const size_t shown = std::min(users.size(), changed_users_shown_max);
  for (const auto& [name, change] : std::span(users).first(shown)) {
    fmt::print("user {} {} after that moment, and is {} now\n", readable(name), change,
               fate_of_user(restored, name));
  }
  if (shown < users.size())
    fmt::print("--json lists {} more users that were changed\n", users.size() - shown);
}

void print_restored(const Restored& restored, const RestoreWishes& wishes) {
  fmt::print("restored {} key{} as of {} (index {} of cluster {})\n", restored.keys,
             restored.keys == 1 ? "" : "s", backup::time_text(restored.until_ms), restored.index,
             restored.snapshot.cluster.text());
  print_changed_users(restored);
  if (wishes.nodes.empty()) {
    print_steps_for_one_group(restored, wishes);
  } else {
    print_steps_for_groups(restored, wishes);
  }
  fmt::print(
      "a backup does not hold the flags that protect a node. Add those that the old nodes had, "
      "such as --requirepass-file, --tls-dir, {}--audit-log, --http-auth and --jwt-keys-file\n",
      wishes.encrypts() ? "" : "--encryption-key-file, ");
  if (restored.safeguards != 0) {
    fmt::print("{}\n", server::lack_text("this node does not start while it", restored.safeguards,
                                         "the old nodes had"));
  }
  if (needs_no_password(restored.users) &&
      (restored.safeguards & bit_of(server::Safeguard::login)) == 0)
    fmt::print("without --requirepass-file, this node serves clients that give no password\n");
  if (restored.shards == nullptr || !wishes.nodes.empty()) return;
  fmt::print(
      "the cluster was sharded, and is restored as one group. To shard it as before:\n    {}\n",
      fmt::join(commands_to_shard(*restored.shards), "\n    "));
}

boost::json::object restored_json(const Restored& restored, const RestoreWishes& wishes) {
  boost::json::array users;
  for (const auto& [name, change] : restored.changed_users) {
    users.push_back(boost::json::object{
        {"user", readable(name)}, {"change", change}, {"restored", fate_of_user(restored, name)}});
  }
  boost::json::object out{{"cluster", restored.cluster.text()},
                          {"node", wishes.node},
                          {"from_cluster", restored.snapshot.cluster.text()},
                          {"chain", restored.snapshot.chain},
                          {"index", restored.index.value},
                          {"until", backup::time_text(restored.until_ms)},
                          {"until_ms", restored.until_ms},
                          {"keys", restored.keys},
                          {"digests_compared", restored.digests_compared},
                          {"tokens_above", restored.tokens_above},
                          {"encrypted", wishes.encrypts()},
                          {"start_with", command_to_start(restored, wishes)},
                          {"needs_requirepass", needs_no_password(restored.users)},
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

void report_restored(const Restored& restored, const RestoreWishes& wishes, bool json) {
  if (restored.master_key == 0 && wishes.backup_keys)
    fmt::print(stderr, "{}: a key was given, but this backup is not encrypted\n", restore_command);
  for (const std::string& warning : restored.warnings)
    fmt::print(stderr, "{}: warning: {}\n", restore_command, warning);
  if (json) {
    fmt::print("{}\n", boost::json::serialize(restored_json(restored, wishes)));
  } else {
    print_restored(restored, wishes);
  }
}

Result<std::shared_ptr<const store::Keyring>> keys_of_directory(const ServeSettings& settings) {
  COTERIE_TRY(source, key_source(settings));
  if (!source) return std::shared_ptr<const store::Keyring>();
  return encryption::read_keys(*source);
}

void declare_restore_flags(Flags& flags, RestoreWishes& wishes, std::string& at,
                           std::string& nodes) {
  ServeSettings& settings = wishes.settings;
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
  flags.text("--encryption-key-file", "FILE", settings.encryption_key_file,
             "encrypt the directory, as for `coterie serve`");
  flags.text("--encryption-key-command", "COMMAND", settings.encryption_key_command, "the same");
  flags.on("--plaintext", wishes.plaintext,
           "restore an encrypted backup without encrypting the directory");
  flags.choice("--users", {"both", "latest", "restored"}, wishes.users,
               "with --at or --chain: users keep what they have both then and at the end of the "
               "backup, or are those of the end, or those of the restored moment");
  flags.on(accept_loss_flag, wishes.accepts_loss,
           "restore although the result lacks something, such as a group or a newer chain");
}

}  // namespace

int restore(Arguments arguments) {
  Flags flags(
      std::string(restore_command),
      "Builds the data directory of a new cluster's first node from a backup. Further nodes "
      "start empty and copy from it. With --url, it brings some keys back into a running cluster "
      "instead.");
  RestoreWishes wishes;
  std::string at, nodes;
  declare_restore_flags(flags, wishes, at, nodes);
  const BackupKeyFlags key_flags(flags);
  const KeyRestore key_restore(flags);
  if (const auto code = flags.parse(arguments)) return *code;
  const bool json = key_restore.json();
  const auto wrong = [json](const std::string& mistake) {
    return wrong_backup_flags(restore_command, mistake, json);
  };
  if (wishes.from.empty() || (wishes.data.empty() && !key_restore.is_asked_for())) {
    return wrong(
        "name the backup with --from, and an empty data directory with --data or a running cluster "
        "with --url");
  }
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
  if (key_restore.is_asked_for()) {
    return key_restore.run(
        {wishes.from, wishes.chain, wishes.moment, backup_keys->get(), wishes.accepts_loss});
  }
  const auto directory_keys = keys_of_directory(wishes.settings);
  if (!directory_keys) return report_failure(restore_command, directory_keys.error(), json);
  wishes.backup_keys = *backup_keys;
  wishes.directory_keys = *directory_keys;
  std::signal(SIGXFSZ, SIG_IGN);
  const Result<Restored> restored = Restore(wishes).run();
  if (!restored) return report_failure(restore_command, restored.error(), json);
  report_restored(*restored, wishes, json);
  return exit_done;
}

}  // namespace coterie::cli
