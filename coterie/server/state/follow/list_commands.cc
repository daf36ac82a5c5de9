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
  ListCommands(std::string_view key, const Value& before, const Value& after,
               std::unique_ptr<Differ> differ)
      : key_(key),
        old_size_(before.list().size()),
        value_(after),
        after_(after.list()),
        differ_(std::move(differ)) {}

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
        const Progress checked = check_placeholder(out, splice.first.after + splice.added);
        if (checked != Progress::done) return checked;
        splice.removed > 0 ? remove_in_middle(out, splice) : insert_in_middle(out, splice);
      }
    }
    return Progress::done;
  }

 private:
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

  // Redis searches from the head, so near the tail of a long list it is cheaper to push the rest again.
  void join_near_tail() {
    uint64_t added = 0;
    for (size_t i = splices_.size(); i-- > 0;) {
      ListSplice& splice = splices_[i];
      added += splice.added;
      const uint64_t rest = after_.size() - splice.first.after;
      if (splice.removed == splice.added ||
          rest - added > std::min(splice.first.after / 8, ListTraits::leaf_max + added))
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
      out.command("LPUSH", key_, after_.at(splice.added - 1).view());
    } else if (is_tail) {
      out.command("RPUSH", key_, after_.at(rank++).view());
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

  // Redis finds the first match, so no element before `end` may look like the placeholder.
  Progress check_placeholder(CommandWriter& out, uint64_t end) {
    while (checked_ < end) {
      const uint64_t count = std::min<uint64_t>(end - checked_, ListTraits::leaf_max);
      const auto want = [&](WantedValues& wanted) {
        CollectionTrees::of(value_).want_ranks(checked_, count, wanted);
      };
      if (!out.has_room() || !out.has_values(want)) return Progress::paused;
      bool is_taken = false;
      after_.visit(checked_, count,
                   [&](const ElementText& one) { is_taken |= one.view() == placeholder; });
      if (is_taken) return Progress::gave_up;
      checked_ += count;
      out.charge(count);
    }
    return Progress::done;
  }

  void remove_in_middle(CommandWriter& out, ListSplice& splice) {
    out.command("LSET", key_, splice.first.after + placeholders_++, placeholder);
    if (--splice.removed == 0)
      out.command("LREM", key_, std::exchange(placeholders_, 0), placeholder);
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
  const uint64_t old_size_;
  const Value& value_;
  const ListValue& after_;
  std::unique_ptr<Differ> differ_;   // nullptr: all splices have been collected
  std::vector<ListSplice> splices_;  // an element stays between any two
  uint64_t added_ = 0;               // by all of them
  size_t next_ = 0;
  uint64_t checked_ = 0;       // elements at the head that are no placeholder
  uint64_t placeholders_ = 0;  // that Redis has now
};

}  // namespace

std::unique_ptr<ValueCommands> list_commands(std::string_view key, const Value& before,
                                             const Value& after, std::unique_ptr<Differ> differ) {
  return std::make_unique<ListCommands>(key, before, after, std::move(differ));
}

}  // namespace coterie::state::follow
