// Busy signs between the frames of a connection.
#include "coterie/server/net/peers/peer_wire.h"

#include <array>
#include <string>

#include <gtest/gtest.h>
#include <sys/socket.h>

#include "coterie/server/net/sockets/socket.h"

namespace coterie::world {
namespace {

TEST(PeerWire, ASignNeverCutsIntoAFrame) {
  std::array<int, 2> ends{};
  ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()), 0);
  const Descriptor near(ends[0]);
  const Descriptor far(ends[1]);
  std::string received;
  const auto receive = [&] {
    std::array<char, 1 << 16> buffer{};
    while (const size_t bytes = receive_some(far.fd(), buffer).bytes)
      received.append(buffer.data(), bytes);
  };
  PeerWire wire(seconds(5));
  wire.open(near.fd());
  const std::string large(8u << 20, 'x');
  wire.push(Payload::copy_of("head"));
  wire.push(Payload::copy_of(large));
  ASSERT_EQ(wire.flush(true), SendQueue::Sent::some);

  // The long turn begins. What it sends leaves when it ends.
  wire.push(Payload::copy_of("later"));
  for (int look = 0; look < 10'000 && !received.ends_with("sign"); ++look) {
    wire.send_sign("sign");
    receive();
  }
  EXPECT_EQ(wire.flush(true), SendQueue::Sent::all);
  receive();
  EXPECT_TRUE(received == "head" + large + "signlater");
  EXPECT_EQ(wire.bytes(), 0u);

  wire.close();
  wire.send_sign("sign");
  receive();
  EXPECT_TRUE(received.ends_with("later"));
}

}  // namespace
}  // namespace coterie::world
