// The formulas against known numbers, the bursts against their parameters, and the cluster without
// losses.
#include "coterie/course/labs/23-packet-loss/network.h"

#include <gtest/gtest.h>

#include "coterie/course/labs/23-packet-loss/cluster.h"
#include "coterie/course/labs/23-packet-loss/stream.h"
#include "coterie/course/labs/23-packet-loss/theory.h"

namespace coterie::labs::lossy {

namespace {

TEST(PacketLossLab, Formulas) {
  EXPECT_NEAR(theory::late_writes(3, 1, 0.01), 0.0199, 1e-12);
  EXPECT_NEAR(theory::late_writes(3, 0, 0.01), 0.0199 * 0.0199, 1e-12);
  // RFC 3649, section 1: a window of 83,333 segments needs at most one loss in 5,000,000,000.
  EXPECT_NEAR(theory::packets_per_round_trip(2e-10) / 83'333, 1, 0.05);
}

TEST(PacketLossLab, BurstsHaveTheGivenShareAndLength) {
  Losses loses({.loss = 0.1, .burst = milliseconds(20)}, 1);
  double lost = 0, bursts = 0;
  bool before = false;
  for (int64_t ms = 0; ms < 400'000; ++ms) {
    const bool now = loses(NodeId(1), NodeId(2), Instant() + milliseconds(ms));
    lost += now ? 1 : 0, bursts += now && !before ? 1 : 0;
    before = now;
  }
  EXPECT_NEAR(lost / 400'000, 0.1, 0.01);
  EXPECT_NEAR(lost / bursts, 20, 2);
}

TEST(PacketLossLab, WithoutLossesNeitherTransportCostsAnything) {
  for (const Transport transport : {Transport::datagrams, Transport::link}) {
    EXPECT_NEAR(full_load({.loss = 0}, transport, 2000, 1).per_second, 5000, 150);
    EXPECT_EQ(single_writes({.loss = 0}, transport, 1, 200, 1).late.hits, 0u);
  }
}

TEST(PacketLossLab, ALinkDeliversAllOnceAndInOrder) {
  const Stream stream = send_stream({.loss = 0.05}, 100'000, 1);
  EXPECT_EQ(stream.missing + stream.disordered, 0u);
  EXPECT_NEAR(static_cast<double>(stream.packets), 100'000 / 0.95, 1000);
}

}  // namespace

}  // namespace coterie::labs::lossy
