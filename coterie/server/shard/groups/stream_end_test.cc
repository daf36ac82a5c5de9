// Two ends of a stream over a network that does its worst, and the forms of frames and files.
#include "coterie/server/shard/groups/stream_end.h"

#include <string>

#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/shard/groups/group_files.h"
#include "coterie/server/shard/groups/map_file.h"

namespace coterie::shard {
namespace {

constexpr Duration channel_patience = milliseconds(250);

TEST(StreamEnd, DeliversEachMessageOnceAndInOrderDespiteLossAndReordering) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Random random(seed);
    StreamEnd ends[] = {StreamEnd(channel_patience), StreamEnd(channel_patience)};
    std::vector<Payload> sent, received;
    std::vector<std::pair<size_t, Segment>> under_way;  // with the end that it goes to
    Instant now{0};
    for (int step = 0; step < 20'000 && received.size() < 40; ++step) {
      if (sent.size() < 40 && random.below(4) == 0) {
        const size_t size = random.below(10) == 0 ? 600'000 : random.below(20);
        sent.push_back(Payload::copy_of(std::string(size, static_cast<char>(sent.size()))));
        ends[0].send(sent.back());
      }
      for (size_t end = 0; end < 2; ++end) {
        while (auto segment = ends[end].next_segment(now, random.below(10) == 0))
          under_way.emplace_back(1 - end, *std::move(segment));
      }
      now = now + milliseconds(10);
      if (under_way.empty()) continue;
      const auto chosen =
          under_way.begin() + static_cast<ptrdiff_t>(random.below(under_way.size()));
      auto [to, segment] = *chosen;
      if (random.below(5) != 0) under_way.erase(chosen);
      if (random.below(5) == 0) continue;
      const auto messages = ends[to].receive(std::move(segment), now);
      ASSERT_TRUE(messages);
      received.insert(received.end(), messages->begin(), messages->end());
    }
    ASSERT_TRUE(received == sent) << "seed " << seed << ": " << received.size() << " messages";
  }
}

TEST(StreamEnd, SendsNoMoreThanItsWindowUntilThatIsAcknowledged) {
  StreamEnd sender(channel_patience), receiver(channel_patience);
  const Instant now{0};
  sender.send(Payload::copy_of(std::string(StreamEnd::window_bytes + 1, 'x')));
  EXPECT_FALSE(sender.has_room());
  EXPECT_FALSE(sender.next_segment(now, true));
  while (auto segment = sender.next_segment(now, false))
    EXPECT_TRUE(receiver.receive(*std::move(segment), now)->empty());
  ASSERT_TRUE(sender.receive(receiver.next_segment(now, true).value(), now));
  EXPECT_TRUE(sender.has_room());
  EXPECT_EQ(receiver.receive(sender.next_segment(now, false).value(), now)->size(), 1);
}

TEST(StreamEnd, RefusesTheAcknowledgementOfWhatItNeverSent) {
  EXPECT_FALSE(StreamEnd(channel_patience).receive({.received = 1}, Instant{0}));
}

TEST(GroupFrames, AnEnvelopeIsAsTheFormatSays) {
  node::Envelope envelope{node::EnvelopeKind::of_message, GroupId(7)};
  envelope.identity.high = 1;
  envelope.identity.low = 2;
  const std::string bytes =
      node::encode_envelope(envelope).text() + encode_message(GroupMessage{WhoLeads{}}).text();
  EXPECT_EQ(bytes,
            std::string_view("\5\7\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0\4\0\0\0\0\0", 31));
  Payload frame = Payload::copy_of(bytes);
  EXPECT_EQ(node::open_envelope(frame).value().identity, envelope.identity);
  EXPECT_TRUE(decode_message<GroupMessage>(frame));
  EXPECT_FALSE(node::open_envelope(frame));
  EXPECT_FALSE(node::has_envelope(Payload::copy_of("\3 is for compressed frames")));
}

TEST(GroupFrames, ABusySignIsKnownWithoutDecodingIt) {
  EXPECT_TRUE(is_busy_sign(node::encode_frame(node::Busy{Term(3), true, Index(9)})[0]));
  EXPECT_FALSE(is_busy_sign(node::encode_frame(node::LogProgress{})[0]));
}

TEST(GroupFiles, OnlyNamesThatAGroupWouldWriteAreItsFiles) {
  EXPECT_EQ(parse_file_of_group("g17-state"), std::pair(GroupId(17), std::string("state")));
  for (const char* other :
       {"state", "g-state", "g1-state", "g07-state", "g7", "g99999999999999999999-x"})
    EXPECT_EQ(parse_file_of_group(other), std::nullopt) << other;
}

TEST(GroupFiles, AnyChangedByteOfTheMapIsNoticed) {
  const std::string file = encode_map_file({{}, state::unsharded_map()}).text();
  EXPECT_EQ(decode_map_file(Payload::copy_of(file)).value().map, state::unsharded_map());
  for (size_t at = 0; at < file.size(); ++at) {
    std::string changed = file;
    changed[at] ^= 1;
    EXPECT_FALSE(decode_map_file(Payload::copy_of(changed))) << at;
    EXPECT_FALSE(decode_map_file(Payload::copy_of(file.substr(0, at)))) << at;
  }
}

}  // namespace
}  // namespace coterie::shard
