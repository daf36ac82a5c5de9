// See queue_files.h.
#include "cli/recipes/queue_files.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <cstring>
#include <mutex>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "cli/common/files.h"
#include "coterie/base/text/readable.h"
#include "coterie/os/descriptor.h"
#include "coterie/server/resp/request_parser.h"

namespace coterie::cli {

namespace {

// Of a line that is too long, its end.
std::string last_progress_line(const JobFile& file) {
  const os::Descriptor opened(::open(file.path().c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  if (!opened.is_open()) return {};
  std::string tail(recipes::job_progress_bytes_max, '\0');
  const off_t from = std::max<off_t>(::lseek(opened.fd(), 0, SEEK_END) - std::ssize(tail), 0);
  const ssize_t size = ::pread(opened.fd(), tail.data(), tail.size(), from);
  tail.resize(size < 0 ? 0 : static_cast<size_t>(size));
  tail.erase(tail.find_last_not_of("\r\n") + 1);
  return tail.substr(tail.find_last_of("\r\n") + 1);
}

}  // namespace

JobFile::~JobFile() {
  if (!path_.empty()) ::unlink(path_.c_str());
}

Result<void> JobFile::create(std::string_view purpose) {
  const char* const set = std::getenv("TMPDIR");
  const std::string folder = set != nullptr && set[0] == '/' ? set : "/tmp";
  std::string path = fmt::format("{}/coterie-{}-XXXXXX", folder, purpose);
  const int file = ::mkostemp(path.data(), O_CLOEXEC);
  if (file < 0) {
    return fail(Fault::io,
                fmt::format("cannot create a file in {}: {}. Set TMPDIR to another folder",
                            readable(folder), std::strerror(errno)));
  }
  ::close(file);
  path_ = std::move(path);
  return {};
}

Result<std::vector<client::Command>> read_job_writes(const JobFile& file) {
  COTERIE_TRY(bytes, read_bytes(file.path(), recipes::job_bytes_max));
  if (bytes.starts_with("\xef\xbb\xbf")) bytes.erase(0, 3);
  if (bytes.ends_with('\r') && bytes.find('\n') == bytes.npos)
    std::ranges::replace(bytes, '\r', '\n');
  bytes += '\n';
  resp::RequestParser parser({.inline_bytes_max = recipes::job_bytes_max});
  parser.feed(bytes);
  std::vector<client::Command> commands;
  for (; parser.next() == resp::RequestParser::Outcome::complete; parser.consume())
    commands.emplace_back(parser.words().begin(), parser.words().end());
  if (parser.error().empty() && parser.waiting_bytes() == 0) return commands;
  return fail(Fault::invalid,
              fmt::format("command {}: {}", commands.size() + 1,
                          parser.error().empty() ? "it is incomplete" : parser.error()));
}

std::jthread report_progress_from(const JobFile& file, const recipes::Job& job) {
  return std::jthread([&file, &job](const std::stop_token& stop) {
    std::mutex mutex;
    std::condition_variable_any pause;
    std::unique_lock lock(mutex);
    std::string reported;
    for (bool is_last = false; !is_last;) {
      is_last = pause.wait_for(lock, stop, std::chrono::milliseconds(250),
                               [&] { return stop.stop_requested(); });
      std::string line = last_progress_line(file);
      if (line.empty() || line == reported || !job.valid()) continue;
      const Result<void> sent = job.report_progress(line, client::Limit::in(seconds(2)));
      if (!sent && sent.error().fault == Fault::refused) {
        return fmt::print(stderr, "coterie queue work: job {}: its progress was refused: {}\n",
                          readable(job.id()), sent.error().message);
      }
      if (sent) reported = std::move(line);
    }
  });
}

}  // namespace coterie::cli
