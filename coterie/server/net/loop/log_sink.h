// Writes log lines to standard error, as text or as one JSON object a line. The node number and a
// UTC time stamp are part of each. Used by the loop's thread; writing is synchronous, so that the
// last line before an end is never lost. But it never waits: what a reader that has stopped does
// not take is left out. A line is cut at 3,900 bytes.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "coterie/base/ids.h"
#include "coterie/base/result.h"
#include "coterie/server/world/world.h"

namespace coterie::world {

enum class LogFormat { text, json };

struct LogSettings {
  LogLevel level = LogLevel::info;  // lines below it are dropped
  LogFormat format = LogFormat::text;
  std::string file;  // empty: standard error; otherwise appended to
};

class LogSink {
 public:
  // Fault::io when the file cannot be opened.
  static Result<std::unique_ptr<LogSink>> open(const LogSettings& settings, NodeId node);
  ~LogSink();

  void write(LogLevel level, std::string_view line);
  bool wants(LogLevel level) const;

 private:
  LogSink();
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace coterie::world
