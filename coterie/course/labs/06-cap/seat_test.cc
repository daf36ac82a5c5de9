// Whatever the cut and the seed: a majority goes on and sells the seat once, one replica alone
// sells it again, and waiting for all sells it to nobody while one is away.
#include "coterie/course/labs/06-cap/seat.h"

#include <gtest/gtest.h>

#include "coterie/course/labs/06-cap/nodes.h"
#include "coterie/course/labs/06-cap/replicas.h"

namespace coterie::labs::split {

namespace {

constexpr uint64_t seeds = 20;

class Seat : public testing::TestWithParam<Cut> {};

TEST_P(Seat, IsSoldOnceWhereAMajorityDecides) {
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    const NodeId leader = GetParam() == Cut::line ? office_b : office_a;
    const Sale sale = sell(*make_nodes({.seed = seed, .leader = leader}), GetParam());
    EXPECT_EQ(sale.tickets, 1u) << seed;
    EXPECT_EQ(sale.owner, "Bob") << seed;
    EXPECT_EQ(sale.answered[0].hits, 0u) << seed;
    EXPECT_EQ(sale.answered[1].hits + sale.answered[2].hits, 4u) << seed;
    EXPECT_EQ(sale.checked.verdict, checker::Verdict::holds) << seed << ": " << sale.checked.why;
  }
}

INSTANTIATE_TEST_SUITE_P(Cuts, Seat, testing::Values(Cut::clean, Cut::one_way, Cut::line));

TEST(SeatAlone, IsSoldOnBothSidesByReplicasThatDecideAlone) {
  const Sale sale = sell(*make_replicas({.seed = 1}), Cut::clean);
  EXPECT_EQ(sale.tickets, 2u);
  EXPECT_EQ(sale.owner, "Anna");  // whose ticket is younger
  EXPECT_EQ(sale.checked.verdict, checker::Verdict::violated);
}

TEST(SeatAlone, IsSoldToNobodyWhileOneOfAllIsAway) {
  const Sale sale = sell(*make_replicas({.level = replicate::Level::all}), Cut::clean);
  EXPECT_EQ(sale.tickets, 0u);
  for (const lab::Share& answered : sale.answered) EXPECT_EQ(answered.hits, 0u);
}

TEST(SeatAlone, IsReadFromMemoryThatIsOld) {
  const Sale sale = sell(*make_nodes({.own_memory = true}), Cut::clean);
  EXPECT_EQ(sale.checked.verdict, checker::Verdict::violated);
}

}  // namespace

}  // namespace coterie::labs::split
