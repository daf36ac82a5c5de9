// For tests: a simulated cluster as the source of the real backup code, with a record of what it
// has committed.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/base/codec.h"
#include "coterie/base/random.h"
#include "coterie/operate/backup/memory_store_for_test.h"
#include "coterie/operate/backup/replay.h"
#include "coterie/operate/backup/retention.h"
#include "coterie/operate/backup/sharded_source_for_test.h"
#include "coterie/operate/backup/shipper.h"
#include "coterie/server/encryption/cryptography.h"
#include "coterie/server/host/testing/restore_test_util.h"

namespace coterie::backup::testing {

using ::testing::AssertionFailure;
using ::testing::AssertionResult;
using ::testing::AssertionSuccess;

// Virtual time passes while the backup waits for a reply.
class SimulatedLink final : public InProcessLink {
 public:
  SimulatedLink(NodeCluster& cluster, uint64_t id, uint64_t reader)
      : cluster_(cluster),
        id_(id),
        reader_(reader),
        incarnation_(cluster.replica(id)->raft().incarnation()) {}
  ~SimulatedLink() override {
    if (!is_open()) return;
    cluster_.simulation.poke(NodeId(id_), [&cluster = cluster_, id = id_, reader = reader_] {
      cluster.node(id).end_backup(reader);
    });
  }

 private:
  Result<resp::Value> answer(const std::vector<std::string>& words) override {
    const auto ticket = std::make_shared<node::Ticket>(0);
    const auto ask = [&cluster = cluster_, id = id_, reader = reader_, ticket, words] {
      *ticket = submit(cluster.node(id), reader, words);
    };
    const auto ended = [&] { return !is_open() || cluster_.at(id_)->replies.contains(*ticket); };
    if (!is_open() || !cluster_.simulation.poke(NodeId(id_), ask) || !cluster_.run_until(ended) ||
        !is_open())
      return fail(Fault::io, "the connection broke");
    resp::ReplyParser parser;
    parser.feed(cluster_.at(id_)->replies.extract(*ticket).mapped());
    cluster_.simulation.run_for(milliseconds(1));
    return **parser.next();
  }

  bool is_open() {
    const node::Replica* replica = cluster_.replica(id_);
    return replica != nullptr && replica->raft().incarnation() == incarnation_;
  }

  NodeCluster& cluster_;
  uint64_t id_, reader_, incarnation_;
};

// A node of another cluster, which answers every request with its identity.
class StrangerLink final : public Link {
 public:
  explicit StrangerLink(uint64_t& reads) : reads_(reads) {}

  Result<void> send(std::span<const std::string_view> words) override {
    if (words.size() > 2 && words.back() != "0") ++reads_;
    return {};
  }
  Result<resp::Value> receive(Duration /*patience*/) override {
    node::BackupPiece piece;
    piece.cluster.low = 1;
    piece.last = true;
    resp::Value reply;
    reply.elements.resize(2);
    reply.elements[0].text = to_wire(piece).text();
    return reply;
  }

 private:
  uint64_t& reads_;
};

class SimulatedSource final : public Source {
 public:
  using Adjust = std::function<void(node::NodeOptions&)>;

  explicit SimulatedSource(uint64_t nodes, uint64_t seed = 1, const Adjust& adjust = {})
      : cluster(nodes, seed), chance(seed) {
    node::ReplicaOptions& options = cluster.options.replica;
    options.snapshot_log_bytes = 256u << 10;
    options.snapshot_step_bytes_max = 4u << 10;
    options.request_timeout = seconds(1);
    options.after_apply = [this](const Entry& entry) { committed[entry.index] = entry; };
    if (adjust) adjust(cluster.options);
    cluster.restart_all_empty();  // again, with these options
    EXPECT_TRUE(cluster.becomes_whole());
    EXPECT_TRUE(cluster.set(1, "first", "value"));
    given = cluster.leader();
  }

  size_t nodes() const { return cluster.options.named.size(); }
  // The port is the node's id.
  std::vector<client::RedisUrl> urls() override {
    std::vector<client::RedisUrl> all(nodes());
    for (size_t i = 0; i < all.size(); ++i) {
      all[i].port = static_cast<uint16_t>((given - 1 + i) % nodes() + 1);
    }
    return all;
  }
  Result<std::unique_ptr<Link>> connect(const client::RedisUrl& node) override {
    if (strangers.contains(node.port))
      return std::unique_ptr<Link>(std::make_unique<StrangerLink>(reads_of_strangers));
    if (cluster.replica(node.port) == nullptr) return fail(Fault::io, "connection refused");
    // The client library reads the password file for each login.
    if (password_in_file != password) return fail(Fault::refused, node.address() + ": " + refusal);
    return std::unique_ptr<Link>(std::make_unique<SimulatedLink>(cluster, node.port, ++readers_));
  }
  bool take_reload_request() override { return std::exchange(reload, false); }
  Instant now() const override { return cluster.simulation.now(); }
  uint32_t random() override { return static_cast<uint32_t>(chance.next()); }
  void wait(Duration time) override { cluster.simulation.run_for(time); }
  bool stopping() const override { return now() >= stop_at; }

  // One run of `coterie backup`.
  Result<BackupReport> back_up(MemoryStore& store, const BackupOptions& options = {}) {
    Shipper shipper(*this, store, options);
    COTERIE_CHECK(shipper.round());
    return shipper.report();
  }
  Index newest() const { return committed.rbegin()->first; }

  // Whether the backup gives the state that the committed entries up to `moment` lead to.
  AssertionResult restores(MemoryStore& store, const Moment& moment = {},
                           const store::Keyring* keys = nullptr) const {
    const std::vector<Chain> chains = *read_chains(store);
    const auto chosen = chains_for(chains, moment);
    if (!chosen) return AssertionFailure() << chosen.error().message;
    const auto replayed = replay(store, *chosen, moment, {keys});
    if (!replayed) return AssertionFailure() << replayed.error().message;
    const Index last = moment.index.value_or(moment.time_ms ? newest() : replayed->state.applied());
    state::State expected;
    state::ApplyEffects effects;
    for (const auto& [index, entry] : committed) {
      if (index > last || entry.stamp_ms > moment.time_ms.value_or(INT64_MAX)) break;
      expected.apply(entry, effects);
    }
    if (expected.digest() == replayed->state.digest()) return AssertionSuccess();
    return AssertionFailure() << "the state at " << replayed->state.applied().value
                              << " is not the cluster's at " << expected.applied().value;
  }

  std::map<Index, Entry> committed;
  NodeCluster cluster;
  Random chance;
  uint64_t given = 1;  // the node that the backup asks first
  Instant stop_at = Instant::never();
  bool reload = false;
  std::string password, password_in_file, refusal = "WRONGPASS";
  std::set<uint64_t> strangers;  // the nodes whose addresses lead to another cluster
  uint64_t reads_of_strangers = 0;

 private:
  uint64_t readers_ = 0;
};

inline NodeReader reader_of(Source& source) {
  return *NodeReader::connect(source, source.urls().front());
}

// The names of the chains that the retention of the newest chain's cluster removes.
inline std::vector<std::string> removed_chains(MemoryStore& store, int64_t now_ms) {
  std::vector<std::string> names;
  const auto note = [&names](const std::string& name) { names.push_back(name); };
  const ClusterId cluster = read_chains(store)->back().manifest->cluster;
  EXPECT_TRUE(remove_old_chains(store, {cluster, now_ms, seconds(1), note}));
  return names;
}

inline bool says(const std::string& text, std::string_view part) {
  return text.find(part) != text.npos;
}

inline SharedKeys keyring_of(char current, std::string_view previous = {}) {
  std::vector<store::KeyBytes> keys(previous.size() + 1);
  for (size_t i = 0; i < keys.size(); ++i) keys[i].fill(i == 0 ? current : previous[i - 1]);
  return std::make_shared<const store::Keyring>(encryption::openssl_cryptography(), keys[0],
                                                std::span<const store::KeyBytes>(keys).subspan(1));
}

// Those of all chains, in one text.
inline std::string problems_in(MemoryStore& store, const store::Keyring* keys = nullptr) {
  std::string text;
  const std::vector<Chain> chains = *read_chains(store);
  for (const Chain& chain : chains) {
    const Result<Verdict> verdict = verify(store, chain, {keys});
    if (!verdict) return verdict.error().message;
    for (const std::string& problem : verdict->problems) text += problem + "\n";
  }
  return text;
}

}  // namespace coterie::backup::testing
