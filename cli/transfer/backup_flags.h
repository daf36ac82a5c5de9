// What `coterie backup`, `restore` and `standby` have in common: the flags that name a backup and its
// key, and how they show progress and stop.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include <boost/json/array.hpp>

#include "cli/common/flags.h"
#include "cli/operate/progress.h"
#include "coterie/operate/backup/cluster_source.h"
#include "coterie/operate/backup/replay.h"

namespace coterie::cli {

// --key-file and --key-command.
class BackupKeyFlags {
 public:
  explicit BackupKeyFlags(Flags& flags);
  BackupKeyFlags(const BackupKeyFlags&) = delete;
  BackupKeyFlags& operator=(const BackupKeyFlags&) = delete;

  // After parsing. Null: neither was given.
  Result<std::shared_ptr<const store::Keyring>> read() const;
  // False: there is no key, or it comes from a pipe.
  bool can_read_again() const;

 private:
  const Flags& flags_;
  std::string file_, command_;
};

struct StoredBackup {
  std::unique_ptr<object_store::ObjectStore> store;
  std::vector<backup::Chain> chains;
  std::vector<backup::Chain> ends;  // of all chains, as read_chain_ends() gives them
};
// With `chain`, only that one. Fault::not_found: there is none.
Result<StoredBackup> open_backup(const std::string& from, const std::string& chain);

// Loads the snapshot in a file or on standard input. Errors name it.
Result<backup::Replayed> load_stream(const std::string& from, const backup::Reading& reading);

// Both outlive the result.
backup::Reading reading_with(const store::Keyring* keys, Progress& progress);

Result<Duration> positive_duration(std::string_view flag, const std::string& text);

// After catch_stop_signals(), SIGTERM and SIGINT set `stop`. A second one ends the process at once.
extern backup::Requests stop_requests;
void catch_stop_signals();

// Prints the mistake, and returns exit_usage.
int wrong_backup_flags(std::string_view who, const std::string& mistake, bool json);

std::string backup_size_text(uint64_t bytes);  // "1.5 MiB"

// The subcommands of `coterie backup`.
int verify_backup(Arguments arguments);
// "1,2,3". Fault::invalid: it is no such list, or a number is 0 or stands twice.
Result<std::set<uint64_t>> read_numbers(std::string_view text);
// For a report: "without the keys of group 3". Empty: none is left out.
std::string left_out_text(const backup::PartHeader& header);
boost::json::array left_out_json(const backup::PartHeader& header);

int list_backups(Arguments arguments);
int list_history(Arguments arguments);
int show_past_key(Arguments arguments);

}  // namespace coterie::cli
