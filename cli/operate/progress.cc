// See progress.h.
#include "cli/operate/progress.h"

#include <cstdio>
#include <utility>

#include <fmt/format.h>

#include "cli/common/terminal.h"

namespace coterie::cli {

namespace {

std::chrono::steady_clock::time_point next_progress_line(bool on_terminal) {
  return std::chrono::steady_clock::now() + std::chrono::milliseconds(on_terminal ? 200 : 3'000);
}

}  // namespace

Progress::Progress(std::string who)
    : who_(std::move(who)),
      on_terminal_(is_terminal(stderr)),
      next_(next_progress_line(on_terminal_)) {}

bool Progress::due() const { return std::chrono::steady_clock::now() >= next_; }

void Progress::show(std::string_view text) {
  if (!due()) return;
  next_ = next_progress_line(on_terminal_);
  clear();
  // Unlike fmt::print, this does not throw when the terminal has been closed.
  std::fputs(fmt::format("{}: {}{}", who_, text, on_terminal_ ? "" : "\n").c_str(), stderr);
  line_is_open_ = on_terminal_;
}

void Progress::clear() {
  if (std::exchange(line_is_open_, false)) std::fputs("\r\033[K", stderr);
}

}  // namespace coterie::cli
