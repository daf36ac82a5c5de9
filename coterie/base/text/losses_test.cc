// A report of losses counts all of them, and stays one short line.
#include "coterie/base/text/losses.h"

#include <gtest/gtest.h>

namespace coterie {
namespace {

TEST(Losses, AllAreCountedAndTheFirstAreNamed) {
  Finding first, second;
  EXPECT_EQ(describe({"rows", first}), "rows: 0");
  first.add("a\n");
  first.add("b", 3);
  EXPECT_EQ(describe({"rows", first}), "rows: 2 ('a\\n', 'b' in database 3)");
  for (const char* name : {"c", "d", "e", "f"}) second.add(name);
  first.add(second);
  EXPECT_EQ(describe({"rows", first}), "rows: 6 ('a\\n', 'b' in database 3, 'c', 'd', 'e', ...)");
}

}  // namespace
}  // namespace coterie
