// coterie backup: takes a backup of a running cluster, once or continuously.
#include <csignal>
#include <cstdio>

#include <boost/json.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include "cli/common/exit_codes.h"
#include "cli/operate/cluster_flags.h"
#include "cli/subcommands.h"
#include "cli/transfer/backup_flags.h"
#include "cli/transfer/supervision.h"
#include "coterie/base/text/losses.h"
#include "coterie/base/text/readable.h"
#include "coterie/operate/backup/cluster_source.h"
#include "coterie/operate/backup/shipper.h"
#include "coterie/operate/backup/stream.h"

namespace coterie::cli {

namespace {

constexpr std::string_view backup_command = "coterie backup";

struct BackupWishes {
  std::string to, without_groups, retain, new_chain_after = "7d", interval = "1s", patience = "30s";
  bool continuous = false, full = false, fast = false, verify = false, change_key = false;
  bool plaintext = false, accepts_loss = false;
};

void declare_backup_flags(Flags& flags, BackupWishes& wishes) {
  flags.text("--to", "PLACE", wishes.to,
             "a directory, s3://BUCKET/PREFIX, or - for one snapshot on standard output");
  flags.on("--continuous", wishes.continuous, "keep shipping the log, until SIGTERM or Ctrl-C");
  flags.text("--interval", "DURATION", wishes.interval, "between the rounds of --continuous");
  flags.text("--patience", "DURATION", wishes.patience,
             "--continuous exits when its login or its storage has been refused for this long");
  flags.text("--retain", "DURATION", wishes.retain,
             "remove this cluster's chains that end longer ago than this, such as 30d; never the "
             "last good one");
  flags.text("--new-chain-after", "DURATION", wishes.new_chain_after,
             "take a new snapshot when the last one is older than this, or than --retain");
  flags.on("--full", wishes.full, "take a new snapshot now");
  flags.text("--without-groups", "N,...", wishes.without_groups,
             "of a sharded cluster, take one snapshot that leaves out these lost groups");
  flags.on("--fast", wishes.fast,
           "copy the snapshot at full speed: in half the time, but the node's clients wait longer");
  flags.on("--verify", wishes.verify, "afterwards restore the chain into memory, to verify it");
  flags.on("--change-key", wishes.change_key,
           "go on with another key, or with none, although that of the last chain is not given");
  flags.on("--plaintext", wishes.plaintext,
           "take a backup without a key, although the nodes encrypt their disks");
  flags.on(accept_loss_flag, wishes.accepts_loss,
           "begin to back up to the place of another cluster, whose data this one does not have");
  flags.epilogue(
      "Also: coterie backup verify --from PLACE [OPTIONS]   restore into memory, and name what is "
      "damaged\n"
      "      coterie backup list --from PLACE [OPTIONS]     show the spans of time that can be "
      "restored\n"
      "      coterie backup history --from PLACE [OPTIONS]  list what has changed a key or a "
      "prefix\n"
      "      coterie backup show --from PLACE [OPTIONS]     show a key as it was at a past time\n"
      "S3 takes its settings and credentials from where the tools of AWS take them, such as "
      "AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION and AWS_ENDPOINT_URL.\n"
      "SIGHUP makes --continuous read its key again.");
}

Result<backup::BackupOptions> backup_options(const Flags& flags, const BackupWishes& wishes) {
  if (wishes.to.empty())
    return fail(Fault::invalid,
                "say where the backup goes: --to DIRECTORY, s3://BUCKET/PREFIX or -");
  if (wishes.to == "-" && (wishes.continuous || wishes.verify || flags.given("--retain"))) {
    return fail(Fault::invalid,
                "--continuous, --retain and --verify need a directory or a bucket: standard output "
                "takes one snapshot");
  }
  if (wishes.to == "-" && ::isatty(STDOUT_FILENO) != 0)
    return fail(Fault::invalid, "standard output is a terminal: redirect it to a file or a pipe");
  // A mistyped bucket, or a ~ that no shell has expanded, must not lead to a local backup.
  const std::string first_name = wishes.to.substr(0, wishes.to.find('/'));
  if (wishes.to.find("://") == std::string::npos &&
      (first_name == "~" || first_name.starts_with("s3:") || first_name.starts_with("S3:"))) {
    return fail(
        Fault::invalid,
        fmt::format("--to would be a folder named \"{}\": write a full path, or s3://BUCKET/PREFIX",
                    readable(first_name)));
  }
  for (const char* flag : {"--interval", "--patience"}) {
    if (!flags.given(flag) || wishes.continuous) continue;
    return fail(Fault::invalid,
                fmt::format("{} needs --continuous: without that, one backup is taken", flag));
  }
  if (wishes.continuous && wishes.verify) {
    return fail(Fault::invalid,
                "--verify would hold up --continuous: run `coterie backup verify --url ...` beside "
                "it, at intervals");
  }
  backup::BackupOptions options;
  if (flags.given("--without-groups")) {
    const auto groups = read_numbers(wishes.without_groups);
    if (!groups) return fail(Fault::invalid, "--without-groups: " + groups.error().message);
    if (wishes.continuous)
      return fail(Fault::invalid,
                  "--without-groups takes one snapshot, so it excludes --continuous");
    options.left_out = std::vector<GroupId>(groups->begin(), groups->end());
  }
  options.full = wishes.full;
  options.fast = wishes.fast;
  options.may_change_key = wishes.change_key;
  options.may_be_plaintext = wishes.plaintext;
  options.may_share_place = wishes.accepts_loss;
  COTERIE_TRY(interval, positive_duration("--interval", wishes.interval));
  COTERIE_TRY(age, positive_duration("--new-chain-after", wishes.new_chain_after));
  COTERIE_TRY(patience, positive_duration("--patience", wishes.patience));
  options.patience = patience;
  options.interval = interval;
  options.chain_age_max = age;
  if (!flags.given("--retain")) return options;
  COTERIE_TRY(retain, positive_duration("--retain", wishes.retain));
  options.retain = retain;
  return options;
}

void catch_backup_signals() {
  catch_stop_signals();
  struct sigaction action {};
  action.sa_handler = [](int) { stop_requests.reload = true; };
  action.sa_flags = SA_RESTART;
  ::sigaction(SIGHUP, &action, nullptr);
}

// Unlike fmt::print, it does not throw when the terminal has been closed.
void print_backup_note(const std::string& text) {
  std::fputs(fmt::format("{}: {}\n", backup_command, text).c_str(), stderr);
}

Result<void> verify_new_backup(object_store::ObjectStore& store, backup::Source& source,
                               const backup::PartHeader& head, const backup::Reading& reading) {
  COTERIE_TRY(chains, backup::read_chain_ends(store));
  const auto chain = std::ranges::find(chains, head.chain, &backup::Chain::name);
  if (chain == chains.end())
    return fail(Fault::corrupt, fmt::format("chain {} is gone from the storage", head.chain));
  COTERIE_CHECK(backup::list_chain(store, *chain));
  COTERIE_TRY(verdict, backup::verify(store, *chain, reading));
  if (!verdict.problems.empty()) {
    const bool marked = backup::mark_chain(store, *chain, verdict.problems).has_value();
    return fail(Fault::corrupt, fmt::format("{}; {}. {}", fmt::join(verdict.problems, "; "),
                                            backup::restorable_text(*chain, verdict.restorable),
                                            marked ? "The next backup begins a new chain"
                                                   : "Take a new backup with --full"));
  }
  if (!head.left_out.empty()) return {};
  auto node = backup::NodeFinder(source, head.cluster).connect();
  const auto recorded =
      node ? node->reader.record(true, head.until_ms) : std::unexpected(node.error());
  if (!recorded)
    print_backup_note("the cluster has not recorded the verification: " + recorded.error().message);
  return {};
}

Result<backup::BackupReport> run_backup(backup::Source& source, const BackupWishes& wishes,
                                        backup::BackupOptions options) {
  Progress progress{std::string(backup_command)};
  options.note = [&progress](const std::string& text) {
    progress.clear();
    print_backup_note(text);
  };
  // The usual rounds of a continuous backup are no long work.
  const uint64_t shown_from_bytes = wishes.continuous ? options.segment_bytes : 0;
  options.progress = [&progress, shown_from_bytes](std::string_view what, uint64_t bytes) {
    if (bytes >= shown_from_bytes && progress.due())
      progress.show(fmt::format("copied {} of {}", backup_size_text(bytes), what));
  };
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGXFSZ, SIG_IGN);
  if (wishes.to == "-") return backup::write_snapshot(source, *backup::standard_output(), options);
  COTERIE_TRY(store, object_store::open_store(wishes.to));
  backup::Shipper shipper(source, *store, options);
  COTERIE_CHECK(wishes.continuous ? shipper.run() : shipper.round());
  if (wishes.verify) {
    COTERIE_CHECK(verify_new_backup(*store, source, shipper.report().head,
                                    reading_with(options.keys.get(), progress)));
  }
  return shipper.report();
}

boost::json::object backup_json(const backup::BackupReport& report, bool verified) {
  boost::json::value gap;
  if (report.gap_ms) {
    gap = {{"from", backup::time_text(report.gap_ms->first)},
           {"to", backup::time_text(report.gap_ms->second)}};
  }
  return {{"cluster", report.head.cluster.text()},
          {"chain", report.head.chain},
          {"index", report.head.position.index.value},
          {"until", backup::time_text(report.head.until_ms)},
          {"until_ms", report.head.until_ms},
          {"snapshots", report.snapshots},
          {"snapshot_reason", report.reason},
          {"entries", report.entries},
          {"stored_bytes", report.stored_bytes},
          {"gap", gap},
          {"removed_chains", report.removed},
          {"encrypted", report.encrypted},
          {"verified", verified},
          {"recorded", report.recorded}};
}

std::string backup_text(const backup::BackupReport& report, bool verified) {
  return fmt::format("backed up{} until {} (index {}): {} snapshot{} and {} log entr{}, {}, {}",
                     verified ? " and verified" : "", backup::time_text(report.head.until_ms),
                     report.head.position.index, report.snapshots, report.snapshots == 1 ? "" : "s",
                     report.entries, report.entries == 1 ? "y" : "ies",
                     backup_size_text(report.stored_bytes),
                     report.encrypted ? "encrypted" : "not encrypted");
}

// A backup that is stored is reported, even if the rest of the job has failed.
int report_backup(const backup::BackupReport& report, const BackupWishes& wishes, bool json) {
  const std::optional<Error> failure = wishes.continuous ? std::nullopt : report.removal_failure;
  boost::json::object object = backup_json(report, wishes.verify);
  if (!report.head.left_out.empty()) {
    object["without_groups"] = left_out_json(report.head);
    print_backup_note("warning: this backup is " + left_out_text(report.head));
  }
  if (failure) {
    object["error"] = failure->message;
    object["fault"] = fault_name(failure->fault);
  }
  fmt::print(wishes.to == "-" ? stderr : stdout, "{}\n",
             json ? boost::json::serialize(object) : backup_text(report, wishes.verify));
  return failure ? report_failure(backup_command, *failure, false) : exit_done;
}

}  // namespace

int back_up(Arguments arguments) {
  if (!arguments.empty() && arguments[0] == "verify") return verify_backup(arguments.subspan(1));
  if (!arguments.empty() && arguments[0] == "list") return list_backups(arguments.subspan(1));
  if (!arguments.empty() && arguments[0] == "history") return list_history(arguments.subspan(1));
  if (!arguments.empty() && arguments[0] == "show") return show_past_key(arguments.subspan(1));
  Flags flags(
      std::string(backup_command),
      "Takes a consistent backup of a running cluster. Where there is a backup already, only "
      "the log since then is added.");
  BackupWishes wishes;
  declare_backup_flags(flags, wishes);
  const BackupKeyFlags key_flags(flags);
  const ClusterFlags cluster(flags, ClusterFlags::Use::administration);
  Supervision supervision(flags);
  if (const auto code = flags.parse(arguments)) return *code;
  supervision.begin();
  auto options = backup_options(flags, wishes);
  if (!options) return wrong_backup_flags(backup_command, options.error().message, cluster.json());
  // Standard output may be taken by the backup itself.
  const bool json_errors = cluster.json() && wishes.to != "-";
  const auto urls = cluster.urls();
  if (!urls)
    return report_failure(backup_command, urls.error(), json_errors,
                          exit_code_for_login(urls.error()));
  const auto keys = key_flags.read();
  if (!keys) return report_failure(backup_command, keys.error(), json_errors);
  options->keys = *keys;
  options->health = std::bind_front(&Supervision::report, &supervision);
  backup::ClusterSource source(*urls, &stop_requests);
  if (wishes.continuous) {
    catch_backup_signals();
    if (key_flags.can_read_again()) options->read_keys = [&key_flags] { return key_flags.read(); };
  }
  const auto report = run_backup(source, wishes, *options);
  if (!report) {
    const Error error{report.error().fault, report.error().message + login_advice(report.error())};
    return report_failure(backup_command, error, json_errors);
  }
  return report_backup(*report, wishes, cluster.json());
}

}  // namespace coterie::cli
