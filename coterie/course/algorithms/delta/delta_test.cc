// The rules of the rsync algorithm one by one, and seeded edits of files.
#include "coterie/course/algorithms/delta/delta.h"

#include <gtest/gtest.h>

#include "coterie/base/codec.h"
#include "coterie/base/random.h"
#include "coterie/course/algorithms/delta/rolling_checksum.h"

namespace coterie::delta {

namespace {

using Pieces = std::vector<Piece>;

// Through the wire form, as between two machines.
Delta transfer(std::string_view old_file, std::string_view new_file, uint32_t block_bytes) {
  const auto signature = from_wire<Signature>(to_wire(sign(old_file, block_bytes, 7)));
  Delta delta = from_wire<Delta>(to_wire(diff(signature.value(), new_file).value())).value();
  EXPECT_EQ(patch(old_file, delta, new_file.size()).value(), new_file);
  return delta;
}

std::string random_bytes(Random& random, size_t size, uint64_t alphabet) {
  std::string bytes(size, 0);
  for (char& byte : bytes) byte = static_cast<char>(random.below(alphabet));
  return bytes;
}

TEST(RollingChecksum, IsThatOfThePaper) {
  EXPECT_EQ(RollingChecksum("\x01\x02\xff").value(),
            (1u + 2 + 255) + 65536 * (3 * 1 + 2 * 2 + 255));
}

TEST(RollingChecksum, RollsToWhatIsComputedAnew) {
  Random random(1);
  const std::string text = random_bytes(random, 2000, 256);
  for (const size_t size : {1, 2, 700}) {
    RollingChecksum checksum(text.substr(0, size));
    for (size_t at = 0; at + size < text.size(); ++at) {
      checksum.roll(text[at], text[at + size]);
      ASSERT_EQ(checksum.value(), RollingChecksum(text.substr(at + 1, size)).value());
    }
  }
}

TEST(Delta, AnUnchangedFileIsOnePiece) {
  EXPECT_EQ(transfer("abcdefgh", "abcdefgh", 3).pieces, (Pieces{{"", 0, 8}}));
  EXPECT_EQ(transfer("aaaaaaaaa", "aaaaaaaaa", 3).pieces, (Pieces{{"", 0, 9}}));
  EXPECT_EQ(transfer("ab", "ab", block_bytes_max).pieces, (Pieces{{"", 0, 2}}));
}

TEST(Delta, FindsBlocksThatWereShiftedMovedOrRepeated) {
  EXPECT_EQ(transfer("abcdef", "Xabcdef", 3).pieces, (Pieces{{"X", 0, 6}}));
  EXPECT_EQ(transfer("abcdef", "defabcabc", 3).pieces,
            (Pieces{{"", 3, 3}, {"", 0, 3}, {"", 0, 3}}));
}

TEST(Delta, SendsAChangedBlockWhole) {
  EXPECT_EQ(transfer("abcdefghi", "abcdXfghi", 3).pieces, (Pieces{{"", 0, 3}, {"dXf", 6, 3}}));
}

TEST(Delta, EitherFileMayBeEmpty) {
  EXPECT_EQ(transfer("", "abcd", 3).pieces, (Pieces{{"abcd", 0, 0}}));
  EXPECT_EQ(transfer("abcd", "", 3).pieces, Pieces{});
}

TEST(Delta, TheHashTellsBlocksWithOneWeakChecksumApart) {
  ASSERT_EQ(RollingChecksum("abba").value(), RollingChecksum("baab").value());
  EXPECT_EQ(transfer("abba", "baab", 4).literal_bytes(), 4u);
  EXPECT_EQ(transfer("baab", "abba", 4).literal_bytes(), 4u);
  EXPECT_EQ(transfer("abbabaab", "baababba", 4).literal_bytes(), 0u);
}

TEST(Delta, NoticesThatTheOldFileHasChanged) {
  const Delta delta = transfer("abcdef", "abcdefg", 3);
  EXPECT_EQ(patch("abcdeX", delta, 100).error().fault, Fault::corrupt);
  EXPECT_EQ(patch("abc", delta, 100).error().fault, Fault::corrupt);
}

TEST(Delta, RefusesWhatIsMalformedOrTooLarge) {
  EXPECT_EQ(patch("abc", transfer("abc", "abcabc", 3), 5).error().fault, Fault::refused);
  EXPECT_EQ(patch("abc", {0, 0, {{"", 2, UINT64_MAX}}}, 100).error().fault, Fault::corrupt);
  for (const Signature& signature : {Signature{0, 0}, Signature{0, block_bytes_max + 1},
                                     Signature{UINT64_MAX, 2}, Signature{3, 3, 0, {1}, {}}})
    EXPECT_EQ(diff(signature, "abc").error().fault, Fault::invalid);
}

TEST(Delta, AnEditCostsItsOwnBytesAndAtMostTwoBlocks) {
  for (uint64_t seed = 0; seed < 1000; ++seed) {
    Random random(seed);
    const uint64_t alphabet = seed % 2 == 0 ? 256 : 2;  // with two letters checksums often collide
    const auto block_bytes = static_cast<uint32_t>(random.between(4, 64));
    const std::string old_file = random_bytes(random, random.below(3000), alphabet);
    std::string new_file = old_file;
    uint64_t bound = 0;
    for (uint64_t edits = random.below(6); edits > 0; --edits) {
      const std::string added = random_bytes(random, random.below(20), alphabet);
      const size_t at = random.below(new_file.size() + 1);
      new_file.replace(at, random.below(100), added);
      bound += added.size() + 2 * uint64_t{block_bytes};
    }
    const Delta delta = transfer(old_file, new_file, block_bytes);
    if (alphabet == 256) {
      EXPECT_LE(delta.literal_bytes(), bound) << seed;
    }
  }
}

}  // namespace

}  // namespace coterie::delta
