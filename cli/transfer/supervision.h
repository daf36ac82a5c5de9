// The flag with which a node starts a subcommand as one of the cluster's jobs (server/jobs/job_options.h).
#pragma once

#include <optional>
#include <string>

#include "cli/common/flags.h"

namespace coterie::cli {

class Supervision {
 public:
  explicit Supervision(Flags& flags);
  Supervision(const Supervision&) = delete;
  Supervision& operator=(const Supervision&) = delete;

  bool is_on() const { return is_on_; }
  // Both do nothing without the flag. The first is due after parsing. From then on the process ends with its
  // node, keeps values on the disk, and gives way to the node if memory runs out.
  void begin() const;
  void report(const std::string& problem);  // empty: the job works

 private:
  bool is_on_ = false;
  std::optional<std::string> reported_;
};

}  // namespace coterie::cli
