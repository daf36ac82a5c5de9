// Taking the requests of an entry out of a log.
#include "coterie/server/node/group/skip_entry.h"

#include <gmock/gmock.h>

#include "coterie/server/state/testing/log_driver.h"

namespace coterie::node {
namespace {

using state::block_of;
using state::encoded;
using state::entry_of;

std::vector<Entry> three_entries() {
  const SessionId session(1);
  return {
      entry_of(1, 1'000, block_of({}, {encoded({"#1", "1", std::string(32, 'a'), "1"})})),
      entry_of(2, 1'000,
               block_of({session, 1, 0}, {encoded({"SET", "a", "1"}), encoded({"SET", "b", "1"})})),
      entry_of(3, 1'000, block_of({session, 3, 0}, {encoded({"SET", "c", "1"})}))};
}

TEST(SkipEntry, TakesOutItsRequestsAndKeepsThoseBehindIt) {
  const std::vector<Entry> log = three_entries();
  const auto skipped = skip_entry(log, Index(2));
  ASSERT_TRUE(skipped);
  EXPECT_THAT(skipped->requests, ::testing::ElementsAre(::testing::Pair("SET", 2u)));
  state::State state;
  state::ApplyEffects effects;
  state.apply(log[0], effects);
  for (const Entry& entry : skipped->entries) state.apply(entry, effects);
  EXPECT_EQ(state.keys(), 1u);
  EXPECT_EQ(effects.replies.back().reply.view(), "+OK\r\n");
}

TEST(SkipEntry, KeepsChangesOfUsersUnlessNothingElseIsLeft) {
  std::vector<Entry> log = three_entries();
  const std::string change = "#" + std::to_string(state::number::change_users);
  log[1] = entry_of(2, 1'000,
                    block_of({SessionId(1), 1, 0},
                             {encoded({"SET", "a", "1"}), encoded({change, "delete", "leaked"})}));
  const auto first = skip_entry(log, Index(2));
  EXPECT_THAT(first->requests, ::testing::ElementsAre(::testing::Pair("SET", 1u)));
  EXPECT_THAT(std::string(first->entries[0].body().view()), ::testing::HasSubstr("leaked"));
  EXPECT_THAT(std::string(skip_entry(first->entries, Index(2))->entries[0].body().view()),
              ::testing::Not(::testing::HasSubstr("leaked")));
}

TEST(SkipEntry, RefusesAnEntryThatIsNotThereOrHoldsNoRequest) {
  EXPECT_THAT(skip_entry(three_entries(), Index(4)).error().message,
              ::testing::HasSubstr("is not in this node's log"));
  EXPECT_THAT(skip_entry(three_entries(), Index(1)).error().message,
              ::testing::HasSubstr("holds no request"));
}

}  // namespace
}  // namespace coterie::node
