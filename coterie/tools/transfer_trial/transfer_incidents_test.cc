// A few seeds of each incident. `coterie sim --everything` plays the others.
#include "coterie/tools/transfer_trial/transfer_incidents.h"

#include <gtest/gtest.h>

namespace coterie::trial {
namespace {

void expect_seeds_to_pass(void (&play)(Stage&)) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    Stage stage(seed);
    play(stage);
    EXPECT_EQ(stage.broken().value_or(""), "") << "seed " << seed;
  }
}

TEST(TransferIncidents, AMistakeIsUndoneWhateverFails) { expect_seeds_to_pass(undo_incident); }
TEST(TransferIncidents, AStandbyHoldsOneMoment) { expect_seeds_to_pass(standby_incident); }

}  // namespace
}  // namespace coterie::trial
