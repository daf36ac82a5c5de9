// See scan.h.
#include "coterie/server/state/search/query/scan.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/search/limits.h"
#include "coterie/server/state/search/query/cells.h"
#include "coterie/server/state/search/query/highlight.h"
#include "coterie/server/state/values/value_content.h"

namespace coterie::state::search {

namespace {
constexpr uint64_t bytes_of_any_hit = 256;
constexpr int64_t work_of_any_row = 16, loaded_bytes_a_unit = 128, path_steps_a_unit = 8;
}  // namespace

Scan::Scan(const SearchRequest& request, Setting setting)
    : request_(request), setting_(std::move(setting)) {
  if (request_.leading_steps > 0) leading_.emplace(request_, setting_.bytes_max);
  if (request_.by_vector != nullptr)
    by_vector_ = std::make_unique<Scan>(*request_.by_vector, setting_);
}

uint64_t Scan::hits_max() const {
  if (!request_.may_be_cut()) return request_.rows_max;
  return 1 + setting_.bytes_max / bytes_of_any_hit /
                 (request_.from_key ? portions_in_working_memory : 1);
}

int64_t Scan::correction() const {
  return matches_.correction() + (by_vector_ != nullptr ? by_vector_->correction() : 0);
}

bool Scan::is_waiting() {
  if (stage_ == Stage::by_vector && by_vector_ != nullptr) return by_vector_->is_waiting();
  return !wanted_.are_ready() && !wanted_.are_beyond_repair();
}

uint64_t Scan::estimate() {
  constexpr uint64_t much = UINT32_MAX;
  int64_t work = request_.query.is_replay ? 256 : 1'024;
  if (!matches_.look_up(work)) return much;
  stage_ = Stage::statistics;
  const uint64_t count = matches_.candidates();
  if (count > 0 && (request_.reads_values() || whole_rank_) && setting_.values != nullptr &&
      !setting_.values->are_all_cached())
    return much;
  return matches_.work_of_matching() + (by_vector_ != nullptr ? by_vector_->estimate() : 0) +
         (std::min(count, request_.rows_max) + 4 * matches_.unindexed_most()) * work_of_any_row;
}

Result<bool> Scan::advance(int64_t& work, bool may_wait) {
  if (setting_.index->build == Index::Build::failed)
    return refusal(failed_index_error(*request_.schema));
  // Nobody knows what a lost key held, so it may belong to any result.
  if (setting_.values != nullptr && setting_.values->is_unknown_in_use())
    return refusal(
        "CLUSTERDOWN a search could miss a lost key: overwrite or delete the keys that the node's "
        "log names");
  may_fail_alone_ = setting_.values != nullptr && (may_wait || setting_.values->has_no_peers);
  while (stage_ != Stage::done) {
    COTERIE_TRY(is_done, advance_stage(work, may_wait));
    if (lacks_value_ || wanted_.are_beyond_repair())
      return refusal("ERR the value of a result is damaged: run `coterie doctor`");
    if (!is_done) return false;
    const bool only_counts = stage_ == Stage::statistics && request_.needs_statistics() &&
                             setting_.of_all == Statistics();
    stage_ = only_counts ? Stage::done : static_cast<Stage>(static_cast<uint8_t>(stage_) + 1);
  }
  findings_.statistics = matches_.statistics();
  return true;
}

Result<bool> Scan::advance_stage(int64_t& work, bool may_wait) {
  if (stage_ == Stage::terms) return matches_.look_up(work);
  if (stage_ == Stage::matching) return match(work, may_wait);
  if (stage_ == Stage::loading)
    return leading_ ? leading_->finish(work, findings_.rows) : load(work, may_wait);
  if (stage_ == Stage::by_vector) return add_nearest(work, may_wait);
  if (matches_.has_too_many_comparisons())
    return refusal(
        fmt::format("ERR the query could take more than {} comparisons: give it fewer parts",
                    limits::comparisons));
  return matches_.prepare_scores(work, setting_.of_all);
}

Result<bool> Scan::match(int64_t& work, bool may_wait) {
  while (!has_all_matches_ || (leading_ && best_.size() > 0)) {
    if (work <= 0) return false;
    if (leading_ && best_.size() > 0) {
      COTERIE_TRY(row, take_row(work, may_wait, true));
      if (!row) return false;
      COTERIE_CHECK(leading_->take(*std::move(row), work));
      continue;
    }
    has_all_matches_ = matches_.find(work, best_);
    if (matches_.misfit()) return refusal(missed_key_error(*request_.schema, *matches_.misfit()));
    if (leading_ || request_.may_be_cut()) continue;
    bytes_ = bytes_of_any_hit * std::min(matches_.count(), request_.rows_max);
    if (bytes_ > setting_.bytes_max) return refusal(too_many_results_error(setting_.bytes_max));
  }
  findings_.matches = leading_ ? leading_->passed() : matches_.count();
  return true;
}

const Value& Scan::value_of(const Hit& hit) const {
  return setting_.keys.find(0, KeyPlace(hit.document.key()), INT64_MIN)->value;
}

BestHits::WholeRank Scan::whole_rank() {
  const std::optional<Source>& by = request_.sorted_by;
  if (!request_.query.is_exact || !by || !by->reads_field() ||
      request_.schema->fields[by->number].type > FieldType::text)
    return {};
  return [this](const Document& document) {
    const Value& value = setting_.keys.find(0, KeyPlace(document.key()), INT64_MIN)->value;
    WantedValues wanted;
    if (may_fail_alone_) want_content(value, 0, 0, wanted);
    if (lacks_value_ || !wanted.try_load()) return lacks_value_ = true, Datum();
    const auto field = static_cast<uint16_t>(request_.sorted_by->number);
    Datum whole =
        Datum::of(Document::whole_sorted_text(*request_.schema, field, value, setting_.now_ms));
    if (setting_.values != nullptr) setting_.values->trim();
    return whole;
  };
}

// Those of the next hits. True: they are there.
bool Scan::fetch_values() {
  constexpr size_t values_max = 128;
  if (!wanted_.are_ready()) return false;
  wanted_.clear();
  auto hit = best_.begin();
  for (size_t i = 0; i < std::min(values_max, best_.size()); ++i, ++hit)
    want_content(value_of(*hit), 0, 0, wanted_);
  wanted_.fetch();
  return wanted_.are_ready();
}

// Of the best hit. None: it waits for the value.
Result<std::optional<Row>> Scan::take_row(int64_t& work, bool may_wait, bool is_shown) {
  const Hit& hit = *best_.begin();
  const Value* value = is_shown && request_.reads_values() ? &value_of(hit) : nullptr;
  if (may_wait && value != nullptr && !is_in_memory(*value) && !fetch_values()) return std::nullopt;
  Row row{std::string(hit.document.key()), hit.rank};
  if (request_.with_scores) row.score = Datum::of(hit.score);
  if (request_.sorts_again())
    row.sorted = indexed_datum(request_, matches_.matcher(), *request_.sorted_by, hit.document);
  json::Budget budget;
  const Result<void> loaded = is_shown
                                  ? load_cells(request_, matches_.matcher(), hit.document, value,
                                               setting_.now_ms, setting_.bytes_max, budget, row)
                                  : Result<void>();
  if (!loaded && !leading_) return std::unexpected(loaded.error());
  if (!loaded) leading_->note_failure(row, loaded.error().message);  // their rows come in any order
  if (request_.query.is_exact) work -= static_cast<int64_t>(budget.used) / path_steps_a_unit;
  if (Datum& sorted = request_.sorts_again() ? row.sorted : row.rank;
      whole_rank_ && may_be_cut(sorted))
    sorted = whole_rank_(hit.document);
  if (setting_.values != nullptr) setting_.values->trim();
  work -= work_of_any_row + static_cast<int64_t>(row.bytes()) / loaded_bytes_a_unit;
  best_.remove_first();
  return row;
}

Result<bool> Scan::load(int64_t& work, bool may_wait) {
  const uint64_t skipped = setting_.of_all || request_.sorts_again() ? 0 : request_.offset;
  // A row takes more than a hit, so the bytes of a cursor run out before its hits.
  const bool is_portion = request_.from_key || best_.size() + findings_.rows.size() == hits_max();
  const uint64_t bytes_most =
      setting_.bytes_max / (request_.may_be_cut() && is_portion ? portions_in_working_memory : 1);
  while (best_.size() > 0 && bytes_ <= bytes_most) {
    if (work <= 0) return false;
    COTERIE_TRY(row, take_row(work, may_wait, findings_.rows.size() >= skipped));
    if (!row) return false;
    if (request_.highlights && !highlight(request_, *row, setting_.bytes_max, work))
      return refusal(too_many_results_error(setting_.bytes_max));
    bytes_ += row->bytes() - (request_.may_be_cut() ? 0 : bytes_of_any_hit);
    findings_.rows.push_back(*std::move(row));
  }
  if (bytes_ <= bytes_most) return true;
  if (!request_.may_be_cut() || findings_.rows.back().bytes() > setting_.bytes_max)
    return refusal(too_many_results_error(setting_.bytes_max));
  for (; findings_.rows.size() > 1 && bytes_ > setting_.bytes_max / portions_in_working_memory;
       findings_.rows.pop_back())
    bytes_ -= findings_.rows.back().bytes();
  findings_.cut_at = findings_.rows.back().key;
  return true;
}

// Their `sorted` tells them from the rows of the text side.
Result<bool> Scan::add_nearest(int64_t& work, bool may_wait) {
  if (by_vector_ == nullptr) return true;
  COTERIE_TRY(is_done, by_vector_->advance(work, may_wait));
  if (!is_done) return false;
  for (Row& row : by_vector_->take().rows) {
    row.sorted = row.rank;
    findings_.rows.push_back(std::move(row));
  }
  return true;
}

}  // namespace coterie::state::search
