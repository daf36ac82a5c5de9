// coterie check: a verdict on a recorded history, with the reason.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <optional>
#include <string>
#include <vector>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "cli/common/complain.h"
#include "cli/common/exit_codes.h"
#include "cli/common/files.h"
#include "cli/common/terminal.h"
#include "cli/subcommands.h"
#include "cli/tools/check_models.h"
#include "coterie/tools/checker/check_history.h"
#include "coterie/tools/checker/json_lines.h"
#include "coterie/tools/checker/list_append/list_append.h"
#include "coterie/tools/checker/operation_table.h"
#include "coterie/tools/checker/timeline.h"
#include "coterie/tools/picture/space_time_html.h"

namespace coterie::cli {

namespace {

namespace json = boost::json;
using Clock = std::chrono::steady_clock;

constexpr size_t drawn_transactions_max = 2'000;  // of the model list-append

double seconds_since(Clock::time_point start) {
  return std::chrono::duration<double>(Clock::now() - start).count();
}

int refuse(int code, const std::string& why) {
  return complain("coterie check", checker::printable(why), code);
}

struct Given {
  std::string file, encoding;
  std::string model = "auto";
  bool as_json = false;
  std::string html;
  std::string initial = "empty";
  checker::Bounds bounds;
  std::string consistency;  // empty: linearizability alone, of any size and all operations
  checker::ConsistencyOptions models;
};

// Leaves `file` closed for "-", which is standard input.
Result<void> open(const std::string& path, std::ifstream& file) {
  if (path == "-") return {};
  std::error_code error;
  file.open(path, std::ios::binary);
  if (!file || std::filesystem::is_directory(path, error))
    return fail(Fault::not_found, fmt::format("{} cannot be opened", path));
  return {};
}

int refuse_input(const Given& given, const Error& error) {
  if (error.fault != Fault::invalid) return refuse(exit_no_input, error.message);
  return refuse(exit_data, given.file + ": " + error.message);
}

int refuse_empty(const Given& given) {
  return refuse(exit_data,
                given.file + ": the history has no operations, so there is nothing to judge");
}

// Reads the file, or standard input; says how far it is, where a person looks.
Result<checker::History> read(const Given& given, checker::LineNumbers& places) {
  std::ifstream file;
  COTERIE_CHECK(open(given.file, file));
  const bool tell = is_terminal(stderr);
  auto said = Clock::now();
  bool told = false;
  const auto progress = [&](uint64_t bytes) {
    if (!tell || seconds_since(said) < 0.5) return;
    said = Clock::now();
    told = true;
    fmt::print(stderr, "\r{} MiB read", bytes >> 20);
  };
  auto history = checker::read_history(given.file == "-" ? std::cin : file, {}, progress, &places,
                                       given.encoding);
  if (told) fmt::print(stderr, "\r{:40}\r", "");
  // The message quotes the line that is no JSON.
  if (!history && history.error().message.find(" W(") != std::string::npos)
    history.error().message += "; for a history in this notation add --consistency all";
  return history;
}

json::object verdict_json(const checker::History& history, const checker::CheckResult& checked,
                          const Given& given, double seconds) {
  json::object out;
  out["verdict"] = verdict_word(checked.verdict);
  out["model"] = given.model;
  out["operations"] = history.size();
  out["seconds"] = seconds;
  if (checked.verdict != checker::Verdict::holds) {
    // Keys and values may be any bytes.
    out["why"] = checker::printable(checked.why);
    out["key"] = checker::printable(checked.key);
  }
  if (checked.verdict == checker::Verdict::bound_met)
    out["bound"] = checker::bound_name(checked.bound);
  if (checked.verdict == checker::Verdict::violated) {
    json::array shown;
    for (const size_t index : checked.operations)
      shown.push_back(json::parse(checker::line_of(history[index])));
    out["shown_by"] = std::move(shown);
  }
  return out;
}

void print_text(const checker::History& history, const checker::CheckResult& checked,
                double seconds) {
  const Style style(is_terminal(stdout));
  const std::string counted = fmt::format("{} operations, {:.3f} s", history.size(), seconds);
  switch (checked.verdict) {
    case checker::Verdict::holds:
      fmt::print("{} ({})\n", style.green("holds"), counted);
      return;
    case checker::Verdict::bound_met:
      fmt::print("{} ({}): {}\n", style.yellow("not decided"), counted,
                 checker::printable(checked.why));
      fmt::print("bound: {}\n", checker::bound_name(checked.bound));
      return;
    case checker::Verdict::violated:
      fmt::print("{} ({})\n{}\n\n", style.red("VIOLATED"), counted,
                 checker::printable(checked.why));
      fmt::print("{}", checker::timeline(history, checked.operations));
      return;
  }
}

bool draw(const checker::History& history, const checker::CheckResult& checked,
          const Given& given) {
  picture::Run run = picture::run_of(history);
  run.title = given.file;
  run.time = "time of the history";
  run.command = fmt::format("coterie check {} --model {}", given.file, given.model);
  if (given.model != checker::list_append_name) run.command += " --initial " + given.initial;
  if (!given.consistency.empty())
    run.command = fmt::format("coterie check {} --consistency {}", given.file, given.consistency);
  if (given.models.settled_ns)
    run.command += fmt::format(" --settled-ns {}", *given.models.settled_ns);
  run.verdict.kind = checked.verdict == checker::Verdict::holds ? picture::Verdict::Kind::holds
                     : checked.verdict == checker::Verdict::violated
                         ? picture::Verdict::Kind::violated
                         : picture::Verdict::Kind::bound_met;
  run.verdict.why = checked.why;
  run.verdict.operations = checked.operations;
  return write_file("coterie check", given.html, picture::space_time_html(run));
}

// Draws the picture, if one is wanted; returns the exit code.
int conclude(const checker::History& history, const checker::CheckResult& checked,
             const Given& given) {
  if (!given.html.empty() && !draw(history, checked, given)) return exit_cannot_create;
  return checked.verdict == checker::Verdict::holds      ? exit_done
         : checked.verdict == checker::Verdict::violated ? exit_no
                                                         : exit_bound;
}

int check_history(const Given& given) {
  const checker::Model model = *checker::model_of(given.model);
  checker::LineNumbers places;
  const auto history = read(given, places);
  if (!history) return refuse_input(given, history.error());
  if (history->empty()) return refuse_empty(given);
  if (const auto known = checker::check_vocabulary(*history, model, places); !known)
    return refuse(exit_data, given.file + ": " + known.error().message);
  if (const auto known = checker::check_initial(*history, places);
      given.bounds.initial_unknown && !known)
    return refuse(exit_data, given.file + ": " + known.error().message);
  const auto start = Clock::now();
  if (is_terminal(stderr)) fmt::print(stderr, "judging {} operations ...\r", history->size());
  const checker::CheckResult checked = checker::check_history(*history, model, given.bounds);
  if (is_terminal(stderr)) fmt::print(stderr, "{:50}\r", "");
  const double seconds = seconds_since(start);
  if (given.as_json) {
    fmt::print("{}\n", json::serialize(verdict_json(*history, checked, given, seconds)));
  } else {
    print_text(*history, checked, seconds);
  }
  return conclude(*history, checked, given);
}

json::array anomalies_json(const checker::ListHistory& lists,
                           const std::vector<checker::Anomaly>& anomalies) {
  json::array all;
  for (const checker::Anomaly& anomaly : anomalies) {
    json::array reasons, transactions;
    for (const std::string& reason : anomaly.reasons)
      reasons.emplace_back(checker::printable(reason));
    for (const size_t index : anomaly.operations)
      transactions.push_back(json::parse(checker::line_of(lists.operation(index))));
    all.push_back(
        json::object{{"name", anomaly.name}, {"reasons", reasons}, {"transactions", transactions}});
  }
  return all;
}

// The operations are not kept as they are read: that would take several times the memory.
int check_lists(const Flags& flags, const Given& given) {
  for (const char* flag : {"--initial", "--max-steps", "--max-memory", "--max-open", "--slack-ppm",
                           "--slack-ms", "--late-expiry"}) {
    if (flags.given(flag))
      return refuse(exit_usage, fmt::format("{} has no meaning with --model list-append", flag));
  }
  std::ifstream file;
  checker::ListHistory lists;
  const auto add = [&](const checker::Operation& operation) { return lists.add(operation); };
  Result<void> whole = open(given.file, file);
  if (whole)
    whole =
        checker::read_operations(given.file == "-" ? std::cin : file, add, {}, {}, given.encoding);
  if (!whole) return refuse_input(given, whole.error());
  if (lists.size() == 0) return refuse_empty(given);
  const auto start = Clock::now();
  const std::vector<checker::Anomaly> anomalies = checker::find_anomalies(lists);
  const double seconds = seconds_since(start);
  const checker::Excerpt part = checker::excerpt_of(lists, anomalies, drawn_transactions_max);
  if (given.as_json) {
    json::object out = verdict_json(part.history, part.checked, given, seconds);
    out["operations"] = lists.size();
    out["anomalies"] = anomalies_json(lists, anomalies);
    fmt::print("{}\n", json::serialize(out));
  } else {
    const Style style(is_terminal(stdout));
    fmt::print("{} ({} operations, {:.3f} s)\n",
               anomalies.empty() ? style.green("holds") : style.red("VIOLATED"), lists.size(),
               seconds);
    if (!anomalies.empty())
      fmt::print("{}\n{}", checker::explain(lists, anomalies),
                 checker::timeline(part.history, part.checked.operations));
  }
  return conclude(part.history, part.checked, given);
}

int compare_models(const Given& given) {
  std::ifstream file;
  if (const auto opened = open(given.file, file); !opened)
    return refuse_input(given, opened.error());
  auto named = read_small_history(given.file == "-" ? std::cin : file, given.encoding);
  if (!named) return refuse_input(given, named.error());
  if (named->history.empty()) return refuse_empty(given);
  if (given.models.settled_ns) named->settled_ns = given.models.settled_ns;
  const std::vector<ModelVerdict> verdicts =
      check_models(*named, given.consistency,
                   {.settled_ns = named->settled_ns, .steps_max = given.models.steps_max});
  fmt::print("{}", given.as_json ? models_json(*named, verdicts) : models_text(*named, verdicts));
  return conclude(named->history, overall_verdict(verdicts), given);
}

int compare_models(const Flags& flags, uint64_t settled_ns, Given given) {
  for (const char* flag :
       {"--model", "--initial", "--max-open", "--slack-ppm", "--slack-ms", "--late-expiry"}) {
    if (flags.given(flag))
      return refuse(exit_usage, fmt::format("{} has no meaning with --consistency", flag));
  }
  if (settled_ns > INT64_MAX) return refuse(exit_usage, "--settled-ns takes 0 to 2^63 - 1");
  if (flags.given("--settled-ns")) given.models.settled_ns = static_cast<int64_t>(settled_ns);
  if (flags.given("--max-steps")) given.models.steps_max = given.bounds.steps_max;
  constexpr uint64_t step_bytes = 64;
  given.models.steps_max =
      std::min(given.models.steps_max, given.bounds.memory_bytes_max / step_bytes);
  return compare_models(given);
}

std::vector<std::string> consistency_choices() {
  std::vector<std::string> choices = {"all"};
  for (const checker::ConsistencyInfo& info : checker::consistency_models)
    choices.emplace_back(info.name);
  return choices;
}

// What --help says of the exit codes and of the file.
std::string history_help() {
  std::string text =
      "Exit codes: 0 the history holds, 1 it is violated, 3 a limit was reached (the output says "
      "which), 65 the input is bad.\n\n"
      "A history has one operation per line:\n"
      "{\"client\":3,\"op\":\"set\",\"key\":\"x\",\"value\":\"7\",\"start_ns\":100,\"end_ns\":250,"
      "\"outcome\":\"ok\",\"result\":\"OK\"}\n"
      "Times are in nanoseconds, on a clock that all clients share. \"outcome\" is ok, fail (it "
      "has not happened) or unknown. Several arguments are a list: \"args\":[\"1\",\"2\"].\n\n"
      "With --consistency it may also have a line for each client, with time from left to right:\n"
      "Ann: W(x)1\n"
      "Ben:        R(x)nil  R(x)1\n\n"
      "Operations, with their arguments and results:";
  for (const checker::WordInfo& word : checker::all_words()) {
    text += fmt::format("\n  {:<10} {}", word.name, word.help);
  }
  return text;
}

}  // namespace

int check(Arguments arguments) {
  Given given;
  checker::Bounds& bounds = given.bounds;
  uint64_t memory_mib = bounds.memory_bytes_max >> 20;
  auto slack_ms = static_cast<uint64_t>(bounds.slack.absolute_ns / 1'000'000);
  bool ends_any_time = false;
  uint64_t settled_ns = 0;
  std::vector<std::string> names(checker::model_names().begin(), checker::model_names().end());
  names.emplace_back(checker::list_append_name);
  Flags flags("coterie check",
              "Checks whether a recorded history is linearizable: whether its results could have "
              "come from one copy of the data, with each operation taking effect at one instant "
              "between its call and its return.");
  flags.argument("FILE", given.file,
                 "one JSON object per line, or a list of them; - reads standard input", true);
  flags.text("--encoding", "NAME", given.encoding,
             "of a file that is not UTF-8 and has no byte order mark, such as utf-16le");
  flags.choice("--model", names, given.model,
               "the data type of the keys; auto infers each key's type from its operations; "
               "list-append searches transactions on lists for dependency cycles");
  flags.choice(
      "--initial", {"empty", "unknown"}, given.initial,
      "what the keys held before the first operation; unknown: infer it from the first result");
  flags.choice(
      "--consistency", consistency_choices(), given.consistency,
      "check which consistency models allow the history; for up to 64 get and set operations");
  flags.number("--settled-ns", "N", settled_ns,
               "for eventual consistency: reads from this time on must agree");
  flags.on("--json", given.as_json, "print the verdict as one JSON object");
  flags.text("--html", "FILE", given.html, "draw the history and any violation in it");
  flags.number("--max-steps", "N", bounds.steps_max, "give up after this many search steps");
  flags.number("--max-memory", "MIB", memory_mib,
               "give up when the search needs more memory than this");
  flags.number("--max-open", "N", bounds.open_max,
               "give up when more than this many operations overlap on one key, 1 to 1024");
  flags.number("--slack-ppm", "N", bounds.slack.ppm,
               "for expiry: how much faster or slower the store's clock may run");
  flags.number("--slack-ms", "N", slack_ms,
               "for expiry: the fixed error that the store's clock may have in addition");
  flags.on("--late-expiry", ends_any_time, "allow keys and leases to expire late, by any amount");
  flags.epilogue(history_help());
  if (const auto code = flags.parse(arguments)) return *code;
  if (bounds.open_max < 1 || bounds.open_max > 1'024)
    return refuse(exit_usage, "--max-open takes 1 to 1024");
  if (bounds.steps_max < 1) return refuse(exit_usage, "--max-steps takes 1 or more");
  if (memory_mib < 1 || memory_mib > (uint64_t{1} << 24))
    return refuse(exit_usage, "--max-memory takes 1 to 16777216 MiB");
  if (bounds.slack.ppm > 1'000'000) return refuse(exit_usage, "--slack-ppm takes 0 to 1000000");
  if (slack_ms > 86'400'000) return refuse(exit_usage, "--slack-ms takes 0 to 86400000");
  bounds.memory_bytes_max = memory_mib << 20;
  bounds.slack.absolute_ns = static_cast<int64_t>(slack_ms) * 1'000'000;
  bounds.slack.ends = !ends_any_time;
  bounds.initial_unknown = given.initial == "unknown";
  if (!given.consistency.empty()) return compare_models(flags, settled_ns, given);
  if (flags.given("--settled-ns")) return refuse(exit_usage, "--settled-ns needs --consistency");
  return given.model == checker::list_append_name ? check_lists(flags, given)
                                                  : check_history(given);
}

}  // namespace coterie::cli
