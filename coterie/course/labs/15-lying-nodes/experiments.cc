// See experiments.h.
#include "coterie/course/labs/15-lying-nodes/experiments.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/tools/picture/recorder/run_recorder.h"

namespace coterie::labs::byzantine {

namespace {

constexpr size_t ann = 0, ben = 1;

pbft::ClusterOptions options_for(const Given& given, pbft::Lie lie, Place place, uint64_t seed) {
  pbft::ClusterOptions options;
  options.network = {seed, {sim::Delay::constant(given.delay)}};
  options.replica.group = given.group;
  options.replica.timeout = given.trusts_primary ? seconds(1'000'000) : given.timeout;
  options.replica.status_interval = given.timeout;
  options.client_timeout = given.timeout;
  if (given.first_reply) options.replies_needed = 1;
  pbft::LiarOptions& liar = options.liar;
  liar.lie = lie;
  liar.has_all_keys = given.shared_key;
  if (place == Place::primary) liar.liars.insert(NodeId(1));
  for (size_t i = given.group.replicas; liar.liars.size() < given.liars; --i)
    liar.liars.insert(NodeId(i));
  // Every second replica hears of Ben's request, and the others of Ann's.
  liar.second_side = {given.group.client(ben)};
  for (size_t i = 3; i <= given.group.replicas; i += 2) liar.second_side.insert(NodeId(i));
  return options;
}

void draw_money(pbft::Cluster& cluster) { cluster.submit(ann, "-80"), cluster.submit(ben, "-70"); }

Duration patience(const Given& given) { return given.timeout * 10; }

// Names a vote by the operation that it is for, which it has seen in a pre-prepare.
class MessageNames {
 public:
  picture::MessageName operator()(const pbft::Message& message) {
    const std::string kind = kind_name(message), about = subject(message);
    return {kind, about.empty() ? kind : kind + " " + about,
            pbft::body_of<pbft::Status>(message) != nullptr};
  }

 private:
  std::string subject(const pbft::Message& message) {
    using pbft::body_of;
    if (const auto* body = body_of<pbft::Request>(message)) return body->operation;
    if (const auto* body = body_of<pbft::PrePrepare>(message); body != nullptr && body->request)
      return operations_[body->digest] = (*body->request)->operation;
    if (const auto* body = body_of<pbft::Prepare>(message)) return operations_[body->digest];
    if (const auto* body = body_of<pbft::Commit>(message)) return operations_[body->digest];
    if (const auto* body = body_of<pbft::Reply>(message)) return body->result;
    return "";
  }

  std::map<uint64_t, std::string> operations_;
};

// What a lane shows, and its colour.
std::pair<std::string, uint64_t> standing(const pbft::Cluster& cluster, const pbft::Group& group,
                                          NodeId node) {
  if (const pbft::Replica* replica = cluster.correct_replica(node)) {
    const std::string& balance = replica->state().service;
    if (balance.empty()) return {replica->status().active ? "has 100" : "suspects", 0};
    return {"has " + balance, balance == "20" ? 1 : 2};
  }
  for (const pbft::Cluster::Answer& answer : cluster.answers())
    if (answer.client == node)
      return {answer.result == "refused" ? "refused" : answer.result + " left", 0};
  return {group.is_replica(node) ? "lies" : "", 0};
}

}  // namespace

Cost cost_of_request(Given given) {
  given.liars = 0;
  pbft::Cluster cluster(options_for(given, {}, Place::backup, 1));
  cluster.submit(ann, "-80");
  cluster.run_until_answered(patience(given));
  return {static_cast<uint64_t>(cluster.simulator().now().ns / given.delay.ns),
          cluster.simulator().sent()};
}

lab::Share disagreements(const Given& given, uint64_t runs, uint64_t seed) {
  Random random(seed);
  lab::Share share;
  pbft::ClusterOptions options = options_for(given, pbft::Lie::equivocation, Place::primary, seed);
  for (uint64_t i = 0; i < runs; ++i) {
    options.liar.second_side = {given.group.client(ben)};
    for (NodeId node(1); given.group.is_replica(node); node = node.next())
      if (random.chance(0.5)) options.liar.second_side.insert(node);
    pbft::Cluster cluster(options);
    draw_money(cluster);
    cluster.simulator().run_for(given.delay * 4);
    share.add(cluster.violations().disagreements > 0);
  }
  return share;
}

Verdict try_lie(const Given& given, pbft::Lie lie, Place place, uint64_t seed) {
  pbft::Cluster cluster(options_for(given, lie, place, seed));
  draw_money(cluster);
  cluster.run_until_answered(patience(given));
  const Duration slowest = cluster.simulator().now() - Instant();
  cluster.simulator().run_for(given.delay * 2);  // for what is still under way
  return {cluster.violations(), cluster.unanswered(), cluster.view(), slowest};
}

picture::Run tell(const Given& given, pbft::Lie lie, Place place) {
  const pbft::Group& group = given.group;
  pbft::Cluster cluster(options_for(given, lie, place, 1));
  auto& simulator = cluster.simulator();
  const bool with_ben = lie == pbft::Lie::equivocation;
  picture::RunRecorder recorder(group.replicas + (with_ben ? 2 : 1));
  recorder.name(group.client(ann), "Ann");
  if (with_ben) recorder.name(group.client(ben), "Ben");
  MessageNames names;
  picture::record(simulator, recorder,
                  [&](const pbft::Envelope& sent) { return names(sent.message); });
  std::map<NodeId, std::string> shown;
  const auto look = [&] {
    for (NodeId node(1); node.value <= simulator.size(); node = node.next()) {
      const auto [text, colour] = standing(cluster, group, node);
      if (std::exchange(shown[node], text) != text)
        recorder.stands(simulator.now(), node, picture::Standing::Role::other, text, colour);
    }
    return cluster.unanswered() == 0;
  };
  cluster.submit(ann, "-80");
  if (with_ben) cluster.submit(ben, "-70");
  simulator.run_until(look, given.timeout * 4);
  simulator.run_until(
      [&] {
        look();
        return false;
      },
      Duration{simulator.now().ns / 4});
  return recorder.finish(simulator.now());
}

}  // namespace coterie::labs::byzantine
