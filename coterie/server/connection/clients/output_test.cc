// A very large reply leaves in slices, with the same bytes and at its place among the others.
#include "coterie/server/connection/clients/output.h"

#include <gtest/gtest.h>

namespace coterie::server {
namespace {

Reply large_map() {
  constexpr size_t pairs = 100'000;
  ReplyBuilder reply;
  reply.map(pairs);
  for (size_t i = 0; i < pairs; ++i) {
    if (i == pairs / 2) reply.raw(resp::protocol_mark(resp::Protocol::resp3));
    reply.bulk(std::to_string(i));
    reply.null();
  }
  return reply.take();
}

TEST(Output, ConvertsAVeryLargeReplyAsItIsTaken) {
  Output output;
  std::string expected;
  for (const Reply& reply : {reply_ok(), large_map(), reply_integer(1), large_map(), reply_ok()}) {
    output.add(reply, resp::Protocol::resp2);
    expected += resp::convert(reply, resp::Protocol::resp2).view();
  }
  EXPECT_GT(output.size_bytes(), 2 * large_map().size());
  std::string taken;
  while (!output.empty()) {
    const size_t before = taken.size();
    for (const Payload& piece : std::exchange(output.next_pieces(), {})) taken += piece.view();
    ASSERT_GT(taken.size(), before);
    EXPECT_LT(taken.size() - before, 2 * Output::slice_bytes);
  }
  EXPECT_TRUE(taken == expected);
  EXPECT_EQ(output.total_bytes(), expected.size());
}

}  // namespace
}  // namespace coterie::server
