// The order in which a replica applies entries and hands out what they bring.
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/host/testing/lone_replica_test_util.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/snapshot/snapshot.h"

namespace coterie::node::testing {
namespace {

Entry leaders_stamp(uint64_t index) {
  Entry header = stamp_entry(index, 1, 77);
  header.group = ReplicaOptions().raft.group;
  header.feature_level = 1;
  return make_entry(header, "");
}

class OneReplica : public LoneReplicaTest {
 protected:
  void start() {
    ASSERT_NO_FATAL_FAILURE(found());
    const auto published = [this](const Payload&, const Payload& message) {
      messages.emplace_back(message.view());
    };
    replica = Replica::start(io, *log, {}, {}, bootstrap, options, {.published = published});
  }

  std::vector<std::string> messages;
};

TEST_F(OneReplica, TheMessagesOfOneEntryAreDeliveredInTheirOrder) {
  ASSERT_NO_FATAL_FAILURE(start());
  turns(40, milliseconds(50));
  const Index before = replica->state().applied();
  Ticket ticket = 0;
  for (const std::string_view message : {"1", "2", "3"}) {
    const std::string_view args[] = {"news", message};
    replica->write(++ticket, *state::find_command("publish"), 0, args, world.now());
  }
  turns(20, milliseconds(1));
  ASSERT_EQ(replica->state().applied(), before.next());
  EXPECT_THAT(messages, ::testing::ElementsAre("1", "2", "3"));
}

TEST_F(OneReplica, EntriesThatWaitToBeAppliedAreDroppedForASnapshot) {
  constexpr uint64_t committed = 200, snapshot_index = 300;
  bootstrap.membership.members.push_back({NodeId(2), other, true});
  options.apply_bytes_a_turn = 1;
  ASSERT_NO_FATAL_FAILURE(start());
  raft::Append append;
  for (uint64_t index = 1; index <= committed; ++index)
    append.entries.push_back(leaders_stamp(index).bytes);
  append.commit = Index(committed);
  receive(1, append);
  turns(10, milliseconds(1));
  ASSERT_EQ(replica->raft().commit(), Index(committed));

  state::State ahead;
  state::ApplyEffects effects;
  ahead.apply(leaders_stamp(snapshot_index), effects);
  const std::string body = bytes_of(ahead);
  receive(1, raft::SnapshotChunk{{Index(snapshot_index), Term(1), bootstrap.membership, 77},
                                 0,
                                 body.size(),
                                 Payload::copy_of(body)});
  while (replica->state().applied() != Index(snapshot_index)) {
    ASSERT_LT(replica->state().applied(), Index(committed)) << "no entry waits any more";
    turns(1, milliseconds(1));
  }
  turns(10, milliseconds(1));
  EXPECT_EQ(replica->state().digest(), ahead.digest());
}

}  // namespace
}  // namespace coterie::node::testing
