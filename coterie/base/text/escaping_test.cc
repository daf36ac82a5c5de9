// The exact bytes, on which signatures and stored formats depend.
#include "coterie/base/text/escaping.h"

#include <gtest/gtest.h>

namespace coterie {
namespace {

TEST(Escaping, EachNotationIsExact) {
  const std::string_view bytes("é\"\\\n\0</~ \xff", 11);
  std::string json = "[";
  EXPECT_FALSE(append_json_string(json, bytes, NotUtf8::refuse));
  EXPECT_TRUE(append_json_string(json, bytes, NotUtf8::escape, "<"));
  EXPECT_EQ(json, R"(["é\"\\\n\u0000\u003c/~ \udcff")");
  EXPECT_EQ(percent_encoded(bytes), "%C3%A9%22%5C%0A%00%3C%2F~%20%FF");
  EXPECT_EQ(percent_encoded("aZ9/~", "/"), "aZ9/%7E");
  EXPECT_EQ(in_hex(bytes), "c3a9225c0a003c2f7e20ff");
}

}  // namespace
}  // namespace coterie
