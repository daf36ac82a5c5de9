// coterie exercise: a student's own program as the nodes of a simulated cluster.
#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <sstream>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/common/files.h"
#include "cli/common/in_context.h"
#include "cli/subcommands.h"
#include "coterie/base/text/closest_name.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_number.h"
#include "coterie/course/exercise_runner/language.h"
#include "coterie/course/exercise_runner/marking/mark.h"
#include "coterie/course/exercise_runner/report.h"
#include "coterie/course/exercise_runner/texts.h"

namespace coterie::cli {

namespace {

namespace fs = std::filesystem;
using exercise::Exercise;

constexpr std::string_view who = "coterie exercise";
constexpr std::string_view usage =
    "Runs your own program, in any language, as the nodes of a simulated cluster with faults, and "
    "checks its replies.\n\n"
    "Usage: coterie exercise list                   list the exercises\n"
    "       coterie exercise show NAME              print the task\n"
    "       coterie exercise start NAME [FLAGS]     write a starting point and its library\n"
    "       coterie exercise run NAME [FLAGS]       judge a program\n"
    "       coterie exercise mark FOLDER [FLAGS]    judge the programs of a class\n\n"
    "The word run may be left out: coterie exercise echo --run \"python3 echo.py\"\n";
constexpr std::string_view no_sandbox =
    "This is not a sandbox: programs run with all your privileges. Run other people's programs in "
    "a "
    "container or a virtual machine.";

// What run and mark have in common.
class JudgingFlags {
 public:
  explicit JudgingFlags(Flags& flags) {
    flags.text("--seeds", "A..B", seeds_, "the seeds to run; a number N means 1..N");
    flags.choice("--protocol", {"coterie", "maelstrom"}, protocol_,
                 "maelstrom runs programs that were written for Maelstrom, on virtual time");
    flags.text("--max-cpu", "TIME", processor_,
               "limit on the processor time of each start of a node");
    flags.text("--max-sleep", "TIME", asleep_,
               "limit on the real time that a node sleeps while the simulator waits for it");
    flags.number("--max-memory", "MIB", memory_mib_, "limit on the resident memory of each node");
  }

  Result<exercise::Seeds> seeds() const { return exercise::read_seeds(seeds_); }
  exercise::Protocol protocol() const {
    return protocol_ == "maelstrom" ? exercise::Protocol::maelstrom : exercise::Protocol::coterie;
  }
  Result<exercise::Limits> limits() const {
    COTERIE_TRY(processor, in_context("--max-cpu", read_duration(processor_)));
    COTERIE_TRY(asleep, in_context("--max-sleep", read_duration(asleep_)));
    if (memory_mib_ < 1 || memory_mib_ > (1 << 20))
      return fail(Fault::invalid, "--max-memory takes 1 to 1048576 MiB");
    return exercise::Limits{
        .processor = processor, .asleep = asleep, .memory_bytes = memory_mib_ << 20};
  }

 private:
  static constexpr exercise::Limits usual{};

  std::string seeds_ = "1..10", protocol_ = "coterie";
  std::string processor_ = fmt::format("{}s", usual.processor.seconds());
  std::string asleep_ = fmt::format("{}s", usual.asleep.seconds());
  uint64_t memory_mib_ = usual.memory_bytes >> 20;
};

Result<const Exercise*> named(const std::string& name) {
  const auto found = exercise::find_exercise(name);
  if (!found) return fail(Fault::invalid, found.error().message);
  return *found;
}

// Asked before the work, which may be long. What is in the file stays.
bool can_write(const std::string& path) {
  std::error_code error;
  const bool existed = fs::exists(fs::symlink_status(path, error));
  if (path.empty() || std::ofstream(path, std::ios::app)) {
    if (!existed) fs::remove(path, error);
    return true;
  }
  fmt::print(stderr, "{}: {} cannot be written\n", who, readable(path));
  return false;
}

void print_now(const std::string& text) {
  std::fputs(text.c_str(), stdout);
  std::fflush(stdout);
}

Result<int> list(Arguments arguments) {
  Flags flags("coterie exercise list", "Lists the exercises, in the order in which to do them.");
  if (const auto code = flags.parse(arguments)) return *code;
  for (const Exercise& one : exercise::exercises()) {
    fmt::print("  {:<15}{}{}\n", one.name(), one.summary,
               one.maelstrom.empty() ? "" : fmt::format(" (Maelstrom: {})", one.maelstrom));
  }
  fmt::print("\nBegin with: coterie exercise show echo\n");
  return exit_done;
}

Result<int> show(Arguments arguments) {
  std::string name;
  Flags flags("coterie exercise show", "Prints the page of an exercise.");
  flags.argument("NAME", name, "the exercise; leave it out for the introduction", false);
  if (const auto code = flags.parse(arguments)) return *code;
  std::string path = "README.md";
  if (!name.empty()) {
    COTERIE_TRY(chosen, named(name));
    path = fmt::format("{}/README.md", chosen->folder);
  }
  print_now(std::string(exercise::text_of(path)));
  return exit_done;
}

Result<int> start(Arguments arguments) {
  std::string name, language_name = "python", folder = ".";
  Flags flags("coterie exercise start",
              "Writes a starting point and the node library. No file is replaced.");
  flags.argument("NAME", name, "the exercise", true);
  flags.text("--language", "python|javascript|go|c++", language_name,
             "the language of the program");
  flags.text("--dir", "DIR", folder, "the folder for the files");
  if (const auto code = flags.parse(arguments)) return *code;
  COTERIE_TRY(chosen, named(name));
  const exercise::Language* language = exercise::find_language(language_name);
  if (language == nullptr || language->library.empty())
    return fail(
        Fault::invalid,
        "--language takes python, javascript, go or c++; for others see docs/formats/exercise.md");

  const std::string file = file_name(*chosen, *language), library(language->library);
  std::error_code error;
  fs::create_directories(folder, error);
  for (const std::string& one : {file, library}) {
    const std::string path = (fs::path(folder) / one).lexically_normal();
    const std::string text = one == file ? starting_point(*chosen, *language)
                                         : std::string(exercise::text_of("lib/" + library));
    const bool exists = fs::exists(path, error);
    if (!exists && !write_file(who, path, text)) return exit_cannot_create;
    fmt::print("{} {}\n", exists ? "kept your" : "wrote", readable(path));
  }
  fmt::print("\nEdit {}, then:\n", file);
  if (folder != ".") fmt::print("    cd {}\n", exercise::shell_word(folder));
  if (!language->build.empty())
    fmt::print("    {}\n", exercise::command_for(language->build, file));
  fmt::print("    coterie exercise {} --run {}\n", chosen->name(),
             exercise::shell_word(exercise::command_for(language->run, file)));
  return exit_done;
}

Result<int> run(Arguments arguments) {
  exercise::Setup setup;
  std::string name, faults = "all", html, log_path;
  bool as_json = false;
  Flags flags("coterie exercise run",
              "Runs a program as the nodes of an exercise, and checks its replies.");
  flags.argument("NAME", name, "the exercise", true);
  flags.text("--run", "COMMAND", setup.command.line, "the shell command that starts one node");
  flags.number("--seed", "N", setup.seed, "run only this seed");
  JudgingFlags judging(flags);
  flags.text("--faults", "LIST", faults,
             "inject only these of the exercise's faults, such as loss,crashes; or none");
  flags.on("--services", setup.services, "offer lin-kv and seq-kv even if the exercise does not");
  flags.on("--json", as_json, "print the result as one JSON object");
  flags.text("--html", "FILE", html,
             "draw the first refused run, or the first run if all are accepted");
  flags.text("--log", "FILE", log_path,
             "write every line to and from the nodes, and their standard error; needs --seed");
  flags.epilogue(fmt::format(
      "Exit codes: 0 accepted, 1 refused, 3 undecided (the checker reached a limit).\n\n{}",
      no_sandbox));
  if (const auto code = flags.parse(arguments)) return *code;
  COTERIE_TRY(chosen, named(name));
  COTERIE_TRY(limits, judging.limits());
  COTERIE_TRY(seeds, judging.seeds());
  if (setup.command.line.empty())
    return fail(
        Fault::invalid,
        fmt::format(
            "--run COMMAND is missing; coterie exercise start {} writes a program to begin with",
            chosen->name()));
  if (flags.given("--seed") && flags.given("--seeds"))
    return fail(Fault::invalid, "give --seed or --seeds, not both");
  if (flags.given("--seed")) seeds = {setup.seed, 1};
  if (!log_path.empty() && seeds.count > 1) return fail(Fault::invalid, "--log needs --seed N");
  if (faults != "all") {
    COTERIE_TRY(some, exercise::read_faults(faults));
    setup.faults = some;
  }
  setup.exercise = chosen;
  setup.command.limits = limits;
  setup.protocol = judging.protocol();
  if (!can_write(html) || !can_write(log_path)) return exit_cannot_create;
  std::ofstream log(log_path);
  if (!log_path.empty()) setup.log = &log;

  exercise::fail_waits_on_interrupt();
  const auto progress = [&](const exercise::Attempt& attempt) {
    if (!as_json) print_now(attempt_text(attempt));
  };
  COTERIE_TRY(report, run_seeds(setup, seeds, progress));
  print_now(as_json ? report_json(report) : "\n" + report_text(report));
  if (!html.empty() && !write_file(who, html, report_html(report))) return exit_cannot_create;
  if (!log_path.empty() && !log.flush()) return fail(Fault::io, log_path + " cannot be written");
  if (!report.finding()) return exit_done;
  return report.finding()->rule == exercise::Rule::undecided ? exit_bound : exit_no;
}

Result<int> mark(Arguments arguments) {
  std::string folder, names, csv = "marks.csv", html = "marks.html";
  Flags flags("coterie exercise mark", "Judges the programs of a class, and writes a table.");
  flags.argument("FOLDER", folder, "contains a folder for each student, with files such as echo.py",
                 true);
  flags.text("--exercises", "LIST", names,
             "the exercises to mark, such as echo,lock; by default all that were handed in");
  flags.text("--csv", "FILE", csv, "write a row for each student and exercise");
  flags.text("--html", "FILE", html,
             "write the table, with the reason and a picture for each refusal");
  JudgingFlags judging(flags);
  flags.epilogue(std::string(no_sandbox));
  if (const auto code = flags.parse(arguments)) return *code;
  COTERIE_TRY(limits, judging.limits());
  COTERIE_TRY(seeds, judging.seeds());
  exercise::MarkingOptions options{folder, {}, judging.protocol(), seeds, limits};
  std::istringstream words(names);
  for (std::string name; std::getline(words, name, ',');) {
    COTERIE_TRY(chosen, named(name));
    std::erase(options.exercises, chosen);
    options.exercises.push_back(chosen);
  }
  if (!can_write(csv) || !can_write(html)) return exit_cannot_create;

  fmt::print(stderr, "{}\n", no_sandbox);
  exercise::fail_waits_on_interrupt();
  const auto progress = [&](const exercise::Mark& one) {
    print_now(fmt::format("{:<24} {:<14} {:<9} {:>3}/{}{}{}\n", readable(one.student), one.exercise,
                          one.verdict, one.passed, seeds.count, one.rule.empty() ? "" : "  ",
                          one.rule));
  };
  COTERIE_TRY(marks, mark_class(options, progress));
  if (!csv.empty() && !write_file(who, csv, marks_csv(marks))) return exit_cannot_create;
  if (!html.empty() && !write_file(who, html, marks_html(marks))) return exit_cannot_create;
  fmt::print("\nReasons and remarks: {} {}\n", readable(csv), readable(html));
  return exit_done;
}

Result<int> dispatch_verb(Arguments arguments) {
  const std::string& first = arguments[0];
  if (first == "list") return list(arguments.subspan(1));
  if (first == "show") return show(arguments.subspan(1));
  if (first == "start") return start(arguments.subspan(1));
  if (first == "run") return run(arguments.subspan(1));
  if (first == "mark") return mark(arguments.subspan(1));
  if (first.starts_with('-') || exercise::find_exercise(first)) return run(arguments);
  std::vector<std::string> known = exercise::exercise_names();
  known.insert(known.end(), {"list", "show", "start", "run", "mark"});
  return fail(
      Fault::invalid,
      fmt::format("'{}' is neither an exercise nor a subcommand{} (see coterie exercise --help)",
                  readable(first), did_you_mean(first, known)));
}

}  // namespace

int run_exercise(Arguments arguments) {
  if (arguments.empty() || arguments[0] == "--help" || arguments[0] == "-h") {
    fmt::print(arguments.empty() ? stderr : stdout, "{}", usage);
    return arguments.empty() ? exit_usage : exit_done;
  }
  const Result<int> code = dispatch_verb(arguments);
  if (code) return *code;
  fmt::print(stderr, "{}: {}\n", who, code.error().message);
  if (code.error().fault == Fault::invalid) return exit_usage;
  return code.error().fault == Fault::not_found ? exit_no_input : exit_unavailable;
}

}  // namespace coterie::cli
