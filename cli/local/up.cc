// coterie up: a cluster of real processes on this machine.
#include <algorithm>
#include <cstdio>
#include <string_view>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/common/cluster_folder.h"
#include "cli/common/complain.h"
#include "cli/common/data_directory.h"
#include "cli/common/exit_codes.h"
#include "cli/local/kept_flags.h"
#include "cli/local/supervisor.h"
#include "cli/local/up_security.h"
#include "cli/recipes/child_flags.h"
#include "cli/serve/serve_options.h"
#include "cli/subcommands.h"
#include "coterie/base/text/written_number.h"
#include "coterie/server/node/messages/shards.h"
#include "coterie/server/serve/memory/system_memory.h"

namespace coterie::cli {

namespace {

struct UpOptions : NodeFlags {
  uint64_t nodes = 3;
  bool nodes_given = false, shards_given = false;
  uint64_t port = 7379;
  std::string data = "./coterie-data";
  bool fresh = false, no_restart = false, detach = false, relay = false;
  std::vector<std::string> forget;
  KeptFlags earlier;  // of the last start
};

int refuse(std::string_view why, int code) { return complain("coterie up", why, code); }

int refuse_folder(const Error& error) {
  return refuse(error.message,
                error.fault == Fault::refused ? exit_unavailable : exit_cannot_create);
}

// The number of nodes was decided when the cluster was bootstrapped.
Result<void> settle_number_of_nodes(const ClusterFolder& folder, UpOptions& options) {
  const Result<ClusterRecord> before = folder.read();
  if (!before)
    return before.error().fault == Fault::not_found ? Result<void>()
                                                    : std::unexpected(before.error());
  const size_t bootstrapped = before->nodes.size();
  if (options.nodes_given && options.nodes != bootstrapped) {
    return fail(Fault::invalid, fmt::format("{} holds a cluster of {} nodes: leave --nodes out, or "
                                            "begin anew with --fresh (which removes "
                                            "its data)",
                                            folder.root(), bootstrapped));
  }
  options.nodes = bootstrapped;
  return {};
}

Result<void> settle_flags(const ClusterFolder& folder, UpOptions& options) {
  const auto forgets = [&](const std::string& name) {
    return options.fresh || std::ranges::any_of(options.forget, [&](const std::string& word) {
             return word == "all" || word == name || word == "--" + name;
           });
  };
  // The nodes lose only what is forgotten, because all other flags are kept.
  const auto drops = [](const std::string& word) { return word.starts_with("--drop-safeguards"); };
  if (!options.forget.empty() && std::ranges::none_of(options.serve_arguments, drops))
    options.serve_arguments.insert(options.serve_arguments.begin(), "--drop-safeguards=all");
  const Result<KeptFlags> earlier = read_kept_flags(folder);
  if (!earlier) return forgets("all") ? Result<void>() : std::unexpected(earlier.error());
  if (!options.fresh) options.earlier = *earlier;
  KeptFlags wanted = *earlier, dropped = *earlier;
  std::erase_if(wanted, [&](const KeptFlag& flag) { return forgets(flag.name); });
  COTERIE_TRY(added, add_earlier_flags(options, wanted));
  for (const KeptFlag& kept : flags_to_keep(options))
    std::erase_if(dropped, [&](const KeptFlag& flag) { return flag.name == kept.name; });
  if (std::error_code error; folder.read() && !std::filesystem::exists(folder.kept_flags(), error))
    fmt::print(
        stderr,
        "coterie up: warning: an older version has started this cluster, and has not recorded "
        "all flags. If it had others, such as --requirepass, restart it with them\n");
  if (!added.empty())
    fmt::print(stderr, "coterie up: keeping from the last start: {}\n", flags_text(added));
  if (!dropped.empty())
    fmt::print(stderr, "coterie up: warning: starting without: {}\n", flags_text(dropped));
  return {};
}

// The nodes share this machine, and each would take all of its memory for its own.
std::vector<std::string> with_share_of_memory(const UpOptions& options) {
  std::vector<std::string> arguments = options.serve_arguments;
  const auto may_set_it = [](const std::string& argument) {
    return argument.starts_with("--memory-limit") || argument.starts_with("--config");
  };
  const uint64_t share = server::shared_memory_bytes() / options.nodes;
  if (share < server::system_memory_limit().bytes && std::ranges::none_of(arguments, may_set_it))
    arguments.insert(arguments.end(),
                     {"--memory-limit", fmt::format("{}mb", std::max<uint64_t>(share >> 20, 64))});
  return arguments;
}

int supervise(const ClusterFolder& folder, const UpOptions& options,
              const std::function<void()>& on_ready) {
  Supervisor supervisor(folder, {.nodes = options.nodes,
                                 .port = static_cast<uint16_t>(options.port),
                                 .restart = !options.no_restart,
                                 .nodes_die_with_us = !options.detach,
                                 .serve_arguments = with_share_of_memory(options),
                                 .tls = options.tls,
                                 .audit = options.audit,
                                 .shards = options.shards,
                                 .checks_shards = options.shards_given});
  if (const Result<void> free = supervisor.check_ports(); !free)
    return refuse(free.error().message, exit_unavailable);
  if (const auto started = options.relay ? supervisor.start_relay() : Result<void>(); !started)
    return refuse("--relay: " + started.error().message, exit_unavailable);
  if (const Result<void> kept = write_kept_flags(folder, flags_to_keep(options)); !kept)
    return refuse_folder(kept.error());
  bool was_ready = false;
  const int code = supervisor.run([&] {
    was_ready = true;
    on_ready();
  });
  if (was_ready || code == exit_done) return code;
  // A flag that the nodes have refused must not spoil the next start.
  const Result<void> restored = write_kept_flags(folder, options.earlier);
  return restored ? code : refuse(restored.error().message, code);
}

// The supervisor goes on in a process of its own session. Until the cluster is ready we print what
// it says.
int supervise_detached(const ClusterFolder& folder, const UpOptions& options) {
  int words[2];
  if (pipe2(words, O_CLOEXEC) != 0) return refuse("cannot create a pipe", exit_software);
  std::fflush(stdout);
  const pid_t child = fork();
  if (child < 0) return refuse("cannot start a process", exit_software);
  if (child == 0) {
    setsid();
    const int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
    const int log =
        open(folder.supervisor_log().c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640);
    dup2(nothing, STDIN_FILENO);
    dup2(words[1], STDOUT_FILENO);
    close(words[0]);
    close(words[1]);
    const int code = supervise(folder, options, [log] {
      dup2(log, STDOUT_FILENO);
      dup2(log, STDERR_FILENO);
    });
    std::fflush(stdout);
    _exit(code);
  }
  close(words[1]);
  std::string said;
  char bytes[512];
  for (ssize_t count = read(words[0], bytes, sizeof bytes); count > 0;
       count = read(words[0], bytes, sizeof bytes)) {
    std::fwrite(bytes, 1, static_cast<size_t>(count), stdout);
    std::fflush(stdout);
    said.append(bytes, static_cast<size_t>(count));
  }
  close(words[0]);
  if (said.ends_with("\nready\n")) return exit_done;
  int wait_status = 0;
  waitpid(child, &wait_status, 0);
  return WIFEXITED(wait_status) ? WEXITSTATUS(wait_status) : exit_software;
}

std::string advice_for_up(const std::string& word) {
  if (word == "--node" || word == "--cluster" || read_whole_number(word))
    return "use --nodes N for the number of nodes, and --port PORT for the first port";
  if (word == "--listen" || word == "--http" || word == "--bind" || word == "--host")
    return "these nodes listen on 127.0.0.1, at --port. For other addresses, use `coterie serve`";
  if (!word.starts_with("--")) return "";
  std::string name = word.substr(2);
  if (name == "password" || name == "password-file") name = "requirepass-file";
  const auto is_it = [&](const ServeSetting& setting) { return name == setting.name; };
  if (name != "config" && std::ranges::none_of(serve_settings, is_it) &&
      state::find_cluster_setting(name) == nullptr)
    return "";
  return fmt::format("put the flags for the nodes after --, as in coterie up -- --{} ...", name);
}

void declare_up_flags(Flags& flags, UpOptions& options) {
  flags.on_unexpected(advice_for_up);
  flags.number("--nodes", "N", options.nodes,
               fmt::format("how many nodes, 1 to {}", supervised_nodes_max));
  flags.number("--shards", "N", options.shards,
               "spread the keys over so many groups, each on three of the nodes, and open the "
               "cluster ports, 50 above the client ports; 0: leave the cluster as it is");
  flags.number("--port", "PORT", options.port,
               "the client port of node 1; the other nodes use the next ports. HTTP ports are 100 "
               "higher, and peer ports 200 higher");
  flags.text("--data", "FOLDER", options.data, "where the cluster's data and logs are kept");
  flags.on("--fresh", options.fresh, "remove the data of an earlier cluster there first");
  flags.on("--no-restart", options.no_restart, "do not restart nodes that exit");
  flags.on("--detach", options.detach,
           "return as soon as the cluster is ready, and leave it running; `coterie down` stops it");
  flags.on(
      "--relay", options.relay,
      "lead the links between the nodes through a relay, so that `coterie link` can break them");
  flags.on("--tls", options.tls,
           "use TLS on all ports, with certificates that are made and renewed in FOLDER/certs; "
           "clients trust FOLDER/certs/ca.crt");
  flags.on("--audit", options.audit, "let each node N write an audit log, FOLDER/logs/N.audit");
  flags.repeated("--forget", "NAME", options.forget,
                 "drop a flag that is kept from the last start, such as tls or requirepass-file; "
                 "all: every one");
  flags.epilogue(
      "Arguments after -- are passed to every `coterie serve`: coterie up -- --fsync interval\n"
      "Later starts keep --tls, --audit, --shards and these arguments, except those that weaken "
      "the "
      "cluster.\n"
      "A secured cluster: coterie up --tls -- --requirepass-file FILE --encryption-key-file FILE");
}

}  // namespace

int up(Arguments arguments) {
  UpOptions options;
  options.serve_arguments = take_child_command(arguments);

  Flags flags("coterie up",
              "Starts a cluster of real processes on this machine. Ctrl-C stops it, and its data "
              "are kept.");
  declare_up_flags(flags, options);
  if (const auto code = flags.parse(arguments)) return *code;
  options.nodes_given = flags.given("--nodes");
  options.shards_given = options.shards != 0;
  if (options.nodes < 1 || options.nodes > supervised_nodes_max) {
    return refuse(
        fmt::format("--nodes: {} is not from 1 to {}", options.nodes, supervised_nodes_max),
        exit_usage);
  }
  if (options.shards > node::groups_max)
    return refuse(fmt::format("--shards: {} is more than {}", options.shards, node::groups_max),
                  exit_usage);
  if (options.port < 1 || options.port + peer_port_offset + options.nodes > 65'536) {
    return refuse(
        fmt::format(
            "--port: {} leaves no room for the HTTP and peer ports, which are 100 and 200 higher",
            options.port),
        exit_usage);
  }

  ClusterFolder folder(options.data);
  if (const Result<void> own = check_no_redis_data(options.data, folder.data_of(1)); !own)
    return refuse(own.error().message, exit_data);
  if (const Result<void> opened = folder.open(); !opened) {
    return refuse(opened.error().message,
                  opened.error().fault == Fault::refused ? exit_try_later : exit_cannot_create);
  }
  if (const Result<void> settled = settle_flags(folder, options); !settled)
    return refuse(settled.error().message, exit_usage);
  if (options.fresh) {
    if (const Result<void> removed = folder.remove_data(); !removed)
      return refuse_folder(removed.error());
  }
  if (const Result<void> settled = settle_number_of_nodes(folder, options); !settled) {
    return refuse(settled.error().message, exit_usage);
  }
  if (const Result<void> free = folder.check_node_folders(options.nodes); !free)
    return refuse_folder(free.error());
  if (options.relay && options.nodes == 1)
    return refuse("--relay: a single node has no links; use 3 nodes or more", exit_usage);
  if (options.tls) {
    if (const Result<void> kept = keep_certificates(folder, options.nodes); !kept)
      return refuse(kept.error().message, exit_cannot_create);
  }
  return options.detach ? supervise_detached(folder, options) : supervise(folder, options, [] {});
}

}  // namespace coterie::cli
