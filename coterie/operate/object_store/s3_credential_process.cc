// See s3_credential_process.h.
#include "coterie/operate/object_store/s3_credential_process.h"

#include <csignal>
#include <system_error>

#include <fmt/format.h>
#include <unistd.h>
#include <wordexp.h>

#include "coterie/os/child.h"
#include "coterie/os/descriptor.h"

namespace coterie::object_store {

namespace {

constexpr size_t process_output_bytes_max = 1u << 20;

Result<pid_t> start_with_output(const std::string& command, int output) {
  wordexp_t words{};
  if (wordexp(command.c_str(), &words, WRDE_NOCMD) != 0)
    return fail(Fault::refused, "credential_process must be a program with its arguments");
  // It does not get our standard input, which may carry a snapshot.
  const os::ChildPlan plan{
      .command = std::vector<std::string>(words.we_wordv, words.we_wordv + words.we_wordc),
      .output = output,
      .errors = STDERR_FILENO,
      .group = os::ChildPlan::same_group,
      .signals = os::ChildPlan::Signals::inherited};
  wordfree(&words);
  const pid_t child = plan.command.empty() ? -ENOENT : os::start_child(plan);
  if (child > 0) return child;
  const int error = -child;
  return fail(error == EAGAIN || error == ENOMEM ? Fault::io : Fault::refused,
              "credential_process cannot be started: " + std::generic_category().message(error));
}

}  // namespace

Result<std::string> run_credential_process(const std::string& command, Duration patience) {
  using enum os::ChildOutcome::Kind;
  os::Pipe pipe;
  if (const int error = pipe.open())
    return fail(Fault::io,
                "no pipe for credential_process: " + std::generic_category().message(error));
  COTERIE_TRY(child, start_with_output(command, pipe.write_end.fd()));
  pipe.write_end.reset();
  os::ChildOutcome end =
      os::watch_child(child, {patience, pipe.read_end.fd(), process_output_bytes_max});
  if (end.kind == unfinished || end.kind == too_much_output) ::kill(child, SIGKILL);
  os::reap(child);
  if (end.succeeded() || end.kind == unknown) return std::move(end.output);
  if (end.kind == too_much_output)
    return fail(Fault::refused, "credential_process has printed more than 1 MiB");
  if (end.kind == unfinished)
    return fail(Fault::io,
                fmt::format("credential_process has not ended within {} s", patience.seconds()));
  return fail(
      Fault::refused,
      fmt::format("credential_process {} {}",
                  end.kind == exited ? "has ended with code" : "was killed by signal", end.code));
}

}  // namespace coterie::object_store
