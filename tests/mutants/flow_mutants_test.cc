// The planted bugs of back-pressure. Without them the same runs pass in trial/flow_control_test.cc.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/mutant.h"
#include "coterie/tools/trial/flow_test_util.h"
#include "tests/mutants/mutant_test_util.h"

namespace coterie::trial {
namespace {

using ::testing::HasSubstr;

using FlowMutants = MutantTest;

TEST_F(FlowMutants, WritesThatAreNotPacedAreRefused) {
  ASSERT_TRUE(choose_mutant("flow-writes-outrun-eviction"));
  EXPECT_THAT(writes_to_full_cache({.feature_level = 11}, Growth::by_values), HasSubstr("OOM"));
}

TEST_F(FlowMutants, WritesThatAreNotPostponedAreRefused) {
  ASSERT_TRUE(choose_mutant("flow-full-cache-refuses"));
  EXPECT_THAT(writes_to_full_cache({}, Growth::by_offsets), HasSubstr("OOM"));
  EXPECT_THAT(writes_to_full_cache({.groups = 3}, Growth::by_transactions), HasSubstr("OOM"));
}

TEST_F(FlowMutants, APostponedWriteThatTheLeaderForgetsIsLate) {
  ASSERT_TRUE(choose_mutant("flow-postponed-write-forgotten"));
  EXPECT_EQ(writes_to_full_cache({}, Growth::by_offsets), "it takes too long");
}

TEST_F(FlowMutants, ReadsThatRunAheadOfTheirClientFillTheMemory) {
  for (const char* name : {"flow-reads-outrun-client", "flow-nothing-recalled"}) {
    ASSERT_TRUE(choose_mutant(name));
    EXPECT_NE(large_reads({}, {}), "") << name;
    EXPECT_NE(large_reads({.groups = 3}, {}), "") << name;
  }
  ASSERT_TRUE(choose_mutant("flow-mixed-reads-unweighed"));
  EXPECT_NE(large_reads({}, {.clients = 20, .reads = 16, .writes_between = true}), "");
}

TEST_F(FlowMutants, WaitingForAClientThatStillWritesIsADeadlock) {
  ASSERT_TRUE(choose_mutant("flow-waits-for-writing-client"));
  EXPECT_EQ(long_pipeline_behind_large_reads({}), "it takes too long");
}

}  // namespace
}  // namespace coterie::trial
