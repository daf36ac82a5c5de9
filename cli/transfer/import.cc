// coterie import: copies the data of Redis or Valkey into a cluster (docs/operate/migration.md).
#include "coterie/operate/import/import.h"

#include <atomic>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <system_error>

#include <boost/json.hpp>
#include <fmt/format.h>
#include <unistd.h>

#include "cli/common/exit_codes.h"
#include "cli/common/redis_files.h"
#include "cli/operate/cluster_flags.h"
#include "cli/operate/progress.h"
#include "cli/subcommands.h"
#include "coterie/base/text/readable.h"
#include "coterie/operate/import/survey.h"
#include "coterie/server/state/data/renamed_commands.h"

namespace coterie::cli {

namespace {

constexpr const char* import_name = "coterie import";

std::atomic<bool> import_switches = false;

void write_from_signal(std::string_view line) {
  [[maybe_unused]] const ssize_t written = ::write(STDERR_FILENO, line.data(), line.size());
}

// The first signal asks for the switch. The second one ends the program, and the import can be resumed.
void switch_on_signal(int /*number*/) {
  import_switches = true;
  std::signal(SIGINT, SIG_DFL);
  std::signal(SIGTERM, SIG_DFL);
  write_from_signal("\ncoterie import: finishing. A second signal interrupts the import instead\n");
}

// A terminal that is closed may send several of these, so none of them interrupts the import.
void switch_on_hangup(int /*number*/) { import_switches = true; }

void switch_on_signals() {
  std::signal(SIGINT, switch_on_signal);
  std::signal(SIGTERM, switch_on_signal);
  if (std::signal(SIGHUP, switch_on_hangup) == SIG_IGN) std::signal(SIGHUP, SIG_IGN);  // nohup
}

void end_on_unreadable_file(int /*number*/) {
  write_from_signal("coterie import: the file has shrunk or become unreadable while in use\n");
  std::_Exit(exit_input_output);
}

struct ImportFlags {
  explicit ImportFlags(Flags& flags);
  bool is_server() const { return from.find("://") != std::string::npos; }
  std::string renamings() const;
  std::string mistake() const;  // empty: there is none
  Result<client::RedisUrl> source_url() const;

  std::string from, user, password_file, ca_file, cert_file, key_file, renamed_commands;
  std::string compare = "end", spool = "/var/tmp";
  uint64_t patience_s = 60;
  bool follow = false, scan = false, replace = false, merge = false, force = false, dry_run = false;
  bool copy_settings = false, copy_users = false, accepts_torn_end = false, accepts_clients = false;
};

ImportFlags::ImportFlags(Flags& flags) {
  if (const char* directory = std::getenv("TMPDIR"); directory != nullptr && *directory != '\0')
    spool = directory;
  flags.text("--from", "SOURCE", from,
             "an RDB file, an append-only file, its manifest, a folder with one of these, or a "
             "server: redis://[[USER]:PASSWORD@]HOST[:PORT], or rediss:// for "
             "TLS. Of a Redis Cluster, any node");
  flags.on("--follow", follow, "keep applying the server's writes until Ctrl-C, SIGTERM or SIGHUP");
  flags.on("--dry-run", dry_run, "read and check everything, and write nothing");
  flags.on("--replace", replace, "delete all keys and functions of the target first");
  flags.on("--merge", merge, "keep the target's keys, except those whose names the source has");
  flags.on(
      "--accept-loss,--force", force,
      "leave out what cannot be imported, and go on when a command fails, the data may not fit, "
      "or the source may still be written");
  flags.on("--accept-torn-end", accepts_torn_end,
           "leave out the incomplete last command of an append-only file, as Redis does");
  flags.on("--accept-clients", accepts_clients,
           "import although the target is below feature level 19, where its clients can read the "
           "incomplete copy and write to it");
  flags.choice("--compare", {"end", "early", "never"}, compare,
               "when both sides are compared; early: before following, for a short switch");
  flags.on("--copy-settings", copy_settings,
           "also copy the server's eviction policy, notifications and similar settings");
  flags.on("--copy-users", copy_users,
           "also create the server's users that the target lacks, except those without a password");
  flags.on("--scan", scan, "copy with SCAN and DUMP without trying PSYNC");
  flags.text("--spool", "DIR", spool,
             "where a server's copy and writes wait to be applied, and where a compressed file is "
             "unpacked");
  flags.number("--patience", "SECONDS", patience_s,
               "how long to keep trying when the source or the target does not answer");
  flags.text("--from-renamed", "LIST", renamed_commands,
             "the source's rename-command directives, as in 'flushall=secret del=remove'; "
             "by default $COTERIE_FROM_RENAMED");
  flags.text("--from-user", "NAME", user, "log in to the source as this user");
  flags.text("--from-password-file", "FILE", password_file,
             "a file whose first line is the source's password");
  flags.text("--from-cacert", "FILE", ca_file, "for TLS: the authorities to trust for the source");
  flags.text("--from-cert", "FILE", cert_file, "for TLS: the certificate to show to the source");
  flags.text("--from-key", "FILE", key_file, "the private key of that certificate");
  flags.epilogue(
      "An interrupted import resumes when it is run again.\n"
      "Exit codes: 0 imported, and no difference found; 1 refused, unfinished, or the two sides "
      "differ; 65 the "
      "file is damaged; 69 no answer; 73 the spool is full; 75 interrupted, run it again.");
}

// The new names are secrets, which `ps` would show in a flag.
std::string ImportFlags::renamings() const {
  const char* inherited = std::getenv("COTERIE_FROM_RENAMED");
  return renamed_commands.empty() && inherited != nullptr ? inherited : renamed_commands;
}

std::string ImportFlags::mistake() const {
  if (from.empty()) return "--from is needed: a file or folder of Redis, or redis://HOST:PORT";
  if (from == "-") return "a file is read twice, so it cannot come through a pipe: name the file";
  if (const auto list = state::parse_renamings(renamings()); !list)
    return "--from-renamed: " + list.error().message;
  if (replace && merge) return "--replace and --merge exclude each other";
  if (follow && scan) return "--scan sees no later writes, so it excludes --follow";
  if (patience_s < 1 || patience_s > 86'400) return "--patience is from 1 to 86400 seconds";
  if (!key_file.empty() && cert_file.empty()) return "--from-key needs --from-cert";
  if (!(ca_file + cert_file).empty() && !from.starts_with("rediss://"))
    return "--from-cacert and --from-cert are for TLS: write --from rediss://HOST:PORT";
  if (!is_server() && (follow || scan || !(user + password_file).empty()))
    return "--follow, --scan and a login are for a server: write --from redis://HOST:PORT";
  if (!is_server() && (copy_settings || copy_users))
    return "files hold no settings and no users: to copy them, write --from redis://HOST:PORT";
  return "";
}

Result<client::RedisUrl> ImportFlags::source_url() const {
  constexpr uint16_t port_of_redis = 6379;
  auto given = client::parse_redis_urls(
      from, {.port = port_of_redis, .has_password = !password_file.empty()});
  if (!given) return fail(Fault::invalid, "--from: " + given.error().message);
  if (given->size() > 1)
    return fail(Fault::invalid,
                "--from: name one server. The other nodes of a cluster are found through it");
  if (given->front().database != 0)
    return fail(Fault::invalid, "--from: all databases are imported: leave out the number");
  drop_client_options(*given);
  const GivenLogin login{"--from-", user, password_file, ca_file, cert_file, key_file};
  COTERIE_TRY(urls, login.apply(*given));
  return urls.front();
}

importer::Options import_options(const ImportFlags& given, std::vector<client::RedisUrl> target,
                                 Progress& progress) {
  importer::Options options;
  options.target = std::move(target);
  options.renamed_commands = given.renamings();
  if (given.replace) options.existing = importer::Options::Existing::replace;
  if (given.merge) options.existing = importer::Options::Existing::merge;
  if (given.compare == "early") options.compare = importer::Options::Compare::early;
  if (given.compare == "never") options.compare = importer::Options::Compare::never;
  options.force = given.force;
  options.accepts_torn_end = given.accepts_torn_end;
  options.accepts_clients = given.accepts_clients;
  options.dry_run = given.dry_run;
  options.patience = seconds(static_cast<int64_t>(given.patience_s));
  options.copy_settings = given.copy_settings;
  options.copy_users = given.copy_users;
  options.scan = given.scan;
  options.spool_directory = given.spool;
  if (given.follow) options.switch_over = &import_switches;
  // The import must come to its end even if its terminal is gone.
  options.say = [&progress](const std::string& line) {
    progress.clear();
    std::fputs(fmt::format("{}: {}\n", import_name, line).c_str(), stderr);
  };
  options.progress = [&progress](const std::function<std::string()>& text) {
    if (progress.due()) progress.show(text());
  };
  return options;
}

// Which of its files Redis would load depends on its configuration, and copying changes their times.
Result<importer::Report> import_files(const std::string& path, const importer::Options& options) {
  if (std::error_code ignored; !std::filesystem::is_directory(path, ignored))
    return importer::import_file(path, options);
  const std::vector<std::string> found = redis_files_in(path);
  if (found.empty()) {
    return fail(Fault::invalid, readable(path) +
                                    " has no readable RDB file, append-only file or manifest: "
                                    "name the file itself");
  }
  if (found.size() > 1) {
    return fail(
        Fault::invalid,
        fmt::format("{} has several sources, which may differ: name one of them ({}). With "
                    "'appendonly yes' Redis loads the append-only data, and otherwise the "
                    "RDB file",
                    readable(path), readable(fmt::to_string(fmt::join(found, ", ")), 1'000)));
  }
  options.say("reading " + readable(found[0]));
  return importer::import_file(found[0], options);
}

boost::json::array findings_as_json(const Findings& findings) {
  boost::json::array all;
  for (const auto& [what, found] : findings) {
    all.push_back(boost::json::object{{"what", what},
                                      {"count", found.count},
                                      {"examples", boost::json::value_from(found.examples)}});
  }
  return all;
}

boost::json::array mismatches_as_json(const std::vector<importer::Mismatch>& mismatches) {
  boost::json::array all;
  for (const importer::Mismatch& one : mismatches)
    all.push_back(
        boost::json::object{{"name", one.name}, {"what", one.text}, {"copied", one.copied}});
  return all;
}

std::string_view import_result(const importer::Report& report, bool dry_run) {
  if (!report.refusals.empty()) return "refused";
  if (dry_run) return "possible";
  if (!report.unfinished.empty()) return "unfinished";
  return report.comparison && !report.comparison->differences.empty() ? "different" : "imported";
}

void print_import_json(const importer::Report& report, bool dry_run) {
  boost::json::object json{{"result", import_result(report, dry_run)},
                           {"method", report.method},
                           {"resumed", report.resumed},
                           {"full_copies", report.full_copies},
                           {"keys", report.keys},
                           {"libraries", report.libraries},
                           {"expired", report.expired},
                           {"estimated_bytes", report.estimated_bytes},
                           {"commands", report.commands},
                           {"commands_left_out", report.commands_left_out},
                           {"failed_commands", report.failed_commands}};
  boost::json::array& files = json["files"].emplace_array();
  for (const std::string& path : report.files) files.emplace_back(readable(path, path.size()));
  json["torn_bytes"] = report.torn_bytes;
  json["left_out"] = findings_as_json(report.left_out);
  json["refusals"] = boost::json::value_from(report.refusals);
  json["unfinished"] = report.unfinished;
  json["notes"] = boost::json::value_from(report.notes);
  json["settings"] = mismatches_as_json(report.settings);
  json["users"] = mismatches_as_json(report.users);
  json["copied_again"] = report.comparison ? report.comparison->copied_again.count : 0;
  json["comparison"] = nullptr;
  if (report.comparison) {
    json["comparison"] =
        boost::json::object{{"keys", report.comparison->keys},
                            {"differences", findings_as_json(report.comparison->differences)}};
  }
  std::puts(boost::json::serialize(json).c_str());
}

void print_import_text(const importer::Report& report, bool dry_run) {
  const bool written = report.refusals.empty() && !dry_run;
  const auto row = [](std::string_view name, const auto& text) {
    std::puts(fmt::format("{:<14}{}", name, text).c_str());
  };
  if (!written || report.full_copies > 0 || !report.files.empty()) {
    row(written ? "copied" : "to copy",
        fmt::format("{} keys ({} of memory), {} function libraries", report.keys,
                    importer::mebibytes(report.estimated_bytes), report.libraries));
  }
  if (report.expired > 0) row("skipped", fmt::format("{} keys that had expired", report.expired));
  for (const auto& finding : report.left_out)
    row(written ? "left out" : "cannot take", describe(finding));
  if (written && report.method == "psync")
    row("followed", fmt::format("{} commands", report.commands));
  if (report.method == "aof")
    row(written ? "replayed" : "to replay", fmt::format("{} commands", report.commands));
  if (report.torn_bytes > 0)
    row("left out", fmt::format("a torn end of {} bytes", report.torn_bytes));
  if (report.commands_left_out > 0)
    row("left out", fmt::format("{} commands for databases above 15", report.commands_left_out));
  if (report.failed_commands > 0) row("failed", fmt::format("{} commands", report.failed_commands));
  for (const importer::Mismatch& setting : report.settings) row("settings", setting.line());
  for (const importer::Mismatch& user : report.users) row("users", user.line());
  for (const std::string& note : report.notes) row("note", note);
  if (!written) return;
  if (!report.comparison && report.method == "aof") return;  // only a snapshot can be compared
  if (!report.comparison) return row("not compared", "because of --compare never");
  if (const Finding& again = report.comparison->copied_again; again.count > 0)
    row("copied again", describe({"keys that differed at first", again}));
  const Findings& differences = report.comparison->differences;
  row("compared", fmt::format("{} keys{}: {}", report.comparison->keys,
                              report.method == "aof" ? " before the replay" : "",
                              differences.empty() ? "no differences" : "THE TWO SIDES DIFFER"));
  for (const auto& finding : differences) row("different", describe(finding));
}

}  // namespace

int import_data(Arguments arguments) {
  Flags flags(import_name,
              "Copies the data of Redis or Valkey into a cluster, from its files or "
              "from a running server, and compares both sides.");
  ImportFlags given(flags);
  ClusterFlags cluster(flags, ClusterFlags::Use::importing);
  if (const auto code = flags.parse(arguments)) return *code;
  const auto failure = [&](const Error& error, int code) {
    try {
      return report_failure(import_name, error, cluster.json(), code);
    } catch (const std::system_error&) {  // the terminal is gone
      return code;
    }
  };
  if (const std::string mistake = given.mistake(); !mistake.empty())
    return failure({Fault::invalid, mistake}, exit_usage);
  cluster.set_harmful(!given.dry_run);
  const Result<std::vector<client::RedisUrl>> target = cluster.urls();
  if (!target) return failure(target.error(), exit_code_for_login(target.error()));
  if (const Result<void> one = check_one_cluster(*target); !one)
    return failure(one.error(), exit_no);
  if (!given.is_server()) flags.warn_unused({"--spool"}, "with a file");
  const Result<client::RedisUrl> source =
      given.is_server() ? given.source_url() : client::RedisUrl();
  if (!source) return failure(source.error(), exit_code_for_login(source.error()));

  std::signal(SIGBUS, end_on_unreadable_file);
  std::signal(SIGXFSZ, SIG_IGN);  // a limit on the size of files is reported like a full disk
  std::signal(SIGPIPE, SIG_IGN);
  if (given.follow && !given.dry_run) switch_on_signals();
  Progress progress(import_name);
  const importer::Options options = import_options(given, *target, progress);
  const Result<importer::Report> report = given.is_server()
                                              ? importer::import_server(*source, options)
                                              : import_files(given.from, options);
  progress.clear();
  if (!report) {
    Error error = report.error();
    if (error.fault == Fault::not_found && given.from.find(':') != std::string::npos)
      error.message += " (for a server, write redis://HOST:PORT)";
    return failure(error, error.fault == Fault::io ? exit_unavailable : exit_code_for(error.fault));
  }
  if (cluster.json()) {
    print_import_json(*report, given.dry_run);
  } else {
    print_import_text(*report, given.dry_run);
  }
  std::fflush(stdout);
  for (const std::string& refusal : report->refusals) options.say("refused: " + refusal);
  const std::string_view result = import_result(*report, given.dry_run);
  if (result == "possible") options.say("the import can go ahead. Nothing was written");
  if (result == "unfinished") {
    options.say(refusal_of_loss("not finished: " + report->unfinished) +
                ". Otherwise remove the cause, and run the import again: it resumes");
  }
  return result == "imported" || result == "possible" ? exit_done : exit_no;
}

}  // namespace coterie::cli
