#include "coterie/server/state/sharding/admission.h"

#include <gtest/gtest.h>

#include "coterie/base/entry.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::state {
namespace {

// Whether a group that has no slots refuses to tell the revisions of these keys.
bool refuses_revisions(std::span<const std::string_view> keys) {
  StateData data;
  data.feature_level = feature_level_known;
  auto shard = std::make_shared<ShardState>();
  shard->map = std::make_shared<ShardMap>();
  data.shard = shard;
  PayloadBuilder request;
  encode_command(request, number::revisions, 0, keys);
  return refuse_misrouted_read(data, command_table(), *command_by_number(number::revisions),
                               CommandView::trusted(request.view()), keys)
      .has_value();
}

TEST(MisroutedReads, AWatchOfAMovedKeyIsRefusedButNodesMayCatchUp) {
  for (const std::string_view key : {"moved", ""}) EXPECT_TRUE(refuses_revisions({&key, 1})) << key;
  EXPECT_FALSE(refuses_revisions(catch_up_keys));
}

}  // namespace
}  // namespace coterie::state
