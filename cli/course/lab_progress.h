// Says on standard error how far a run is, once it has taken longer than two seconds; on a terminal
// in one line that goes away again.
#pragma once

#include <chrono>
#include <string>

namespace coterie::cli {

class LabProgress {
 public:
  explicit LabProgress(std::string what);
  ~LabProgress();
  LabProgress(const LabProgress&) = delete;
  LabProgress& operator=(const LabProgress&) = delete;

  void at(double share);  // between 0 and 1

 private:
  using Clock = std::chrono::steady_clock;

  std::string what_;
  Clock::time_point began_, told_;
  bool terminal_;
  bool line_open_ = false;
};

}  // namespace coterie::cli
