// coterie export: writes a cluster's data as an RDB file for Redis or Valkey (docs/operate/export.md).
#include "coterie/operate/export/export.h"

#include <algorithm>
#include <csignal>
#include <cstdio>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/operate/cluster_flags.h"
#include "cli/operate/progress.h"
#include "cli/subcommands.h"
#include "cli/transfer/export_into.h"
#include "coterie/base/text/losses.h"
#include "coterie/operate/import/survey.h"
#include "coterie/server/state/rdb/target.h"

namespace coterie::cli {

namespace {

constexpr const char* export_name = "coterie export";

struct RemarkHeading {
  state::rdb::Remark::Kind kind;
  const char *text, *json;
};
constexpr RemarkHeading remark_headings[] = {
    {state::rdb::Remark::Kind::left_out, "left out", "left_out"},
    {state::rdb::Remark::Kind::changed, "changed", "changed"},
    {state::rdb::Remark::Kind::note, "note", "notes"}};

volatile std::sig_atomic_t export_is_interrupted = 0;

// The first signal lets the export remove its unfinished file. The second one ends the program.
void interrupt_export(int number) {
  export_is_interrupted = 1;
  std::signal(number, SIG_DFL);
}

void handle_signals_of_export() {
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) {
    if (std::signal(number, interrupt_export) == SIG_IGN) std::signal(number, SIG_IGN);  // nohup
  }
  std::signal(SIGXFSZ, SIG_IGN);  // a limit on the size of files is reported like a full disk
}

struct ExportFlags {
  explicit ExportFlags(Flags& flags);
  std::string full_target() const {
    return modules == "json" ? target + std::string(state::rdb::Target::json_suffix) : target;
  }
  std::string mistake() const;  // empty: there is none

  std::string to, users, target, modules = "none";
  uint64_t patience_s = 60;
  bool dry_run = false, force = false, replace = false, plaintext = false;
};

ExportFlags::ExportFlags(Flags& flags) {
  flags.text("--to", "FILE", to, "the RDB file to write");
  flags.text("--users", "FILE", users, "the ACL file to write, with the users of the cluster");
  flags.text("--for", "SERVER", target,
             "the server that will load it, such as redis-7.0, redis-8.8, valkey-9.1 or coterie");
  flags.choice("--modules", {"none", "json"}, modules,
               "json: that server has the JSON module. Other modules make no difference");
  flags.on("--dry-run", dry_run, "name what would be left out or changed, and write nothing");
  flags.on("--accept-loss,--force", force,
           "write the files even if data or users must be left out or changed");
  flags.on("--plaintext", plaintext,
           "write the file, which is not encrypted, although the nodes encrypt their disks");
  flags.on("--replace", replace,
           "replace a file that exists, and delete the keys and functions of --into");
  flags.number("--patience", "SECONDS", patience_s,
               "how long to keep trying when the cluster is busy or stops answering");
  flags.epilogue(
      "Each file appears whole or not at all.\n"
      "Exit codes: 0 exported; 1 data would be left out or changed; 65 the server cannot export; "
      "69 no answer; 73 the file cannot be written; 75 interrupted, run it again; 77 not allowed.");
}

std::string ExportFlags::mistake() const {
  const auto server = state::rdb::Target::parse(full_target());
  if (!server) {
    return fmt::format("--for must name the server that will load the file: {}",
                       state::rdb::Target::names_hint);
  }
  if (to.empty() && users.empty() && !dry_run)
    return "--to is needed: the file to write, such as dump.rdb";
  if (to == "-" || to.contains("://"))
    return "--to takes neither a pipe nor a URL: name a file, such as dump.rdb";
  if (users == "-" || users.contains("://") || (!users.empty() && users == to))
    return "--users takes a file of its own, such as users.acl";
  if (!users.empty() && (server->is_coterie() || !server->has_functions()))
    return "--users is for Redis from 7.0 on, and Valkey. Between clusters, use ACL SAVE";
  if (patience_s < 1 || patience_s > 86'400) return "--patience is from 1 to 86400 seconds";
  return "";
}

int exit_code_of_export(Fault fault) {
  if (fault == Fault::refused) return exit_refused;
  return fault == Fault::io ? exit_unavailable : exit_code_for(fault);
}

void print_export_json(const exporter::Report& report, std::string_view result, bool has_users) {
  boost::json::object json{{"result", result},
                           {"keys", report.manifest.keys},
                           {"libraries", report.manifest.libraries},
                           {"bytes", report.bytes}};
  if (has_users) json["users"] = report.users;
  for (const RemarkHeading& heading : remark_headings) {
    boost::json::array& all = json[heading.json].emplace_array();
    for (const state::rdb::Remark& remark : report.manifest.remarks) {
      if (remark.kind != heading.kind) continue;
      all.push_back(boost::json::object{{"what", remark.what},
                                        {"count", remark.count},
                                        {"examples", boost::json::value_from(remark.names)}});
    }
  }
  std::puts(boost::json::serialize(json).c_str());
}

void print_export_text(const exporter::Report& report, std::string_view result,
                       const ExportFlags& given) {
  const auto row = [](std::string_view name, const std::string& text) {
    std::puts(fmt::format("{:<11}{}", name, text).c_str());
  };
  const std::string_view done = result == "exported" ? result : "to export";
  if (!given.to.empty() || given.users.empty()) {
    row(done, fmt::format("{} keys, {} function libraries", report.manifest.keys,
                          report.manifest.libraries));
  }
  if (!given.users.empty()) row(done, fmt::format("{} users", report.users));
  for (const RemarkHeading& heading : remark_headings) {
    for (const state::rdb::Remark& remark : report.manifest.remarks) {
      if (remark.kind != heading.kind) continue;
      Finding found{remark.count, remark.names};
      found.examples.resize(std::min(remark.names.size(), Finding::examples_max));
      row(heading.text, describe({remark.what, found}));
    }
  }
}

}  // namespace

int export_data(Arguments arguments) {
  Flags flags(export_name,
              "Writes the data of a cluster as an RDB file that a given version of Redis or Valkey "
              "can load, and its users as an ACL file. It names what that version cannot take.");
  ExportFlags given(flags);
  IntoFlags into_flags(flags);
  ClusterFlags cluster(flags, ClusterFlags::Use::administration);
  if (const auto code = flags.parse(arguments)) return *code;
  const auto failure = [&](const Error& error, int code) {
    return report_failure(export_name, error, cluster.json(), code);
  };
  if (const std::string mistake = given.mistake(); !mistake.empty())
    return failure({Fault::invalid, mistake}, exit_usage);
  cluster.set_harmful(!given.dry_run);
  const Result<std::vector<client::RedisUrl>> nodes = cluster.urls();
  if (!nodes) return failure(nodes.error(), exit_code_for_login(nodes.error()));
  if (const Result<void> one = check_one_cluster(*nodes); !one)
    return failure(one.error(), exit_no);
  auto into = into_flags.target(given.replace, seconds(static_cast<int64_t>(given.patience_s)));
  if (!into) return failure(into.error(), exit_code_for_login(into.error()));
  if (*into && given.to.empty() && !given.dry_run)
    return failure({Fault::invalid, "--into needs --to: the file that is loaded"}, exit_usage);
  if (const Result<void> fits = *into ? exporter::check_cluster(**into) : Result<void>(); !fits)
    return failure(fits.error(), exit_code_of_export(fits.error().fault));

  handle_signals_of_export();
  Progress progress(export_name);
  const auto show_progress = [&progress](uint64_t bytes) {
    if (progress.due()) progress.show("written " + importer::mebibytes(bytes));
  };
  const Result<exporter::Report> report =
      exporter::export_file({.nodes = *nodes,
                             .target = given.full_target(),
                             .path = given.to,
                             .users_path = given.users,
                             .only_reports = given.dry_run,
                             .replace = given.replace,
                             .force = given.force,
                             .may_be_plaintext = given.plaintext,
                             .patience = seconds(static_cast<int64_t>(given.patience_s)),
                             .is_interrupted = [] { return export_is_interrupted != 0; },
                             .progress = show_progress});
  progress.clear();
  if (!report) return failure(report.error(), exit_code_of_export(report.error().fault));
  const bool is_refused = report->manifest.has_losses() && !given.force;
  if (*into && report->bytes > 0) {
    (*into)->is_interrupted = [] { return export_is_interrupted != 0; };
    (*into)->progress = [&progress](uint64_t keys) {
      if (progress.due()) progress.show(fmt::format("loaded {} keys", keys));
    };
    const Result<void> loaded = exporter::load_into_cluster(given.to, **into);
    progress.clear();
    if (!loaded) return failure(loaded.error(), exit_code_of_export(loaded.error().fault));
  }
  const std::string_view result = is_refused ? "refused" : given.dry_run ? "possible" : "exported";
  if (cluster.json()) {
    print_export_json(*report, result, !given.users.empty());
  } else {
    print_export_text(*report, result, given);
  }
  if (!is_refused) return exit_done;
  std::fflush(stdout);
  fmt::print(
      stderr, "{}: {}\n", export_name,
      refusal_of_loss(given.target + " cannot take all data as they are, so no file was written"));
  return exit_no;
}

}  // namespace coterie::cli
