// See fusion.h. Reciprocal rank fusion is from Cormack, Clarke & Büttcher 2009.
#include "coterie/server/state/search/query/fusion.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

namespace coterie::state::search {

namespace {

void sort_by_rank(std::vector<Row>& rows, bool descending) {
  std::ranges::sort(rows, [&](const Row& one, const Row& other) {
    const int order = compare(one.rank, other.rank, descending);
    return order != 0 ? order < 0 : one.key < other.key;
  });
}

// Higher is nearer, and 1 is the same vector.
double similarity_of(const SearchRequest& by_vector, double distance) {
  const Metric metric = by_vector.schema->fields[by_vector.query.vectors.back().field].metric;
  return metric == Metric::l2 ? 1 / (1 + distance) : (2 - distance) / 2;
}

}  // namespace

std::deque<Row> fused(const SearchRequest& request, std::vector<Row> rows) {
  const Fusion& fusion = request.fusion;
  std::vector<Row> sides[2];
  for (Row& row : rows) sides[row.sorted.is_null() ? 0 : 1].push_back(std::move(row));
  std::map<std::string, Row> by_key;
  for (const bool is_text : {true, false}) {
    std::vector<Row>& side = sides[is_text ? 0 : 1];
    sort_by_rank(side, is_text);
    side.resize(std::min<uint64_t>(side.size(), (is_text ? request : *request.by_vector).rows_max));
    const double best = side.empty() ? 0 : side[0].rank.number().value_or(0);
    for (size_t i = 0; i < side.size(); ++i) {
      const double rank = side[i].rank.number().value_or(0);
      const double own = !is_text                     ? similarity_of(*request.by_vector, rank)
                         : !request.query.has_words() ? 0
                                                      : final_score(request.scoring, rank, best);
      const double share = fusion.is_linear ? (is_text ? fusion.alpha : fusion.beta) * own
                                            : 1 / (fusion.constant + static_cast<double>(i + 1));
      const std::string key = side[i].key;
      const auto [known, is_new] = by_key.try_emplace(key, std::move(side[i]));
      Row& row = known->second;
      row.rank = Datum::of(share + (is_new ? 0 : row.rank.number().value_or(0)));
      const std::string& name = is_text ? fusion.text_score : fusion.vector_score;
      if (!name.empty()) row.set(name, Datum::of(own));
    }
  }
  rows.clear();
  for (auto& [key, row] : by_key) {
    for (const Source& source : request.sources) {
      if (source.kind == Source::Kind::score) row.set(source.name, row.rank);
    }
    rows.push_back(std::move(row));
  }
  sort_by_rank(rows, true);
  return {std::make_move_iterator(rows.begin()), std::make_move_iterator(rows.end())};
}

}  // namespace coterie::state::search
