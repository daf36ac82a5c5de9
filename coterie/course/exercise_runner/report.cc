// See report.h.
#include "coterie/course/exercise_runner/report.h"

#include <algorithm>
#include <sstream>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_number.h"
#include "coterie/tools/picture/space_time_html.h"
#include "coterie/tools/picture/text.h"

namespace coterie::exercise {

namespace {

namespace json = boost::json;

constexpr size_t sentence_bytes_max = 1'000;

// Of several attempts the gravest is shown.
int gravity(const Attempt& attempt) {
  return !attempt.finding ? 0 : attempt.finding->rule == Rule::undecided ? 1 : 2;
}

std::string_view verdict_of(const Attempt& attempt) {
  constexpr std::string_view words[] = {"accepted", "undecided", "refused"};
  return words[gravity(attempt)];
}

std::string replay_command(const Setup& setup, uint64_t seed) {
  const Limits &limits = setup.command.limits, usual;
  std::string text = fmt::format("coterie exercise {} --run {} --seed {}", setup.exercise->name(),
                                 shell_word(setup.command.line), seed);
  if (setup.protocol == Protocol::maelstrom) text += " --protocol maelstrom";
  if (setup.faults) text += " --faults " + fault_names(*setup.faults);
  if (setup.services) text += " --services";
  if (limits.processor != usual.processor)
    text += fmt::format(" --max-cpu {}s", limits.processor.seconds());
  if (limits.asleep != usual.asleep)
    text += fmt::format(" --max-sleep {}s", limits.asleep.seconds());
  if (limits.memory_bytes != usual.memory_bytes)
    text += fmt::format(" --max-memory {}", limits.memory_bytes >> 20);
  return text;
}

picture::Run judged_picture(const Attempt& attempt) {
  using Kind = picture::Verdict::Kind;
  picture::Run run = attempt.picture;
  run.verdict = {Kind::holds, "The replies follow all rules of the exercise.", {}};
  if (const auto& finding = attempt.finding)
    run.verdict = {finding->rule == Rule::undecided ? Kind::bound_met : Kind::violated,
                   finding->why, finding->exchanges};
  return run;
}

// Requests on other keys have no part in a violation.
void keep_one_key(picture::Run& run) {
  const std::vector<picture::ClientOperation> all = std::exchange(run.operations, {});
  const std::vector<size_t> marked = std::exchange(run.verdict.operations, {});
  const std::string& key = all[marked.back()].operation.calls[0].key;
  for (size_t i = 0; i < all.size(); ++i) {
    const bool is_marked = std::find(marked.begin(), marked.end(), i) != marked.end();
    if (is_marked) run.verdict.operations.push_back(run.operations.size());
    if (is_marked || key.empty() || all[i].operation.calls[0].key == key)
      run.operations.push_back(all[i]);
  }
  if (run.operations.size() < all.size())
    run.omissions.push_back({"requests for keys other than " + key.substr(key.find('=') + 1)});
}

// A long chain of requests would leave no room for its end, where the contradiction is.
std::string small_picture(const Attempt& attempt) {
  constexpr std::ptrdiff_t marked_max = 5;
  picture::Run run = judged_picture(attempt);
  keep_one_key(run);
  for (picture::ClientOperation& one : run.operations)
    one.operation.calls[0].args.push_back(fmt::format("at n{}", one.node));
  std::vector<size_t>& marked = run.verdict.operations;
  if (std::ssize(marked) > marked_max) {
    run.omissions.push_back(
        {"earlier requests that lead up to the violation", marked.size() - marked_max});
    marked.erase(marked.begin(), marked.end() - marked_max);
  }
  return picture::text_picture(run, {.window = {}, .events_max = 16});
}

std::string explanation(const Attempt& attempt) {
  const Finding& finding = *attempt.finding;
  std::string text = is_about_the_program(finding.rule) || finding.exchanges.empty()
                         ? readable(finding.why, sentence_bytes_max) + "\n"
                         : small_picture(attempt);
  const bool may_explain = is_about_the_program(finding.rule) ||
                           finding.rule == Rule::availability || finding.rule == Rule::progress;
  if (may_explain && !attempt.last_errors.empty())
    text += "\nStandard error ends with:\n" + quoted_lines(attempt.last_errors);
  return text;
}

std::string advice_on_seeds(Seeds seeds) {
  const uint64_t more = std::clamp<uint64_t>(10 * seeds.count, 100, Seeds::count_max);
  return fmt::format("These seeds showed no mistake, but a rare one may need more{}\n",
                     more > seeds.count ? fmt::format(": try --seeds {}", more) : ".");
}

}  // namespace

Result<Seeds> read_seeds(std::string_view text) {
  const size_t dots = text.find("..");
  const auto first = read_whole_number(dots == text.npos ? "1" : text.substr(0, dots));
  const auto last = read_whole_number(dots == text.npos ? text : text.substr(dots + 2));
  if (first && last && *first <= *last && *last - *first < Seeds::count_max)
    return Seeds{*first, *last - *first + 1};
  return fail(Fault::invalid,
              fmt::format("--seeds takes a range A..B or a count, of at most {} seeds, not '{}'",
                          Seeds::count_max, readable(text)));
}

uint64_t Report::accepted() const {
  return static_cast<uint64_t>(std::count_if(attempts.begin(), attempts.end(),
                                             [](const Attempt& one) { return !one.finding; }));
}

std::string_view Report::verdict() const { return verdict_of(attempts[shown]); }

Result<Report> run_seeds(const Setup& setup, Seeds seeds,
                         const std::function<void(const Attempt&)>& progress) {
  Report report{setup, seeds};
  Setup next = setup;
  for (uint64_t i = 0; i < seeds.count; ++i) {
    next.seed = seeds.first + i;
    COTERIE_TRY(attempt, run_attempt(next));
    if (progress) progress(attempt);
    Attempt& added = report.attempts.emplace_back(std::move(attempt));
    if (gravity(added) > gravity(report.attempts[report.shown]))
      report.attempts[std::exchange(report.shown, i)].picture = {};
    if (report.shown != i) added.picture = {};
    if (added.finding && is_about_the_program(added.finding->rule)) break;
  }
  if (report.finding() && !is_about_the_program(report.finding()->rule)) {
    next.seed = report.attempts[report.shown].seed;
    next.log = nullptr;
    COTERIE_TRY(again, run_attempt(next));
    report.repeatable = again.digest == report.attempts[report.shown].digest;
  }
  return report;
}

std::string attempt_text(const Attempt& attempt) {
  return fmt::format(
      "seed {:<4} {:<25} {:>4} of {:>4} requests answered, {} messages\n", attempt.seed,
      gravity(attempt) == 2 ? fmt::format("refused: {}", rule_name(attempt.finding->rule))
                            : std::string(verdict_of(attempt)),
      attempt.answered, attempt.requests, attempt.messages);
}

std::string report_text(const Report& report) {
  const Attempt& shown = report.attempts[report.shown];
  std::string text;
  if (shown.finding) {
    text = fmt::format(
        "Seed {}:\n{}\nRepeat this run, and add --html FILE for the whole diagram or --log FILE "
        "for "
        "every line:\n{}\n",
        shown.seed, explanation(shown), quoted_lines(replay_command(report.setup, shown.seed)));
  }
  if (report.repeatable == false)
    text +=
        "A second run of this seed went differently: the program depends on more than its "
        "input,\nsuch as a real clock, unseeded random numbers, files, or the order of a hash "
        "table.\n\n";
  if (shown.noise_lines > 0)
    text += fmt::format("Lines of standard output that were ignored: {}. The first:\n{}\n",
                        shown.noise_lines, quoted_lines(shown.first_noise));
  if (!shown.finding) text += advice_on_seeds(report.seeds);
  const uint64_t left_out = report.seeds.count - report.attempts.size();
  return text +
         fmt::format("{}: {} ({} of {} seeds passed{}{})\n", report.setup.exercise->name(),
                     report.verdict(), report.accepted(), report.seeds.count,
                     left_out == 0 ? "" : fmt::format(", {} not run", left_out),
                     report.setup.faults ? "; faults: " + fault_names(*report.setup.faults) : "");
}

std::string report_json(const Report& report) {
  const Setup& setup = report.setup;
  json::array runs;
  for (const Attempt& one : report.attempts) {
    json::object run{{"seed", one.seed},
                     {"verdict", verdict_of(one)},
                     {"requests", one.requests},
                     {"answered", one.answered},
                     {"messages", one.messages},
                     {"ignored_lines", one.noise_lines},
                     {"digest", fmt::format("{:016x}", one.digest)}};
    if (one.finding) {
      run["rule"] = rule_name(one.finding->rule);
      run["why"] = readable(one.finding->why, sentence_bytes_max);
      run["replay"] = replay_command(setup, one.seed);
    }
    runs.push_back(std::move(run));
  }
  json::object whole{
      {"version", 1},
      {"exercise", setup.exercise->name()},
      {"faults", fault_names(setup.faults.value_or(usual_faults(*setup.exercise, setup.protocol)))},
      {"verdict", report.verdict()},
      {"seeds", report.seeds.count},
      {"passed", report.accepted()}};
  if (report.repeatable) whole["repeatable"] = *report.repeatable;
  whole["runs"] = std::move(runs);
  return json::serialize(whole) + "\n";
}

std::string report_html(const Report& report) {
  const Attempt& shown = report.attempts[report.shown];
  picture::Run run = judged_picture(shown);
  run.title = fmt::format("Exercise {}, seed {}", report.setup.exercise->name(), shown.seed);
  run.command = replay_command(report.setup, shown.seed);
  return picture::space_time_html(run);
}

std::string quoted_lines(const std::string& text) {
  std::string quoted;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    std::replace(line.begin(), line.end(), '\t', ' ');
    quoted += "    ";
    // Piece by piece, since a command with its backslashes doubled is another command.
    std::istringstream pieces(line);
    for (std::string piece; std::getline(pieces, piece, '\\');)
      quoted += readable(piece, sentence_bytes_max) + (pieces.eof() ? "" : "\\");
    quoted += "\n";
  }
  return quoted;
}

}  // namespace coterie::exercise
