// See chance.h.
#include "coterie/course/algorithms/quorum/chance.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "coterie/base/assert.h"

namespace coterie::quorum {

namespace {

constexpr size_t most_nodes = 20;

// The probabilities of 0 to n, up to a common factor, by the ratio of neighbours:
//   P(k + 1) / P(k) = (n - k) / (k + 1) * p / (1 - p)
// They begin with 1 at the most likely k and fall from there, so none grows too large, and one that
// vanishes does not matter beside the others. Nothing is subtracted, so nothing cancels out.
// REQUIRES: 0 < p < 1
std::vector<double> weights(size_t n, double p) {
  std::vector<double> weight(n + 1);
  const auto likely = std::min(n, static_cast<size_t>(static_cast<double>(n + 1) * p));
  const double odds = p / (1 - p);
  weight[likely] = 1;
  for (size_t k = likely; k < n; ++k)
    weight[k + 1] = weight[k] * (static_cast<double>(n - k) / static_cast<double>(k + 1) * odds);
  for (size_t k = likely; k > 0; --k)
    weight[k - 1] = weight[k] * (static_cast<double>(k) / static_cast<double>(n - k + 1) / odds);
  return weight;
}

// Of weight[from] to weight[to - 1], small ones first.
double sum(const std::vector<double>& weight, size_t from, size_t to) {
  double total = 0;
  size_t low = from, high = to;
  while (low < high) total += weight[low] < weight[high - 1] ? weight[low++] : weight[--high];
  return total;
}

}  // namespace

double exactly(size_t k, size_t n, double p) {
  COTERIE_ASSERT(0 <= p && p <= 1);
  if (k > n) return 0;
  if (p == 0) return k == 0 ? 1 : 0;
  if (p == 1) return k == n ? 1 : 0;
  const std::vector<double> weight = weights(n, p);
  return weight[k] / sum(weight, 0, n + 1);
}

double at_least(size_t k, size_t n, double p) {
  COTERIE_ASSERT(0 <= p && p <= 1);
  if (k == 0) return 1;
  if (k > n || p == 0) return 0;
  if (p == 1) return 1;
  const std::vector<double> weight = weights(n, p);
  const double below = sum(weight, 0, k), rest = sum(weight, k, n + 1);
  return rest / (below + rest);
}

double any_up(size_t n, double up) { return at_least(1, n, up); }
double majority_up(size_t n, double up) { return at_least(majority(n), n, up); }
double all_up(size_t n, double up) { return at_least(n, n, up); }

double quorum_up(const std::map<NodeId, double>& up,
                 const std::function<bool(const Nodes&)>& is_quorum) {
  COTERIE_ASSERT(up.size() <= most_nodes);
  const std::vector<std::pair<NodeId, double>> nodes(up.begin(), up.end());
  double total = 0;
  for (size_t set = 0; set < (size_t{1} << nodes.size()); ++set) {
    Nodes running;
    double chance = 1;
    for (size_t i = 0; i < nodes.size(); ++i) {
      const bool runs = ((set >> i) & 1) != 0;
      if (runs) running.insert(running.end(), nodes[i].first);
      chance *= runs ? nodes[i].second : 1 - nodes[i].second;
    }
    if (is_quorum(running)) total += chance;
  }
  return total;
}

double stale_read(const ReadWrite& sizes, size_t versions) {
  COTERIE_ASSERT(sizes.possible() && versions >= 1);
  const auto [n, r, w] = sizes;
  if (r + w > n) return 0;
  double one = 1;  // the r replicas are drawn one after the other, and none may hold the write
  for (size_t drawn = 0; drawn < r; ++drawn)
    one *= static_cast<double>(n - w - drawn) / static_cast<double>(n - drawn);
  double all = 1;
  for (size_t i = 0; i < versions; ++i) all *= one;
  return all;
}

}  // namespace coterie::quorum
