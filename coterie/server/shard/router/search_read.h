// FT.SEARCH, FT.AGGREGATE or FT.INFO by itself: all groups answer their part as of one moment, and this node joins them.
// A group with much to do keeps a snapshot of that moment instead, which is searched afterwards.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "coterie/server/shard/router/read_method.h"
#include "coterie/server/state/commands/search/search_commands.h"

namespace coterie::shard {

class SearchRead final : public ReadMethod {
 public:
  using ReadMethod::ReadMethod;

 private:
  ReadStep begin() override;
  ReadStep join(const Parts& parts) override;
  ReadStep resume(const Replies& replies) override;

  Payload question();
  ReadStep ask_groups();
  ReadStep ask_snapshots();
  ReadStep gather();
  ReadStep write_reply();

  std::optional<state::search::Gathering> gathering_;
  uint64_t catalog_ = 0;  // by which the request was parsed
  unsigned questions_ = 0;
  std::map<GroupId, Reply> findings_;
  std::map<GroupId, uint64_t> snapshots_;  // their log indexes
};

}  // namespace coterie::shard
