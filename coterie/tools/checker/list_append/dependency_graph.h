// A graph whose edges say which transaction must come before which, and the search for a short
// cycle in it. Strongly connected components (Tarjan, 1972) tell in linear time whether there is a
// cycle. Only then does a breadth-first search look for one, within those components.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

namespace coterie::checker {

enum class Dependency : uint8_t {
  write_write,  // the second appended after the first
  write_read,   // the second read the append of the first
  read_write,   // the first did not see the append of the second
  pipeline,     // the first was sent ahead of the second on one connection
  real_time,    // the first was answered before the second was called
  onward,       // leaves a junction, and continues the edge that led there
};

using Dependencies = uint8_t;  // a set
constexpr Dependencies only(Dependency kind) {
  return static_cast<Dependencies>(1 << static_cast<int>(kind));
}

class DependencyGraph {
 public:
  // From one transaction to the next of a cycle.
  struct Link {
    uint32_t from = 0;
    Dependency kind = Dependency::onward;
    uint32_t item = 0;  // as given to add(); through junctions, that of the last edge
  };
  using Cycle = std::vector<Link>;

  // The transactions are the first vertices.
  explicit DependencyGraph(uint32_t transactions);

  // A vertex that is no transaction. It joins m transactions to n others with m + n edges.
  uint32_t add_junction();
  // An edge from a vertex to itself is left out.
  // REQUIRES: the kind is `onward` exactly if `from` is a junction; junctions alone form no cycle
  void add(uint32_t from, uint32_t to, Dependency kind, uint32_t item = 0);

  bool has_cycle(Dependencies allowed) const;
  // A cycle of allowed edges; empty if there is none. One with a single read_write edge is preferred.
  // It is the shortest, unless the components are too large to search from each of their vertices.
  // REQUIRES: if read_write is allowed, there is no cycle without it
  Cycle short_cycle(Dependencies allowed) const;

 private:
  static constexpr uint32_t no_index = UINT32_MAX;
  struct Edge {
    uint32_t to = 0, next = no_index;  // the next that leaves the same vertex
    uint32_t item = 0;
    Dependency kind = Dependency::onward;

    bool among(Dependencies allowed) const {
      return kind == Dependency::onward || (allowed & only(kind)) != 0;
    }
  };
  class Search;

  // By vertex: a number for its component, or no_index if it lies on no cycle.
  std::vector<uint32_t> components(Dependencies allowed) const;

  uint32_t transactions_;
  std::vector<uint32_t> first_edge_;  // by vertex
  std::deque<Edge> edges_;
};

}  // namespace coterie::checker
