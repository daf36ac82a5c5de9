// Makes the commands that take a standby from one moment of its primary to the next. It compares the two
// moments, so it does not matter which commands, scripts or slot moves lie between them. What they share in
// memory is passed over, and an iteration costs about as much as the changes did.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "coterie/operate/standby/mirror.h"
#include "coterie/server/node/messages/catalog.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/follow/translation.h"
#include "coterie/server/state/sharding/name_sender.h"

namespace coterie::standby {

// The keys of all groups, without those that a cluster writes for itself: the streams of feeds, and a staged
// round. Its time is 0, so no key has expired.
state::FollowedCopy frozen_copy_of(const Groups& groups);
const state::Record* find_key(const state::FollowedData& data, uint8_t db, std::string_view key);
void each_key(const state::Keyspace& keys,
              const std::function<void(uint8_t db, const state::Record&)>& visit);

// Takes one command for a step of COTERIE IMPORT. The words are valid during the call.
using CommandSink =
    std::function<Result<void>(uint8_t db, std::span<const std::string_view> words)>;

class Differences {
 public:
  explicit Differences(const Groups& held);  // what the standby has

  // `next` is read before the first call of `sink`, and may change from then on. After an error the object is
  // of no further use.
  Result<void> write(const Groups& next, const CommandSink& sink);
  // For a standby without room for both the old and the new data, before write(): removes the keys that
  // `next` lacks, and those that have shrunk to less than half.
  Result<void> write_removals(const Groups& next, const CommandSink& sink);

 private:
  Result<void> write_keys(const CommandSink& sink);
  Result<void> write_catalog(const CommandSink& sink) const;
  Result<void> write_names(const CommandSink& sink);

  state::FollowedCopy held_;  // until the first write()
  state::follow::Translation keys_{held_};
  uint8_t db_ = 0;  // that `keys_` has selected
  std::vector<state::Feed> feeds_;
  std::optional<node::Catalog> catalog_;
  Payload encoded_catalog_;
  std::map<GroupId, state::NameSender> names_;
};

}  // namespace coterie::standby
