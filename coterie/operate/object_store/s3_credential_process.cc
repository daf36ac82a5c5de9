// See s3_credential_process.h.
#include "coterie/operate/object_store/s3_credential_process.h"

#include <array>
#include <chrono>
#include <csignal>
#include <system_error>

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>
#include <wordexp.h>

#include "coterie/base/system_call.h"

namespace coterie::object_store {

namespace {

constexpr size_t process_output_bytes_max = 1u << 20;

Result<pid_t> start_with_output(const std::string& command, int output) {
  wordexp_t words{};
  if (wordexp(command.c_str(), &words, WRDE_NOCMD) != 0)
    return fail(Fault::refused, "credential_process must be a program with its arguments");
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
  // Standard input may carry a snapshot.
  posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  pid_t child = 0;
  const int error = words.we_wordc == 0 ? ENOENT
                                        : posix_spawnp(&child, words.we_wordv[0], &files, nullptr,
                                                       words.we_wordv, environ);
  posix_spawn_file_actions_destroy(&files);
  wordfree(&words);
  if (error == 0) return child;
  return fail(error == EAGAIN || error == ENOMEM ? Fault::io : Fault::refused,
              "credential_process cannot be started: " + std::generic_category().message(error));
}

// Reads until the child has ended. A daemon that it has started may keep the pipe open for longer.
Result<std::string> output_of(pid_t child, int input, Duration patience) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::nanoseconds(patience.ns);
  std::string output;
  std::array<char, 4'096> buffer{};
  pollfd awaited{.fd = input, .events = POLLIN, .revents = 0};
  int status = 0;
  bool has_ended = false;
  while (std::chrono::steady_clock::now() < deadline && output.size() <= process_output_bytes_max) {
    if (::poll(&awaited, 1, has_ended ? 0 : 10) > 0) {
      const ssize_t count =
          system_call([&] { return ::read(input, buffer.data(), buffer.size()); });
      if (count > 0) output.append(buffer.data(), static_cast<size_t>(count));
      if (count <= 0) awaited.fd = -1;
    } else if (!has_ended) {
      has_ended = ::waitpid(child, &status, WNOHANG) != 0;
    } else if (status == 0) {
      return output;
    } else {
      return fail(
          Fault::refused,
          WIFEXITED(status)
              ? fmt::format("credential_process has ended with code {}", WEXITSTATUS(status))
              : fmt::format("credential_process was killed by signal {}", WTERMSIG(status)));
    }
  }
  if (!has_ended) {
    ::kill(child, SIGKILL);
    system_call([&] { return ::waitpid(child, &status, 0); });
  }
  if (output.size() > process_output_bytes_max)
    return fail(Fault::refused, "credential_process has printed more than 1 MiB");
  return fail(Fault::io,
              fmt::format("credential_process has not ended within {} s", patience.seconds()));
}

}  // namespace

Result<std::string> run_credential_process(const std::string& command, Duration patience) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0)
    return fail(Fault::io,
                "no pipe for credential_process: " + std::generic_category().message(errno));
  const Result<pid_t> child = start_with_output(command, ends[1]);
  ::close(ends[1]);
  Result<std::string> output =
      child ? output_of(*child, ends[0], patience) : tl::unexpected(child.error());
  ::close(ends[0]);
  return output;
}

}  // namespace coterie::object_store
