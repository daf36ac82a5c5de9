// The delta of a list (value_commands.h). Redis cannot insert at a rank. So the follower keeps one stretch of
// the old list, in which single elements are replaced, and the rest is pushed at both ends.
#include <algorithm>
#include <map>
#include <utility>

#include "coterie/server/state/edits/list_runs.h"
#include "coterie/server/state/follow/value_commands.h"

namespace coterie::state::follow {

namespace {

using Elements = CowTree<ListTraits>;

// From the first to the last of the shared runs that have moved by the most common distance.
SharedListRun stretch_to_keep(const Elements& before, const Elements& after) {
  struct Stretch {
    SharedListRun whole;
    uint64_t shared = 0;
  };
  std::map<uint64_t, Stretch> by_distance;
  Stretch best;
  for (const SharedListRun& run : shared_list_runs(before, after)) {
    Stretch& own =
        by_distance.try_emplace(run.first.after - run.first.before, Stretch{run}).first->second;
    own.whole.elements = run.first.after + run.elements - own.whole.first.after;
    own.shared += run.elements;
    if (own.shared > best.shared) best = own;
  }
  return best.whole;
}

// The leaves beside it were copied, but most of their elements are as they were.
void widen(SharedListRun& kept, const Elements& before, const Elements& after) {
  const auto is_same_at = [&](uint64_t old_rank, uint64_t new_rank) {
    return old_rank < before.size() && new_rank < after.size() &&
           same_bytes(*before.at(old_rank), *after.at(new_rank));
  };
  auto& [first, elements] = kept;
  const uint64_t most = elements + uint64_t{4} * ListTraits::leaf_max;
  while (elements < most && is_same_at(first.before - 1, first.after - 1))
    --first.before, --first.after, ++elements;
  while (elements < most && is_same_at(first.before + elements, first.after + elements)) ++elements;
}

class ListDelta : public ValueCommands {
 public:
  ListDelta(std::string_view key, const Elements& before, const Elements& after, SharedListRun kept)
      : key_(key),
        before_(before),
        after_(after),
        kept_(kept),
        front_(kept.first.after),
        back_(kept.first.after + kept.elements) {}

  Progress write(CommandWriter& out) override {
    if (!std::exchange(is_trimmed_, true) && kept_.elements < before_.size())
      out.command("LTRIM", key_, kept_.first.before, kept_.first.before + kept_.elements - 1);
    for (; out.has_room(); out.budget().charge(EditWriter::work_of_element)) {
      if (compared_ < kept_.elements) {
        compare_next(out);
      } else if (front_ > 0) {
        out.command("LPUSH", key_, after_.at(--front_)->view());
      } else if (back_ < after_.size()) {
        out.command("RPUSH", key_, after_.at(back_++)->view());
      } else {
        return Progress::done;
      }
    }
    return Progress::paused;
  }

 private:
  void compare_next(CommandWriter& out) {
    TreePosition at = kept_.first;
    at.skip(compared_);
    const Bytes& element = *after_.at(at.after);
    if (!same_bytes(*before_.at(at.before), element))
      out.command("LSET", key_, compared_, element.view());
    compared_ += std::max<uint64_t>(before_.shared_run(at.before, after_, at.after), 1);
  }

  const std::string_view key_;
  const Elements &before_, &after_;
  const SharedListRun kept_;
  bool is_trimmed_ = false;
  uint64_t compared_ = 0;
  uint64_t front_, back_;  // the ranks of `after_` between which the follower has all
};

}  // namespace

std::unique_ptr<ValueCommands> list_delta(std::string_view key, const ListValue& before,
                                          const ListValue& after) {
  SharedListRun kept = stretch_to_keep(before.tree(), after.tree());
  widen(kept, before.tree(), after.tree());
  if (kept.elements <= after.size() / 4) return nullptr;
  return std::make_unique<ListDelta>(key, before.tree(), after.tree(), kept);
}

}  // namespace coterie::state::follow
