// coterie doctor: checks a machine or a cluster, and says what to do.
#include <algorithm>
#include <array>
#include <cstdio>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/common/terminal.h"
#include "cli/operate/cluster_flags.h"
#include "cli/operate/examine.h"
#include "cli/serve/serve_options.h"
#include "cli/subcommands.h"

namespace coterie::cli {

namespace {

constexpr std::string_view doctor_name = "coterie doctor";

struct Examined {
  std::string_view scope;  // "machine" or "cluster"
  std::vector<Finding> findings;
};

const char* severity_name(Severity severity) {
  return std::array{"ok", "warning", "problem"}.at(static_cast<size_t>(severity));
}

size_t count_findings(const std::vector<Examined>& all, Severity severity) {
  size_t count = 0;
  for (const Examined& one : all)
    count += static_cast<size_t>(std::ranges::count(one.findings, severity, &Finding::severity));
  return count;
}

std::string sentence_of(const Finding& finding) {
  return finding.node == 0 ? finding.text : fmt::format("node {} {}", finding.node, finding.text);
}

void print_findings_as_json(const std::vector<Examined>& all) {
  boost::json::array findings;
  for (const Examined& one : all) {
    for (const Finding& finding : one.findings) {
      boost::json::object out{{"scope", one.scope},
                              {"check", finding.check},
                              {"severity", severity_name(finding.severity)},
                              {"node", nullptr},
                              {"text", sentence_of(finding)},
                              {"advice", finding.advice}};
      if (finding.node != 0) out["node"] = finding.node;
      findings.emplace_back(std::move(out));
    }
  }
  const boost::json::object report{{"problems", count_findings(all, Severity::problem)},
                                   {"warnings", count_findings(all, Severity::warning)},
                                   {"findings", std::move(findings)}};
  fmt::print("{}\n", boost::json::serialize(report));
}

void print_findings(const std::vector<Examined>& all) {
  const Style style(is_terminal(stdout));
  constexpr std::array colours{&Style::green, &Style::yellow, &Style::red};
  for (const Examined& one : all) {
    fmt::print("{}\n", style.bold(fmt::format("The {}", one.scope)));
    for (const Finding& finding : one.findings) {
      const auto colour = colours.at(static_cast<size_t>(finding.severity));
      fmt::print("  {} {:<13} {}\n",
                 (style.*colour)(fmt::format("{:<8}", severity_name(finding.severity))),
                 finding.check, sentence_of(finding));
      if (!finding.advice.empty()) fmt::print("{:25}{}\n", "", finding.advice);
    }
  }
  const auto counted = [&](Severity severity) {
    const size_t count = count_findings(all, severity);
    return fmt::format("{} {}{}", count, severity_name(severity), count == 1 ? "" : "s");
  };
  fmt::print("{}, {}\n", counted(Severity::problem), counted(Severity::warning));
}

// Returns the exit code if the cluster could not be examined.
std::optional<int> add_cluster_findings(const ClusterFlags& cluster, const ClusterExamination& how,
                                        std::vector<Examined>& all) {
  const Result<std::vector<client::RedisUrl>> urls = cluster.urls();
  if (!urls) {
    return report_failure(doctor_name, urls.error(), cluster.json(),
                          exit_code_for_login(urls.error()));
  }
  Progress progress{std::string(doctor_name)};
  const Result<ClusterFacts> facts = examine_cluster(*urls, how, progress);
  progress.clear();
  if (!facts) {
    Error error = facts.error();
    const std::string advice = login_advice(error);
    error.message += advice.empty() && error.message.find("NOPERM") == std::string::npos
                         ? " (--url names another node, --data checks this machine)"
                         : advice;
    return report_failure(doctor_name, error, cluster.json(), exit_unavailable);
  }
  all.push_back({"cluster", judge_cluster(*facts)});
  return std::nullopt;
}

}  // namespace

int doctor(Arguments arguments) {
  std::string data, timeout = "3s";
  ClusterExamination how;
  bool strict = false;
  Flags flags(std::string(doctor_name),
              "Checks this machine (--data), a cluster (--url) or both, and says what to do. Exit "
              "code 1: it has found a problem.");
  flags.text("--data", "FOLDER", data,
             "check this machine for a node with this data directory, which need not exist yet");
  ClusterFlags cluster(flags, ClusterFlags::Use::administration);
  cluster.set_harmful(false);
  flags.on("--digests", how.digests,
           "also compare digests of all data now; each node pauses while it reads its keys");
  flags.text("--timeout", "TIME", timeout,
             "how long to wait for each answer of a node; with --digests, 60s unless given");
  flags.on("--strict", strict, "exit with 1 for warnings too");
  if (const auto code = flags.parse(arguments)) return *code;
  const auto refuse = [&](std::string_view flag, Error error) {
    error.message = fmt::format("{}: {}", flag, error.message);
    return report_failure(doctor_name, error, cluster.json(), exit_usage);
  };
  // A node that is still reading its keys must not be reported as down.
  if (how.digests && !flags.given("--timeout")) timeout = "60s";
  const Result<Duration> patience = parse_duration(timeout);
  if (!patience) return refuse("--timeout", patience.error());
  how.patience = *patience;

  std::vector<Examined> all;
  if (flags.given("--data")) {
    if (data.empty()) return refuse("--data", {Fault::invalid, "name a directory"});
    const Result<std::string> path = parse_path("--data", data);
    if (!path) return report_failure(doctor_name, path.error(), cluster.json(), exit_usage);
    const Result<MachineFacts> machine = examine_machine(*path);
    if (!machine) return refuse("--data", machine.error());
    all.push_back({"machine", judge_machine(*machine)});
  }
  if (flags.given("--url") || all.empty()) {
    if (const auto code = add_cluster_findings(cluster, how, all)) {
      if (!all.empty() && !cluster.json()) print_findings(all);
      return *code;
    }
  } else {
    warn_of_connection_flags(flags, "without --url");
    flags.warn_unused({"--digests", "--timeout"}, "without --url");
  }
  if (cluster.json()) {
    print_findings_as_json(all);
  } else {
    print_findings(all);
  }
  const bool failed = count_findings(all, Severity::problem) > 0 ||
                      (strict && count_findings(all, Severity::warning) > 0);
  return failed ? exit_no : exit_done;
}

}  // namespace coterie::cli
