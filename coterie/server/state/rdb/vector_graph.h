// A hierarchical navigable small world (Malkov & Yashunin 2018) over vectors, by cosine. Redis searches a
// vector set only along such a graph, and expects it in the file.
//
// Redis also demands that each link goes both ways. So, unlike in the paper, no link is ever dropped: a new
// node passes over neighbors that are full. That also keeps each layer connected.
#pragma once

#include <cstdint>
#include <deque>
#include <string_view>
#include <utility>
#include <vector>

namespace coterie::state::rdb {

class VectorGraph {
 public:
  using Links = std::vector<uint32_t>;       // nodes are numbered as they are added, from 0 on
  static constexpr size_t usual_links = 16;  // M in the paper, and Redis' default
  static constexpr size_t links_max(size_t layer) { return (layer == 0 ? 3 : 2) * usual_links; }

  // `codes`: a signed byte for each dimension. Returns how many distances it has computed.
  // REQUIRES: they outlive the graph, and are as many as those of the other nodes
  uint64_t add(std::string_view codes);
  size_t size() const { return nodes_.size(); }
  // Those of each layer, from the lowest. Nothing can be added afterwards.
  std::vector<Links> take_links(size_t node) { return std::move(nodes_[node].layers); }

 private:
  struct Node {
    const char* codes = nullptr;
    float inverse_length = 0;
    uint64_t seen_in_search = 0;
    std::vector<Links> layers = {};
  };
  struct Origin {  // a node, prepared for measuring distances from it
    std::vector<int16_t> codes;
    float inverse_length = 0;
  };
  using Near = std::pair<float, uint32_t>;  // a distance and a node

  Origin origin_at(uint32_t node) const;
  float distance(const Origin& from, uint32_t to);
  // At most `count` nodes, the nearest first.
  std::vector<Near> search(const Origin& from, Near start, size_t layer, size_t count);
  Links choose(const std::vector<Near>& candidates, size_t layer);

  std::deque<Node> nodes_;
  std::vector<uint32_t> newest_;  // of each layer
  size_t dimensions_ = 0;
  uint64_t searches_ = 0, distances_ = 0;
};

}  // namespace coterie::state::rdb
