// FT.SEARCH, FT.AGGREGATE or FT.INFO by itself: all groups answer their part as of one moment, and this node joins them.
#pragma once

#include <optional>

#include "coterie/server/shard/router/read_run.h"
#include "coterie/server/state/commands/search/search_commands.h"

namespace coterie::shard {

class SearchRun final : public ReadRun {
 public:
  using ReadRun::ReadRun;

 private:
  void begin() override;
  void on_answers(const Parts& parts) override;
  void work() override;
  void ask_groups();
  void ask_copies();
  void join_answers();

  std::optional<state::search::Gathering> gathering_;
  uint64_t catalog_ = 0;  // by which the request was parsed
  unsigned questions_ = 0;
  uint64_t search_ = 0;
  unsigned moments_ = 0;  // answers about an earlier one are ignored
  // Of a group that has put off its answer.
  struct Copy {
    GroupId group;
    GroupRead way;
    std::string applied;
    size_t answer;
  };
  std::vector<Copy> copies_;
  std::vector<Reply> answers_;
  size_t awaited_ = 0;
};

}  // namespace coterie::shard
