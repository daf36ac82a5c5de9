// See backup_flags.h.
#include "cli/transfer/backup_flags.h"

#include <algorithm>
#include <csignal>
#include <filesystem>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/operate/cluster_flags.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_number.h"
#include "coterie/operate/backup/stream.h"
#include "coterie/server/encryption/key_source.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::cli {

BackupKeyFlags::BackupKeyFlags(Flags& flags) : flags_(flags) {
  flags.text("--key-file", "FILE", file_,
             "the backup is encrypted with the key in this file, which is written as for `coterie "
             "serve --encryption-key-file`");
  flags.text("--key-command", "COMMAND", command_, "or with the key that this command prints");
}

Result<std::shared_ptr<const store::Keyring>> BackupKeyFlags::read() const {
  // An empty value, as from a variable that is not set, must not switch encryption off.
  if (!flags_.given("--key-file") && !flags_.given("--key-command"))
    return std::shared_ptr<const store::Keyring>();
  if (file_.empty() == command_.empty())
    return fail(Fault::invalid, "give either --key-file or --key-command, and not an empty one");
  return encryption::read_keys({.file = file_,
                                .command = command_,
                                .previous_file = {},
                                .file_setting = "--key-file",
                                .command_setting = "--key-command"});
}

bool BackupKeyFlags::can_read_again() const {
  std::error_code ignored;
  return !command_.empty() || std::filesystem::is_regular_file(file_, ignored);
}

Result<StoredBackup> open_backup(const std::string& from, const std::string& chain) {
  COTERIE_TRY(store, object_store::open_store(from));
  COTERIE_TRY(ends, backup::read_chain_ends(*store));
  std::vector<backup::Chain> wanted = ends;
  if (!chain.empty())
    std::erase_if(wanted, [&](const backup::Chain& one) { return one.name != chain; });
  COTERIE_TRY(chains, backup::list_chains(*store, std::move(wanted)));
  const std::string place = readable(store->location());
  if (chains.empty() && (chain.empty() || ends.empty())) {
    return fail(
        Fault::not_found,
        fmt::format("there is no backup in {}: name what `coterie backup` was given as --to",
                    place));
  }
  if (chains.empty()) {
    return fail(Fault::not_found, fmt::format("{} has no chain \"{}\": see `coterie backup list`",
                                              place, readable(chain)));
  }
  return StoredBackup{std::move(store), std::move(chains), std::move(ends)};
}

Result<backup::Replayed> load_stream(const std::string& from, const backup::Reading& reading) {
  COTERIE_TRY(in, backup::open_stream(from));
  auto loaded = backup::load_snapshot(*in, reading);
  if (loaded || loaded.error().fault != Fault::corrupt) return loaded;
  return fail(Fault::corrupt,
              backup::damage_text(from == "-" ? "the backup on standard input" : readable(from),
                                  loaded.error()));
}

backup::Reading reading_with(const store::Keyring* keys, Progress& progress) {
  const auto show = [&progress](uint64_t bytes, uint64_t total_bytes) {
    if (!progress.due()) return;
    progress.show("read " + backup_size_text(bytes) +
                  (total_bytes == 0 ? "" : " of " + backup_size_text(total_bytes)));
  };
  return {keys, show};
}

Result<std::set<uint64_t>> read_numbers(std::string_view text) {
  std::set<uint64_t> numbers;
  for (size_t first = 0, end = 0; end != text.npos; first = end + 1) {
    end = text.find(',', first);
    const int64_t number = state::parse_integer(text.substr(first, end - first)).value_or(0);
    if (number < 1 || !numbers.insert(static_cast<uint64_t>(number)).second)
      return fail(Fault::invalid, "give different numbers from 1 on, separated by commas");
  }
  return numbers;
}

std::string left_out_text(const backup::PartHeader& header) {
  if (header.left_out.empty()) return "";
  return fmt::format("without the keys of group{} {}", header.left_out.size() == 1 ? "" : "s",
                     fmt::join(header.left_out, ", "));
}

boost::json::array left_out_json(const backup::PartHeader& header) {
  boost::json::array groups;
  for (const GroupId group : header.left_out) groups.emplace_back(group.value);
  return groups;
}

Result<Duration> positive_duration(std::string_view flag, const std::string& text) {
  const Result<Duration> duration = read_duration(text);
  if (duration && duration->ms() > 0) return duration;
  return fail(
      Fault::invalid,
      fmt::format("{}: {}", flag, duration ? "it must be 1ms or more" : duration.error().message));
}

backup::Requests stop_requests;

void catch_stop_signals() {
  struct sigaction action {};
  action.sa_handler = [](int) { stop_requests.stop = true; };
  action.sa_flags = static_cast<int>(SA_RESETHAND | SA_RESTART);
  ::sigaction(SIGTERM, &action, nullptr);
  ::sigaction(SIGINT, &action, nullptr);
}

int wrong_backup_flags(std::string_view who, const std::string& mistake, bool json) {
  return report_failure(who, {Fault::invalid, mistake}, json, exit_usage);
}

std::string backup_size_text(uint64_t bytes) {
  if (bytes < 1'024) return fmt::format("{} bytes", bytes);
  const int unit = bytes < (1u << 20) ? 0 : bytes < (1u << 30) ? 1 : 2;
  return fmt::format("{:.1f} {}iB",
                     static_cast<double>(bytes) / static_cast<double>(1u << (10 * unit + 10)),
                     "KMG"[unit]);
}

}  // namespace coterie::cli
