// Single points of failure of a network. A node whose loss cuts a network in two is an articulation
// point, such a line a bridge (Tarjan, "Depth-first search and linear graph algorithms", 1972;
// Hopcroft & Tarjan 1973).
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

namespace coterie::labs {

using Line = std::pair<size_t, size_t>;

struct Graph {
  size_t nodes = 0;
  std::vector<Line> lines;  // between different nodes; each at most once
};

struct WeakPoints {
  std::vector<size_t> nodes;  // ascending
  std::vector<Line> lines;    // as the graph has them
  bool none() const { return nodes.empty() && lines.empty(); }
};

// REQUIRES: the graph is connected, and has at most some thousand nodes (it goes as deep).
WeakPoints weak_points(const Graph& graph);

// The single lines that could be added so that no weak point is left.
std::vector<Line> cures(const Graph& graph);

// The "distributed database" of the course (Module 01, section 2.2), which replaces a design with a
// single point of failure.
Graph course_graph();

}  // namespace coterie::labs
