// See dependency_graph.h.
#include "coterie/tools/checker/list_append/dependency_graph.h"

#include <algorithm>
#include <utility>

namespace coterie::checker {

namespace {
// No further search begins when so many edges have been followed.
constexpr uint64_t cycle_search_steps_max = 30'000'000;
}  // namespace

DependencyGraph::DependencyGraph(uint32_t transactions)
    : transactions_(transactions), first_edge_(transactions, no_index) {}

uint32_t DependencyGraph::add_junction() {
  first_edge_.push_back(no_index);
  return static_cast<uint32_t>(first_edge_.size() - 1);
}

void DependencyGraph::add(uint32_t from, uint32_t to, Dependency kind, uint32_t item) {
  if (from == to) return;
  edges_.push_back({to, first_edge_[from], item, kind});
  first_edge_[from] = static_cast<uint32_t>(edges_.size() - 1);
}

// With a stack of its own, because a path can be as long as the history.
std::vector<uint32_t> DependencyGraph::components(Dependencies allowed) const {
  struct Visit {
    uint32_t vertex, edge, lowest;
  };
  constexpr uint32_t unvisited = 0, finished = no_index;
  std::vector<uint32_t> component(first_edge_.size(), no_index), number(first_edge_.size()), open;
  std::vector<Visit> path;
  uint32_t visited = 0;
  const auto enter = [&](uint32_t vertex) {
    number[vertex] = ++visited;
    open.push_back(vertex);
    path.push_back({vertex, first_edge_[vertex], visited});
  };
  for (uint32_t root = 0; root < transactions_; ++root) {
    if (number[root] == unvisited) enter(root);
    while (!path.empty()) {
      if (Visit& visit = path.back(); visit.edge != no_index) {
        const Edge& edge = edges_[visit.edge];
        visit.edge = edge.next;
        if (!edge.among(allowed)) continue;
        if (number[edge.to] == unvisited) {
          enter(edge.to);
        } else {
          visit.lowest = std::min(visit.lowest, number[edge.to]);
        }
        continue;
      }
      const Visit left = path.back();
      path.pop_back();
      if (left.lowest < number[left.vertex]) {
        path.back().lowest = std::min(path.back().lowest, left.lowest);
        continue;
      }
      const bool alone = open.back() == left.vertex;
      while (number[left.vertex] != finished) {
        number[open.back()] = finished;
        if (!alone) component[open.back()] = left.vertex;
        open.pop_back();
      }
    }
  }
  return component;
}

bool DependencyGraph::has_cycle(Dependencies allowed) const {
  return std::ranges::any_of(components(allowed), [](uint32_t one) { return one != no_index; });
}

// Searches breadth first. A state is twice a vertex, plus 1 once the single read_write edge is used.
class DependencyGraph::Search {
 public:
  Search(const DependencyGraph& graph, Dependencies allowed)
      : graph_(graph), allowed_(allowed), component_(graph.components(allowed)) {}

  Cycle shortest(bool single_read_write) {
    single_read_write_ = single_read_write;
    steps_ = 0;
    std::vector<uint32_t> starts;
    for (uint32_t vertex = graph_.transactions_; vertex-- > 0;) {
      if (component_[vertex] != no_index) starts.push_back(vertex);
    }
    if (!starts.empty()) arrivals_.resize(2 * component_.size());
    std::vector<bool> tried(graph_.transactions_);
    Cycle best;
    while (!starts.empty() && steps_ < cycle_search_steps_max && best.size() != 2) {
      const uint32_t start = starts.back();
      starts.pop_back();
      if (tried[start]) continue;
      tried[start] = true;
      Cycle cycle = through(start, best.empty() ? SIZE_MAX : best.size() - 1);
      if (cycle.empty()) continue;
      // The edge that is to blame lies on this cycle, so a shorter one is likely to cross it.
      for (const Link& link : cycle) starts.push_back(link.from);
      best = std::move(cycle);
    }
    return best;
  }

 private:
  struct Arrival {
    uint32_t search = 0;  // the rest is left over from an earlier one unless this is search_
    uint32_t from = 0, edge = 0;
  };

  Cycle through(uint32_t start, size_t length_max) {
    ++search_;
    const uint32_t goal = 2 * start + (single_read_write_ ? 1 : 0);
    std::vector<uint32_t> level{2 * start}, next_level;
    for (size_t length = 1; length <= length_max && !level.empty(); ++length) {
      while (!level.empty()) {
        const uint32_t state = level.back();
        level.pop_back();
        expand(state, level, next_level);
        if (arrivals_[goal].search == search_) return trace(goal, 2 * start);
      }
      std::swap(level, next_level);
    }
    return {};
  }

  // A junction is no step of a cycle, so it stays on the level of the vertex that leads to it.
  void expand(uint32_t state, std::vector<uint32_t>& level, std::vector<uint32_t>& next_level) {
    for (uint32_t at = graph_.first_edge_[state / 2]; at != no_index; at = graph_.edges_[at].next) {
      const Edge& edge = graph_.edges_[at];
      ++steps_;
      if (!edge.among(allowed_) || component_[edge.to] != component_[state / 2]) continue;
      const uint32_t used =
          state % 2 + (single_read_write_ && edge.kind == Dependency::read_write ? 1 : 0);
      const uint32_t reached = 2 * edge.to + used;
      if (used > 1 || arrivals_[reached].search == search_) continue;
      arrivals_[reached] = {search_, state, at};
      (edge.to < graph_.transactions_ ? next_level : level).push_back(reached);
    }
  }

  Cycle trace(uint32_t state, uint32_t origin) const {
    Cycle cycle;
    do {
      const Arrival& arrival = arrivals_[state];
      const Edge& edge = graph_.edges_[arrival.edge];
      if (state / 2 < graph_.transactions_) cycle.push_back({.item = edge.item});
      cycle.back().from = arrival.from / 2;
      cycle.back().kind = edge.kind;
      state = arrival.from;
    } while (state != origin);
    std::reverse(cycle.begin(), cycle.end());
    return cycle;
  }

  const DependencyGraph& graph_;
  Dependencies allowed_;
  std::vector<uint32_t> component_;
  std::vector<Arrival> arrivals_;  // by state
  uint32_t search_ = 0;
  uint64_t steps_ = 0;
  bool single_read_write_ = false;
};

DependencyGraph::Cycle DependencyGraph::short_cycle(Dependencies allowed) const {
  Search search(*this, allowed);
  if ((allowed & only(Dependency::read_write)) != 0) {
    if (Cycle cycle = search.shortest(true); !cycle.empty()) return cycle;
  }
  return search.shortest(false);
}

}  // namespace coterie::checker
