// See vector_graph.h.
#include "coterie/server/state/rdb/vector_graph.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <functional>
#include <queue>

#include "coterie/base/random.h"
#include "coterie/server/state/search/dot_product.h"

namespace coterie::state::rdb {

namespace {

float product_of_codes(const std::vector<int16_t>& wide, const char* narrow) {
  static const search::DotProduct dot_product = search::dot_products().back();
  constexpr size_t step = search::dot_product_size_max;
  int64_t sum = 0;
  for (size_t at = 0; at < wide.size(); at += step)
    sum += dot_product(&wide[at], narrow + at, std::min(wide.size() - at, step));
  return static_cast<float>(sum);
}

// Each layer has an eighth of the nodes of the one below it.
size_t layers_of_node(uint32_t node) {
  return 1 + static_cast<size_t>(std::countr_zero(static_cast<uint32_t>(mix_seed(node, 1))) / 3);
}

}  // namespace

uint64_t VectorGraph::add(std::string_view codes) {
  constexpr size_t candidates = 100, candidates_on_the_way = 4;
  const auto added = static_cast<uint32_t>(nodes_.size());
  const size_t layers = layers_of_node(added);
  dimensions_ = codes.size();
  Node& node = nodes_.emplace_back(Node{codes.data()});
  node.layers.resize(layers);
  Origin origin = origin_at(added);
  node.inverse_length = origin.inverse_length =
      1 / std::sqrt(std::max(product_of_codes(origin.codes, node.codes), 1.0F));

  const uint32_t entry = newest_.empty() ? added : newest_.back();
  Near start(distance(origin, entry), entry);
  for (size_t layer = newest_.size(); layer-- > 0;) {
    const std::vector<Near> found =
        search(origin, start, layer, layer < layers ? candidates : candidates_on_the_way);
    start = found.front();
    if (layer >= layers) continue;
    node.layers[layer] = choose(found, layer);
    for (const uint32_t other : node.layers[layer]) nodes_[other].layers[layer].push_back(added);
  }
  newest_.resize(std::max(newest_.size(), layers));
  std::fill_n(newest_.begin(), layers, added);
  return std::exchange(distances_, 0);
}

VectorGraph::Origin VectorGraph::origin_at(uint32_t node) const {
  const auto* codes = reinterpret_cast<const int8_t*>(nodes_[node].codes);
  return {{codes, codes + dimensions_}, nodes_[node].inverse_length};
}

float VectorGraph::distance(const Origin& from, uint32_t to) {
  ++distances_;
  const Node& node = nodes_[to];
  return -product_of_codes(from.codes, node.codes) * from.inverse_length * node.inverse_length;
}

std::vector<VectorGraph::Near> VectorGraph::search(const Origin& from, Near start, size_t layer,
                                                   size_t count) {
  std::priority_queue<Near, std::vector<Near>, std::greater<>> open;
  std::vector<Near> best{start};  // a heap with the farthest on top
  open.push(start);
  nodes_[start.second].seen_in_search = ++searches_;
  while (!open.empty() && open.top().first <= best.front().first) {
    const Links& links = nodes_[open.top().second].layers[layer];
    open.pop();
    for (const uint32_t other : links) {
      if (std::exchange(nodes_[other].seen_in_search, searches_) == searches_) continue;
      const Near near(distance(from, other), other);
      if (best.size() == count) {
        if (near.first >= best.front().first) continue;
        std::pop_heap(best.begin(), best.end());
        best.pop_back();
      }
      best.push_back(near);
      std::push_heap(best.begin(), best.end());
      open.push(near);
    }
  }
  std::sort_heap(best.begin(), best.end());
  return best;
}

// It prefers links in different directions, which lead out of a cluster of similar vectors.
VectorGraph::Links VectorGraph::choose(const std::vector<Near>& candidates, size_t layer) {
  const size_t most = links_max(layer) / 3;
  Links chosen, spare;
  std::vector<Origin> origins;
  for (const Near& near : candidates) {
    if (chosen.size() == most) break;
    if (nodes_[near.second].layers[layer].size() == links_max(layer)) continue;
    const bool is_behind_another = std::ranges::any_of(
        origins, [&](const Origin& other) { return distance(other, near.second) <= near.first; });
    (is_behind_another ? spare : chosen).push_back(near.second);
    if (!is_behind_another) origins.push_back(origin_at(near.second));
  }
  for (size_t i = 0; i < spare.size() && chosen.size() < most / 2; ++i) chosen.push_back(spare[i]);
  if (chosen.empty()) chosen.push_back(newest_[layer]);  // it has room: no node has chosen it yet
  return chosen;
}

}  // namespace coterie::state::rdb
