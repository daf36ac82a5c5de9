// The lists of the list-append workload, from their first append to their deletion. A list is deleted
// only when no client will look at it again, so the history needs no operation for that.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/tools/workload/list_append.h"

namespace coterie::workload {

inline constexpr std::string_view list_prefix = "list-";

class ListPool {
 public:
  using List = uint64_t;
  // What is left to do with a retired list.
  struct Chore {
    List list = 0;
    bool was_read = false;  // then it is to be deleted
  };

  explicit ListPool(const ListAppendOptions& options);

  static std::string key_of(List list);
  std::string padded(List list, std::string item) const;
  // An item whose padding is damaged stays as it is, and so is one that nobody appended.
  std::string unpadded(List list, const std::string& item) const;

  // One of the lists in use. It is not deleted before release() has been called as often.
  List acquire(Random& random, bool appends);
  void release(List list);

  // The caller does it, and gives back what it could not finish.
  std::optional<Chore> take_chore();
  void give_back(const Chore& chore) { chores_.push_back(chore); }
  void was_read(List list) { unread_.erase(list); }
  std::vector<List> unread() const;

 private:
  struct Use {
    uint32_t appends = 0, holders = 0;
  };

  ListAppendOptions options_;
  std::vector<List> in_use_;
  std::map<List, Use> unread_;
  std::deque<Chore> chores_;  // of the retired lists that nobody holds, the oldest first
};

}  // namespace coterie::workload
