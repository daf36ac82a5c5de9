// The keys of one database in the order of their deadlines. A slot that a hash tag has crowded can be
// *set apart*: its keys then have a tree of their own, which leaves or enters the index whole when the slot
// moves. The earliest of them is also in the common tree, so finding the next deadline costs no more.
//
// Replicas may set different slots apart. Only at() shows that.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string_view>

#include "coterie/server/state/values/deadlines.h"

namespace coterie::state {

class DeadlineIndex {
 public:
  void insert(int64_t deadline_ms, std::string_view key);
  void erase(int64_t deadline_ms, std::string_view key);

  bool empty() const { return common_.empty(); }
  const Deadline& first() const { return *common_.at(0); }  // REQUIRES: !empty()
  uint64_t size() const { return passed(INT64_MAX); }
  uint64_t passed(int64_t now_ms) const;  // how many deadlines are not after now
  // For drawing a key at random. REQUIRES: rank < size()
  const Deadline& at(uint64_t rank) const;

  bool is_apart(uint16_t slot) const { return apart_ != nullptr && apart_->contains(slot); }
  // Each key of the slot must then be given to move_apart(), once. REQUIRES: !is_apart(slot)
  void set_apart(uint16_t slot);
  void move_apart(int64_t deadline_ms, std::string_view key);
  // Erases all keys of the slot at once. REQUIRES: is_apart(slot)
  void drop(uint16_t slot);
  // Inserts all keys of `other`. REQUIRES: the slots that it has set apart have no keys here
  void merge(const DeadlineIndex& other);

 private:
  using Tree = CowTree<DeadlineTraits>;
  using Trees = std::map<uint16_t, Tree>;

  Trees& apart_for_write();
  Tree* own_tree_of(std::string_view key);  // nullptr: its slot is not apart

  Tree common_;
  std::shared_ptr<Trees> apart_;  // shared with copies until it changes
};

}  // namespace coterie::state
