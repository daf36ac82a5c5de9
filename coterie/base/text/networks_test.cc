// What an allow-list lets in, and what it says about mistakes.
#include "coterie/base/text/networks.h"

#include <gtest/gtest.h>

namespace coterie {
namespace {

bool list_allows(std::string_view list, std::string_view remote) {
  return AllowList::parse(list).value().allows_remote(remote);
}

TEST(AllowList, EndsExactlyAtThePrefixLength) {
  EXPECT_TRUE(list_allows("10.1.16.0/20", "10.1.16.0:1"));
  EXPECT_TRUE(list_allows("10.1.16.0/20", "10.1.31.255:1"));
  EXPECT_FALSE(list_allows("10.1.16.0/20", "10.1.32.0:1"));
  EXPECT_FALSE(list_allows("10.1.16.0/20", "10.1.15.255:1"));
  EXPECT_FALSE(list_allows("10.0.0.1", "10.0.0.0:1"));
  EXPECT_TRUE(list_allows("10.0.0.1, fe80::/10", "[febf::1%eth0]:1"));
  EXPECT_FALSE(list_allows("10.0.0.1, fe80::/10", "[fec0::1]:1"));
  EXPECT_FALSE(list_allows("0.0.0.0/0 ::/0", "no address"));
  EXPECT_TRUE(list_allows(" ", "no address"));
}

TEST(AllowList, TakesMappedAddressesForIpv4AndKeepsTheFamiliesApart) {
  EXPECT_TRUE(list_allows("10.0.0.0/8", "[::ffff:10.2.3.4]:1"));
  EXPECT_TRUE(list_allows("::ffff:10.0.0.0/104", "10.2.3.4:1"));
  EXPECT_FALSE(list_allows("10.0.0.0/8", "[::10.2.3.4]:1"));
  EXPECT_FALSE(list_allows("0.0.0.0/0", "[::1]:1"));
  EXPECT_FALSE(list_allows("::/0", "10.2.3.4:1"));
}

TEST(AllowList, IsWrittenInOneForm) {
  const auto list = AllowList::parse(
      "::FFFF:a00:0/104\r\n2001:0db8:0:0:1:0:0:0/80,1.2.3.4/32, 1:0:2:3:4:5:6:7,::/0,");
  EXPECT_EQ(list.value().text(), "10.0.0.0/8,2001:db8:0:0:1::/80,1.2.3.4,1:0:2:3:4:5:6:7,::/0");
}

TEST(AllowList, NamesTheItemThatIsWrong) {
  for (const std::string item :
       {"localhost", "10.0.0", "10.0.0.256", "010.0.0.1", "10.0.0.1:7379", "[::1]", "1::2::3", ":1",
        "1:2:3:4:5:6:7::8", "1.2.3.4::", "10.0.0.0/33", "10.0.0.0/", "::/129", "::/-1", "/8"}) {
    const auto list = AllowList::parse("::1," + item + ",::2");
    ASSERT_FALSE(list) << item;
    EXPECT_TRUE(list.error().message.starts_with("'" + item + "' ")) << list.error().message;
  }
  EXPECT_NE(AllowList::parse("10.1.2.3/8").error().message.find("write 10.0.0.0/8 for the network"),
            std::string::npos);
  EXPECT_FALSE(AllowList::parse(" , "));
}

}  // namespace
}  // namespace coterie
