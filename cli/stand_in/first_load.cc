// See first_load.h.
#include "cli/stand_in/first_load.h"

#include <csignal>
#include <cstdio>
#include <filesystem>

#include <fmt/format.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "cli/common/exit_codes.h"
#include "cli/stand_in/data_folder.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/redis_url.h"
#include "coterie/os/child.h"
#include "coterie/os/files.h"
#include "coterie/os/own_files.h"

namespace coterie::cli {

namespace {

// Only what decides how the data are stored. With maxmemory, the load itself could evict keys.
server::ServeOptions options_for_loading(const server::ServeOptions& wanted,
                                         const std::string& socket) {
  server::ServeOptions options;
  options.node = wanted.node;
  options.data = wanted.data + ".loading";
  options.listen = {.socket = world::UnixSocket{.path = socket, .mode = 0600}};
  options.http = options.advertised_http = options.advertised_listen = {};
  options.keys = wanted.keys;
  options.direct_io = wanted.direct_io;
  options.io_uring = wanted.io_uring;
  options.memory_limit_bytes = wanted.memory_limit_bytes;
  options.tiering = wanted.tiering;
  options.tiering_cache_bytes = wanted.tiering_cache_bytes;
  options.node_parameters.feature_level_max = wanted.node_parameters.feature_level_max;
  options.log_level = world::LogLevel::warning;
  options.log_format = wanted.log_format;
  return options;
}

// Returns once the node is ready. Negative: it has not come so far.
pid_t start_loading_node(server::ServeOptions options, const std::function<void()>& after_fork) {
  os::Pipe ready;
  if (ready.open() != 0) return -1;
  std::fflush(nullptr);
  const pid_t parent = ::getpid(), child = ::fork();
  if (child == 0) {
    if (::prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || ::getppid() != parent) ::_exit(exit_software);
    options.on_ready = [&](world::World&) {
      static_cast<void>(os::write_all(ready.write_end.fd(), "+"));
    };
    ::_exit(server::run_server(options));
  }
  ready.write_end.reset();
  after_fork();
  if (char byte = 0; ::read(ready.read_end.fd(), &byte, 1) == 1) return child;
  if (child > 0) os::reap(child);
  return -1;
}

bool imports_everything(const std::string& source, const std::string& socket,
                        const std::string& renamed_commands, bool loads_torn_end) {
  const client::RedisUrl url{.host = socket, .port = 0, .password = ""};
  os::ChildPlan plan{.command = {os::own_program(), "import", "--from", source, "--url",
                                 url.text_with_password(), "--accept-clients"},
                     .name = "coterie",
                     .environment = {{"COTERIE_FROM_RENAMED=" + renamed_commands}},
                     .output = STDOUT_FILENO,
                     .errors = STDERR_FILENO,
                     .death_signal = SIGKILL};
  if (loads_torn_end) plan.command.emplace_back("--accept-torn-end");
  for (char** variable = environ; *variable != nullptr; ++variable)
    plan.environment->emplace_back(*variable);
  const pid_t child = os::start_child(plan);
  return child > 0 && os::reap(child) == 0;
}

}  // namespace

Result<void> load_redis_data(const std::string& source, const server::ServeOptions& options,
                             bool loads_torn_end, const std::function<Result<void>()>& after_fork) {
  namespace fs = std::filesystem;
  std::signal(SIGCHLD, SIG_DFL);  // if it were ignored, no exit code would be known
  COTERIE_TRY(private_folder, DataFolder::make_temporary());
  const std::string socket = private_folder.path() / "socket";
  const server::ServeOptions loading = options_for_loading(options, socket);
  std::error_code error;
  fs::remove_all(loading.data, error);
  Result<void> goes_on;
  const pid_t node = error ? -1 : start_loading_node(loading, [&] { goes_on = after_fork(); });
  const bool is_imported =
      node > 0 && goes_on &&
      imports_everything(source, socket, options.node_parameters.renamed_commands, loads_torn_end);
  const bool has_ended = node > 0 && ::kill(node, SIGTERM) == 0 && os::reap(node) == 0;
  if (is_imported && has_ended) {
    if (const std::string aside = options.data + ".replaced"; fs::exists(options.data, error)) {
      fs::remove_all(aside, error);
      fs::rename(options.data, aside, error);
    }
    if (!error) fs::rename(loading.data, options.data, error);
    if (!error)
      error.assign(os::sync_folder(fs::path(options.data).parent_path()), std::generic_category());
    if (!error) return {};
  }
  if (error) return fail(Fault::io, fmt::format("{}: {}", readable(loading.data), error.message()));
  fs::remove_all(loading.data, error);
  COTERIE_CHECK(goes_on);
  return fail(
      Fault::corrupt,
      fmt::format(
          "{} could not be loaded completely, for the reason above, and is unchanged. To load what "
          "can be loaded, move it away, start again, and use `coterie import --accept-loss`",
          readable(source)));
}

}  // namespace coterie::cli
