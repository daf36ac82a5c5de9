// See date_time.h.
#include "coterie/base/text/date_time.h"

#include <gtest/gtest.h>

namespace coterie {
namespace {

TEST(DateTime, FollowsTheLayout) {
  EXPECT_EQ(utc_text({-1}), "1969-12-31T23:59:59.999Z");
  EXPECT_EQ(utc_text({0}, to_the_second), "1970-01-01T00:00:00");
  EXPECT_EQ(utc_text({1'709'251'199'999}, without_separators), "20240229T235959Z");
}

TEST(DateTime, IsReadAsUtcWithoutAZone) {
  const WrittenTime written = read_date_time("2024-02-29T23:59:59").value();
  EXPECT_EQ(written.time.ms, 1'709'251'199'000);
  EXPECT_FALSE(written.has_zone);
  for (const char* text : {"2024-2-29T23:59:59", "2024-02- 9T23:59:59", "2024-02-29T23:59:61"})
    EXPECT_FALSE(read_date_time(text)) << text;
}

}  // namespace
}  // namespace coterie
