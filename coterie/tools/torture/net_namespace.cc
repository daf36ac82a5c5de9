// See net_namespace.h.
#include "coterie/tools/torture/net_namespace.h"

#include <cerrno>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <fmt/format.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coterie/base/assert.h"
#include "coterie/base/system_call.h"

namespace coterie::torture {

namespace {

constexpr size_t command_output_max = 4096;

std::unexpected<Error> no_namespace(int error) {
  return fail(Fault::refused,
              fmt::format("cannot use network namespaces: {}{}", std::strerror(error),
                          error == EPERM ? ". Run as root, or leave --network out" : ""));
}

Result<int> open_current_namespace() {
  const int descriptor = ::open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return no_namespace(errno);
  return descriptor;
}

// Fails unless this thread may come back to where it is now.
Result<std::unique_ptr<NetNamespace::Visit>> prepare_visit() {
  COTERIE_TRY(origin, open_current_namespace());
  if (::setns(origin, CLONE_NEWNET) == 0) return std::make_unique<NetNamespace::Visit>(origin);
  const int error = errno;
  ::close(origin);
  return no_namespace(error);
}

}  // namespace

NetNamespace::Visit::~Visit() {
  const bool returned = ::setns(origin_, CLONE_NEWNET) == 0;
  COTERIE_ASSERT(returned);
  ::close(origin_);
}

Result<std::unique_ptr<NetNamespace>> NetNamespace::create() {
  // Not getpid(): /proc may belong to another namespace of processes.
  std::error_code error;
  const std::string self = std::filesystem::canonical("/proc/self", error);
  if (error) return no_namespace(error.value());
  COTERIE_TRY(inside, prepare_visit());
  if (::unshare(CLONE_NEWNET) != 0) return no_namespace(errno);
  COTERIE_TRY(descriptor, open_current_namespace());
  return std::unique_ptr<NetNamespace>(
      new NetNamespace(descriptor, fmt::format("{}/fd/{}", self, descriptor)));
}

NetNamespace::~NetNamespace() { ::close(descriptor_); }

Result<std::unique_ptr<NetNamespace::Visit>> NetNamespace::visit() const {
  COTERIE_TRY(inside, prepare_visit());
  if (::setns(descriptor_, CLONE_NEWNET) != 0) return no_namespace(errno);
  return inside;
}

Result<os::ProcessId> NetNamespace::spawn(const os::SpawnOptions& options) const {
  COTERIE_TRY(inside, visit());
  return os::spawn(options);
}

Result<std::string> NetNamespace::run(const std::vector<std::string>& words) const {
  const int file = ::memfd_create("output", MFD_CLOEXEC);
  if (file < 0)
    return fail(Fault::io, fmt::format("cannot run {}: {}", words[0], std::strerror(errno)));
  const auto child = spawn({.program = words[0], .arguments = words, .streams = file});
  int status = -1;
  if (child) system_call([&] { return ::waitpid(static_cast<pid_t>(child->pid), &status, 0); });
  std::string output(command_output_max, '\0');
  const ssize_t size = system_call([&] { return ::pread(file, output.data(), output.size(), 0); });
  output.resize(size < 0 ? 0 : static_cast<size_t>(size));
  ::close(file);
  if (!child) return std::unexpected(child.error());
  if (status == 0) return output;
  return fail(Fault::refused, fmt::format("{} {}: {}", words[0], os::describe_end(status),
                                          output.substr(0, output.find('\n'))));
}

}  // namespace coterie::torture
