// Declares and checks the flags. See pipe_flags.h.
#include "cli/transfer/pipe_flags.h"

#include <algorithm>
#include <array>
#include <filesystem>

#include <fmt/format.h>

#include "cli/recipes/child_flags.h"
#include "coterie/base/text/losses.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/utf8.h"
#include "coterie/base/text/written_text.h"
#include "coterie/data/pipe/files_in/input_file.h"
#include "coterie/data/pipe/program.h"

namespace coterie::cli {

namespace {

std::unexpected<Error> pipe_mistake(std::string what) {
  return fail(Fault::invalid, std::move(what));
}

bool looks_like_file(const std::string& pattern) {
  if (pipe::names_standard_input(pattern) || pattern.starts_with("/dev/fd/")) return true;
  const std::string lower = in_lower_case(pattern);
  return std::ranges::any_of(
      std::array{".csv", ".tsv", ".txt", ".jsonl", ".ndjson", ".json", ".gz"},
      [&](const char* ending) { return lower.ends_with(ending); });
}

bool looks_like_folder(const std::string& pattern) {
  const size_t slash = pattern.rfind('/');
  std::error_code ignored;
  return slash != pattern.npos && std::filesystem::is_directory(pattern.substr(0, slash), ignored);
}

// As in SCAN's patterns, a backslash makes the next character an ordinary one.
std::optional<std::string> prefix_of_pattern(std::string_view pattern) {
  std::string prefix;
  for (size_t i = 0; i < pattern.size(); ++i) {
    if (pattern[i] == '*' && i + 1 == pattern.size()) return prefix;
    if (pattern[i] == '*' || pattern[i] == '?' || pattern[i] == '[') break;
    if (pattern[i] == '\\' && i + 1 < pattern.size()) ++i;
    prefix += pattern[i];
  }
  return {};
}

}  // namespace

PipeFlags::PipeFlags(Flags& flags) : flags_(flags) {
  add_source_flags();
  tables.add_file_flags(flags);
  add_sink_flags();
  tables.add_postgres_flags(flags);
  flags.text("--name", "NAME", name,
             "of the pipe in its sink; by default the table, the stream or the prefix");
  flags.text("--key-field", "FIELD", key,
             "for files and streams: keep one row for each value of this field");
  flags.text("--through", "COMMAND", through,
             "a shell command that reads and writes JSON lines; or write a command after --");
  flags.on("--pass-deletes", pass_deletes,
           "in front of a mirror, the program also gets and decides the deletes");
  flags.text("--timeout", "TIME", timeout_text, "how long the program may neither read nor write");
  flags.number("--batch", "RECORDS", batch,
               "the most that one run of the program gets from Coterie");
  flags.on("--once", once, "end after what is there now; the next run continues from there");
  flags.on("--snapshot", snapshot,
           "copy the keys of one moment, and leave no feed or checkpoint behind");
  flags.text("--interval", "TIME", interval_text,
             "between commits while following: 100ms, and 5s for a folder");
  flags.text("--patience", "TIME", patience_text,
             "how long an end may be away: for ever while following, and otherwise 60s");
  flags.on("--strict", strict, "end with an error instead of setting a record aside");
  flags.on(accept_loss_flag, accept_loss,
           "succeed even if this run or an earlier one has set records aside");
  flags.on("--accept-gaps", accept_gaps,
           "go on when a log or a stream's reader has missed changes");
  flags.on("--restart", restart,
           "read the source from its beginning again; a mirror loses what the source lacks");
  flags.on("--dry-run", dry_run, "with --restart: only say what it would remove");
  flags.on("--status", status, "show the pipe's position, counts and lag");
  flags.on("--rejected", rejected, "list the records that were set aside");
  flags.on("--remove", remove, "remove the pipe and the feed that it has made; its data stays");
  flags.epilogue(
      "Example: coterie pipe --from 'user:*' --to postgresql://host/db --table users\n"
      "The same command continues where the pipe has stopped. --status, --rejected and --remove "
      "need "
      "only the destination.\n"
      "Exit codes: 0 done, or stopped while following; 1 refused, or the program has failed; 65 "
      "wrong input, or records were set aside; 66 no such source; 69 no answer; 73 the disk is "
      "full; 75 interrupted or taken over.");
}

void PipeFlags::add_source_flags() {
  flags_.texts("--from", "PATTERN", patterns,
               "keys with a prefix, such as 'user:*'; or files whose names end in .csv, .tsv, "
               ".jsonl or the like, or in .gz; - is standard input");
  flags_.text("--from-feed", "FEED", feed, "the keys of a feed that exists");
  flags_.text("--from-stream", "KEY", stream, "the entries of a stream");
  flags_.texts("--from-files", "FILE", file_patterns,
               "CSV or JSON-lines files with any names, or patterns for them");
  flags_.number("--feed-size", "MIB", feed_mebibytes,
                "how much the feed keeps; 0: as it is, or 64 for a new one");
}

void PipeFlags::add_sink_flags() {
  flags_.text("--to", "PLACE", destination,
              "postgresql://HOST/DATABASE, a folder, or redis://HOST:PORT");
  flags_.text("--table", "TABLE", table, "in PostgreSQL; it is created if it is missing");
  flags_.choice("--format", {"jsonl", "csv"}, format, "of a new folder's files; jsonl by default");
  flags_.text("--columns", "A,B", columns, "of a new folder's CSV files");
  flags_.on("--keep-formulas", keep_formulas,
            "in a folder's CSV, put no apostrophe before text that begins with = + - or @, and "
            "remove none");
  flags_.number("--part-size", "KIB", part_kibibytes, "at which a folder's file is full");
  flags_.text("--to-prefix", "PREFIX", to_prefix,
              "write keys with this in front, in the cluster of --to or else of --url");
  flags_.on("--merge", merge, "replace keys in Coterie that the pipe has not written");
  flags_.text("--to-stream", "KEY", to_stream, "append to this stream instead");
  flags_.choice("--to-type", {"hash", "json"}, to_type, "of the keys that rows become");
  flags_.text("--to-password-file", "FILE", to_login.password_file,
              "for --to redis://: a file whose first line is the password");
  flags_.text("--to-cacert", "FILE", to_login.ca_file,
              "for --to rediss://: the authorities to trust");
  flags_.text("--to-cert", "FILE", to_login.cert_file, "likewise: the certificate to show");
  flags_.text("--to-key", "FILE", to_login.key_file, "the private key of that certificate");
}

Result<void> PipeFlags::finish(std::vector<std::string> words) {
  if (flags_.given("--through") && !words.empty())
    return pipe_mistake("give either --through or a command after --");
  if (flags_.given("--through") && without_blanks(through).empty())
    return pipe_mistake("--through is empty");
  command = through.empty() ? std::move(words) : pipe::shell_command(through);
  once |= snapshot;
  COTERIE_CHECK(choose_source());
  COTERIE_CHECK(choose_sink());
  COTERIE_CHECK(check_combinations());
  return read_times();
}

Result<void> PipeFlags::choose_source() {
  for (const std::string& pattern : patterns) {
    if (looks_like_file(pattern)) {
      file_patterns.push_back(pattern);
    } else if (client::has_redis_scheme(pattern)) {
      return pipe_mistake("--from names keys, such as 'user:*', and --url names their cluster");
    } else if (looks_like_folder(pattern)) {
      return pipe_mistake(
          fmt::format("--from '{}' may mean files or keys. For the files write --from-files; for "
                      "keys, write \\/ "
                      "in place of the last slash",
                      readable(pattern)));
    } else if (const auto prefix = prefix_of_pattern(pattern)) {
      prefixes.push_back(*prefix);
    } else {
      return pipe_mistake(
          fmt::format("--from '{}': keys are chosen by a prefix and one * at the end, such as "
                      "'user:*'. For other "
                      "sources, use --from-files, --from-stream or --from-feed",
                      readable(client::without_password(pattern))));
    }
  }
  std::ranges::sort(prefixes);
  prefixes.erase(std::unique(prefixes.begin(), prefixes.end()), prefixes.end());
  for (const auto& [kind, is_given] :
       {std::pair(From::keys, !prefixes.empty()), std::pair(From::feed, !feed.empty()),
        std::pair(From::stream, !stream.empty()), std::pair(From::files, !file_patterns.empty())}) {
    if (is_given && from != From::nothing)
      return pipe_mistake("a pipe has one kind of source: keys, a feed, a stream or files");
    if (is_given) from = kind;
  }
  if (from == From::nothing && runs())
    return pipe_mistake("--from is needed: keys such as 'user:*', or a file");
  return {};
}

Result<void> PipeFlags::choose_sink() {
  const bool names_cluster = client::has_redis_scheme(destination);
  const bool names_keys = flags_.given("--to-prefix") || !to_stream.empty();
  if (destination.starts_with("postgresql://") || destination.starts_with("postgres://")) {
    to = To::postgres;
  } else if (names_cluster || (destination.empty() && names_keys)) {
    to = to_stream.empty() ? To::keys : To::stream;
  } else if (destination.empty()) {
    return pipe_mistake(
        "--to is needed: postgresql://HOST/DATABASE, a folder, or redis://HOST:PORT");
  } else if (destination.find("://") != destination.npos || destination == "-" || !table.empty() ||
             destination.find("password=") != destination.npos ||
             destination.find("dbname=") != destination.npos) {
    return pipe_mistake(
        "--to takes postgresql://HOST/DATABASE with --table, a folder, or redis://HOST:PORT");
  }
  if (to == To::postgres && table.empty()) return pipe_mistake("--table is needed for PostgreSQL");
  if (name.empty()) name = to == To::postgres ? table : to == To::stream ? to_stream : to_prefix;
  if (name.empty()) name = "default";
  if (name.size() > 200 || !is_utf8(name))
    return pipe_mistake("give the pipe a --name of at most 200 bytes of UTF-8");
  const bool is_named_csv = to == To::folder && in_lower_case(destination).ends_with(".csv");
  if ((!columns.empty() || is_named_csv) && format.empty()) format = "csv";
  return {};
}

Result<void> PipeFlags::check_combinations() const {
  const auto needs = [&](std::initializer_list<const char*> names, bool is_met,
                         std::string_view what) -> Result<void> {
    for (const char* flag : names) {
      if (!is_met && flags_.given(flag))
        return pipe_mistake(fmt::format("{} needs {}", flag, what));
    }
    return {};
  };
  const bool has_keys = to == To::postgres || to == To::keys;
  COTERIE_CHECK(needs({"--table"}, to == To::postgres, "--to postgresql://..."));
  COTERIE_CHECK(
      needs({"--format", "--columns", "--part-size"}, to == To::folder, "a folder as --to"));
  COTERIE_CHECK(needs({"--keep-formulas"}, to == To::folder || from == From::files,
                      "a folder as --to, or files as the source"));
  COTERIE_CHECK(needs({"--columns"}, format == "csv", "--format csv"));
  COTERIE_CHECK(needs({"--to-prefix", "--to-type", "--merge"}, to == To::keys,
                      "keys in Coterie as the destination"));
  COTERIE_CHECK(needs({"--to-stream"}, to == To::stream, "a name, and Coterie as the destination"));
  COTERIE_CHECK(needs({"--to-password-file"}, destination.starts_with("redis") && to != To::folder,
                      "--to redis://..."));
  COTERIE_CHECK(needs({"--to-cacert", "--to-cert", "--to-key"},
                      destination.starts_with("rediss://"), "--to rediss://..."));
  COTERIE_CHECK(
      needs({"--to-key"}, to_login.key_file.empty() || !to_login.cert_file.empty(), "--to-cert"));
  if (int{status} + int{rejected} + int{remove} + int{restart} > 1)
    return pipe_mistake("--status, --rejected, --remove and --restart exclude each other");
  COTERIE_CHECK(needs({"--dry-run"}, restart, "--restart"));
  if (!runs()) return {};
  COTERIE_CHECK(needs({"--snapshot"}, from == From::keys, "keys as the source: --from 'PREFIX*'"));
  COTERIE_CHECK(needs({"--feed-size"}, !snapshot, "a feed, and --snapshot makes none"));
  COTERIE_CHECK(tables.check(flags_, from == From::files, to == To::postgres));
  COTERIE_CHECK(needs({"--cast"}, to == To::postgres || to_type == "json",
                      "--to postgresql://..., or --to-type json"));
  COTERIE_CHECK(needs({"--key-field"}, !reads_changes() && has_keys,
                      "files or a stream as the source, and a table or keys as the destination"));
  COTERIE_CHECK(needs({"--feed-size"}, reads_changes(), "keys or a feed as the source"));
  COTERIE_CHECK(needs({"--batch", "--accept-gaps"}, reads_coterie(), "Coterie as the source"));
  COTERIE_CHECK(
      needs({"--timeout", "--pass-deletes"}, !command.empty(), "a program: --through COMMAND"));
  if (to == To::keys && !reads_changes() && key.empty())
    return pipe_mistake(
        "rows become keys only with --key-field FIELD; or append them with --to-stream KEY");
  if (batch < 1 || batch > pipe::batch_records_max)
    return pipe_mistake(fmt::format("--batch is from 1 to {}", pipe::batch_records_max));
  if (part_kibibytes < 1 || part_kibibytes > (1u << 30) || feed_mebibytes > (1u << 20))
    return pipe_mistake("--part-size is at least 1 KiB, and it and --feed-size are at most 1 TiB");
  return {};
}

Result<void> PipeFlags::read_times() {
  if (interval_text.empty()) interval_text = to == To::folder ? "5s" : "100ms";
  if (patience_text.empty() && (once || from == From::files)) patience_text = "60s";
  COTERIE_TRY(its_timeout, read_duration_flag("--timeout", timeout_text));
  COTERIE_TRY(its_interval, read_duration_flag("--interval", interval_text));
  if (its_timeout.ns <= 0) return pipe_mistake("--timeout must be above 0");
  timeout = its_timeout;
  interval = its_interval;
  if (patience_text.empty()) return {};
  COTERIE_TRY(its_patience, read_duration_flag("--patience", patience_text));
  patience = its_patience;
  return {};
}

}  // namespace coterie::cli
