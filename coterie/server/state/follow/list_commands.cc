// The commands for the splices of a list (value_commands.h). Redis pushes and trims at the ends, and replaces
// an element by its rank, but it inserts and removes in the middle only by content. So LSET first puts a
// placeholder at the rank, which LINSERT or LREM then find.
#include <algorithm>
#include <utility>
#include <vector>

#include "coterie/server/state/follow/value_commands.h"
#include "coterie/server/state/values/collection_trees.h"

namespace coterie::state::follow {

namespace {

// Each splice shrinks as its commands are written.
class ListCommands : public ValueCommands {
 public:
  ListCommands(std::string_view key, const Value& before, const Value& after)
      : key_(key),
        old_value_(unpacked(before)),
        value_(unpacked(after)),
        old_size_(before.list().size()),
        after_(value_.list()),
        differ_(Differ::between(old_value_, value_)) {}

  Progress write(CommandWriter& out) override {
    if (differ_ != nullptr) {
      const Progress found = encode_changes(*differ_, out, [&](const ValueChange& change) {
        return collect(std::get<ListSplice>(change));
      });
      if (found != Progress::done) return found;
      differ_ = nullptr;
      join_near_tail();
    }
    for (; next_ < splices_.size(); out.charge(WorkBudget::work_of_element)) {
      if (!out.has_room()) return Progress::paused;
      ListSplice& splice = splices_[next_];
      if (splice.removed + splice.added == 0) {
        ++next_;
      } else if (!write_without_search(out, splice)) {
        const bool from_tail = splice.removed > 0 && splice.first.before > old_size_ / 2;
        const Progress checked =
            from_tail ? check_tail(out, splice.first.before)
                      : check_placeholder(out, value_, checked_, splice.first.after + splice.added);
        if (checked != Progress::done) return checked;
        splice.removed > 0 ? remove_in_middle(out, splice, from_tail)
                           : insert_in_middle(out, splice);
      }
    }
    return Progress::done;
  }

 private:
  static Value unpacked(const Value& value) {
    Value copy = value;
    if (value.list().is_packed()) CollectionTrees::for_write(copy);
    return copy;
  }

  // It gives up before the list could become empty, which would delete the key.
  Progress collect(const ListSplice& splice) {
    if (!splices_.empty() &&
        splices_.back().first.after + splices_.back().added == splice.first.after) {
      splices_.back().removed += splice.removed;
      splices_.back().added += splice.added;
    } else {
      splices_.push_back(splice);
    }
    added_ += splice.added;
    return added_ * 4 >= after_.size() * 3 ? Progress::gave_up : Progress::done;
  }

  // LINSERT searches from the head, so near the tail of a long list it is cheaper to push the rest again.
  void join_near_tail() {
    uint64_t added = 0;
    for (size_t i = splices_.size(); i-- > 0;) {
      ListSplice& splice = splices_[i];
      added += splice.added;
      const uint64_t rest = after_.size() - splice.first.after;
      if (splice.removed >= splice.added ||
          rest - added > std::min(splice.first.after / 8, 2 * added))
        continue;
      splice = {splice.first, old_size_ - splice.first.before, rest};
      splices_.resize(i + 1);
    }
  }

  bool write_without_search(CommandWriter& out, ListSplice& splice) const {
    uint64_t& rank = splice.first.after;
    const bool is_head = rank == 0;
    const bool is_tail = rank + splice.added == after_.size();
    if ((is_head || is_tail) && splice.removed > 0) {
      const uint64_t removed = std::exchange(splice.removed, 0);
      is_head ? out.command("LTRIM", key_, removed, -1) : out.command("LTRIM", key_, 0, rank - 1);
      return true;
    }
    if (is_head) {
      out.join({"LPUSH", key_}, after_.at(splice.added - 1).view());
    } else if (is_tail) {
      out.join({"RPUSH", key_}, after_.at(rank++).view());
    } else if (splice.removed > 0 && splice.added > 0) {
      out.command("LSET", key_, rank, after_.at(rank).view());
      ++rank;
      --splice.removed;
    } else {
      return false;
    }
    --splice.added;
    return true;
  }

  // Redis finds the first match, so no element that it passes may look like the placeholder. `checked` rises.
  static Progress check_placeholder(CommandWriter& out, const Value& list, uint64_t& checked,
                                    uint64_t end) {
    while (checked < end) {
      const uint64_t count = std::min<uint64_t>(end - checked, ListTraits::leaf_max);
      const auto want = [&](WantedValues& wanted) {
        CollectionTrees::of(list).want_ranks(checked, count, wanted);
      };
      if (!out.has_room() || !out.has_values(want)) return Progress::paused;
      bool is_taken = false;
      list.list().visit(checked, count,
                        [&](const ElementText& one) { is_taken |= one.view() == placeholder; });
      if (is_taken) return Progress::gave_up;
      checked += count;
      out.charge(count);
    }
    return Progress::done;
  }

  // Behind the splice that is being written, Redis still has the old elements.
  Progress check_tail(CommandWriter& out, uint64_t old_rank) {
    checked_in_tail_ = std::max(checked_in_tail_, old_rank);
    return check_placeholder(out, old_value_, checked_in_tail_, old_size_);
  }

  void remove_in_middle(CommandWriter& out, ListSplice& splice, bool from_tail) {
    out.command("LSET", key_, splice.first.after + placeholders_++, placeholder);
    if (--splice.removed > 0) return;
    const auto count = static_cast<int64_t>(std::exchange(placeholders_, 0));
    out.command("LREM", key_, from_tail ? -count : count, placeholder);
  }

  // The placeholder stands in for the element that follows the new ones.
  void insert_in_middle(CommandWriter& out, ListSplice& splice) {
    uint64_t& rank = splice.first.after;
    if (std::exchange(placeholders_, 1) == 0) out.command("LSET", key_, rank, placeholder);
    out.command("LINSERT", key_, "BEFORE", placeholder, after_.at(rank++).view());
    if (--splice.added > 0) return;
    out.command("LSET", key_, rank, after_.at(rank).view());
    placeholders_ = 0;
  }

  const std::string_view key_;
  const Value old_value_, value_;
  const uint64_t old_size_;
  const ListValue& after_;
  std::unique_ptr<Differ> differ_;   // nullptr: all splices have been collected
  std::vector<ListSplice> splices_;  // an element stays between any two
  uint64_t added_ = 0;               // by all of them
  size_t next_ = 0;
  uint64_t checked_ = 0;          // elements at the head that are no placeholder
  uint64_t checked_in_tail_ = 0;  // a rank of `old_value_`
  uint64_t placeholders_ = 0;     // that Redis has now
};

}  // namespace

std::unique_ptr<ValueCommands> list_commands(std::string_view key, const Value& before,
                                             const Value& after) {
  return std::make_unique<ListCommands>(key, before, after);
}

}  // namespace coterie::state::follow
