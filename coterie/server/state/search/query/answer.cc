// See answer.h.
#include "coterie/server/state/search/query/answer.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/text/replies.h"

namespace coterie::state::search {

namespace {
void write_cells(const Row& row, ReplyBuilder& reply) {
  reply.map(row.cells.size());
  for (const Cell& cell : row.cells) reply.bulk(cell.name), cell.value.write(reply);
}
}  // namespace

Answer::Answer(const SearchRequest& request, std::vector<Findings> findings, uint64_t bytes_max)
    : request_(request),
      findings_(std::move(findings)),
      merged_(findings_.size()),
      bytes_max_(bytes_max) {}

bool Answer::merge(int64_t& work) {
  for (; rows_.size() < request_.rows_max; work -= 2) {
    if (work <= 0) return false;
    Row* best = nullptr;
    size_t from = 0;
    for (size_t i = 0; i < findings_.size(); ++i) {
      if (merged_[i] == findings_[i].rows.size()) continue;
      Row& row = findings_[i].rows[merged_[i]];
      const int order =
          best == nullptr ? -1 : compare(row.rank, best->rank, request_.is_rank_descending());
      if (order < 0 || (order == 0 && row.key < best->key)) best = &row, from = i;
    }
    if (best == nullptr) break;
    rows_.push_back(std::move(*best));
    ++merged_[from];
  }
  if (request_.sorts_again())
    std::ranges::stable_sort(rows_, [&](const Row& one, const Row& other) {
      return compare(one.sorted, other.sorted, request_.descending) < 0;
    });
  uint64_t total = 0;
  for (const Findings& one : std::exchange(findings_, {})) total += one.matches;
  pipeline_.emplace(request_.steps, std::move(rows_),
                    std::min(total, request_.query.nearest.value_or(total)), bytes_max_);
  return true;
}

Result<bool> Answer::advance(int64_t& work, ReplyBuilder& reply) {
  if (!pipeline_ && !merge(work)) return false;
  COTERIE_TRY(has_passed, pipeline_->advance(work));
  if (!has_passed) return false;
  for (std::deque<Row>& rows = pipeline_->rows(); !rows.empty() || pages_begun_ == 0;) {
    if (work <= 0) return false;
    if (left_in_page_ == 0)
      begin_page(
          std::min<uint64_t>(rows.size(), request_.in_pages ? request_.page_rows : UINT64_MAX));
    if (left_in_page_ > 0) {
      work -= static_cast<int64_t>(rows.front().bytes() / 64);
      write_row(rows.front());
      rows.pop_front();
      --left_in_page_;
    }
    if (left_in_page_ == 0) end_page();
  }
  if (pages_.too_large()) return refusal(too_many_results_error(bytes_max_));
  if (request_.page_rows > 0) reply.array(1 + pages_begun_);
  if (request_.in_pages) reply.integer(static_cast<int64_t>(request_.idle_ms));
  reply.append(pages_);
  if (request_.page_rows > 0 && !request_.in_pages) reply.integer(0);  // the cursor has ended
  return true;
}

void Answer::begin_page(uint64_t rows) {
  ++pages_begun_;
  left_in_page_ = rows;
  const bool searches = request_.kind == SearchRequest::Kind::search;
  resp2_.array(
      1 + rows * (searches ? 1u + (request_.with_scores ? 1 : 0) + (request_.with_content ? 1 : 0)
                           : 1));
  resp2_.integer(static_cast<int64_t>(pipeline_->total()));
  resp3_.raw(
      "%5\r\n+attributes\r\n*0\r\n+warning\r\n*0\r\n+format\r\n+STRING\r\n+total_results\r\n");
  resp3_.integer(static_cast<int64_t>(pipeline_->total()));
  resp3_.simple("results");
  resp3_.array(rows);
}

void Answer::write_row(const Row& row) {
  const bool has_key = request_.kind == SearchRequest::Kind::search,
             has_score = has_key && request_.with_scores;
  const double score = row.score.number().value_or(0);
  resp3_.map(1u + (has_key ? 1 : 0) + (has_score ? 1 : 0) + (request_.with_content ? 1 : 0));
  if (has_key) resp2_.bulk(row.key), resp3_.simple("id"), resp3_.bulk(row.key);
  if (has_score) resp2_.real(score), resp3_.simple("score"), resp3_.real(score);
  if (request_.with_content)
    write_cells(row, resp2_), resp3_.simple("extra_attributes"), write_cells(row, resp3_);
  resp3_.raw("+values\r\n*0\r\n");
}

void Answer::end_page() {
  reply_by_protocol(pages_, resp2_, resp3_);
  resp2_.take();
  resp3_.take();
}

}  // namespace coterie::state::search
