// The edits of a list (value_edits.h). Its elements have no names, and a queue changes at both ends, so
// the two versions are aligned by what they share in memory: first by the nodes of their trees, and in the
// gaps between those by the bytes of long elements. Short elements in a gap may be sent again.
#include <algorithm>
#include <map>
#include <vector>

#include "coterie/server/state/edits/list_runs.h"
#include "coterie/server/state/edits/tree_changes.h"
#include "coterie/server/state/edits/value_edits.h"

namespace coterie::state {

namespace {

using ListTree = CowTree<ListTraits>;

constexpr uint64_t removed_in_one_edit_max = 1024;

// The receiver's list is always `after` up to at_.after, followed by `before` from at_.before on.
class ListEdits : public ValueEdits {
 public:
  ListEdits(const ListTree& before, const ListTree& after)
      : before_(before), after_(after), runs_(shared_list_runs(before, after)) {}

  bool write(EditWriter& out) override {
    for (; next_run_ < runs_.size(); out.charge(EditWriter::work_of_element)) {
      if (!out.has_room()) return false;
      const SharedListRun& run = runs_[next_run_];
      if (at_.after < run.first.after) {
        put_next_element(out, run.first.before);
      } else if (at_.before < run.first.before) {
        remove_up_to(out, run.first.before);
      } else {
        at_.skip(run.elements);
        ++next_run_;
        index_valid_until_ = 0;
      }
    }
    return true;
  }

 private:
  void put_next_element(EditWriter& out, uint64_t gap_end) {
    const Bytes element = *after_.at(at_.after);
    const uint64_t old_rank = old_rank_of(element, gap_end);
    if (old_rank == gap_end) {
      out.put(EditKind::list_insert, at_.after++, element.view());
    } else if (old_rank == at_.before) {
      at_.skip(1);
    } else {
      remove_up_to(out, old_rank);
    }
  }

  void remove_up_to(EditWriter& out, uint64_t old_rank) {
    const uint64_t count = std::min(old_rank - at_.before, removed_in_one_edit_max);
    out.put(EditKind::list_remove, at_.after, count);
    out.charge(count * EditWriter::work_of_element);
    at_.before += count;
  }

  // `gap_end`: it was not found in the rest of the gap.
  uint64_t old_rank_of(const Bytes& element, uint64_t gap_end) {
    if (at_.before == gap_end) return gap_end;
    if (element.size() <= Bytes::inline_bytes_max)
      return *before_.at(at_.before) == element ? at_.before : gap_end;
    if (at_.before >= index_valid_until_) index_gap(gap_end);
    const auto found = old_ranks_.find(element.view().data());
    // The address may be that of a block which has left the cache.
    const bool usable = found != old_ranks_.end() && found->second >= at_.before &&
                        same_bytes(*before_.at(found->second), element);
    return usable ? found->second : gap_end;
  }

  // What a queue has kept lies at an end of the gap, in a leaf or two.
  void index_gap(uint64_t gap_end) {
    constexpr uint64_t window = 2 * ListTraits::leaf_max;
    const auto add = [&](uint64_t rank, uint64_t end) {
      if (rank >= end) return;
      before_.visit(rank, [&](const Bytes& old) {
        old_ranks_.emplace(old.view().data(), rank);
        return ++rank < end;
      });
    };
    old_ranks_.clear();
    const uint64_t front_end = std::min(at_.before + 2 * window, gap_end);
    add(at_.before, front_end);
    add(std::max(front_end, gap_end - std::min(gap_end, window)), gap_end);
    index_valid_until_ = at_.before + window;
  }

  const ListTree& before_;
  const ListTree& after_;
  const std::vector<SharedListRun> runs_;
  size_t next_run_ = 0;
  TreePosition at_;
  std::map<const char*, uint64_t> old_ranks_;  // by the address of their bytes
  uint64_t index_valid_until_ = 0;
};

}  // namespace

std::unique_ptr<ValueEdits> list_edits(const ListValue& before, const ListValue& after) {
  return std::make_unique<ListEdits>(before.tree(), after.tree());
}

bool apply_list_edit(EditKind edit, snapshot::FrameReader& in, ListValue& list) {
  const auto rank = in.get<uint64_t>();
  if (rank > list.size()) return false;
  if (edit == EditKind::list_insert) return list.insert(rank, in.get_bytes()), true;
  auto count = in.get<uint64_t>();
  if (edit != EditKind::list_remove ||
      count > std::min(list.size() - rank, removed_in_one_edit_max))
    return false;
  for (; count > 0; --count) list.erase_at(rank);
  return true;
}

}  // namespace coterie::state
