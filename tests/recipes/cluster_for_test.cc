// See cluster_for_test.h.
#include "tests/recipes/cluster_for_test.h"

#include <csignal>
#include <filesystem>

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <sys/wait.h>

#include "coterie/base/system_call.h"
#include "coterie/base/test_golden.h"
#include "coterie/client/node_view.h"
#include "coterie/client/redis_link.h"
#include "tests/main/ports.h"

namespace coterie {

namespace {

constexpr int peer_port_offset = 200;  // as a joining node chooses it

}  // namespace

ClusterForTest::ClusterForTest(int nodes, std::vector<std::string> flags)
    : folder_(fmt::format("{}cluster-{:x}", ::testing::TempDir(), client::random_bits())),
      flags_(std::move(flags)),
      nodes_(static_cast<size_t>(nodes)) {
  std::filesystem::create_directories(folder_);
  std::string members;
  for (int node = 1; node <= nodes; ++node) {
    at(node).port = reserve_ports({0, peer_port_offset});
    members += fmt::format(",{}=127.0.0.1:{}", node, at(node).port + peer_port_offset);
  }
  for (int node = 1; node <= nodes; ++node) {
    if (nodes > 1) at(node).flags = {"--cluster", members.substr(1)};
    launch(node);
  }
  for (int node = 1; node <= nodes; ++node) await_ready(node);
}

ClusterForTest::~ClusterForTest() {
  for (int node = 1; node <= std::ssize(nodes_); ++node) kill(node);
  std::error_code ignored;
  std::filesystem::remove_all(folder_, ignored);
}

client::RedisUrl ClusterForTest::url(int node) const {
  client::RedisUrl address;
  address.port = at(node).port;
  return address;
}

client::Client ClusterForTest::client(std::string zone) const {
  client::ClientOptions options{.urls = {}, .zone = std::move(zone), .timeout = test_patience};
  options.urls.reserve(nodes_.size());
  for (int node = 1; node <= std::ssize(nodes_); ++node) options.urls.push_back(url(node));
  return client::Client::create(std::move(options)).value();
}

resp::Value ClusterForTest::command(int node, const client::Command& words) const {
  auto link = client::RedisLink::connect(url(node), {test_patience, test_patience});
  if (!link) return {};
  return link->command(std::vector<std::string_view>(words.begin(), words.end()))
      .value_or(resp::Value{});
}

int ClusterForTest::leader() const {
  int node = 0;
  EXPECT_TRUE(eventually([&] {
    node = node % static_cast<int>(nodes_.size()) + 1;
    if (at(node).process.pid == 0 || at(node).paused) return false;
    const auto view = client::ask_node(url(node), test_patience);
    return view && view->ready && view->role == "leader";
  })) << "no node leads";
  return node;
}

void ClusterForTest::launch(int node) {
  const char* program = std::getenv("COTERIE_BINARY");
  os::SpawnOptions options{
      .program = program != nullptr ? program : COTERIE_BINARY,
      .arguments = {"coterie", "serve", "--node", std::to_string(node), "--listen",
                    url(node).address(), "--http", "off", "--zone", fmt::format("z{}", node),
                    "--data", fmt::format("{}/{}", folder_, node)},
      .output = fmt::format("{}/{}.log", folder_, node)};
  for (const auto* flags : {&at(node).flags, &flags_})
    options.arguments.insert(options.arguments.end(), flags->begin(), flags->end());
  at(node).process = os::spawn(options).value();
}

// A node that wants a login does not show its status, but has then at least started.
void ClusterForTest::await_ready(int node) const {
  EXPECT_TRUE(eventually([&] {
    const auto view = client::ask_node(url(node), test_patience);
    return view ? view->ready : view.error().message.find("NOAUTH") != std::string::npos;
  })) << "node "
      << node << " did not become ready. Its log:\n"
      << file_text(fmt::format("{}/{}.log", folder_, node));
}

void ClusterForTest::start(int node) {
  launch(node);
  await_ready(node);
}

int ClusterForTest::add(int member) {
  nodes_.push_back({reserve_ports({0, peer_port_offset}), {"--join", url(member).address()}, {}});
  const int node = static_cast<int>(nodes_.size());
  start(node);
  return node;
}

void ClusterForTest::kill(int node) {
  const auto pid = static_cast<pid_t>(std::exchange(at(node).process, {}).pid);
  at(node).paused = false;
  if (pid == 0) return;
  ::kill(pid, SIGKILL);
  system_call([&] { return ::waitpid(pid, nullptr, 0); });
}

void ClusterForTest::pause(int node) {
  at(node).paused = os::send_signal(at(node).process, SIGSTOP);
  if (!at(node).paused) return;
  const auto pid = static_cast<pid_t>(at(node).process.pid);
  system_call([&] { return ::waitpid(pid, nullptr, WUNTRACED); });
}

void ClusterForTest::resume(int node) {
  at(node).paused = false;
  os::send_signal(at(node).process, SIGCONT);
}

}  // namespace coterie
