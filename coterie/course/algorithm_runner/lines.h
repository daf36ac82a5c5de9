// Lines of text in an event loop: typed commands, and the events that nodes print.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "coterie/server/net/loop/poller.h"

namespace coterie::algorithm_runner {

class LineReader {
 public:
  static constexpr size_t line_bytes_max = 4096;  // a longer line is dropped, with a message
  using OnLine = std::function<void(std::string_view)>;

  // Borrows `fd`, which is a terminal, pipe, socket or file. The poller makes the calls, which
  // must not destroy the reader. A reader of a file must last as long as the poller runs.
  LineReader(world::Poller& poller, int fd, OnLine on_line, std::function<void()> on_end = {});
  ~LineReader() { stop_watching(); }
  LineReader(const LineReader&) = delete;
  LineReader& operator=(const LineReader&) = delete;

 private:
  void read();
  void end_line();
  void stop_watching();

  world::Poller& poller_;
  int fd_;
  OnLine on_line_;
  std::function<void()> on_end_;
  world::Watch watch_;
  std::string line_;
};

// The first word and the rest, both without blanks around them.
std::pair<std::string_view, std::string_view> split_first_word(std::string_view line);

// To standard output, at once.
void print_line(std::string_view line);

}  // namespace coterie::algorithm_runner
