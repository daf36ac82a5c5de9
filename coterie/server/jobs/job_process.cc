// See job_process.h.
#include "coterie/server/jobs/job_process.h"

#include <cerrno>
#include <csignal>
#include <cstring>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coterie/base/text/readable.h"
#include "coterie/os/child.h"

namespace coterie::jobs {

namespace {

constexpr Duration stop_patience = seconds(5);
constexpr size_t line_bytes_max = 2'000;

// The other end of a pipe that `watch` reads. Closed: there is none.
os::Descriptor pipe_to(world::Watch& watch) {
  int ends[2] = {-1, -1};
  if (::pipe2(ends, O_CLOEXEC) != 0) return {};
  os::Descriptor writing(ends[1]);
  ::fcntl(ends[0], F_SETFL, O_NONBLOCK);
  return watch.open(os::Descriptor(ends[0]), {.read = true}) ? std::move(writing)
                                                             : os::Descriptor();
}

}  // namespace

JobProcess::JobProcess(world::NetWorld& world, std::string name)
    : world_(world),
      name_(std::move(name)),
      output_{{world.poller(), [this](world::Readiness) { read(output_); }}, {}},
      errors_{{world.poller(), [this](world::Readiness) { read(errors_); }}, {}} {}

JobProcess::~JobProcess() {
  send(SIGKILL);
  if (pid_ > 0) os::reap(pid_);
}

void JobProcess::start(const JobCommand& command, int folder) {
  std::vector<std::string> environment = command.variables;
  for (char** variable = environ; *variable != nullptr; ++variable)
    environment.emplace_back(*variable);
  const os::Descriptor output = pipe_to(output_.watch), errors = pipe_to(errors_.watch);
  pid_ = output.is_open() && errors.is_open() ? os::start_child({.command = command.words,
                                                                 .environment = environment,
                                                                 .input = folder,
                                                                 .output = output.fd(),
                                                                 .errors = errors.fd(),
                                                                 .closes_other_descriptors = true})
                                              : -EMFILE;
  if (pid_ > 0)
    world_.log(world::LogLevel::info, fmt::format("{}: runs here, as process {}", name_, pid_));
}

void JobProcess::stop() {
  const Instant now = world_.now().monotonic;
  if (now >= kill_at_) send(SIGKILL);
  if (!exists() || is_stopping()) return;
  kill_at_ = now + stop_patience;
  send(SIGTERM);
}

void JobProcess::send(int signal) const {
  if (pid_ > 0) ::kill(pid_, signal);
}

void JobProcess::read(Output& output) {
  if (!output.watch.is_open()) return;
  char buffer[16'384];
  const ssize_t count = ::read(output.watch.fd(), buffer, sizeof buffer);
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) return;
  if (count <= 0) return output.watch.close();
  for (const char c : std::string_view(buffer, static_cast<size_t>(count))) {
    if (c != '\n') {
      if (output.line.size() < line_bytes_max) output.line += c;
    } else if (&output == &output_) {
      health_ = std::exchange(output.line, {});
    } else {
      last_error_ = std::exchange(output.line, {});
      world_.log(world::LogLevel::info, name_ + ": " + readable(last_error_, line_bytes_max));
    }
  }
}

std::optional<std::string> JobProcess::take_end() {
  int status = 0;
  if (pid_ == 0 || (pid_ > 0 && ::waitpid(pid_, &status, WNOHANG) == 0)) return std::nullopt;
  for (Output* output : {&output_, &errors_}) {
    read(*output);
    output->watch.close();
    output->line.clear();
  }
  const pid_t pid = std::exchange(pid_, 0);
  const std::string error = std::exchange(last_error_, {});
  kill_at_ = Instant::never();
  health_.reset();
  if (pid < 0) return fmt::format("its program cannot be started: {}", std::strerror(-pid));
  if (WIFSIGNALED(status)) {
    return fmt::format("it has ended with signal {}{}", WTERMSIG(status),
                       WTERMSIG(status) == SIGKILL ? ", perhaps for lack of memory" : "");
  }
  if (WEXITSTATUS(status) == 0) return "";
  return error.empty() ? fmt::format("it has exited with {}", WEXITSTATUS(status)) : error;
}

}  // namespace coterie::jobs
