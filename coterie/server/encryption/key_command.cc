// See key_command.h.
#include "coterie/server/encryption/key_command.h"

#include <csignal>
#include <system_error>

#include <fmt/format.h>

#include "coterie/os/child.h"
#include "coterie/os/descriptor.h"
#include "coterie/server/encryption/key_text.h"

namespace coterie::encryption {

namespace {

std::unexpected<Error> cannot_start(int error) {
  return fail(Fault::io, "it cannot be started: " + std::generic_category().message(error));
}

}  // namespace

Result<std::string> run_key_command(const std::string& command, Duration timeout) {
  using enum os::ChildOutcome::Kind;
  os::Pipe pipe;
  if (const int error = pipe.open()) return cannot_start(error);
  const pid_t child = os::start_child({.command = {"/bin/sh", "-c", command},
                                       .name = "sh",
                                       .output = pipe.write_end.fd(),
                                       .closes_other_descriptors = true});
  if (child < 0) return cannot_start(-child);
  pipe.write_end.reset();
  os::ChildOutcome end = os::watch_child(child, {timeout, pipe.read_end.fd(), key_text_bytes_max});
  if (!end.succeeded()) ::kill(-child, SIGKILL);
  os::reap(child);
  if (end.succeeded()) return std::move(end.output);
  if (end.kind == unknown)
    return fail(Fault::io, "its exit status is unknown: start the node without ignoring SIGCHLD");
  if (end.kind == too_much_output)
    return fail(Fault::invalid, fmt::format("it printed more than {} bytes", key_text_bytes_max));
  if (end.kind == unfinished)
    return fail(Fault::timed_out, fmt::format("it did not end within {:g} s", timeout.seconds()));
  return fail(Fault::io, fmt::format("it ended with {} {}: run it by hand to see its messages",
                                     end.kind == exited ? "exit status" : "signal", end.code));
}

}  // namespace coterie::encryption
