// See graph.h.
#include "coterie/course/labs/04-spof/graph.h"

#include <algorithm>

namespace coterie::labs {

namespace {

// A walk through the graph numbers the nodes as it meets them. `low` is the smallest number that
// can be reached from a node and all found behind it without the line by which it was found.
class Walk {
 public:
  explicit Walk(const Graph& graph) : graph_(graph), number_(graph.nodes), low_(graph.nodes) {
    if (graph.nodes > 0) visit(0, graph.lines.size());
    std::sort(found_.nodes.begin(), found_.nodes.end());
    found_.nodes.erase(std::unique(found_.nodes.begin(), found_.nodes.end()), found_.nodes.end());
  }
  WeakPoints take() { return std::move(found_); }

 private:
  void visit(size_t node, size_t by_line) {
    number_[node] = low_[node] = ++count_;
    size_t branches = 0;
    for (size_t i = 0; i < graph_.lines.size(); ++i) {
      const Line& line = graph_.lines[i];
      if (i == by_line || (line.first != node && line.second != node)) continue;
      const size_t next = line.first == node ? line.second : line.first;
      if (number_[next] != 0) {
        low_[node] = std::min(low_[node], number_[next]);
        continue;
      }
      branches += 1;
      visit(next, i);
      low_[node] = std::min(low_[node], low_[next]);
      if (low_[next] > number_[node]) found_.lines.push_back(line);
      // The first node is a weak point only when the walk had to begin anew from it.
      if (low_[next] >= number_[node] && (number_[node] > 1 || branches > 1))
        found_.nodes.push_back(node);
    }
  }

  const Graph& graph_;
  std::vector<size_t> number_, low_;
  size_t count_ = 0;
  WeakPoints found_;
};

}  // namespace

WeakPoints weak_points(const Graph& graph) { return Walk(graph).take(); }

std::vector<Line> cures(const Graph& graph) {
  std::vector<Line> found;
  for (size_t a = 0; a < graph.nodes; ++a) {
    for (size_t b = a + 1; b < graph.nodes; ++b) {
      Graph more = graph;
      more.lines.emplace_back(a, b);
      const bool there = std::any_of(graph.lines.begin(), graph.lines.end(), [&](const Line& line) {
        return line == Line{a, b} || line == Line{b, a};
      });
      if (!there && weak_points(more).none()) found.emplace_back(a, b);
    }
  }
  return found;
}

Graph course_graph() {
  return {7, {{0, 1}, {1, 2}, {0, 3}, {1, 4}, {2, 5}, {3, 4}, {4, 5}, {4, 6}}};
}

}  // namespace coterie::labs
