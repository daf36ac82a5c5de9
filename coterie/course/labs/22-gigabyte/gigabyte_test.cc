// Transfers against times worked out by hand, formulas against published numbers, and the results
// of the real measurements.
#include <gtest/gtest.h>

#include "coterie/course/labs/22-gigabyte/changes.h"
#include "coterie/course/labs/22-gigabyte/real.h"
#include "coterie/course/labs/22-gigabyte/theory.h"

namespace coterie::labs::bulk {

TEST(Gigabyte, AChunkWaitsForWindowLineAndCompressor) {
  // Four chunks, each 1 s on the line; a round trip of 10 s.
  const auto time_s = [](size_t window, std::optional<Compression> compression = {}) {
    return send({4 * chunk_bytes, 8 * chunk_bytes, 10, window, compression}).seconds;
  };
  EXPECT_DOUBLE_EQ(time_s(1), 44);
  EXPECT_DOUBLE_EQ(time_s(2), 23);
  EXPECT_DOUBLE_EQ(time_s(4), 14);
  EXPECT_DOUBLE_EQ(time_s(4, Compression{2, chunk_bytes / 5}), 20 + 1 + 10);
}

TEST(Gigabyte, TheFormulasGivePublishedNumbers) {
  EXPECT_DOUBLE_EQ(expected_s({1e9, 1e8}), 80);  // BEGINNER, fallacy 3
  // RFC 3649, section 1: a window of 83,333 packets needs one loss in 5,000,000,000. It takes the
  // constant 1.2 of evenly spaced losses.
  EXPECT_NEAR(expected_packets_per_round_trip(2e-10) / 83'333, 1.31 / 1.2, 0.03);
}

TEST(Gigabyte, TheCongestionWindowFollowsTheSquareRootLaw) {
  for (const double loss : {0.001, 0.01})
    EXPECT_NEAR(packets_per_round_trip(loss, UINT32_MAX, 5000, 1),
                expected_packets_per_round_trip(loss), 2);
}

TEST(Gigabyte, FixedBlocksCopeWithAnOverwrittenByteButNotWithAnInsertedOne) {
  const Versions overwritten{"abcdefghi", "abcdXfghi"}, inserted{"abcdefghi", "Xabcdefghi"};
  EXPECT_EQ(synchronize(overwritten, 3, Method::fixed_blocks).literal_bytes, 3);
  EXPECT_TRUE(synchronize(overwritten, 3, Method::fixed_blocks).identical);
  EXPECT_EQ(synchronize(inserted, 3, Method::fixed_blocks).literal_bytes, 10);
  EXPECT_EQ(synchronize(inserted, 3, Method::rolling).literal_bytes, 1);
}

TEST(Gigabyte, RealDataArriveWholeAndOnlyRandomOnesDoNotShrink) {
  lab::Outcome outcome;
  measure({}, outcome);
  for (const lab::Row& row : outcome.rows)
    EXPECT_TRUE(row.ok()) << row.name << ": " << row.reference;
  ASSERT_EQ(outcome.tables.size(), 3u);
  for (const std::vector<std::string>& line : outcome.tables[0].lines)
    EXPECT_EQ(line[1] == "1.0", line[0].starts_with("random")) << line[0];
  EXPECT_GE(std::stod(outcome.tables[0].lines[1][1]), 5);  // JSON with zstd
}

}  // namespace coterie::labs::bulk
