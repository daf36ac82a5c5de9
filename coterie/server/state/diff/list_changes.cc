// See list_changes.h.
#include "coterie/server/state/diff/list_changes.h"

#include <algorithm>
#include <map>
#include <span>
#include <utility>

namespace coterie::state {

namespace {

using ListNodes = tree::Nodes<ListTraits>;
using PlacedListNode =
    std::pair<const tree::Node*, uint64_t>;   // with the rank of its first element
using ListRow = std::vector<PlacedListNode>;  // of one height

ListRow row_below(const ListRow& row) {
  ListRow below;
  below.reserve(row.size() * row.front().first->count);
  for (auto [node, rank] : row) {
    const auto& inner = ListNodes::inner(node);
    for (unsigned i = 0; i < inner.count; rank += inner.totals[i++])
      below.emplace_back(inner.children[i], rank);
  }
  return below;
}

void append_run(std::vector<EqualRun>& runs, const EqualRun& run) {
  if (!runs.empty()) {
    TreePosition end = runs.back().first;
    end.skip(runs.back().elements);
    if (end == run.first) {
      runs.back().elements += run.elements;
      return;
    }
  }
  runs.push_back(run);
}

// Takes the nodes that both rows have out of them.
void take_shared_nodes(ListRow& before, ListRow& after, std::vector<EqualRun>& runs) {
  const auto is_one = [](const PlacedListNode& a, const PlacedListNode& b) {
    return a.first == b.first;
  };
  const auto take = [&](const PlacedListNode& old, const PlacedListNode& now) {
    append_run(runs, {{old.second, now.second}, ListNodes::total(now.first)});
  };
  // Most nodes match at the ends of the rows, which takes no search.
  const size_t most = std::min(before.size(), after.size());
  size_t front = 0, back = 0;
  for (; front < most && is_one(before[front], after[front]); ++front)
    take(before[front], after[front]);
  while (front + back < most && is_one(*(before.end() - 1 - back), *(after.end() - 1 - back)))
    ++back;
  for (size_t i = back; i > 0; --i) take(before[before.size() - i], after[after.size() - i]);

  const auto old_middle = std::span(before).subspan(front, before.size() - front - back);
  std::map<const tree::Node*, uint64_t> unmatched(old_middle.begin(), old_middle.end());
  ListRow old_rest, new_rest;
  for (const PlacedListNode& now : std::span(after).subspan(front, after.size() - front - back)) {
    if (const auto old = unmatched.extract(now.first)) {
      take({old.key(), old.mapped()}, now);
    } else {
      new_rest.push_back(now);
    }
  }
  for (const PlacedListNode& old : old_middle) {
    if (unmatched.contains(old.first)) old_rest.push_back(old);
  }
  before = std::move(old_rest);
  after = std::move(new_rest);
}

// In their order, which no change of a list alters. The last reaches the end of both lists, and may be empty.
std::vector<EqualRun> shared_list_runs(const ListValue& before, const ListValue& after) {
  ListRow old_row, new_row;
  if (!before.is_packed() && !before.tree().empty()) old_row.emplace_back(before.tree().root(), 0);
  if (!after.is_packed() && !after.tree().empty()) new_row.emplace_back(after.tree().root(), 0);
  std::vector<EqualRun> pieces, runs;
  while (!old_row.empty() && !new_row.empty()) {
    const unsigned old_height = old_row[0].first->height, new_height = new_row[0].first->height;
    if (old_height == new_height) take_shared_nodes(old_row, new_row, pieces);
    if (std::max(old_height, new_height) == 0 || old_row.empty() || new_row.empty()) break;
    if (old_height >= new_height) old_row = row_below(old_row);
    if (new_height >= old_height) new_row = row_below(new_row);
  }
  std::ranges::sort(pieces, {}, [](const EqualRun& run) { return run.first.after; });
  pieces.push_back({{before.size(), after.size()}, 0});
  for (const EqualRun& piece : pieces) append_run(runs, piece);
  return runs;
}

// How many elements from `edge` on are equal, or those before it if `backward`. `known` of them are known to
// be, and no more than `most` count.
uint64_t equal_elements(const ListValue& before, const ListValue& after, TreePosition edge,
                        bool backward, uint64_t known, uint64_t most) {
  std::vector<ElementText> old_run, new_run;
  // The texts of a longer run could leave the cache.
  const uint64_t step_max = before.has_stored_leaves() || after.has_stored_leaves() ? 2 : 1'024;
  uint64_t length = std::min(known, most);
  for (uint64_t step = 2; length < most; step = std::min(2 * step, step_max)) {
    const uint64_t count = std::min(step, most - length);
    const auto read_run = [&](const ListValue& list, uint64_t rank, std::vector<ElementText>& run) {
      run.clear();
      list.visit(backward ? rank - length - count : rank + length, count,
                 [&](const ElementText& one) { run.push_back(one); });
    };
    read_run(before, edge.before, old_run);
    read_run(after, edge.after, new_run);
    for (size_t i = 0; i < count; ++i, ++length) {
      const size_t at = backward ? old_run.size() - 1 - i : i;
      if (!same_text(old_run[at].view(), new_run[at].view())) return length;
    }
  }
  return length;
}

// A collision only makes the splices larger, so the middle of a long element is not read.
uint64_t hash_of_ends(std::string_view text) {
  const size_t bytes = std::min<size_t>(text.size(), 1'024);
  return hash_of(text.substr(0, bytes), hash_of(text.substr(text.size() - bytes), text.size()));
}

}  // namespace

ListSplices::ListSplices(const ListValue& before, const ListValue& after)
    : before_(before), after_(after), runs_(shared_list_runs(before, after)) {}

bool ListSplices::resume(WorkBudget& work, const std::function<bool(const ListSplice&)>& encode) {
  for (; next_run_ < runs_.size(); work.charge(WorkBudget::work_of_element)) {
    if (!work.has_room()) return false;
    EqualRun& run = runs_[next_run_];
    if (found_) {
      if (!encode(*found_)) return false;
      at_.before += found_->removed;
      at_.after += found_->added;
      found_.reset();
    } else if (at_ == run.first) {
      at_.skip(run.elements);
      ++next_run_;
    } else if (!narrow_gap(run, work)) {
      found_ = splice_to_next_match(run.first, work);
    }
  }
  return true;
}

// Takes some equal elements off an end of the gap before the next run. False: there are none.
bool ListSplices::narrow_gap(EqualRun& next, WorkBudget& work) {
  const uint64_t most = std::min({next.first.before - at_.before, next.first.after - at_.after,
                                  uint64_t{ListTraits::leaf_max}});
  const auto equal_at = [&](TreePosition edge, bool backward) {
    const uint64_t equal = equal_elements(before_, after_, edge, backward, 0, most);
    work.charge(equal);
    return equal;
  };
  // Among repeated elements, a push or a pop at the list's head must not look like a change further in.
  uint64_t back = at_ == TreePosition() ? equal_at(next.first, true) : 0;
  const uint64_t front = back == 0 ? equal_at(at_, false) : 0;
  if (front + back == 0) back = equal_at(next.first, true);
  at_.skip(front);
  next = {{next.first.before - back, next.first.after - back}, next.elements + back};
  return front + back > 0;
}

// It goes through both versions in step, until an element turns up that the other version has just had.
ListSplice ListSplices::splice_to_next_match(TreePosition gap_end, WorkBudget& work) const {
  constexpr uint64_t window = 2 * ListTraits::leaf_max;
  const ListSplice gap{at_, gap_end.before - at_.before, gap_end.after - at_.after};
  if (gap.removed == 0 || gap.added == 0) return gap;
  const ListSplice searched{at_, std::min(gap.removed, window), std::min(gap.added, window)};
  std::map<uint64_t, uint64_t> old_offsets, new_offsets;  // by the hashes of their elements
  for (uint64_t offset = 0; offset < std::max(searched.removed, searched.added); ++offset) {
    work.charge(WorkBudget::work_of_element);
    if (offset < searched.removed) {
      const uint64_t hash = hash_of_ends(before_.at(at_.before + offset).view());
      if (new_offsets.contains(hash)) return {at_, offset, new_offsets[hash]};
      old_offsets.emplace(hash, offset);
    }
    if (offset < searched.added) {
      const uint64_t hash = hash_of_ends(after_.at(at_.after + offset).view());
      // The first two elements differ, even if their hashes do not.
      if (old_offsets.contains(hash))
        return offset == 0 ? ListSplice{at_, 1, 1} : ListSplice{at_, old_offsets[hash], offset};
      new_offsets.emplace(hash, offset);
    }
  }
  return searched;
}

ListSplice enclosing_splice(const ListValue& before, const ListValue& after, bool back_first) {
  const std::vector<EqualRun> runs = shared_list_runs(before, after);
  uint64_t front = runs.front().first == TreePosition() ? runs.front().elements : 0;
  uint64_t back = runs.back().elements;
  const uint64_t shorter = std::min(before.size(), after.size());
  const auto extend = [&](uint64_t& length, uint64_t most, bool of_back) {
    const TreePosition edge = of_back ? TreePosition{before.size(), after.size()} : TreePosition();
    length = equal_elements(before, after, edge, of_back, length, most);
  };
  uint64_t &first = back_first ? back : front, &second = back_first ? front : back;
  extend(first, shorter - second, back_first);
  if (first + second == shorter && before.size() == after.size()) first = shorter;
  extend(first, shorter, back_first);
  extend(second, shorter - first, !back_first);
  return {{front, front}, before.size() - front - back, after.size() - front - back};
}

}  // namespace coterie::state
