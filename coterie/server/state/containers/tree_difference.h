// Where two trees (cow_tree.h) may differ, if one is a changed copy of the other. Nodes that both
// share are passed over, so the cost is that of the changes and not that of the trees.
//
// What is shared depends on a replica's history. The results are therefore only candidates and
// bounds: the caller compares the elements to get an answer that is the same everywhere.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "coterie/server/state/containers/cow_tree.h"

namespace coterie::state {

template <class Traits>
class TreeDifference {
 public:
  using Element = typename Traits::Element;

  // Both trees stay unchanged while this exists.
  TreeDifference(const CowTree<Traits>& before, const CowTree<Traits>& after) {
    if (before.root() != nullptr) before_.push_back(before.root());
    if (after.root() != nullptr) after_.push_back(after.root());
    for (drop_shared(); height(before_) > 0 || height(after_) > 0; drop_shared()) {
      const unsigned tallest = std::max(height(before_), height(after_));
      if (height(before_) == tallest) descend(before_);
      if (height(after_) == tallest) descend(after_);
    }
  }

  // At least so many elements at the front, and at the back, are the same in both.
  uint64_t same_front() const { return same_front_; }
  uint64_t same_back() const { return same_back_; }

  // Calls visit(const Element&) -> bool for each element of either tree that the other may lack or
  // have in another form, until it returns false, as this then does. Some come twice.
  template <class Same, class Visit>
  bool visit_candidates(Same&& same, Visit&& visit) const {
    if (before_.size() == 1 && after_.size() == 1) return visit_one_leaf(same, visit);
    const auto of_leaf = [&](const Node* leaf) { return N::visit_leaf(leaf, 0, visit); };
    return std::ranges::all_of(before_, of_leaf) && std::ranges::all_of(after_, of_leaf);
  }

 private:
  using N = tree::Nodes<Traits>;
  using Node = tree::Node;
  using Row = std::vector<const Node*>;  // of one height, in order

  static unsigned height(const Row& row) { return row.empty() ? 0 : row.front()->height; }
  static void descend(Row& row) {
    Row below;
    for (const Node* node : row)
      below.insert(below.end(), N::inner(node).children, N::inner(node).children + node->count);
    row = std::move(below);
  }

  void drop_shared() {
    if (height(before_) != height(after_)) return;
    const auto [old_first, new_first] = std::ranges::mismatch(before_, after_);
    if (!has_gaps_)
      std::for_each(before_.begin(), old_first, [&](auto* one) { same_front_ += N::total(one); });
    before_.erase(before_.begin(), old_first);
    after_.erase(after_.begin(), new_first);
    for (; !before_.empty() && !after_.empty() && before_.back() == after_.back();
         before_.pop_back(), after_.pop_back())
      same_back_ += has_gaps_ ? 0 : N::total(before_.back());
    if (before_.size() + after_.size() <= 4) return;
    Row all = before_;
    all.insert(all.end(), after_.begin(), after_.end());
    std::ranges::sort(all);
    const auto is_shared = [&](const Node* node) {
      const auto [first, end] = std::equal_range(all.begin(), all.end(), node, std::less());
      return end - first > 1;
    };
    has_gaps_ |= std::erase_if(before_, is_shared) + std::erase_if(after_, is_shared) > 0;
  }

  // The usual case, in which nearly all elements of the leaf are as they were.
  template <class Same, class Visit>
  bool visit_one_leaf(Same& same, Visit& visit) const {
    [[maybe_unused]] const auto old_pin = N::pin(before_[0]), new_pin = N::pin(after_[0]);
    const Element* old_first = N::elements(N::readable(before_[0]));
    const Element* new_first = N::elements(N::readable(after_[0]));
    const Element *old_end = old_first + before_[0]->count, *new_end = new_first + after_[0]->count;
    while (old_first < old_end && new_first < new_end && same(*old_first, *new_first))
      ++old_first, ++new_first;
    while (old_first < old_end && new_first < new_end && same(old_end[-1], new_end[-1]))
      --old_end, --new_end;
    return std::all_of(old_first, old_end, visit) && std::all_of(new_first, new_end, visit);
  }

  Row before_, after_;  // the nodes that are not shared; in the end, leaves
  uint64_t same_front_ = 0, same_back_ = 0;
  bool has_gaps_ = false;  // shared nodes were dropped from the middle of the rows
};

}  // namespace coterie::state
