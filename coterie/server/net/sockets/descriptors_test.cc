#include "coterie/server/net/sockets/descriptors.h"

#include <gtest/gtest.h>
#include <sys/resource.h>

namespace coterie::world {
namespace {

constexpr size_t wished = 10'000;

size_t sum(const DescriptorShares& shares) {
  return shares.files + shares.peers_unidentified + shares.http + shares.clients_leaving +
         shares.clients;
}

TEST(Descriptors, ALargeLimitGivesWhatIsWished) {
  const auto shares = share_descriptors(524'288, 3, wished);
  ASSERT_TRUE(shares);
  EXPECT_EQ(*shares, (DescriptorShares{.files = 64,
                                       .peers_unidentified = 32,
                                       .http = 64,
                                       .clients_leaving = 256,
                                       .clients = wished}));
}

TEST(Descriptors, ASmallLimitIsTakenFromTheClients) {
  EXPECT_EQ(share_descriptors(1024, 1, wished)->clients, 788u);
  EXPECT_EQ(share_descriptors(1024, 3, wished)->clients, 746u);
  EXPECT_EQ(share_descriptors(1024, 3, 100)->clients, 100u);
}

TEST(Descriptors, TheSharesNeverExceedTheLimit) {
  for (size_t nodes = 1; nodes <= 9; ++nodes) {
    for (uint64_t limit = 0; limit <= 12'000; ++limit) {
      const auto shares = share_descriptors(limit, nodes, wished);
      if (!shares) {
        ASSERT_LE(limit, 116u) << "no node is to be refused that had room";
        continue;
      }
      ASSERT_GE(shares->clients, 1u);
      ASSERT_GE(shares->files, 8u);
      ASSERT_LE(sum(*shares) + 44 + 5 * (nodes - 1), limit);
    }
  }
}

TEST(Descriptors, TooSmallALimitSaysWhatToDo) {
  const auto shares = share_descriptors(20, 1, wished);
  ASSERT_FALSE(shares);
  EXPECT_NE(shares.error().message.find("ulimit -n 1024"), std::string::npos);
}

TEST(Descriptors, TheSoftLimitIsRaisedToTheHardOne) {
  rlimit before{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &before), 0);
  const rlimit low{.rlim_cur = 64, .rlim_max = before.rlim_max};
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &low), 0);
  EXPECT_EQ(raise_descriptor_limit(), before.rlim_max);
  rlimit after{};
  ::getrlimit(RLIMIT_NOFILE, &after);
  EXPECT_EQ(after.rlim_cur, before.rlim_max);
  ::setrlimit(RLIMIT_NOFILE, &before);
}

}  // namespace
}  // namespace coterie::world
