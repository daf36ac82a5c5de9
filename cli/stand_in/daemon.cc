// See daemon.h.
#include "cli/stand_in/daemon.h"

#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstdlib>
#include <cstring>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/common/exit_codes.h"
#include "coterie/base/text/readable.h"
#include "coterie/os/child.h"
#include "coterie/os/files.h"
#include "coterie/os/unix_address.h"

namespace coterie::cli {

namespace {

std::string supervisor_socket(bool is_supervised) {
  const char* path = std::getenv("NOTIFY_SOCKET");
  return is_supervised && path != nullptr ? path : "";
}

// See sd_notify(3).
void tell_supervisor(std::string path, std::string_view notice) {
  if (path.empty() || path.size() > socket_path_bytes_max) return;
  if (path[0] == '@') path[0] = '\0';  // an abstract socket
  const os::Descriptor socket(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  ::sendto(socket.fd(), notice.data(), notice.size(), MSG_NOSIGNAL,
           UnixAddress(path).info().ai_addr,
           static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size()));
}

bool send_output_to(const std::string& path) {
  const os::Descriptor file(::open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0666));
  return file.is_open() && ::dup2(file.fd(), STDOUT_FILENO) >= 0 &&
         ::dup2(file.fd(), STDERR_FILENO) >= 0;
}

std::unexpected<Error> cannot_write_to(std::string_view directive, const std::string& path) {
  return fail(Fault::io, fmt::format("cannot write the {} {}: {}", directive, readable(path),
                                     std::strerror(errno)));
}

}  // namespace

Daemon::Daemon(const Translation& translation)
    : log_file_(translation.log_file),
      pid_file_(translation.pid_file),
      supervisor_(supervisor_socket(translation.is_supervised)),
      detaches_(translation.daemonizes && supervisor_.empty()) {}

Daemon::~Daemon() {
  if (has_pid_file_) ::unlink(pid_file_.c_str());
}

Result<void> Daemon::begin() {
  if (detaches_) COTERIE_CHECK(detach());
  if (log_file_.empty()) {
    ::dup2(STDOUT_FILENO, STDERR_FILENO);
  } else if (!send_output_to(log_file_)) {
    return cannot_write_to("logfile", log_file_);
  }
  return {};
}

Result<void> Daemon::detach() {
  std::signal(SIGCHLD, SIG_DFL);  // if it were ignored, no exit code would be known
  os::Pipe ready;
  const pid_t child = ready.open() == 0 ? ::fork() : -1;
  if (child < 0)
    return fail(Fault::io, fmt::format("cannot start a process: {}", std::strerror(errno)));
  if (child == 0) {
    ::setsid();
    ::dup2(os::Descriptor(::open("/dev/null", O_RDONLY | O_CLOEXEC)).fd(), STDIN_FILENO);
    to_first_process_ = std::move(ready.write_end);
    return {};
  }
  ready.write_end.reset();
  if (char byte = 0; ::read(ready.read_end.fd(), &byte, 1) == 1) ::_exit(exit_done);
  const int status = os::reap(child).value_or(-1);
  if (!log_file_.empty())
    fmt::print(stderr, "{}: the node has not started: see {}\n", stand_in_name,
               readable(log_file_));
  ::_exit(WIFEXITED(status) ? WEXITSTATUS(status) : exit_software);
}

void Daemon::ask_for_time() const {
  tell_supervisor(supervisor_, "STATUS=Loading the data\nEXTEND_TIMEOUT_USEC=90000000");
}

Result<void> Daemon::announce_ready() {
  Result<void> written;
  if (!pid_file_.empty()) {
    const os::Descriptor file(
        ::open(pid_file_.c_str(), O_WRONLY | O_TRUNC | O_CREAT | O_CLOEXEC, 0644));
    if (!file.is_open() || os::write_all(file.fd(), fmt::format("{}\n", ::getpid())) != 0)
      written = cannot_write_to("pidfile", pid_file_);
    struct stat facts {};
    has_pid_file_ = ::fstat(file.fd(), &facts) == 0 && S_ISREG(facts.st_mode);  // not /dev/null
  }
  tell_supervisor(supervisor_, "STATUS=Ready to accept connections\nREADY=1");
  if (const os::Descriptor first = std::move(to_first_process_); first.is_open()) {
    if (log_file_.empty()) send_output_to("/dev/null");
    static_cast<void>(os::write_all(first.fd(), "+"));
  }
  return written;
}

void Daemon::follow_log_rotation() const {
  struct stat named {
  }, opened{};
  if (log_file_.empty() || ::fstat(STDERR_FILENO, &opened) != 0) return;
  if (::stat(log_file_.c_str(), &named) != 0 || named.st_ino != opened.st_ino)
    send_output_to(log_file_);
}

}  // namespace coterie::cli
