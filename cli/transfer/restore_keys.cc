// See restore_keys.h.
#include "cli/transfer/restore_keys.h"

#include <algorithm>
#include <cstdio>

#include <boost/json.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/common/exit_codes.h"
#include "cli/transfer/backup_flags.h"
#include "cli/transfer/restore_losses.h"
#include "coterie/base/text/losses.h"
#include "coterie/operate/backup/stream.h"
#include "coterie/operate/undo/plan_writer.h"
#include "coterie/server/node/group/ancestry.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::cli {

namespace {

using undo::Fate;

constexpr std::string_view key_restore_command = "coterie restore";

struct FateText {
  Fate fate;
  const char* in_json;
  const char* heading;
  size_t names_max;
};
constexpr FateText fate_texts[] = {
    {Fate::create, "create", "to create", 5},
    {Fate::change, "change", "to change", 20},
    {Fate::remove, "delete", "to delete", 20},
    {Fate::kept, "kept", "kept, because they may hold later writes", 100},
    {Fate::too_large, "too_large", "Bloom filters that are too large to be restored", 100},
    {Fate::newer, "newer", "newer, and left alone", 20},
    {Fate::feed, "feeds", "feeds, which are left alone", 20},
    {Fate::expired, "expired", "expired since", 0},
    {Fate::unchanged, "unchanged", "already as they were", 0}};

uint64_t count_with(const undo::Plan& plan, Fate fate) {
  return static_cast<uint64_t>(std::ranges::count(plan.keys, fate, &undo::PlannedKey::fate));
}

void print_fate(const undo::Plan& plan, const FateText& text) {
  const uint64_t count = count_with(plan, text.fate);
  if (count == 0) return;
  fmt::print("{}: {}\n", text.heading, count);
  size_t shown = 0;
  for (const undo::PlannedKey& key : plan.keys) {
    if (key.fate == text.fate && shown++ < text.names_max)
      fmt::print("    {}\n", quoted_key(key.name));
  }
  if (text.names_max > 0 && count > text.names_max)
    fmt::print("    and {} more, which --json lists\n", count - text.names_max);
}

void print_plan_json(const undo::Plan& plan, const std::string& time, bool is_dry_run) {
  boost::json::object out{{"as_of", time}, {"dry_run", is_dry_run}};
  for (const FateText& text : fate_texts) {
    boost::json::array names;
    for (const undo::PlannedKey& key : plan.keys) {
      if (key.fate == text.fate && text.names_max > 0) names.emplace_back(key_for_json(key.name));
    }
    out[text.in_json] = std::move(names);
    if (text.names_max == 0) out[text.in_json] = count_with(plan, text.fate);
  }
  fmt::print("{}\n", boost::json::serialize(out));
}

Result<void> write_plan(undo::Plan& plan, undo::LiveCluster& cluster, bool json) {
  const auto planned = std::ranges::count_if(plan.keys, &undo::PlannedKey::is_written);
  const uint64_t kept_before = count_with(plan, Fate::kept);
  Progress progress{std::string(key_restore_command)};
  const Result<void> done = undo::carry_out(plan, cluster, [&](uint64_t keys) {
    if (progress.due()) progress.show(fmt::format("restored {} of {} keys", keys, planned));
  });
  progress.clear();
  const auto arrived = std::ranges::count_if(plan.keys, &undo::PlannedKey::is_done);
  if (!done) {
    return fail(done.error().fault,
                fmt::format("{}. At least {} of {} keys are restored: run the same command again "
                            "for the rest",
                            done.error().message, arrived, planned));
  }
  if (json) return {};
  if (count_with(plan, Fate::kept) > kept_before)
    print_fate(plan, {Fate::kept, "", "kept, with those that were written meanwhile", 100});
  fmt::print("restored {} key{}\n", arrived, arrived == 1 ? "" : "s");
  return {};
}

int exit_code_of_plan(const undo::Plan& plan, const undo::PlanRules& rules, bool accepts_loss) {
  const uint64_t kept = count_with(plan, Fate::kept);
  const uint64_t missing = kept + count_with(plan, Fate::too_large);
  if (missing == 0 || accepts_loss) return exit_done;
  const char* advice =
      kept == 0 ? "A restore with --data has them"
      : rules.knows_mistake || rules.overwrites
          ? "--as restores a copy beside them, and --overwrite gives up the later writes"
          : "With --until, those that only the mistake has changed go back. --as restores a copy "
            "beside them, and --overwrite gives up the later writes";
  std::fflush(stdout);
  fmt::print(stderr, "{}: {} key{} not go back. {}. To leave {}, add {}\n", key_restore_command,
             missing, missing == 1 ? " does" : "s do", advice, missing == 1 ? "it" : "them",
             accept_loss_flag);
  return exit_no;
}

bool are_related_clusters(std::string_view one, std::string_view other) {
  constexpr size_t digits = 32, digits_of_half = 16;
  ClusterId first, second;
  return one.size() == digits && other.size() == digits &&
         state::parse_unsigned(one.substr(digits_of_half), first.low, 16) &&
         state::parse_unsigned(other.substr(digits_of_half), second.low, 16) &&
         node::are_related(first, second);
}

Result<void> check_relation(const undo::PastKeys& past, const undo::LiveCluster::Identity& target) {
  const std::string own = past.snapshot.cluster.text();
  if (are_related_clusters(own, target.cluster) ||
      are_related_clusters(own, target.former_primary) ||
      (past.standby && are_related_clusters(past.standby->primary, target.cluster)))
    return {};
  return fail(Fault::refused,
              fmt::format("the backup is of cluster {}, but --url names cluster {}. To restore "
                          "into it anyway, add --other-cluster",
                          own, target.cluster));
}

}  // namespace

KeyRestore::KeyRestore(Flags& flags)
    : flags_(flags),
      cluster_(flags, ClusterFlags::Use::importing),
      selection_(flags, SelectionFlags::Takes::many_keys) {
  flags.text("--until", "TIME", until_,
             "the end of the mistake: keys that are still as it has left them go back to --at. "
             "Without it, only missing keys are restored");
  declare_cause_flags(flags, causes_);
  flags.text("--as", "PREFIX", as_, "restore under this prefix or name instead");
  flags.number("--to-db", "N", to_db_, "restore into this database instead of that of --db");
  flags.on("--overwrite", overwrites_,
           "take all chosen keys back to --at, and lose the later writes; with --command or --by, "
           "all that those have changed");
  flags.on("--dry-run", is_dry_run_, "only list what would be created, changed and deleted");
  flags.on("--other-cluster", may_be_other_cluster_,
           "restore into a cluster that is not known to be related to the backup");
  flags.text("--patience", "DURATION", patience_, "for how long the cluster may fail to answer");
}

bool KeyRestore::is_asked_for() const {
  const char* const own[] = {"--url", "--name", "--prefix", "--db",        "--until",  "--command",
                             "--by",  "--as",   "--to-db",  "--overwrite", "--dry-run"};
  return std::ranges::any_of(own, [this](const char* flag) { return flags_.given(flag); });
}

Result<KeyRestore::Request> KeyRestore::read_request(const Backup& given) const {
  const auto wrong = [](std::string mistake) { return fail(Fault::invalid, std::move(mistake)); };
  for (const char* flag : {"--data", "--node", "--nodes", "--users", "--plaintext",
                           "--encryption-key-file", "--encryption-key-command"}) {
    if (!flags_.given(flag)) continue;
    return wrong(fmt::format(
        "{} is for a new cluster, which gets all keys. Some keys go into a running one, with --url",
        flag));
  }
  if (!flags_.given("--url")) return wrong("name the running cluster with --url");
  if (backup::is_stream(given.from))
    return wrong("with --url, --from must name a directory, or s3://BUCKET/PREFIX");
  if (flags_.given("--key") && !flags_.given("--cert"))
    return wrong("--key is the private key of --cert: name a key with --name");
  COTERIE_CHECK(check_cause_flags(flags_));
  COTERIE_TRY(from, selection_.read());
  COTERIE_TRY(until, moment_of_flag(flags_, "--until"));
  COTERIE_TRY(db, database_of_flag("--to-db", flags_.given("--to-db") ? to_db_ : from.db));
  if (flags_.given("--as") && as_.empty()) return wrong("--as is empty: give the new prefix");
  const undo::Selection to{db, flags_.given("--as") ? as_ : from.prefix, from.is_one_key};
  const bool has_until = flags_.given("--until");
  if (has_until && !flags_.given("--at"))
    return wrong("--until needs --at, the moment before the mistake");
  if (!has_until && !causes_.is_empty()) return wrong("--command and --by need --until");
  // A copy elsewhere was never touched by the mistake. The flags of a history are taken all the same.
  const bool knows_mistake = has_until && (!overwrites_ || !causes_.is_empty()) &&
                             to.db == from.db && to.prefix == from.prefix;
  Request request{{from, given.at}, {from, to, knows_mistake, overwrites_}};
  if (knows_mistake) request.question = {from, given.at, until, causes_};
  return request;
}

Result<undo::PastKeys> KeyRestore::read_backup(const Backup& given, const Request& request,
                                               const undo::LiveCluster::Identity& target) const {
  COTERIE_TRY(stored, open_backup(given.from, given.chain));
  Progress progress{std::string(key_restore_command)};
  COTERIE_TRY(past, undo::read_past_keys(*stored.store, stored.chains, request.question,
                                         reading_with(given.keys, progress)));
  progress.clear();
  if (!may_be_other_cluster_) COTERIE_CHECK(check_relation(past, target));
  std::vector<std::string> losses =
      losses_of_moment(past.snapshot, given.at, past.at_ms, past.standby);
  if (given.chain.empty() && given.at == backup::Moment()) {
    const auto chosen = std::ranges::find(stored.chains, past.snapshot.chain, &backup::Chain::name);
    for (std::string& loss : losses_of_newer_chains(stored, *chosen))
      losses.push_back(std::move(loss));
  }
  if (!losses.empty() && !given.accepts_loss)
    return fail(Fault::refused, refusal_of_loss(fmt::to_string(fmt::join(losses, "; and "))));
  for (const std::string& loss : losses)
    fmt::print(stderr, "{}: warning: {}\n", key_restore_command, loss);
  return past;
}

Result<int> KeyRestore::restore(const Backup& given, const Request& request,
                                undo::LiveCluster& cluster) const {
  COTERIE_TRY(target, cluster.identify());
  if (target.is_standby)
    return fail(Fault::refused, "--url names a standby: restore into its primary");
  if (target.cluster.empty() && !may_be_other_cluster_) {
    return fail(Fault::refused,
                "this user may not ask which cluster --url names: give it +coterie|status, or add "
                "--other-cluster");
  }
  COTERIE_TRY(past, read_backup(given, request, target));
  const std::string time = backup::time_text(past.standby ? past.standby->until_ms : past.at_ms);
  const undo::PlanRules& rules = request.rules;
  // Otherwise a mistyped prefix or moment would pass for a success, or delete all keys.
  const auto counts = [&](const auto& key) { return !rules.knows_mistake || key.second.left; };
  if (std::ranges::none_of(past.keys, counts)) {
    return fail(Fault::not_found,
                fmt::format("the backup has nothing to {} of {} as of {}: see `coterie backup "
                            "history`{}",
                            rules.knows_mistake ? "undo" : "restore", selection_text(rules.from),
                            time, rules.from.prefix.ends_with('*') ? ", and leave out the *" : ""));
  }
  COTERIE_TRY(plan, undo::make_plan(std::move(past), rules, cluster));
  if (!json()) {
    fmt::print("{}, as of {}\n", selection_text(rules.to), time);
    for (const FateText& text : fate_texts) print_fate(plan, text);
    if (is_dry_run_) fmt::print("this was a dry run, and nothing was changed\n");
    std::fflush(stdout);
  }
  if (!is_dry_run_) COTERIE_CHECK(write_plan(plan, cluster, json()));
  if (json()) print_plan_json(plan, time, is_dry_run_);
  return exit_code_of_plan(plan, rules, given.accepts_loss);
}

int KeyRestore::run(const Backup& given) const {
  const auto request = read_request(given);
  if (!request) return wrong_backup_flags(key_restore_command, request.error().message, json());
  const auto patience = positive_duration("--patience", patience_);
  if (!patience) return wrong_backup_flags(key_restore_command, patience.error().message, json());
  const auto urls = cluster_.urls();
  if (!urls)
    return report_failure(key_restore_command, urls.error(), json(),
                          exit_code_for_login(urls.error()));
  backup::ClusterSource source(*urls);
  undo::LiveCluster cluster(source, request->rules.to.db, *patience);
  const Result<void> is_one = check_one_cluster(*urls);
  const Result<int> code =
      is_one ? restore(given, *request, cluster) : std::unexpected(is_one.error());
  if (code) return *code;
  const Error& error = code.error();
  return report_failure(key_restore_command, {error.fault, error.message + login_advice(error)},
                        json());
}

}  // namespace coterie::cli
