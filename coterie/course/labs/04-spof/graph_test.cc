// The depth-first search finds the same as removing each node and each line.
#include "coterie/course/labs/04-spof/graph.h"

#include <algorithm>
#include <numeric>

#include <gtest/gtest.h>

#include "coterie/base/random.h"

namespace coterie::labs {

namespace {

size_t parts(const Graph& graph, size_t without_node, size_t without_line) {
  std::vector<size_t> part(graph.nodes);
  std::iota(part.begin(), part.end(), 0);
  for (size_t round = 0; round < graph.nodes; ++round) {
    for (size_t i = 0; i < graph.lines.size(); ++i) {
      const auto [a, b] = graph.lines[i];
      if (i == without_line || a == without_node || b == without_node) continue;
      part[a] = part[b] = std::min(part[a], part[b]);
    }
  }
  size_t count = 0;
  for (size_t node = 0; node < graph.nodes; ++node)
    count += node != without_node && part[node] == node ? 1 : 0;
  return count;
}

TEST(Graph, TheCoursesDistributedDatabaseHasASinglePointOfFailure) {
  const WeakPoints weak = weak_points(course_graph());
  EXPECT_EQ(weak.nodes, std::vector<size_t>{4});
  EXPECT_EQ(weak.lines, (std::vector<Line>{{4, 6}}));
  EXPECT_EQ(cures(course_graph()).size(), 5u);  // node 6 to any that it does not have yet
}

TEST(Graph, FindsWhatTryingEachLossFinds) {
  Random random(3);
  const size_t none = SIZE_MAX;
  size_t with_weak_points = 0;
  for (int i = 0; i < 2'000; ++i) {
    Graph graph{2 + random.below(8), {}};
    for (size_t a = 0; a < graph.nodes; ++a) {
      for (size_t b = a + 1; b < graph.nodes; ++b) {
        if (random.chance(0.35)) graph.lines.emplace_back(a, b);
      }
    }
    if (parts(graph, none, none) != 1) continue;
    WeakPoints tried;
    for (size_t node = 0; node < graph.nodes; ++node)
      if (parts(graph, node, none) > 1) tried.nodes.push_back(node);
    for (size_t line = 0; line < graph.lines.size(); ++line)
      if (parts(graph, none, line) > 1) tried.lines.push_back(graph.lines[line]);
    WeakPoints found = weak_points(graph);
    std::sort(found.lines.begin(), found.lines.end());
    EXPECT_EQ(found.nodes, tried.nodes);
    EXPECT_EQ(found.lines, tried.lines);
    with_weak_points += tried.none() ? 0 : 1;
  }
  EXPECT_GT(with_weak_points, 200u);
}

}  // namespace

}  // namespace coterie::labs
