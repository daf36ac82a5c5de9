// Adapters for PBFT. The last node is the client, and the others replicate a counter. A node's first
// record holds its keys. Only the client adds records: the timestamps that it has used.
#include "coterie/base/text/written_number.h"
#include "coterie/course/algorithm_runner/adapters/adapter.h"
#include "coterie/course/algorithm_runner/adapters/catalogue.h"
#include "coterie/course/algorithm_runner/adapters/pbft_codec.h"
#include "coterie/course/algorithms/pbft/client.h"
#include "coterie/course/algorithms/pbft/replica.h"

namespace coterie::algorithm_runner {

namespace {

// Counts modulo 2^64.
std::string add_to_counter(std::string& counter, std::string_view amount) {
  counter = std::to_string(read_whole_number(counter).value_or(0) +
                           read_whole_number(amount).value_or(0));
  return counter;
}

class PbftReplica final : public Adapter<pbft::Replica, PbftCodec> {
 public:
  PbftReplica(const pbft::Options& options, const Start& start, const SigningKeys& keys)
      : Adapter(pbft::Replica(options, pbft::Key(start.self), add_to_counter, start.now), {keys}),
        group_(options.group) {}

  // A lie: the replica sends a request in the client's name, but can only sign it with its own key.
  bool command(std::string_view verb, const std::string& amount, Now, Output& out) override {
    if (verb != "forge" || !read_whole_number(amount)) return false;
    const Message forged = pbft::Key(group_.client(0)).sign(pbft::Request{UINT64_MAX, amount});
    for (NodeId to(1); group_.is_replica(to); to = to.next())
      out.messages.push_back({to, codec().encode(forged)});
    return true;
  }

 private:
  bool well_formed(const Message&) const override { return true; }  // PBFT trusts no message

  void report(const Effects& effects, Output& out) override {
    for (const pbft::Executed& one : effects.executed) {
      out.events.push_back(fmt::format("executed {}: {}", one.sequence,
                                       one.result ? "the counter is " + *one.result : "no-op"));
    }
  }

  std::string status() const override {
    const pbft::Status now = machine().status();
    if (!now.active) return fmt::format("changes to view {}", now.view);
    return fmt::format("is in view {} with primary {}, at checkpoint {}", now.view,
                       group_.primary(now.view), now.stable);
  }

  pbft::Group group_;
};

class PbftClient final : public Adapter<pbft::Client, PbftCodec> {
 public:
  PbftClient(const pbft::ClientOptions& options, const Start& start, const SigningKeys& keys)
      : Adapter(pbft::Client(options, pbft::Key(start.self)), {keys}),
        timestamp_(options.timestamp) {}

  bool command(std::string_view verb, const std::string& amount, Now now, Output& out) override {
    if (verb != "add" || !read_whole_number(amount)) return false;
    out.records.push_back(to_wire(++timestamp_));
    step(pbft::Invoke{amount}, now, out);
    return true;
  }

 private:
  bool well_formed(const Message&) const override { return true; }

  void report(const Effects& effects, Output& out) override {
    for (const pbft::Reply& reply : effects.accepted)
      out.events.push_back("accepted the result " + reply.result);
    for (const std::string& amount : effects.refused)
      out.events.push_back(fmt::format("refused add {}: a request is under way", amount));
  }

  std::string status() const override { return "is the client"; }

  uint64_t timestamp_;  // at least the machine's
};

Result<std::vector<Records>> prepare_pbft(size_t nodes, std::string_view) {
  COTERIE_TRY(keys, SigningKeys::generate(nodes));
  std::vector<Records> journals(nodes);
  for (size_t i = 0; i < nodes; ++i) journals[i].push_back(to_wire(keys[i]));
  return journals;
}

Started start_pbft(const Start& start) {
  COTERIE_TRY(keys, read_record<SigningKeys>(start, 0));
  if (!keys.verify(start.self, "test", keys.sign("test")))
    return fail(Fault::corrupt, "the node's key does not work: prepare a new group");
  // Frequent checkpoints, so that typed requests reach one.
  const pbft::Group group{.replicas = start.nodes - 1, .clients = 1, .checkpoint_interval = 10};
  if (group.is_replica(start.self)) {
    const pbft::Options options{
        .group = group, .timeout = seconds(1), .status_interval = milliseconds(250)};
    return std::make_unique<PbftReplica>(options, start, keys);
  }
  COTERIE_TRY(timestamp, last_number(start, 1));
  const pbft::ClientOptions options{
      .group = group, .timeout = milliseconds(500), .timestamp = timestamp};
  return std::make_unique<PbftClient>(options, start, keys);
}

}  // namespace

std::vector<Algorithm> byzantine_algorithms() {
  return {{.name = "pbft",
           .summary = "PBFT with Ed25519 signatures: a replicated counter and its client",
           .commands = "add NUMBER at the client, forge NUMBER at a replica",
           .nodes_min = 5,
           .nodes_default = 5,
           .start = start_pbft,
           .prepare = prepare_pbft}};
}

}  // namespace coterie::algorithm_runner
