// Which frames are compressed, and what a peer can do with a compressed one.
#include "coterie/server/net/peers/frame_compression.h"

#include <gtest/gtest.h>

#include "coterie/base/random.h"

namespace coterie::world {
namespace {

class Frames : public ::testing::Test {
 protected:
  Frames() { sender.use_for(far, true); }

  // The frame on the wire, for one that is given in two parts.
  std::string sent(NodeId to, const std::string& frame) {
    std::vector<Payload> parts{Payload::copy_of(frame.substr(0, 5)),
                               Payload::copy_of(frame.substr(5))};
    sender.pack(to, parts);
    std::string bytes;
    for (const Payload& part : parts) bytes += part.view();
    return bytes;
  }
  Result<Payload> received(const std::string& bytes) {
    return receiver.unpack(Payload::copy_of(bytes));
  }

  const NodeId far{2}, near{3};
  FrameCompression sender, receiver;
};

TEST_F(Frames, AreCompressedOnlyForChosenPeersAndFromAThresholdOn) {
  const std::string frame(FrameCompression::bytes_min, '\2');
  const std::string packed = sent(far, frame);
  EXPECT_LT(packed.size(), 50u);
  EXPECT_EQ(received(packed).value().view(), frame);
  EXPECT_EQ(sent(far, frame.substr(1)), frame.substr(1));
  EXPECT_EQ(sent(near, frame), frame);
  EXPECT_EQ(received(frame).value().view(), frame);
  sender.use_for(far, false);
  EXPECT_EQ(sent(far, frame), frame);
  EXPECT_EQ(sender.bytes(far).before, 2 * frame.size() - 1);
  EXPECT_EQ(sender.bytes(far).after, packed.size() + frame.size() - 1);
  EXPECT_EQ(sender.bytes(near).before, 0u);
}

TEST_F(Frames, NeverGrow) {
  Random random(1);
  for (size_t zeros = 0; zeros < 80; ++zeros) {  // around the point at which compression pays
    std::string frame = "\2" + std::string(zeros, '\0');
    while (frame.size() < 600) frame += static_cast<char>(random.below(256));
    const std::string bytes = sent(far, frame);
    EXPECT_TRUE(bytes == frame || bytes.size() < frame.size()) << zeros;
    EXPECT_EQ(received(bytes).value().view(), frame);
  }
}

TEST_F(Frames, ThatAreDamagedOrTooLargeAreRefused) {
  const std::string packed = sent(far, std::string(4'096, '\2'));
  for (size_t size = 1; size < packed.size(); ++size)
    EXPECT_FALSE(received(packed.substr(0, size)));
  // A zstd header that announces 64 MiB and one byte.
  const Result<Payload> bomb = received(std::string("\3\x28\xb5\x2f\xfd\xa0\1\0\0\4\1\0\0", 13));
  ASSERT_FALSE(bomb);
  EXPECT_NE(bomb.error().message.find("holds 67108865 bytes"), std::string::npos);
  EXPECT_TRUE(received(packed));
}

}  // namespace
}  // namespace coterie::world
