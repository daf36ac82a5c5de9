// `coterie algorithm`: the course's algorithms as real processes. See docs/course/real-processes.md.
#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <sstream>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/common/files.h"
#include "cli/serve/serve_options.h"
#include "cli/subcommands.h"
#include "coterie/base/text/readable.h"
#include "coterie/course/algorithm_runner/adapters/catalogue.h"
#include "coterie/course/algorithm_runner/node.h"
#include "coterie/course/algorithm_runner/supervisor.h"
#include "coterie/os/shell_word.h"
#include "coterie/server/net/sockets/address.h"

namespace coterie::cli {

namespace {

namespace runner = algorithm_runner;

constexpr std::string_view algorithm_usage =
    "Runs the course's algorithms as real processes that talk over TCP.\n\n"
    "Usage: coterie algorithm list                   name the algorithms\n"
    "       coterie algorithm run NAME [FLAGS]       start all nodes here, and show their events\n"
    "       coterie algorithm prepare NAME [FLAGS]   make a folder for each node\n"
    "       coterie algorithm node FOLDER [FLAGS]    start or restart one node\n";
constexpr const char* trace_flag_help = "also show every message that arrives";

// What `run` and `prepare` share.
struct GroupFlags {
  std::string name, peers, file;
  uint64_t nodes = 0, port = 7801;
  bool insecure_network = false;

  void add_to(Flags& flags) {
    flags.argument("NAME", name, "the algorithm; see coterie algorithm list", true);
    flags.number("--nodes", "N", nodes, "how many processes; 0: the algorithm's usual number");
    flags.number("--port", "PORT", port, "of node 1 on 127.0.0.1; the others take the next ports");
    flags.text("--peers", "HOST:PORT,...", peers, "all addresses, instead of --nodes and --port");
    flags.text("--file", "FILE", file, "the file that the swarm copies");
    flags.on("--insecure-network", insecure_network, "allow --peers beyond loopback, without TLS");
  }

  Result<std::vector<std::string>> loopback_addresses(const runner::Algorithm& algorithm) const {
    const uint64_t count = nodes == 0 ? algorithm.nodes_default : nodes;
    COTERIE_CHECK(check_node_count(algorithm, count));
    const uint64_t port_max = UINT16_MAX + 1 - count;
    if (port == 0 || port > port_max)
      return fail(Fault::invalid, fmt::format("--port must be from 1 to {}", port_max));
    std::vector<std::string> addresses(count);
    for (size_t i = 0; i < count; ++i) addresses[i] = fmt::format("127.0.0.1:{}", port + i);
    return addresses;
  }

  Result<std::vector<std::string>> listed_addresses(const runner::Algorithm& algorithm) const {
    std::vector<std::string> addresses;
    std::istringstream list(peers);
    for (std::string text; std::getline(list, text, ',');) {
      COTERIE_TRY(address, world::parse_host_port(text));
      if (address.port == 0 || std::ranges::count(addresses, address.text()) != 0)
        return fail(Fault::invalid, "--peers: each node needs an address of its own, with a port");
      if (!insecure_network && !world::is_loopback(address.host)) {
        return fail(Fault::invalid, fmt::format("anybody who reaches {} could pose as a node. On a "
                                                "network that you trust, add --insecure-network",
                                                readable(text)));
      }
      addresses.push_back(address.text());
    }
    COTERIE_CHECK(check_node_count(algorithm, addresses.size()));
    return addresses;
  }

  Result<runner::Plan> plan(const Flags& flags) const {
    COTERIE_TRY(algorithm, runner::find_algorithm(name));
    const bool listed = flags.given("--peers");
    if (listed && (flags.given("--nodes") || flags.given("--port")))
      return fail(Fault::invalid, "give either --peers, or --nodes and --port");
    if (algorithm->takes_file == file.empty())
      return fail(Fault::invalid, name + (file.empty() ? " needs --file" : " takes no --file"));
    COTERIE_TRY(addresses, listed ? listed_addresses(*algorithm) : loopback_addresses(*algorithm));
    COTERIE_TRY(content, file.empty() ? std::string() : read_bytes(file, runner::file_bytes_max));
    return runner::Plan{algorithm, std::move(addresses), std::move(content)};
  }
};

Result<int> list_algorithms(Arguments arguments) {
  Flags flags("coterie algorithm list", "Names the algorithms that run as real processes.");
  if (const auto code = flags.parse(arguments)) return *code;
  for (const runner::Algorithm& one : runner::all_algorithms())
    fmt::print("  {:<15}  {} nodes  {}\n", one.name, one.nodes_default, one.summary);
  return exit_done;
}

Result<int> run_algorithm_group(Arguments arguments) {
  Flags flags("coterie algorithm run", "Starts all nodes on this machine, and shows their events.");
  GroupFlags group;
  std::string dir;
  bool trace = false;
  group.add_to(flags);
  flags.text("--dir", "DIR", dir, "keep the nodes' folders here; without it they are temporary");
  flags.on("--trace", trace, trace_flag_help);
  if (const auto code = flags.parse(arguments)) return *code;
  COTERIE_TRY(plan, group.plan(flags));
  std::vector<std::string> node_arguments{"algorithm", "node"};
  if (trace) node_arguments.emplace_back("--trace");

  const bool temporary = dir.empty();
  std::error_code ignored;
  if (temporary) {
    dir = std::filesystem::temp_directory_path(ignored) / "coterie-algorithm-XXXXXX";
    if (::mkdtemp(dir.data()) == nullptr)
      return fail(Fault::io, fmt::format("{}: {}; give --dir", dir, std::strerror(errno)));
  }
  Result<void> outcome = prepare_group(plan, dir);
  if (outcome) outcome = supervise(plan, dir, node_arguments);
  if (temporary) std::filesystem::remove_all(dir, ignored);
  COTERIE_CHECK(outcome);
  return exit_done;
}

Result<int> prepare_algorithm_group(Arguments arguments) {
  Flags flags("coterie algorithm prepare",
              "Makes a folder for each node, and prints the commands that start the nodes.");
  GroupFlags group;
  std::string dir;
  group.add_to(flags);
  flags.text("--dir", "DIR", dir, "where to make the folders; required");
  if (const auto code = flags.parse(arguments)) return *code;
  if (dir.empty()) return fail(Fault::invalid, "prepare needs --dir");
  COTERIE_TRY(plan, group.plan(flags));
  COTERIE_CHECK(prepare_group(plan, dir));
  for (size_t i = 0; i < plan.addresses.size(); ++i) {
    fmt::print("coterie algorithm node {}   # at {}\n",
               os::shell_word(runner::folder_of(dir, NodeId(i + 1))), plan.addresses[i]);
  }
  return exit_done;
}

Result<int> run_algorithm_node(Arguments arguments) {
  Flags flags("coterie algorithm node", "Starts one node, which reads commands and prints events.");
  std::string folder, routes;
  bool trace = false;
  flags.argument("FOLDER", folder, "the node's folder, made by prepare or run", true);
  flags.on("--trace", trace, trace_flag_help);
  flags.text("--peer-routes", "NODE=HOST:PORT,...", routes, "as for `coterie serve`");
  if (const auto code = flags.parse(arguments)) return *code;
  COTERIE_TRY(parsed, parse_cluster(routes, "--peer-routes"));
  std::map<NodeId, std::string> route_to;
  for (const auto& [node, address] : parsed) route_to[node] = address.text();
  COTERIE_TRY(setup, runner::read_setup(folder));
  COTERIE_TRY(algorithm, runner::find_algorithm(setup.algorithm));
  COTERIE_CHECK(run_node(*algorithm, setup, folder, trace, route_to));
  return exit_done;
}

Result<int> run_algorithm_action(const std::string& action, Arguments arguments) {
  if (action == "list") return list_algorithms(arguments);
  if (action == "run") return run_algorithm_group(arguments);
  if (action == "prepare") return prepare_algorithm_group(arguments);
  if (action == "node") return run_algorithm_node(arguments);
  return fail(Fault::invalid, fmt::format("expected list, run, prepare or node, not '{}' (see "
                                          "coterie algorithm --help)",
                                          readable(action)));
}

}  // namespace

int run_algorithm(Arguments arguments) {
  if (arguments.empty() || arguments[0] == "--help" || arguments[0] == "-h") {
    fmt::print(arguments.empty() ? stderr : stdout, "{}", algorithm_usage);
    return arguments.empty() ? exit_usage : exit_done;
  }
  const Result<int> code = run_algorithm_action(arguments[0], arguments.subspan(1));
  if (code) return *code;
  fmt::print(stderr, "coterie algorithm: {}\n", code.error().message);
  if (code.error().fault == Fault::invalid) return exit_usage;
  if (code.error().fault == Fault::corrupt) return exit_data;
  return code.error().fault == Fault::not_found ? exit_no_input : exit_unavailable;
}

}  // namespace coterie::cli
