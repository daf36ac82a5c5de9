// coterie lab: experiments on distributed systems. list, show, run, all.
#include <algorithm>
#include <cstdio>
#include <iostream>

#include <fmt/format.h>

#include "cli/common/complain.h"
#include "cli/common/exit_codes.h"
#include "cli/course/lab_pages.h"
#include "cli/course/lab_predict.h"
#include "cli/course/lab_progress.h"
#include "cli/subcommands.h"
#include "coterie/base/text/closest_name.h"
#include "coterie/base/text/written_text.h"
#include "coterie/course/lab_runner/execute.h"
#include "coterie/course/lab_runner/export.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/lab_runner/report.h"
#include "coterie/course/lab_runner/texts.h"
#include "coterie/course/lab_runner/verdict.h"
#include "coterie/course/labs/all.h"
#include "coterie/course/labs/documents.h"

namespace coterie::cli {

namespace {

constexpr const char* usage =
    "Usage: coterie lab list                list the labs in reading order\n"
    "       coterie lab show NAME           show a lab's parameters and mistakes\n"
    "       coterie lab run NAME [FLAGS]    run a lab: plots, and a verdict on each number\n"
    "       coterie lab all [--html DIR]    run all labs; --html writes linked pages\n\n"
    "coterie lab run NAME --help lists the flags.\n";

int refuse(const std::string& why, int code = exit_usage) {
  return complain("coterie lab", why, code);
}

// "Day-One" and "day_one" are meant as well.
const lab::Lab* find_or_complain(const std::string& given) {
  std::string name = in_lower_case(without_blanks(given));
  std::replace_if(
      name.begin(), name.end(), [](char c) { return c == '_' || c == ' '; }, '-');
  const lab::Lab* lab = labs::find(name);
  if (lab == nullptr) {
    std::vector<std::string> names;
    for (const lab::Lab& one : labs::all()) names.push_back(one.name);
    refuse(fmt::format("there is no lab '{}'{}; there are: {}", given, did_you_mean(given, names),
                       fmt::join(names, ", ")));
  }
  return lab;
}

int list() {
  const Result<lab::Syllabus> syllabus = labs::syllabus();
  if (!syllabus) return refuse(syllabus.error().message, exit_no);
  std::vector<std::vector<std::string>> lines;
  for (const lab::Lesson& lesson : syllabus->lessons()) {
    const lab::Lab& one = *labs::find(lesson.lab);
    std::string effort = lesson.effort();
    if (!lesson.prerequisites.empty())
      effort += fmt::format("; after {}", fmt::join(lesson.prerequisites, ", "));
    lines.push_back({one.name, one.summary});
    lines.push_back({"", "texts: " + one.texts});
    if (!effort.empty()) lines.push_back({"", effort});
  }
  std::fputs(lab::columns_text(lines).c_str(), stdout);
  fmt::print("\nThe labs follow five introductory texts, which they call the course.\n{}",
             lab::wrapped(lab::all_texts()));
  return exit_done;
}

struct RunFlags {
  std::vector<std::string> settings, compared;
  uint64_t seed = 1, runs = 0;
  std::string broken, html;
  bool json = false, csv = false, predict = false, real = false;

  void declare(Flags& flags) {
    flags.texts("--set", "NAME=VALUE", settings, "set a parameter; may be repeated");
    flags.number("--seed", "N", seed, "the random seed; the same seed gives the same result");
    flags.number("--runs", "N", runs,
                 "the number of independent repetitions; four times as many halve the standard "
                 "errors; 0 uses the lab's default");
    flags.texts("--compare", "NAME=VALUE...", compared,
                "run two or more settings with the same seed, and show them side by side");
    flags.text("--break", "NAME", broken,
               "make a known mistake on purpose, and see which checks fail");
    flags.on("--predict", predict, "ask for a prediction before showing results");
    flags.on("--real", real,
             "also measure on this machine, if the lab supports it (see coterie lab show)");
    flags.on("--json", json,
             "print one JSON object: parameters, rows, claims; for scripts and graders");
    flags.on("--csv", csv, "print only the result rows, as CSV");
    flags.text("--html", "FILE", html,
               "write the lab's page, with a slider for its main parameter");
  }
};

lab::Outcome run_told(const lab::Lab& lab, lab::Setup setup, const std::string& what) {
  LabProgress progress(what);
  setup.progress = [&](double share) { progress.at(share); };
  return lab::execute(lab, setup);
}

int compare(const lab::Lab& lab, const RunFlags& flags, const lab::Request& request) {
  std::vector<lab::Compared> all;
  lab::Setup setup;
  for (const std::string& setting : flags.compared) {
    lab::Request one = request;
    one.settings.push_back(setting);
    const Result<lab::Setup> made = make_setup(lab, one);
    if (!made) return refuse(made.error().message);
    setup = *made;
    all.push_back({setting, run_told(lab, setup, lab.name + " " + setting)});
  }
  const Result<lab::Setup> common = make_setup(lab, request);
  if (!common) return refuse(common.error().message);
  std::fputs(comparison_text(lab, *common, all).c_str(), stdout);
  const bool ok = std::all_of(all.begin(), all.end(),
                              [](const lab::Compared& one) { return one.outcome.ok(); });
  return ok ? exit_done : exit_no;
}

int run(Arguments arguments) {
  if (arguments.empty()) return refuse("run which lab? See coterie lab list");
  RunFlags given;
  Flags flags("coterie lab run NAME", "Run an experiment and compare its results with theory.");
  given.declare(flags);
  const bool named = !arguments[0].starts_with("-");
  if (const auto code = flags.parse(named ? arguments.subspan(1) : arguments)) return *code;
  if (!named) return refuse("run which lab? See coterie lab list");
  const lab::Lab* lab = find_or_complain(arguments[0]);
  if (lab == nullptr) return exit_usage;
  const lab::Request request{given.settings, given.seed, given.runs, given.broken, given.real};
  if (!given.compared.empty()) {
    if (given.compared.size() < 2) return refuse("--compare takes two settings or more");
    if (given.json || given.csv || given.predict || !given.html.empty())
      return refuse("--compare prints text only");
    return compare(*lab, given, request);
  }
  const Result<lab::Setup> setup = make_setup(*lab, request);
  if (!setup) return refuse(setup.error().message);
  if (given.json + given.csv + given.predict + !given.html.empty() > 1)
    return refuse("--json, --csv, --html and --predict exclude each other");
  if (!given.html.empty()) return write_lab_page(*lab, *setup, given.html);
  lab::ReportOptions options;
  if (given.predict) options.guesses = ask(*lab, std::cin, std::cout);
  const lab::Outcome outcome = run_told(*lab, *setup, lab->name);
  const std::string text = given.json  ? report_json(*lab, *setup, outcome)
                           : given.csv ? report_csv(outcome)
                                       : report_text(*lab, *setup, outcome, options);
  std::fputs(text.c_str(), stdout);
  if (given.csv && is_break_unnoticed(*setup, outcome))
    fmt::print(stderr, "coterie lab: {}\n", verdict_text(*lab, *setup, outcome));
  return outcome.ok() ? exit_done : exit_no;
}

int all(Arguments arguments) {
  std::string html;
  uint64_t seed = 1;
  Flags flags("coterie lab all", "Run every lab with its default settings.");
  flags.text("--html", "DIR", html, "write the course as linked pages into this folder");
  flags.number("--seed", "N", seed, "the random seed");
  if (const auto code = flags.parse(arguments)) return *code;
  const Result<lab::Syllabus> syllabus = labs::syllabus();
  if (!syllabus) return refuse(syllabus.error().message, exit_no);
  if (!html.empty()) return write_course(*syllabus, seed, html);
  bool ok = true;
  for (const lab::Lesson& lesson : syllabus->lessons()) {
    const lab::Lab& one = *labs::find(lesson.lab);
    lab::Setup setup = standard_setup(one);
    setup.seed = seed;
    const lab::Outcome outcome = run_told(one, setup, one.name);
    fmt::print("{:<20} {}  {}\n", one.name, outcome.ok() ? "ok" : "NO", outcome.finding);
    std::fflush(stdout);
    ok &= outcome.ok();
  }
  return ok ? exit_done : exit_no;
}

}  // namespace

int lab(Arguments arguments) {
  const std::string verb = arguments.empty() ? "" : arguments[0];
  if (verb == "list") return list();
  if (verb == "run") return run(arguments.subspan(1));
  if (verb == "all") return all(arguments.subspan(1));
  if (verb == "show") {
    if (arguments.size() != 2) return refuse("show which lab? See coterie lab list");
    const lab::Lab* one = find_or_complain(arguments[1]);
    if (one == nullptr) return exit_usage;
    std::fputs(description_text(*one).c_str(), stdout);
    return exit_done;
  }
  const bool asked = verb == "--help" || verb == "-h";
  std::fputs(usage, asked ? stdout : stderr);
  return asked ? exit_done : exit_usage;
}

}  // namespace coterie::cli
