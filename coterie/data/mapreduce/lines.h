// Lines, their keys and their order, and the streams in which they pass between the stages of a task.
#pragma once

#include <atomic>
#include <cstdint>
#include <string_view>

#include "coterie/base/result.h"

namespace coterie::map_reduce {

// A line without its newline. Its key is what precedes the first tab, or all of it.
struct Line {
  std::string_view text;
  size_t key_size = 0;

  static Line of(std::string_view text) {
    const size_t tab = text.find('\t');
    return {text, tab == text.npos ? text.size() : tab};
  }
  std::string_view key() const { return {text.data(), key_size}; }
  std::string_view rest() const { return {text.data() + key_size, text.size() - key_size}; }
};

// Orders by the bytes of the key, and then by those of the rest. Only identical lines are equal, so the
// order does not depend on which task or spill a line has come from.
inline int compare_lines(const Line& a, const Line& b) {
  const int keys = a.key().compare(b.key());
  return keys != 0 ? keys : a.rest().compare(b.rest());
}

// Which reducer gets the key. The same on every machine. REQUIRES: partitions > 0
uint32_t partition_of(std::string_view key, uint32_t partitions);

// Text in pieces, which need not end at the end of a line. All lines end with a newline.
class Source {
 public:
  virtual ~Source() = default;
  // Valid until the next call. Empty: the end.
  virtual Result<std::string_view> next() = 0;
  // How many lines it has returned.
  virtual uint64_t lines() const = 0;
};

class Sink {
 public:
  virtual ~Sink() = default;
  virtual Result<void> take(std::string_view piece) = 0;
};

// Raised by every stage as it works, and read by another thread. A task whose count stands still hangs.
using Activity = std::atomic<uint64_t>;

// Fault::invalid: `who` "has a line that is longer than ...", and what to do.
std::unexpected<Error> line_too_long(std::string_view who, uint64_t line_bytes_max);

}  // namespace coterie::map_reduce
