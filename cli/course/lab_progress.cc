// See lab_progress.h.
#include "cli/course/lab_progress.h"

#include <cstdio>

#include <fmt/format.h>
#include <unistd.h>

namespace coterie::cli {

namespace {
constexpr std::chrono::seconds patience{2};
constexpr std::chrono::milliseconds pause_on_terminal{200};
constexpr std::chrono::seconds pause_elsewhere{10};
}  // namespace

LabProgress::LabProgress(std::string what)
    : what_(std::move(what)), began_(Clock::now()), told_(began_), terminal_(isatty(2) != 0) {}

LabProgress::~LabProgress() {
  if (line_open_) fmt::print(stderr, "\r\033[K");
}

void LabProgress::at(double share) {
  const Clock::time_point now = Clock::now();
  if (now - began_ < patience) return;
  if (now - told_ < (terminal_ ? Clock::duration(pause_on_terminal) : pause_elsewhere)) return;
  told_ = now;
  if (terminal_) {
    fmt::print(stderr, "\r\033[K{}: {:.0f} %", what_, 100 * share);
    line_open_ = true;
  } else {
    fmt::print(stderr, "{}: {:.0f} %\n", what_, 100 * share);
  }
  std::fflush(stderr);
}

}  // namespace coterie::cli
