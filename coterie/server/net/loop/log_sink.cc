// See log_sink.h. The one file that knows spdlog.
#include "coterie/server/net/loop/log_sink.h"

#include <string>

#include <fmt/format.h>
#include <poll.h>
#include <spdlog/details/null_mutex.h>
#include <spdlog/logger.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/sinks/basic_file_sink.h>
#include <unistd.h>

#include "coterie/base/coverage_mark.h"
#include "coterie/base/system_call.h"
#include "coterie/base/text/escaping.h"

namespace coterie::world {

namespace {

// Standard error belongs to whoever started the process. When it is a pipe whose reader has stopped
// (a journal that hangs, a pager), a write would wait, and the node with it: lines are left out
// instead, and their number said later. A pipe that can be written to at all takes 4,096 bytes
// (PIPE_BUF) at once; no line is longer.
class StandardError final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    pollfd one{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
    if (system_call([&] { return ::poll(&one, 1, 0); }) == 0) {
      COTERIE_COVERAGE_MARK("nobody reads the log");
      ++left_out_;
      return;
    }
    if (left_out_ > 0) {
      const std::string said = fmt::format("{} lines left out: nobody read them", left_out_);
      left_out_ = 0;
      spdlog::details::log_msg note = message;
      note.payload = said;
      put(note);
    }
    put(message);
  }
  void flush_() override {}

  // What fails is lost (a full disk, a closed terminal): there is no other place to say so.
  void put(const spdlog::details::log_msg& message) {
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    static_cast<void>(
        system_call([&] { return ::write(STDERR_FILENO, line.data(), line.size()); }));
  }

  uint64_t left_out_ = 0;
};

constexpr size_t line_bytes_max = 3'900;  // with time, node and level less than PIPE_BUF

// Up to the last whole character (UTF-8) that fits.
std::string_view cut(std::string_view line, size_t bytes_max) {
  if (line.size() <= bytes_max) return line;
  while (bytes_max > 0 && (static_cast<unsigned char>(line[bytes_max]) & 0xc0) == 0x80) --bytes_max;
  return line.substr(0, bytes_max);
}

spdlog::level::level_enum spdlog_level(LogLevel level) {
  switch (level) {
    case LogLevel::debug:
      return spdlog::level::debug;
    case LogLevel::info:
      return spdlog::level::info;
    case LogLevel::warning:
      return spdlog::level::warn;
    case LogLevel::error:
      return spdlog::level::err;
  }
  return spdlog::level::info;
}

}  // namespace

struct LogSink::Impl {
  Impl(spdlog::sink_ptr sink, LogFormat form) : logger("coterie", std::move(sink)), format(form) {}
  spdlog::logger logger;
  LogFormat format;
};

LogSink::LogSink() = default;
LogSink::~LogSink() = default;

Result<std::unique_ptr<LogSink>> LogSink::open(const LogSettings& settings, NodeId node) {
  spdlog::sink_ptr sink;
  if (settings.file.empty()) {
    sink = std::make_shared<StandardError>();
  } else {
    // spdlog says by an exception that a file cannot be opened; it ends here.
    try {
      sink = std::make_shared<spdlog::sinks::basic_file_sink_st>(settings.file);
    } catch (const spdlog::spdlog_ex&) {
      return fail(Fault::io,
                  fmt::format("cannot open the log file {}: check its directory and permissions",
                              settings.file));
    }
  }
  std::unique_ptr<LogSink> log(new LogSink);
  log->impl_ = std::make_unique<Impl>(std::move(sink), settings.format);
  spdlog::logger& logger = log->impl_->logger;
  const std::string pattern =
      settings.format == LogFormat::text
          ? fmt::format("%Y-%m-%dT%H:%M:%S.%eZ node {} %l: %v", node)
          : fmt::format(R"({{"time":"%Y-%m-%dT%H:%M:%S.%eZ","node":{},"level":"%l","message":%v}})",
                        node);
  logger.set_formatter(
      std::make_unique<spdlog::pattern_formatter>(pattern, spdlog::pattern_time_type::utc));
  logger.set_level(spdlog_level(settings.level));
  logger.flush_on(spdlog::level::debug);
  return log;
}

bool LogSink::wants(LogLevel level) const { return impl_->logger.should_log(spdlog_level(level)); }

void LogSink::write(LogLevel level, std::string_view line) {
  if (!wants(level)) return;
  // A line is a line: whatever text is logged, it can neither begin a new one nor end the JSON
  // object.
  line = cut(line, line_bytes_max);
  if (impl_->format == LogFormat::json) {
    std::string escaped;
    do {
      escaped.clear();
      append_json_string(escaped, line, NotUtf8::escape);
      line = cut(line, line.size() / 2);
    } while (escaped.size() > line_bytes_max + 2);  // with its quotes
    impl_->logger.log(spdlog_level(level), spdlog::string_view_t(escaped));
    return;
  }
  std::string flat(line);
  for (char& c : flat) {
    if (static_cast<unsigned char>(c) < 0x20) c = ' ';
  }
  impl_->logger.log(spdlog_level(level), spdlog::string_view_t(flat));
}

}  // namespace coterie::world
