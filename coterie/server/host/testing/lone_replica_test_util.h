// For tests of one replica of node 1, whose turns, disk and messages the test drives by hand.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "coterie/base/codec.h"
#include "coterie/server/host/testing/still_world.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/node/replica/replica.h"
#include "coterie/server/node/snapshots/snapshots.h"
#include "coterie/server/state/snapshot/snapshot.h"

namespace coterie::node::testing {

inline Entry stamp_entry(uint64_t index, uint64_t term, int64_t stamp_ms = 0) {
  Entry header;
  header.kind = EntryKind::stamp;
  header.term = Term(term);
  header.index = Index(index);
  header.stamp_ms = stamp_ms;
  return make_entry(header, "");
}

// The body of its snapshot.
inline std::string bytes_of(state::State state) {
  state::SnapshotSource source(std::move(state));
  std::string bytes;
  while (const auto piece = source.next(1000)) bytes += piece->view();
  return bytes;
}

inline std::optional<raft::SnapshotReply> snapshot_reply_in(const Payload& bytes) {
  const auto frame = decode_frame(bytes);
  const auto* message = frame ? std::get_if<raft::Message>(&*frame) : nullptr;
  const auto* reply = message ? std::get_if<raft::SnapshotReply>(&message->body) : nullptr;
  return reply != nullptr ? std::optional(*reply) : std::nullopt;
}

class LoneReplicaTest : public ::testing::Test {
 protected:
  LoneReplicaTest() {
    options.raft.node = NodeId(1);
    options.raft.replica = own;
  }

  std::unique_ptr<store::Log> open_log() {
    return std::make_unique<store::Log>(
        disk, store::LogOptions{.segment_bytes = 64u << 10},
        [this](uint64_t number) {
          if (replica) replica->on_durable(number);
        },
        [](const Error& error) { ADD_FAILURE() << error.message; });
  }
  // Opens `log`, and gives the directory its identity.
  void found() {
    log = open_log();
    ASSERT_TRUE(log->open());
    log->write_identity({bootstrap.cluster, NodeId(1), own, to_wire(bootstrap).text()},
                        [](const Result<void>& done) { ASSERT_TRUE(done); });
    disk.run_completions();
  }
  void turns(int count, Duration each = milliseconds(50)) {
    for (int i = 0; i < count; ++i) {
      world.pass(each);
      replica ? replica->end_turn() : log->flush(world.now());
      disk.run_completions();
    }
  }
  void write_snapshot(const state::State& state) {
    bool made = false;
    Snapshots::Callbacks callbacks;
    callbacks.made = [&](const raft::SnapshotPoint&, const Result<void>&) { made = true; };
    Snapshots snapshots(disk, {}, 1 << 20, callbacks);
    snapshots.make(state, bootstrap.membership);
    while (!made) {
      snapshots.work(1 << 20);
      ASSERT_TRUE(disk.complete_one());
    }
  }
  // From node 2.
  void receive(uint64_t term, raft::Body body) {
    replica->on_message(NodeId(2),
                        {{}, NodeId(2), other, NodeId(1), own, Term(term), std::move(body)});
  }

  const ReplicaId own{{0, 9}}, other{{0, 2}};
  sim::SimDisk disk{1};
  StillWorld world{disk};
  GroupIo io{world};
  BootstrapRecord bootstrap{{{1, 1}}, {{{NodeId(1), own, true}}}};
  ReplicaOptions options;
  std::unique_ptr<store::Log> log;
  std::unique_ptr<Replica> replica;
};

}  // namespace coterie::node::testing
