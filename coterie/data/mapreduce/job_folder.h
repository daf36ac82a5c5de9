// The folder in which a job works, beside its output (docs/formats/mapreduce.md).
//
// Each driver renames the run's folder in it to a name of its own. All paths of an earlier driver and of
// its tasks then lead nowhere, so one that was only paused can neither change a file nor commit.
#pragma once

#include <string>

#include "coterie/data/mapreduce/file.h"

namespace coterie::map_reduce {

// The absolute path without a final slash, and with the links above it resolved.
std::string output_path(const std::string& given);

// Fault::refused: the output exists.
Result<void> check_output_is_free(const std::string& output);

class JobFolder {
 public:
  // Creates it or takes it over. `has_cluster_lock`: the caller keeps out all other drivers that have a
  // cluster, so only those without one are kept out here. Fault::timed_out with the code TAKEN: another
  // driver uses it.
  static Result<JobFolder> take(const std::string& output, bool has_cluster_lock);

  const std::string& path() const { return path_; }
  const std::string& run() const { return run_; }

  // Removes all that earlier drivers have left in the run's folder.
  Result<void> clear() const;
  // Makes the output appear, whole and durably. REQUIRES: its parts are synced
  Result<void> commit() const;
  // Removes the run's folder, and the job's unless another driver has taken over.
  void remove();

 private:
  JobFolder() = default;
  Result<void> lock(bool is_shared);
  Result<void> adopt_run() const;
  Result<void> make_subfolders() const;

  std::string output_, path_, run_;
  os::Descriptor lock_;
};

}  // namespace coterie::map_reduce
