#include "coterie/server/state/sharding/catalog.h"

#include <gtest/gtest.h>

#include "coterie/base/entry.h"
#include "coterie/base/features.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::state {
namespace {

TEST(StandbyCatalog, FitsAStandbyAtTheLevelOfItsPrimary) {
  for (uint16_t level = first_level_of(Feature::baseline); level <= feature_level_known; ++level) {
    StateData primary, standby;
    primary.feature_level = standby.feature_level = level;
    primary.settings.notify_keyspace_events = 1;
    ASSERT_TRUE(install_standby_catalog(standby, encode_standby_catalog(primary))) << level;
    EXPECT_EQ(standby.settings.notify_keyspace_events, 1) << level;
  }
}

}  // namespace
}  // namespace coterie::state
