// See utc_text.h.
#include "coterie/os/utc_text.h"

#include <gtest/gtest.h>

namespace coterie::os {
namespace {

TEST(UtcText, FollowsTheFormat) {
  EXPECT_EQ(utc_text(0, "%Y-%m-%dT%H:%M:%S"), "1970-01-01T00:00:00");
  EXPECT_EQ(utc_text(1'709'251'199, "%Y%m%dT%H%M%SZ"), "20240229T235959Z");
}

}  // namespace
}  // namespace coterie::os
