// See list_runs.h.
#include "coterie/server/state/edits/list_runs.h"

#include <algorithm>
#include <map>

namespace coterie::state {

namespace {

using ListNodes = tree::Nodes<ListTraits>;

// Nodes of one height, each with the rank of its first element.
struct ListRow {
  explicit ListRow(const CowTree<ListTraits>& of) {
    if (!of.empty()) nodes.emplace_back(of.root(), 0);
  }
  unsigned height() const { return nodes.front().first->height; }
  void descend() {
    std::vector<std::pair<const tree::Node*, uint64_t>> below;
    for (auto [node, rank] : nodes) {
      const auto& inner = ListNodes::inner(node);
      for (unsigned i = 0; i < inner.count; rank += inner.totals[i++])
        below.emplace_back(inner.children[i], rank);
    }
    nodes = std::move(below);
  }

  std::vector<std::pair<const tree::Node*, uint64_t>> nodes;
};

// Takes the nodes that both rows have out of them.
void take_shared_nodes(ListRow& before, ListRow& after, std::vector<SharedListRun>& runs) {
  std::map<const tree::Node*, uint64_t> unmatched(before.nodes.begin(), before.nodes.end());
  std::erase_if(after.nodes, [&](const auto& placed) {
    const auto found = unmatched.find(placed.first);
    if (found == unmatched.end()) return false;
    runs.push_back({{found->second, placed.second}, ListNodes::total(placed.first)});
    unmatched.erase(found);
    return true;
  });
  std::erase_if(before.nodes,
                [&](const auto& placed) { return !unmatched.contains(placed.first); });
}

}  // namespace

std::vector<SharedListRun> shared_list_runs(const CowTree<ListTraits>& before,
                                            const CowTree<ListTraits>& after) {
  std::vector<SharedListRun> runs;
  for (ListRow old_row(before), new_row(after); !old_row.nodes.empty() && !new_row.nodes.empty();) {
    const unsigned old_height = old_row.height(), new_height = new_row.height();
    if (old_height == new_height) take_shared_nodes(old_row, new_row, runs);
    if (old_height == 0 && new_height == 0) break;
    if (old_height >= new_height) old_row.descend();
    if (new_height >= old_height) new_row.descend();
  }
  std::ranges::sort(runs, {}, [](const SharedListRun& run) { return run.first.after; });
  runs.push_back({{before.size(), after.size()}, 0});
  return runs;
}

}  // namespace coterie::state
