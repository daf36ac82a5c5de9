// See cluster.h.
#include "coterie/course/lab_runner/real/cluster.h"

#include <csignal>
#include <cstdlib>
#include <filesystem>

#include <fmt/format.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/client/node_view.h"
#include "coterie/course/lab_runner/real/measure.h"
#include "coterie/course/lab_runner/real/socket.h"
#include "coterie/course/lab_runner/real/system_error.h"
#include "coterie/os/own_files.h"
#include "coterie/tools/relay/ports.h"

namespace coterie::real {

Result<void> remove_when_parent_dies(const std::string& folder) {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigprocmask(SIG_BLOCK, &signals, nullptr);
  setpgid(0, 0);
  prctl(PR_SET_PDEATHSIG, SIGTERM);
  int received = 0;
  sigwait(&signals, &received);
  std::error_code error;
  // A node that is not yet dead may add a file meanwhile.
  for (int tries = 0; tries < 10 && std::filesystem::exists(folder, error); ++tries)
    std::filesystem::remove_all(folder, error);
  return {};
}

Result<std::unique_ptr<Cluster>> Cluster::start() {
  const std::string program = os::find_own_file("coterie");
  if (program.empty())
    return fail(Fault::not_found, "the program coterie is missing: ./dev program builds it");
  std::error_code error;
  std::string folder = std::filesystem::temp_directory_path(error) / "coterie-lab-XXXXXX";
  if (error) return fail(Fault::io, "there is no temporary folder: set TMPDIR to one");
  if (mkdtemp(folder.data()) == nullptr) return cannot("make a folder in TMPDIR");
  std::unique_ptr<Cluster> cluster(new Cluster(std::move(folder)));
  COTERIE_CHECK(cluster->launch(program));
  COTERIE_CHECK(cluster->leader());
  return cluster;
}

Cluster::~Cluster() {
  for (size_t node = 0; node < processes_.size(); ++node) kill(node);
  std::error_code ignored;
  std::filesystem::remove_all(folder_, ignored);
}

Result<void> Cluster::launch(const std::string& program) {
  COTERIE_TRY(remover, Worker::start([this] { return remove_when_parent_dies(folder_); }));
  remover_.emplace(std::move(remover));
  relay::Ports ports(static_cast<uint64_t>(os::monotonic_now().ns));
  std::string peers;
  for (size_t id = 1; id <= nodes; ++id) {
    COTERIE_TRY(port, ports.free());
    peers += fmt::format("{}{}=127.0.0.1:{}", id == 1 ? "" : ",", id, port);
  }
  for (size_t id = 1; id <= nodes; ++id) {
    COTERIE_TRY(port, ports.free());
    client::RedisUrl& url = urls_.emplace_back();
    url.host = "127.0.0.1";
    url.port = port;
    const std::string data = fmt::format("{}/{}", folder_, id);
    const os::SpawnOptions options{
        .program = program,
        .arguments = {"coterie", "serve", "--node", std::to_string(id), "--cluster", peers,
                      "--listen", fmt::format("{}:{}", url.host, port), "--http", "off", "--data",
                      data},
        .output = data + ".log"};
    COTERIE_TRY(started, os::spawn(options));
    processes_.push_back(started);
  }
  return {};
}

Result<size_t> Cluster::leader() const {
  for (const Stopwatch watch; watch.elapsed() < patience; usleep(10'000)) {
    const auto view = client::ask_cluster(urls_, seconds(1));
    if (view && !view->degraded()) return *view->leader - 1;
  }
  return fail(Fault::timed_out, "a cluster of three nodes did not get ready: try coterie demo");
}

Result<client::RedisLink> Cluster::connect(size_t node) const {
  if (processes_[node].pid == 0) return fail(Fault::io, "the node was killed");
  return client::RedisLink::connect(urls_[node], {patience, patience});
}

void Cluster::kill(size_t node) {
  const auto pid = static_cast<pid_t>(std::exchange(processes_[node], {}).pid);
  if (pid == 0) return;
  ::kill(pid, SIGKILL);
  system_call([&] { return waitpid(pid, nullptr, 0); });
}

ClusterCounter::ClusterCounter(const Cluster& cluster, size_t first_node)
    : cluster_(cluster), node_(first_node), key_(std::to_string(os::monotonic_now().ns)) {}

Result<uint64_t> ClusterCounter::increment(size_t client, const std::function<void()>& sent) {
  number_ += 1;
  for (const Stopwatch watch;; usleep(1000)) {
    Result<uint64_t> value = ask(client, sent);
    if (value || watch.elapsed() > patience) return value;
    link_.reset();
    node_ = (node_ + 1) % Cluster::nodes;
  }
}

Result<uint64_t> ClusterCounter::ask(size_t client, const std::function<void()>& sent) {
  if (!link_) {
    COTERIE_TRY(link, cluster_.connect(node_));
    link_ = std::move(link);
  }
  COTERIE_CHECK(link_->send(
      {"ONCE", fmt::format("{}-{}", key_, client), std::to_string(number_), "INCR", key_}));
  if (sent) sent();
  COTERIE_TRY(reply, link_->receive(patience));
  if (reply.is_error()) return fail(Fault::io, reply.text);
  return static_cast<uint64_t>(reply.integer);
}

}  // namespace coterie::real
