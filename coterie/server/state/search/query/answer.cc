// See answer.h.
#include "coterie/server/state/search/query/answer.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/search/query/fusion.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::state::search {

namespace {

void write_cells(const Row& row, ReplyBuilder& reply) {
  reply.map(row.cells.size());
  for (const Cell& cell : row.cells) reply.bulk(cell.name), cell.value.write(reply);
}

// In the form that Redis has for WITHSORTKEYS.
Datum sort_key_of(const SearchRequest& request, const Row& row) {
  const Datum& value = request.sorts_again() ? row.sorted : row.rank;
  if (value.is_null() || request.ranks_by_score()) return {};
  // There, the text of a hash replaces the number, if the whole hash is returned.
  const bool is_from_hash =
      std::ranges::count(request.sources, Source::Kind::whole_value, &Source::kind) > 0 &&
      request.sorted_by && request.sorted_by->reads_field() && !request.schema->is_json &&
      !request.schema->fields[request.sorted_by->number].is_sortable;
  return Datum::of((value.kind == Datum::Kind::number && !is_from_hash ? "#" : "$") +
                   value.printed());
}

}  // namespace

Answer::Answer(const SearchRequest& request, std::vector<Findings> findings, uint64_t bytes_max)
    : request_(request),
      findings_(std::move(findings)),
      merged_(findings_.size()),
      bytes_max_(bytes_max) {
  for (const Findings& one : findings_) {
    if (one.cut_at && (!cut_at_ || *one.cut_at < *cut_at_)) cut_at_ = one.cut_at;
  }
}

Row* Answer::next_row(size_t& from) {
  Row* best = nullptr;
  for (size_t i = 0; i < findings_.size(); ++i) {
    if (merged_[i] == findings_[i].rows.size()) continue;
    Row& row = findings_[i].rows[merged_[i]];
    const int order =
        best == nullptr ? -1 : compare(row.rank, best->rank, request_.is_rank_descending());
    if (order < 0 || (order == 0 && row.key < best->key)) best = &row, from = i;
  }
  return best != nullptr && cut_at_ && best->key > *cut_at_ ? nullptr : best;
}

bool Answer::merge(int64_t& work) {
  const uint64_t rows_max = request_.by_vector != nullptr ? UINT64_MAX : request_.rows_max;
  for (size_t from = 0; rows_.size() < rows_max; work -= 2) {
    if (work <= 0) return false;
    Row* best = next_row(from);
    if (best == nullptr) break;
    rows_.push_back(std::move(*best));
    ++merged_[from];
  }
  begin_steps();
  return true;
}

// Pages have each row twice, once for each protocol.
void Answer::cut_if_too_large() {
  uint64_t written = 0, bytes = 0;
  size_t portion = 0;
  for (const Row& row : rows_) {
    if (bytes <= bytes_max_ / portions_in_working_memory) bytes += row.bytes(), ++portion;
    written += 64;
    for (const Cell& cell : row.cells) written += 2 * (cell.name.size() + cell.value.bytes() - 56);
  }
  if (portion == rows_.size() || (!cut_at_ && written <= bytes_max_ - bytes_max_ / 16)) return;
  rows_.resize(portion);
  cut_at_ = rows_.back().key;
}

void Answer::begin_steps() {
  uint64_t total = 0;
  for (const Findings& one : std::exchange(findings_, {})) total += one.matches;
  if (request_.sorts_again())
    std::ranges::stable_sort(rows_, [&](const Row& one, const Row& other) {
      return compare(one.sorted, other.sorted, request_.descending) < 0;
    });
  if (request_.may_be_cut()) cut_if_too_large();
  if (request_.by_vector != nullptr) {
    rows_ = fused(request_,
                  {std::make_move_iterator(rows_.begin()), std::make_move_iterator(rows_.end())});
    total = rows_.size();
  }
  if (!rows_.empty()) best_score_ = rows_[0].score.number().value_or(0);
  pipeline_.emplace(request_, std::move(rows_),
                    std::min(total, request_.query.nearest.value_or(total)), bytes_max_);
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
  write_head(reply);
  reply.append(pages_);
  if (request_.page_rows > 0 && !request_.in_pages) reply.integer(0);  // the cursor has ended
  return true;
}

void Answer::write_head(ReplyBuilder& reply) const {
  if (request_.page_rows > 0) reply.array((cut_at_ ? 2 : 1) + pages_begun_);
  if (request_.in_pages) reply.integer(static_cast<int64_t>(request_.idle_ms));
  if (cut_at_) reply.bulk(*cut_at_);
}

void Answer::begin_page(uint64_t rows) {
  using enum SearchRequest::Kind;
  ++pages_begun_;
  left_in_page_ = rows;
  if (request_.kind == tag_values) return pages_.set(rows);
  if (request_.kind == hybrid) {
    pages_.map(4);
    pages_.simple("total_results"), pages_.integer(static_cast<int64_t>(pipeline_->total()));
    return pages_.simple("results"), pages_.array(rows);
  }
  const bool parts[] = {true, request_.with_scores, request_.with_payloads, request_.with_sort_keys,
                        request_.with_content};
  resp2_.array(1 + rows * (request_.kind == search
                               ? static_cast<uint64_t>(std::ranges::count(parts, true))
                               : 1));
  resp2_.integer(static_cast<int64_t>(pipeline_->total()));
  resp3_.raw(
      "%5\r\n+attributes\r\n*0\r\n+warning\r\n*0\r\n+format\r\n+STRING\r\n+total_results\r\n");
  resp3_.integer(static_cast<int64_t>(pipeline_->total()));
  resp3_.simple("results");
  resp3_.array(rows);
}

void Answer::write_row(const Row& row) {
  if (request_.kind == SearchRequest::Kind::tag_values) return row["tag"].write(pages_);
  request_.kind == SearchRequest::Kind::hybrid ? write_cells(row, pages_) : write_hit(row);
}

void Answer::write_hit(const Row& row) {
  const bool has_key = request_.kind == SearchRequest::Kind::search,
             has_score = has_key && request_.with_scores;
  const double score = final_score(request_.scoring, row.score.number().value_or(0), best_score_);
  const bool parts[] = {true,
                        has_key,
                        has_score,
                        request_.with_payloads,
                        request_.with_sort_keys,
                        request_.with_content};
  resp3_.map(static_cast<size_t>(std::ranges::count(parts, true)));
  if (has_key) resp2_.bulk(row.key), resp3_.simple("id"), resp3_.bulk(row.key);
  if (has_score) resp2_.real(score), resp3_.simple("score"), resp3_.real(score);
  if (request_.with_payloads) resp2_.null(), resp3_.simple("payload"), resp3_.null();
  if (request_.with_sort_keys) {
    const Datum sort_key = sort_key_of(request_, row);
    sort_key.write(resp2_), resp3_.simple("sortkey"), sort_key.write(resp3_);
  }
  if (request_.with_content)
    write_cells(row, resp2_), resp3_.simple("extra_attributes"), write_cells(row, resp3_);
  resp3_.raw("+values\r\n*0\r\n");
}

void Answer::end_page() {
  if (request_.kind == SearchRequest::Kind::tag_values) return;
  if (request_.kind == SearchRequest::Kind::hybrid) {
    pages_.simple("warnings"), pages_.array(0);
    return pages_.raw(hybrid_time_field), pages_.real(0);
  }
  reply_by_protocol(pages_, resp2_, resp3_);
  resp2_.take();
  resp3_.take();
}

}  // namespace coterie::state::search
