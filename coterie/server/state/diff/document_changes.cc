// See document_changes.h.
#include "coterie/server/state/diff/document_changes.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "coterie/base/text/utf8.h"

namespace coterie::state::json {

namespace {

// How many elements of `after` from `first` on are identical to those `shift` places later in `before`.
uint32_t identical_run(const Node& before, const Node& after, uint32_t first, uint32_t shift) {
  uint32_t rank = first;
  while (rank < after.size()) {
    const uint32_t shared = after.shared_run(rank, before, rank + shift);
    if (shared == 0 && !identical(before.at(rank + shift), after.at(rank))) break;
    rank += std::max(shared, 1u);
  }
  return rank - first;
}

// Its functions return false when the differences have become too large.
class VersionComparer {
 public:
  explicit VersionComparer(uint64_t bytes_max) : bytes_left_(bytes_max) {}

  bool compare(const Node& before, const Node& after) {
    if (before.is_packed() && after.is_packed() ? identical(before, after)
                                                : before.shares_all_with(after))
      return true;
    if (before.kind() != after.kind() || before.size() == 0 || after.size() == 0)
      return identical(before, after) || note(NodeRef(after), false);
    return after.is(Kind::array) ? compare_arrays(before, after) : compare_objects(before, after);
  }

  std::vector<Difference> take() { return std::move(found_); }

 private:
  struct Step {
    const std::string_view* name;  // nullptr: in an array
    uint32_t rank;
  };

  // `before` or `after` is nullptr if that version does not have the child.
  bool compare_child(Step step, NodeRef before, NodeRef after) {
    steps_.push_back(step);
    const bool fits = before != nullptr && after != nullptr
                          ? compare(*before, *after)
                          : note(after, before == nullptr && after != nullptr);
    steps_.pop_back();
    return fits;
  }

  bool compare_arrays(const Node& before, const Node& after) {
    const uint32_t common = std::min(before.size(), after.size());
    uint32_t rank = 0;
    if (const uint32_t removed = before.size() - common; removed > 0) {
      // If one range was cut out, the elements behind it have not changed.
      rank = identical_run(before, after, 0, 0);
      if (rank + identical_run(before, after, rank, removed) == common)
        return remove_range(rank, removed);
    }
    while (rank < common) {
      const uint32_t shared = before.shared_run(rank, after, rank);
      if (shared == 0 &&
          !compare_child({nullptr, rank}, before.child_at(rank), after.child_at(rank)))
        return false;
      rank += std::max(shared, 1u);
    }
    return remove_range(common, before.size() - common) && add_from(after, common);
  }

  // Members that are out of order are removed, and added again at the end.
  bool compare_objects(const Node& before, const Node& after) {
    uint32_t kept = 0;
    for (uint32_t rank = 0; rank < before.size();) {
      const bool more = kept < after.size();
      if (const uint32_t shared = more ? before.shared_run(rank, after, kept) : 0; shared > 0) {
        rank += shared;
        kept += shared;
        continue;
      }
      const std::string_view name = before.name_at(rank);
      const NodeRef successor =
          more && after.name_at(kept) == name ? after.child_at(kept++) : nullptr;
      if (!compare_child({&name, rank}, before.child_at(rank), successor)) return false;
      ++rank;
    }
    return add_from(after, kept);
  }

  // From the back, so that each pointer is that of the element in the first version.
  bool remove_range(uint32_t first, uint32_t count) {
    while (count > 0) {
      if (!compare_child({nullptr, first + --count}, nullptr, nullptr)) return false;
    }
    return true;
  }

  bool add_from(const Node& container, uint32_t first) {
    return container.visit(first,
                           [&](uint32_t rank, const std::string_view* name, const Node& child) {
                             return compare_child({name, rank}, nullptr, NodeRef(child));
                           });
  }

  bool note(NodeRef node, bool is_new) {
    std::string pointer;
    for (const Step& step : steps_) {
      pointer += '/';
      if (step.name == nullptr) {
        pointer += std::to_string(step.rank);
        continue;
      }
      if (pointer.size() + step.name->size() > bytes_left_) return false;
      for (const char c : *step.name)
        pointer += c == '~' ? "~0" : c == '/' ? "~1" : std::string_view(&c, 1);
    }
    const uint64_t bytes = pointer.size() + (node != nullptr ? node->weight().text_bytes : 0);
    if (bytes > bytes_left_) return false;
    bytes_left_ -= bytes;
    found_.push_back(
        {std::move(pointer), node != nullptr ? std::optional(*node) : std::nullopt, is_new});
    return true;
  }

  uint64_t bytes_left_;
  std::vector<Step> steps_;
  std::vector<Difference> found_;
};

}  // namespace

std::optional<std::vector<Difference>> differences(const Node& before, const Node& after,
                                                   uint64_t bytes_max) {
  VersionComparer comparer(bytes_max);
  if (!comparer.compare(before, after)) return std::nullopt;
  return comparer.take();
}

std::string take_pointer_step(std::string_view& pointer) {
  std::string step;
  size_t i = 1;
  for (; i < pointer.size() && pointer[i] != '/'; ++i) {
    const bool escaped = pointer[i] == '~' && i + 1 < pointer.size();
    step += !escaped ? pointer[i] : pointer[++i] == '1' ? '/' : '~';
  }
  pointer.remove_prefix(i);
  return step;
}

std::optional<uint32_t> rank_of_pointer_step(const Node& node, const std::string& step) {
  if (node.is(Kind::object))
    return is_utf8(step) ? std::optional(node.rank_of(step).value_or(node.size())) : std::nullopt;
  uint32_t rank = 0;
  const auto [end, error] = std::from_chars(step.data(), step.data() + step.size(), rank);
  const bool fits = node.is(Kind::array) && error == std::errc() &&
                    end == step.data() + step.size() && rank <= node.size();
  return fits ? std::optional(rank) : std::nullopt;
}

}  // namespace coterie::state::json
