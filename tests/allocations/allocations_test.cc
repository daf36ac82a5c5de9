// What requests and idle clients take from the allocator (docs/internals/profiles.md), counted over three
// simulated nodes, from the bytes of a request to those of its reply.
#include <gtest/gtest.h>

#include "coterie/server/connection/testing/test_client.h"
#include "coterie/server/host/testing/node_cluster.h"

namespace {
struct Allocated {
  size_t calls = 0, bytes = 0;
} allocated;

size_t counted(size_t bytes) {
  ++allocated.calls;
  allocated.bytes += bytes;
  return bytes;
}
}  // namespace

// The linker's names; see CMakeLists.txt.
void* real_malloc(size_t bytes) asm("__real_malloc");
void* real_new(size_t bytes) asm("__real__Znwm");
void* counted_malloc(size_t bytes) asm("__wrap_malloc");
void* counted_new(size_t bytes) asm("__wrap__Znwm");
void* counted_malloc(size_t bytes) { return real_malloc(counted(bytes)); }
void* counted_new(size_t bytes) { return real_new(counted(bytes)); }

namespace coterie::server {
namespace {

struct Server final : world::Process {
  Server(world::World& world, const node::NodeOptions& options)
      : node(*node::Node::start(world, options, hub)) {
    hub.attach(node->interfaces());
  }
  void on_frame(NodeId from, Payload frame) override { node->on_frame(from, std::move(frame)); }
  void on_link(NodeId peer, world::LinkChange change) override { node->on_link(peer, change); }
  void on_wake() override {}
  void end_turn() override {
    hub.turn({});
    node->end_turn();
  }

  Hub hub{Settings{}};
  std::unique_ptr<node::Node> node;
};

ClusterSetup::Host host_server(world::World& world, const node::NodeOptions& options) {
  auto server = std::make_unique<Server>(world, options);
  node::Node* node = server->node.get();
  return {std::move(server), node};
}

class Allocations : public ::testing::Test {
 protected:
  void SetUp() override {
#if defined(__SANITIZE_ADDRESS__)
    GTEST_SKIP() << "slabs are not recycled under this sanitizer";
#elif defined(__has_feature)
    if (__has_feature(address_sanitizer)) GTEST_SKIP() << "slabs are not recycled under it";
#endif
    ASSERT_TRUE(cluster.becomes_ready(1));
  }
  Server* first() { return cluster.at<Server>(1); }

  // Of the second of two pipelines.
  Allocated of_pipeline(size_t count, const std::vector<std::string>& words,
                        const std::string& reply) {
    std::string requests, replies;
    for (size_t i = 0; i < count; ++i) {
      requests += request(words);
      replies += reply;
    }
    TestClient client(first()->hub);
    Connection& connection = client.connection();
    Allocated result;
    for (int round = 0; round < 2; ++round) {
      allocated = {};
      cluster.simulation.poke(NodeId(1), [&] { connection.on_bytes(requests); });
      cluster.run_until([&] { return connection.output_bytes() >= replies.size(); }, seconds(5));
      result = allocated;
      EXPECT_TRUE(client.take() == replies);
    }
    return result;
  }

  NodeCluster cluster{
      {.limits = [](node::NodeOptions& options) { options.log.segment_bytes = 4u << 20; },
       .host = host_server}};
};

// What is left is the cost of the turns, and of queues that grow.
TEST_F(Allocations, NoneForEachRequestOfAPipeline) {
  const std::string value(64, 'v');
  EXPECT_LT(of_pipeline(1'000, {"LTRIM", "absent", "0", "1"}, "+OK\r\n").calls, 500u);
  EXPECT_LT(of_pipeline(1'000, {"SET", "key", value}, "+OK\r\n").calls, 3'000u + 500)
      << "each node may allocate the value";
  EXPECT_LT(of_pipeline(1'000, {"STRLEN", "key"}, ":64\r\n").calls, 250u);
  EXPECT_LT(of_pipeline(1'000, {"GET", "key"}, "$64\r\n" + value + "\r\n").calls, 250u);
}

TEST_F(Allocations, ALargeValueIsCopiedOnceOnItsWayOut) {
  const std::string value(500'000, 'v');
  of_pipeline(1, {"SETRANGE", "key", "0", value}, ":500000\r\n");
  of_pipeline(1, {"STRLEN", "key"}, ":500000\r\n");
  EXPECT_LT(of_pipeline(1, {"GET", "key"}, "$500000\r\n" + value + "\r\n").bytes, 600'000u);
}

TEST(AllocationsOfInfo, DoNotGrowWithTheWatchedKeys) {
  StateNode node;
  TestClient first(node.hub), second(node.hub), asking(node.hub);
  std::vector<std::string> words{"WATCH"};
  for (int i = 0; i < 2'000; ++i) words.push_back(std::to_string(i));
  first.ask(words);
  second.ask({"WATCH", "0", "other"});
  node.gateway.run_until_idle(node.hub);
  const auto reports = [&](const std::string& keys) {
    const std::string info = asking.call({"INFO", "clients"});
    return info.find("total_watched_keys:" + keys + "\r\n") != info.npos;
  };
  allocated = {};
  EXPECT_TRUE(reports("2001"));
  EXPECT_LT(allocated.calls, 500u);
  first.leave();
  EXPECT_TRUE(reports("2"));
  second.ask({"UNWATCH"});
  EXPECT_TRUE(reports("0"));
}

TEST_F(Allocations, AnIdleConnectionIsSmall) {
  const TestClient earlier(first()->hub);  // the first one pays for the default user
  allocated = {};
  const TestClient client(first()->hub);
  EXPECT_GE(allocated.bytes, sizeof(Connection));
  EXPECT_LT(allocated.bytes, 1'400u);
}

}  // namespace
}  // namespace coterie::server
