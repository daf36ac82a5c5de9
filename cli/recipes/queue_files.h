// The files in which the command of `coterie queue work` names its writes and reports its progress.
#pragma once

#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "coterie/client/recipes/queue.h"

namespace coterie::cli {

// An empty file in $TMPDIR, which is removed with this object.
class JobFile {
 public:
  JobFile() = default;
  JobFile(const JobFile&) = delete;
  JobFile& operator=(const JobFile&) = delete;
  ~JobFile();

  Result<void> create(std::string_view purpose);
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

// The file has lines for redis-cli, or RESP.
Result<std::vector<client::Command>> read_job_writes(const JobFile& file);

// Reports the file's last line whenever it has changed, until the thread is destroyed. Both arguments
// outlive the thread.
std::jthread report_progress_from(const JobFile& file, const recipes::Job& job);

}  // namespace coterie::cli
