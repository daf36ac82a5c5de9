// See cluster.h.
#include "coterie/tools/torture/cluster.h"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <fstream>

#include <fcntl.h>
#include <fmt/format.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/system_call.h"
#include "coterie/client/redis_link.h"
#include "coterie/tools/torture/packet_network.h"
#include "coterie/tools/torture/proxy_network.h"

namespace coterie::torture {

namespace {

namespace fs = std::filesystem;

constexpr uint64_t small_disk_mib = 128;  // for each group
constexpr size_t filler_block_bytes = 1u << 20, filler_rest_bytes = 4u << 10;

std::string reason() { return std::strerror(errno); }

// The last line of a file that is not empty.
std::string last_line(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  std::string line, last;
  while (std::getline(in, line)) {
    if (!line.empty()) last = line;
  }
  return last;
}

// Writes blocks of that size until there is no room.
void fill(int file, size_t block_bytes) {
  const std::string block(block_bytes, 'f');
  while (system_call([&] { return ::write(file, block.data(), block.size()); }) > 0) {
  }
}

}  // namespace

Result<void> Cluster::allow_mounts() {
  if (::unshare(CLONE_NEWNS) != 0 ||
      ::mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0) {
    return fail(Fault::refused, fmt::format("a small disk cannot be mounted here: {}", reason()));
  }
  return {};
}

Result<std::unique_ptr<Cluster>> Cluster::start(const ClusterOptions& options) {
  COTERIE_TRY(network, options.network == NetworkKind::proxy
                           ? make_proxy_network(options.nodes, options.seed)
                           : make_packet_network(options.nodes));
  std::unique_ptr<Cluster> cluster(new Cluster(options, std::move(network)));
  COTERIE_CHECK(cluster->mount_small_disks());
  for (uint64_t node = 1; node <= options.nodes; ++node) COTERIE_CHECK(cluster->launch(node));
  return cluster;
}

Cluster::Cluster(const ClusterOptions& options, std::unique_ptr<Network> network)
    : options_(options), network_(std::move(network)), nodes_(options.nodes) {}

Cluster::~Cluster() {
  for (uint64_t node = 1; node <= nodes(); ++node) kill(node);
  for (const uint64_t node : options_.small_disks) ::umount2(disk_of(node).c_str(), MNT_DETACH);
}

Result<void> Cluster::mount_small_disks() {
  for (uint64_t node = 1; node <= nodes(); ++node) {
    const std::string disk = disk_of(node);
    std::error_code error;
    fs::create_directories(disk, error);
    if (error) return fail(Fault::io, fmt::format("cannot make {}: {}", disk, error.message()));
    if (!options_.small_disks.contains(node)) continue;
    const std::string size = fmt::format("size={}m,mode=0750", small_disk_mib * options_.groups);
    if (::mount("tmpfs", disk.c_str(), "tmpfs", 0, size.c_str()) != 0)
      return fail(Fault::refused, fmt::format("cannot mount a small disk: {}", reason()));
  }
  return {};
}

std::string Cluster::disk_of(uint64_t node) const {
  return fmt::format("{}/{}", options_.folder, node);
}

std::string Cluster::log_of(uint64_t node) const {
  return fmt::format("{}/{}.log", options_.folder, node);
}

std::string Cluster::sync_switch_of(uint64_t node) const {
  return fmt::format("{}/{}.syncs-fail", options_.folder, node);
}

std::vector<client::RedisUrl> Cluster::urls() const {
  std::vector<client::RedisUrl> urls;
  urls.reserve(nodes());
  for (uint64_t node = 1; node <= nodes(); ++node) urls.push_back(network_->url(node));
  return urls;
}

Result<client::NodeView> Cluster::ask(uint64_t node, Duration patience) const {
  return client::ask_node(network_->url(node), patience);
}

Result<resp::Value> Cluster::command(uint64_t node, const std::vector<std::string>& words,
                                     Duration patience) const {
  COTERIE_TRY(link, client::RedisLink::connect(urls().at(node - 1), {patience, patience}));
  return link.command(std::vector<std::string_view>(words.begin(), words.end()));
}

std::vector<std::string> Cluster::arguments_of(uint64_t node) const {
  std::string cluster;
  for (uint64_t peer = 1; peer <= nodes(); ++peer)
    cluster +=
        fmt::format("{}{}={}", peer == 1 ? "" : ",", peer, network_->peer_address(node, peer));
  std::vector<std::string> arguments{
      "coterie", "serve", "--node", std::to_string(node), "--listen", network_->url(node).address(),
      "--http",  "off",   "--data", data_of(node)};
  if (nodes() > 1) arguments.insert(arguments.end(), {"--cluster", cluster});
  return arguments;
}

void Cluster::remember(uint64_t node, NodeEvent::Kind kind, std::string how) {
  events_.push_back({.node = node, .kind = kind, .at = os::monotonic_now(), .how = std::move(how)});
}

Result<void> Cluster::launch(uint64_t node) {
  if (running(node)) return {};
  os::SpawnOptions options{
      .program = options_.program, .arguments = arguments_of(node), .output = log_of(node)};
  if (!options_.disk_shim.empty()) {
    options.environment = {"LD_PRELOAD=" + options_.disk_shim,
                           "COTERIE_SHIM_SYNC_FAILS_FILE=" + sync_switch_of(node)};
  }
  COTERIE_TRY(process, network_->spawn(node, options));
  at(node).process = process;
  remember(node, NodeEvent::Kind::started);
  return {};
}

void Cluster::kill(uint64_t node) {
  if (!running(node)) return;
  // It is our child and not yet waited for: the number is still its own.
  const auto pid = static_cast<pid_t>(at(node).process.pid);
  ::kill(pid, SIGKILL);
  system_call([&] { return ::waitpid(pid, nullptr, 0); });
  at(node).process = {};
  remember(node, NodeEvent::Kind::killed);
}

void Cluster::pause(uint64_t node) {
  if (!running(node)) return;
  ::kill(static_cast<pid_t>(at(node).process.pid), SIGSTOP);
  remember(node, NodeEvent::Kind::paused);
}

void Cluster::resume(uint64_t node) {
  if (!running(node)) return;
  ::kill(static_cast<pid_t>(at(node).process.pid), SIGCONT);
  remember(node, NodeEvent::Kind::resumed);
}

std::vector<Ending> Cluster::ended() {
  std::vector<Ending> all;
  for (uint64_t node = 1; node <= nodes(); ++node) {
    if (!running(node)) continue;
    int wait_status = 0;
    if (::waitpid(static_cast<pid_t>(at(node).process.pid), &wait_status, WNOHANG) <= 0) continue;
    at(node).process = {};
    all.push_back(
        {node, fmt::format("{}: {}", os::describe_end(wait_status), last_line(log_of(node)))});
    remember(node, NodeEvent::Kind::ended, all.back().how);
  }
  return all;
}

Result<void> Cluster::empty_folder(uint64_t node) {
  COTERIE_ASSERT(!running(node));
  std::error_code error;
  fs::remove_all(data_of(node), error);
  remember(node, NodeEvent::Kind::wiped);
  if (!error) return {};
  return fail(Fault::io, fmt::format("cannot empty {}: {}", data_of(node), error.message()));
}

Result<void> Cluster::let_syncs_fail(uint64_t node, bool failing) {
  COTERIE_ASSERT(!options_.disk_shim.empty());
  std::error_code error;
  const std::string path = sync_switch_of(node);
  if (failing) {
    std::ofstream out(path);
    if (!out) return fail(Fault::io, fmt::format("cannot write {}", path));
  } else {
    fs::remove(path, error);
  }
  return {};
}

Result<void> Cluster::fill_disk(uint64_t node) {
  COTERIE_ASSERT(options_.small_disks.contains(node));
  const std::string path = filler_of(node);
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (file < 0) return fail(Fault::io, fmt::format("cannot write {}: {}", path, reason()));
  fill(file, filler_block_bytes);
  fill(file, filler_rest_bytes);
  ::close(file);
  return {};
}

Result<void> Cluster::free_disk(uint64_t node) {
  std::error_code error;
  fs::remove(filler_of(node), error);
  if (!error) return {};
  return fail(Fault::io, fmt::format("cannot remove {}: {}", filler_of(node), error.message()));
}

}  // namespace coterie::torture
