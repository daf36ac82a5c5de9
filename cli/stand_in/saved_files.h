// Puts a stand-in's dumps where Redis would load them: into dbfilename, and with `appendonly yes` also into
// the append-only files. Files that the node has not written are first kept in FOLDER.original, because
// they may hold what it has not loaded, such as search indexes.
#pragma once

#include <filesystem>
#include <vector>

#include "cli/stand_in/file_record.h"
#include "cli/stand_in/redis_data.h"
#include "coterie/os/files.h"
#include "coterie/server/serve/options/dump_files.h"

namespace coterie::cli {

class SavedFiles final : public server::DumpFiles {
 public:
  // Removes the drafts that a killed node has left. REQUIRES: this process has the folder's lock
  SavedFiles(RedisData data, std::filesystem::path folder, FileRecord record);

  Result<void> append(std::string_view bytes) override;
  Result<void> commit() override;
  void close() override { drafts_.clear(); }
  void note_complete() override { record_.is_complete = true; }
  // After the node has ended, and changes its folder no more.
  void finish() const;

 private:
  Result<void> open_drafts();
  Result<void> keep_original(const std::filesystem::path& file) const;
  Result<void> commit_append_only(os::DraftFile& draft) const;

  const RedisData data_;
  const std::filesystem::path folder_;
  FileRecord record_;
  std::vector<os::DraftFile> drafts_;  // of the dump, and of the append-only data
  uint64_t unsynced_bytes_ = 0;
};

}  // namespace coterie::cli
