// Finds the flags that have no effect in a command. See pipe_flags.h.
#include <set>

#include <fmt/format.h>

#include "cli/transfer/pipe_flags.h"
#include "coterie/base/text/readable.h"

namespace coterie::cli {

namespace {

using FlagNames = std::set<std::string_view>;

FlagNames flags_for_cluster() {
  return {"--url",  "--user", "--password-file", "--cacert",
          "--cert", "--key",  "--zone",          "--no-discovery"};
}

// Whether --status, --rejected and --remove use it to find the pipe.
bool finds_pipe(std::string_view flag) {
  const FlagNames names{"--status",    "--rejected",    "--remove",     "--json",
                        "--name",      "--table",       "--schema",     "--from",
                        "--from-feed", "--from-stream", "--from-files", "--key-field"};
  return names.contains(flag) || flags_for_cluster().contains(flag) ||
         (flag.starts_with("--to") && flag != "--to-type");
}

// Empty: the flag has an effect.
std::string_view why_flag_is_idle(const PipeFlags& given, std::string_view flag, bool is_empty) {
  const FlagNames need_text{"--to",        "--name",        "--schema",           "--key-field",
                            "--from-feed", "--from-stream", "--columns",          "--encoding",
                            "--interval",  "--patience",    "--to-password-file", "--to-cacert",
                            "--to-cert",   "--to-key"};
  if (is_empty && need_text.contains(flag)) return "of an empty value";
  const bool makes_feed = given.from == PipeFlags::From::keys && !given.snapshot;
  if (flag == "--name" && given.to == PipeFlags::To::folder && !makes_feed)
    return "a folder holds only one pipe";
  if (flags_for_cluster().contains(flag) && !given.destination.empty() &&
      (given.rejected || given.from == PipeFlags::From::files))
    return "this command connects only to --to";
  if (!given.runs()) return finds_pipe(flag) ? "" : "this command does not run the pipe";
  const bool mirrors_keys = given.reads_changes() && (given.to == PipeFlags::To::postgres ||
                                                      given.to == PipeFlags::To::keys);
  if (flag == "--pass-deletes" && !mirrors_keys) return "the program gets every record anyway";
  if (flag == "--accept-gaps" && mirrors_keys) return "a mirror backfills again after any gap";
  if (flag == "--to-type" && given.reads_changes() && given.command.empty())
    return "copied keys keep their types";
  return "";
}

}  // namespace

void tell_of_idle_flags(const PipeSetting& setting, Arguments arguments) {
  const PipeFlags& given = setting.given;
  FlagNames told;
  for (size_t i = 0; i < arguments.size(); ++i) {
    const std::string_view word = arguments[i], flag = word.substr(0, word.find('='));
    if (!flag.starts_with("--")) continue;
    const bool is_empty = i + 1 < arguments.size() && arguments[i + 1].empty();
    const std::string_view why = why_flag_is_idle(given, flag, is_empty);
    if (!why.empty() && told.insert(flag).second)
      setting.say(fmt::format("{} has no effect, because {}", readable(flag), why));
  }
  if (!given.runs() && !given.command.empty() && given.through.empty())
    setting.say("the program has no effect, because this command does not run the pipe");
}

}  // namespace coterie::cli
