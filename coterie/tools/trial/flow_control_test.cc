// Clients of a whole cluster write all of a pipeline before they read the first reply. Whatever the
// sizes of requests, replies, socket buffers, link queues, windows and limits, at the leader and at
// a follower: each gets all replies in order, or is closed at a limit that the log names. Nothing
// stands still.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/connection/testing/flow_control_client.h"
#include "coterie/tools/trial/flow_test_util.h"
#include "coterie/tools/trial/plan_settings.h"

namespace coterie::trial {
namespace {

using server::PipelineClient;
using testing::AllOf;
using testing::HasSubstr;

constexpr uint32_t nodes = 3;
constexpr Duration patience = seconds(60);  // of virtual time, for all pipelines of a run

// What one of the pipelines is, and what must come of it.
struct Pipeline {
  NodeId node;
  std::string requests, expected;
  size_t largest_request = 0;  // a transaction is one
  Duration pace;               // between two looks of the client at its socket
  PipelineClient::Way way;
};

constexpr std::string_view last_reply = "$7\r\nthe end\r\n";

Pipeline draw_pipeline(Random& random, uint64_t number) {
  constexpr uint64_t doublings = 18;  // of the largest value
  server::Commands commands =
      server::draw_commands(random, "key" + std::to_string(number), doublings);
  // Now and then more writes, all under way at once, than a node gives to the leader at a time.
  if (random.chance(0.1))
    commands.insert(commands.end(), 100, {"SET", "large", std::string(80'000, 'v')});
  commands.push_back({"ECHO", "the end"});
  Pipeline pipeline;
  pipeline.node = NodeId(1 + random.below(nodes));
  size_t begun = 0;  // where the transaction begins
  for (const auto& words : commands) {
    if (words[0] == "MULTI") begun = pipeline.requests.size();
    const size_t before = pipeline.requests.size();
    pipeline.requests += server::request(words);
    const size_t from = words[0] == "EXEC" ? begun : before;
    pipeline.largest_request = std::max(pipeline.largest_request, pipeline.requests.size() - from);
  }
  pipeline.expected = server::without_ids(server::answers_to(commands));
  // At most so many pieces each way: a run is to be short.
  const auto part_of = [&](size_t bytes) {
    return 1 + bytes / (1 + random.below(uint64_t{1} << random.below(8)));
  };
  pipeline.way = {part_of(pipeline.requests.size()), part_of(pipeline.expected.size()),
                  part_of(pipeline.requests.size()), random.chance(0.8)};
  pipeline.pace = microseconds(random.between(20, 2'000));
  return pipeline;
}

// Limits that are hostile, and do not contradict each other: the longest frame fits into the queue
// of a link. It holds a request, or else a batch of them up to a bound.
Plan draw_cluster(uint64_t seed, const std::vector<Pipeline>& pipelines) {
  constexpr uint64_t batch_bytes = 1 << 20, frame_rest_bytes = 64 << 10;
  Random random(mix_seed(seed, 1));
  Plan plan = draw_plan({.seed = seed, .faults = false});
  plan.nodes = nodes;
  uint64_t frame_bytes = batch_bytes;
  for (const Pipeline& pipeline : pipelines)
    frame_bytes = std::max<uint64_t>(frame_bytes, pipeline.largest_request);
  Knobs& knobs = plan.knobs;
  knobs.entry_bytes = 1 + random.below(batch_bytes);
  knobs.append_bytes = 1 + random.below(batch_bytes);
  knobs.queue_kib = ((frame_bytes + frame_rest_bytes) >> 10) + random.below(4'096);
  knobs.window_kib = random.chance(0.5) ? 1 + random.below(256) : 0;
  knobs.request_timeout_ms = 3'600'000;  // who waits too long is seen, and not answered
  return plan;
}

struct Totals {
  size_t at_leader = 0, at_follower = 0, closed = 0;
};

class ClusterRun {
 public:
  explicit ClusterRun(uint64_t seed) : random_(seed), tight_(random_.chance(0.3)) {
    for (uint64_t number = 1 + random_.below(3); number > 0; --number)
      pipelines_.push_back(draw_pipeline(random_, number));
    plan_ = draw_cluster(seed, pipelines_);
    settings_.limits = draw_limits();
    if (seed % 2 == 0) settings_.limits.output.window_bytes = 1 + mix_seed(seed, 2) % 100'000;
    settings_.warn = [this](const std::string& line) { lines_.push_back(line); };
    sim::SimOptions options = simulation_options(plan_);
    if (random_.chance(0.5))
      options.link.bytes_per_second = static_cast<uint64_t>(random_.between(2, 100)) * 1'000'000;
    cluster_.emplace(ClusterSetup{
        .nodes = nodes,
        .seed = options.seed,
        .world = options,
        .adjust = [this](node::NodeOptions& own) { own = node_options(plan_, own.node); },
        .host = flow_nodes(settings_)});
  }

  void check(Totals& totals) {
    ASSERT_TRUE(cluster_->run_until([&] { return leader() != NodeId(); }, patience));
    const NodeId first_leader = leader();
    clients_.resize(pipelines_.size());
    for (size_t i = 0; i < pipelines_.size(); ++i) begin(i);
    const bool ended = cluster_->run_until([&] { return waiting_ == 0; }, patience);
    size_t closed = 0;
    for (size_t i = 0; i < pipelines_.size(); ++i) {
      const PipelineClient& client = *clients_[i];
      const FlowNode& node = at(pipelines_[i].node);
      if (client.gone()) {
        ASSERT_TRUE(tight_) << "closed without need";
        ++closed;
        continue;
      }
      const std::string received = server::without_ids(client.received);
      // One that is larger than may ever wait is an error in its place.
      const bool refused = tight_ && received.find("-ERR the reply has ") != received.npos;
      if (!ended || !refused) {
        ASSERT_TRUE(server::same(received, pipelines_[i].expected)) << client.state(node.hub());
      }
      ++(pipelines_[i].node == first_leader ? totals.at_leader : totals.at_follower);
    }
    ASSERT_TRUE(ended);
    ASSERT_EQ(lines_.size(), closed);
    for (const std::string& line : lines_)
      ASSERT_THAT(line, AllOf(HasSubstr("client 127.0.0.1:50001 closed: "), HasSubstr("limit is")));
    totals.closed += closed;
  }

 private:
  // Either what waits is little, or all of a pipeline may be under way at once.
  server::ConnectionLimits draw_limits() {
    const server::ConnectionLimits narrow = server::draw_limits(random_, tight_);
    if (random_.chance(0.5)) return narrow;
    server::ConnectionLimits usual;
    usual.output_bytes_max = narrow.output_bytes_max;
    usual.clients_bytes_max = narrow.clients_bytes_max;
    return usual;
  }

  FlowNode& at(NodeId id) { return *cluster_->at<FlowNode>(id.value); }

  NodeId leader() {
    for (const NodeId id : cluster_->simulation.nodes()) {
      if (cluster_->replica(id.value) && cluster_->machine(id.value).committed_in_term()) return id;
    }
    return {};
  }

  void begin(size_t i) {
    ++waiting_;
    cluster_->simulation.poke(pipelines_[i].node, [this, i] {
      clients_[i] = &at(pipelines_[i].node).connect(pipelines_[i].way, pipelines_[i].requests);
      look(i);
    });
  }

  // The client at its socket, again and again.
  void look(size_t i) {
    PipelineClient& client = *clients_[i];
    if (client.client_works()) cluster_->simulation.poke(pipelines_[i].node);
    if (client.gone() || client.received.ends_with(last_reply)) {
      --waiting_;
      return;
    }
    cluster_->simulation.after(pipelines_[i].pace, [this, i] { look(i); });
  }

  Random random_;
  const bool tight_;  // clients may come to the limits of what waits for them
  std::vector<Pipeline> pipelines_;
  std::vector<PipelineClient*> clients_;  // of each pipeline; the node owns it
  size_t waiting_ = 0;
  Plan plan_;
  server::Settings settings_;
  std::vector<std::string> lines_;
  std::optional<NodeCluster> cluster_;
};

TEST(ClusterFlowControl, EveryPipelineGetsItsRepliesOrIsClosedAtALimitThatItReached) {
  Totals totals;
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    ClusterRun(seed).check(totals);
    if (HasFatalFailure()) return;
  }
  EXPECT_GT(totals.at_leader, 30u);
  EXPECT_GT(totals.at_follower, 60u);
  EXPECT_GT(totals.closed, 10u);
  for (const char* path : {"replica: writes wait for the link to the leader",
                           "session: a gap was refused", "simulated send queue full"})
    EXPECT_GT(reached(path), 0u) << path;
}

TEST(BackPressure, AFullCacheRefusesNoWrite) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    for (const FlowShape cluster : {FlowShape{1, 0, seed}, {3, 0, seed}, {3, 3, seed}}) {
      for (const Growth growth : {Growth::by_values, Growth::by_offsets, Growth::by_transactions}) {
        EXPECT_EQ(writes_to_full_cache(cluster, growth), "")
            << cluster.text() << ", growth " << static_cast<int>(growth);
      }
    }
  }
}

TEST(BackPressure, TheLeaderPacesWritesAtOlderLevelsToo) {
  EXPECT_EQ(writes_to_full_cache({.feature_level = 11}, Growth::by_values), "");
}

TEST(BackPressure, ClientsThatKeepReadingGetAllTheirLargeReplies) {
  for (uint64_t seed = 1; seed <= 2; ++seed) {
    for (const FlowShape cluster : {FlowShape{3, 0, seed}, {3, 3, seed}, {5, 3, seed}}) {
      for (const Readers readers : {Readers{.keys = 1},
                                    {},
                                    {.writes_between = true},
                                    {.clients = 40, .reads = 8},
                                    {.clients = 20, .reads = 16, .writes_between = true}}) {
        EXPECT_EQ(large_reads(cluster, readers), "")
            << cluster.text() << ", " << readers.clients << " clients, " << readers.keys
            << " keys, mixed " << readers.writes_between;
      }
    }
  }
}

TEST(BackPressure, AClientThatIsBehindMayWriteAllBeforeItReads) {
  EXPECT_EQ(long_pipeline_behind_large_reads({}), "");
  EXPECT_EQ(long_pipeline_behind_large_reads({.groups = 3}), "");
}

}  // namespace
}  // namespace coterie::trial
