// coterie backup history: what has changed a key or a prefix, and the flags with which a restore undoes it.
#include <algorithm>
#include <cstdio>
#include <span>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/operate/cluster_flags.h"
#include "cli/transfer/backup_flags.h"
#include "cli/transfer/undo_flags.h"
#include "coterie/base/text/readable.h"
#include "coterie/operate/backup/stream.h"
#include "coterie/os/shell_word.h"

namespace coterie::cli {

namespace {

constexpr std::string_view history_command = "coterie backup history";
// In the order of undo::Effect and of undo::Cause::Within.
constexpr const char* effect_names[] = {"created", "changed", "deleted"};
constexpr const char* within_names[] = {"", "a script", "a transaction", "a request across groups"};

// "deleted 't1:a' and 9999 more keys"
std::string effects_text(const undo::ChangeRun& run) {
  std::string counts;
  const char* verb = "changed";
  const uint64_t all = run.effects[0] + run.effects[1] + run.effects[2];
  for (size_t i = 0; i < run.effects.size(); ++i) {
    if (run.effects[i] == all) verb = effect_names[i];
    if (run.effects[i] > 0 && run.effects[i] < all)
      counts += fmt::format("{}{} {}", counts.empty() ? "" : ", ", run.effects[i], effect_names[i]);
  }
  if (counts.empty() && all > run.keys) counts = fmt::format("{} times", all);
  std::string text = fmt::format("{} {}", verb, quoted_key(run.first_key));
  if (run.keys > 1)
    text += fmt::format(" and {} more key{}", run.keys - 1, run.keys > 2 ? "s" : "");
  return counts.empty() ? text : fmt::format("{} ({})", text, counts);
}

std::string cause_text(const undo::Cause& cause) {
  std::string text = cause.command;
  if (cause.within != undo::Cause::Within::nothing)
    text += fmt::format(" in {}", within_names[static_cast<size_t>(cause.within)]);
  if (!cause.author.user.empty()) text += " by " + readable(cause.author.user);
  return cause.author.is_copied ? text + ", copied from the primary," : text;
}

// Empty: a key whose deadline has passed does not come back.
std::vector<std::string> undo_flags_of(const undo::ChangeRun& run, bool names_chain) {
  if (run.cause.command == "expiry") return {};
  std::vector<std::string> words{"--at",      fmt::format("index:{}", run.before),
                                 "--until",   fmt::format("index:{}", run.after),
                                 "--command", run.cause.command};
  const std::string& user = run.cause.author.user;
  if (!user.empty() && key_for_json(user) == user) words.insert(words.end(), {"--by", user});
  if (names_chain) words.insert(words.end(), {"--chain", run.chain});
  return words;
}

void print_run(const undo::ChangeRun& run, bool names_chain) {
  std::string flags;
  for (const std::string& word : undo_flags_of(run, names_chain)) {
    const bool is_moment = flags.ends_with("--at") || flags.ends_with("--until");
    flags += (flags.empty() ? "    to undo: " : " ") + (is_moment ? word : os::shell_word(word));
  }
  const int64_t span_ms = run.last_ms - run.first_ms;
  fmt::print("{}  {} {}{}\n{}", backup::time_text(run.first_ms), cause_text(run.cause),
             effects_text(run), span_ms < 1'000 ? "" : ", until " + backup::time_text(run.last_ms),
             flags.empty() ? "" : flags + "\n");
}

boost::json::object run_json(const undo::ChangeRun& run, bool names_chain) {
  const undo::Cause& cause = run.cause;
  boost::json::object out{{"time", backup::time_text(run.first_ms)},
                          {"last_time", backup::time_text(run.last_ms)},
                          {"command", cause.command},
                          {"within", within_names[static_cast<size_t>(cause.within)]},
                          {"user", key_for_json(cause.author.user)},
                          {"copied_from_primary", cause.author.is_copied},
                          {"first_key", key_for_json(run.first_key)},
                          {"keys", run.keys},
                          {"chain", run.chain},
                          {"at", fmt::format("index:{}", run.before)},
                          {"until", fmt::format("index:{}", run.after)},
                          {"undo_with", boost::json::value_from(undo_flags_of(run, names_chain))}};
  for (size_t i = 0; i < run.effects.size(); ++i) out[effect_names[i]] = run.effects[i];
  return out;
}

void print_history(const undo::History& history, const StoredBackup& stored,
                   const undo::Selection& selection, uint64_t limit, bool json) {
  // An index may then mean several moments.
  const bool names_chain = backup::last_chain_of_each_cluster(stored.ends).size() > 1;
  const auto shown = std::span(history.runs).last(std::min<size_t>(history.runs.size(), limit));
  for (const std::string& gap : history.gaps)
    fmt::print(stderr, "{}: the backup has no log from {}\n", history_command, gap);
  for (const std::string& problem : history.problems)
    fmt::print(stderr, "{}: not all was searched: {}\n", history_command, problem);
  if (json) {
    boost::json::array runs;
    for (const undo::ChangeRun& run : shown) runs.push_back(run_json(run, names_chain));
    return fmt::print("{}\n", boost::json::serialize(boost::json::object{
                                  {"count", history.runs.size()},
                                  {"changes", runs},
                                  {"gaps", boost::json::value_from(history.gaps)},
                                  {"problems", boost::json::value_from(history.problems)}}));
  }
  if (shown.size() < history.runs.size())
    fmt::print("the last {} of {}:\n", shown.size(), history.runs.size());
  for (const undo::ChangeRun& run : shown) print_run(run, names_chain);
  if (history.runs.empty()) {
    fmt::print("the log in this backup has no such change of {}. It ends at {}\n",
               selection_text(selection), backup::time_text(stored.chains.back().end_ms()));
  }
}

Result<void> read_history_flags(const Flags& flags, const SelectionFlags& keys,
                                undo::HistoryQuestion& question) {
  COTERIE_CHECK(check_cause_flags(flags));
  COTERIE_TRY(selection, keys.read());
  COTERIE_TRY(since, moment_of_flag(flags, "--since"));
  COTERIE_TRY(until, moment_of_flag(flags, "--until"));
  question = {selection, question.causes, since, until};
  return {};
}

}  // namespace

int list_history(Arguments arguments) {
  Flags flags(std::string(history_command),
              "Lists what has changed a key or a prefix, when and by which user, with the flags "
              "with which `coterie restore --url` undoes it.");
  std::string from, chain, since, until;
  undo::HistoryQuestion question;
  uint64_t limit = 100;
  bool json = false;
  flags.text("--from", "PLACE", from, "a directory, or s3://BUCKET/PREFIX");
  const SelectionFlags selection(flags, SelectionFlags::Takes::many_keys);
  flags.text("--since", "TIME", since, "only the changes from then on; as --at of a restore");
  flags.text("--until", "TIME", until, "only the changes up to then");
  declare_cause_flags(flags, question.causes);
  flags.text("--chain", "NAME", chain, "only this chain");
  flags.number("--limit", "N", limit, "show the last so many lines");
  const BackupKeyFlags key_flags(flags);
  flags.on("--json", json, "print the result as JSON");
  if (const auto code = flags.parse(arguments)) return *code;
  if (from.empty() || backup::is_stream(from))
    return wrong_backup_flags(history_command,
                              "--from must name a directory, or s3://BUCKET/PREFIX", json);
  if (const auto read = read_history_flags(flags, selection, question); !read)
    return wrong_backup_flags(history_command, read.error().message, json);
  const auto keys = key_flags.read();
  if (!keys) return report_failure(history_command, keys.error(), json);
  const auto stored = open_backup(from, chain);
  if (!stored) return report_failure(history_command, stored.error(), json);
  Progress progress{std::string(history_command)};
  const auto history = undo::read_history(*stored->store, stored->chains, question,
                                          reading_with(keys->get(), progress));
  progress.clear();
  if (!history) return report_failure(history_command, history.error(), json);
  print_history(*history, *stored, question.selection, limit, json);
  if (!history->problems.empty()) return exit_data;
  return history->runs.empty() ? exit_no : exit_done;
}

}  // namespace coterie::cli
