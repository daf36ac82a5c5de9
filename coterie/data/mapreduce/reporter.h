// Reads what programs write to standard error, as Hadoop Streaming does:
//
//   reporter:counter:GROUP,NAME,AMOUNT    adds to a counter
//   reporter:status:TEXT                  says what the task is doing
//
// Of all other lines, the last ones are kept for messages.
#pragma once

#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/data/mapreduce/job.h"
#include "coterie/data/mapreduce/lines.h"

namespace coterie::map_reduce {

// The last bytes of a text.
class Tail {
 public:
  void add(std::string_view text);
  // At most 2,000 bytes.
  std::string text() const;
  // The last lines of `text`, escaped and indented, each after a newline.
  static std::string shown(std::string_view text);

 private:
  std::string text_;
};

class Reporter : public Sink {
 public:
  // Fault::invalid: there are too many counters. A line that cannot be parsed counts as ordinary text.
  Result<void> take(std::string_view piece) override;
  // At the end of each program, whose last line may lack its newline.
  Result<void> finish() { return take(line_.empty() ? "" : "\n"); }

  const std::vector<Counter>& counters() const { return counters_; }
  std::string other_text() const { return tail_.text(); }
  // jq goes on after an error in one line, and exits with 0 unless that line was the last.
  bool has_jq_complained() const { return has_jq_complained_; }

  // Another thread may use these two.
  Activity& activity() { return activity_; }
  Pulse pulse() const;

 private:
  Result<void> take_line(std::string_view line);

  std::string line_;
  std::vector<Counter> counters_;
  Tail tail_;
  bool has_jq_complained_ = false;
  Activity activity_ = 1;
  mutable std::mutex status_mutex_;
  std::string status_;
};

}  // namespace coterie::map_reduce
