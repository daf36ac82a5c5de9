// See lines.h.
#include "coterie/course/algorithm_runner/lines.h"

#include <algorithm>
#include <cstdio>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/base/text/written_text.h"

namespace coterie::algorithm_runner {

LineReader::LineReader(world::Poller& poller, int fd, OnLine on_line, std::function<void()> on_end)
    : poller_(poller),
      fd_(fd),
      on_line_(std::move(on_line)),
      on_end_(std::move(on_end)),
      watch_(poller, [this](world::Readiness) { read(); }) {
  // epoll refuses files, which are always ready.
  if (!watch_.open(world::Descriptor(::fcntl(fd, F_DUPFD_CLOEXEC, 0)), {.read = true}))
    poller_.post([this] { read(); });
}

void LineReader::read() {
  char bytes[line_bytes_max];
  const auto count = system_call([&] { return ::read(fd_, bytes, sizeof(bytes)); });
  if (count == -EAGAIN) return;
  if (count <= 0) {
    stop_watching();
    end_line();
    if (on_end_) on_end_();
    return;
  }
  for (const char byte : std::string_view(bytes, static_cast<size_t>(count))) {
    if (byte == '\n' || byte == '\r') {
      end_line();
    } else if (line_.size() <= line_bytes_max) {
      line_ += byte;
    }
  }
  if (!watch_.is_open()) poller_.post([this] { read(); });
}

void LineReader::end_line() {
  if (line_.size() > line_bytes_max) {
    print_line(fmt::format("ignored a line of more than {} bytes", line_bytes_max));
  } else if (!without_blanks(line_).empty()) {
    on_line_(line_);
  }
  line_.clear();
}

// Closing the copy alone would leave it in epoll's set while the original is open.
void LineReader::stop_watching() {
  if (watch_.is_open()) watch_.release();
}

std::pair<std::string_view, std::string_view> split_first_word(std::string_view line) {
  line = without_blanks(line);
  const size_t end = std::min(line.find_first_of(" \t"), line.size());
  return {line.substr(0, end), without_blanks(line.substr(end))};
}

void print_line(std::string_view line) {
  std::fputs(fmt::format("{}\n", line).c_str(), stdout);
  std::fflush(stdout);
}

}  // namespace coterie::algorithm_runner
