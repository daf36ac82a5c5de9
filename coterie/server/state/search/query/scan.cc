// See scan.h.
#include "coterie/server/state/search/query/scan.h"

#include <algorithm>
#include <bit>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/search/limits.h"
#include "coterie/server/state/search/query/cells.h"
#include "coterie/server/state/values/value_content.h"

namespace coterie::state::search {

namespace {
constexpr uint64_t bytes_of_any_hit = 256;
constexpr int64_t work_of_any_row = 16, loaded_bytes_a_unit = 128;
}  // namespace

std::string too_many_results_error(uint64_t bytes_max) {
  return fmt::format(
      "OOM the results need more than the {} bytes of working memory that the smallest node "
      "allows: narrow the query, or ask for fewer rows or fields",
      bytes_max);
}

bool Scan::ByRank::is_before(const Datum& rank, const Document& document, const Hit& other) const {
  const int order = compare(rank, other.rank, descending);
  return order != 0 ? order < 0 : document.key() < other.document.key();
}

Scan::Scan(const SearchRequest& request, Setting setting)
    : request_(request), setting_(std::move(setting)) {}

uint64_t Scan::work_of_each() const {
  const Postings::Totals& totals = setting_.index->postings.totals();
  return 1 + request_.query.parts * (1 + totals.words / (totals.documents + 1)) / 16;
}

uint64_t Scan::estimate() {
  constexpr uint64_t much = UINT32_MAX;
  int64_t work = 256;
  if (!advance_stage(work, false)) return much;
  stage_ = Stage::statistics;
  const uint64_t count = candidates_.count();
  if (count > 0 && request_.reads_values() && setting_.values != nullptr &&
      !setting_.values->are_all_cached())
    return much;
  return count * work_of_each() +
         (std::min(count, request_.rows_max) + 4 * counted_.count_most()) * work_of_any_row;
}

Result<bool> Scan::advance(int64_t& work, bool may_wait) {
  while (stage_ != Stage::done) {
    if (stage_ == Stage::statistics &&
        (candidates_.count() + counted_.count_most()) * request_.query.parts > limits::comparisons)
      return refusal(
          fmt::format("ERR the query could take more than {} comparisons: give it fewer parts",
                      limits::comparisons));
    const bool is_done = advance_stage(work, may_wait);
    if (bytes_ > setting_.bytes_max) return refusal(too_many_results_error(setting_.bytes_max));
    if (wanted_.are_beyond_repair())
      return refusal("ERR the value of a result is damaged: run `coterie doctor`");
    if (!is_done) return false;
    const bool only_counts = stage_ == Stage::statistics && request_.needs_statistics() &&
                             setting_.of_all == Statistics();
    stage_ = only_counts ? Stage::done : static_cast<Stage>(static_cast<uint8_t>(stage_) + 1);
  }
  return true;
}

bool Scan::advance_stage(int64_t& work, bool may_wait) {
  if (stage_ == Stage::terms) return candidates_.look_up(work);
  if (stage_ == Stage::statistics) return !request_.needs_statistics() || count_unindexed(work);
  if (stage_ == Stage::indexed) return examine_indexed(work);
  if (stage_ == Stage::loading) return load(work, may_wait);
  return examined_.advance(work, [&](const NumberedDocument* outdated, const Document* present) {
    if (outdated != nullptr) is_new(outdated->id);
    if (present != nullptr) examine(*present, work);
  });
}

bool Scan::count_unindexed(int64_t& work) {
  Statistics& own = findings_.statistics;
  if (own.of_patterns.empty()) own = candidates_.statistics();
  const bool is_done =
      counted_.advance(work, [&](const Document* outdated, const Document* present) {
        if (outdated != nullptr) matcher_.count(*outdated, -1, own);
        if (present != nullptr) matcher_.count(*present, 1, own);
      });
  if (is_done) matcher_.score_by(setting_.of_all.value_or(own));
  return is_done;
}

bool Scan::is_new(uint32_t id) {
  auto& page = seen_[id >> 12];
  return !page[id % page.size()] && (page.set(id % page.size()), true);
}

// Which documents are passed over depends on their order, so all count as the same work.
bool Scan::examine_by_sketches(int64_t& work) {
  const Postings& postings = setting_.index->postings;
  const Nearness& to = request_.query.vectors.back();
  const uint64_t wanted = *request_.query.nearest;
  const auto each = static_cast<int64_t>(work_of_each() + to.probe.dimensions() / 1'024);
  postings.sketches(to.field).visit(next_rank_, [&](const SketchBlock& block) {
    uint32_t left = findings_.matches < wanted ? block.with_any()
                                               : block.possibly_within(to.probe, distance_most_);
    for (int64_t ignored = 0; left != 0; left &= left - 1) {
      const uint32_t id = block.first_id + static_cast<uint32_t>(std::countr_zero(left));
      if (is_new(id)) examine(*postings.documents().find(id), ignored);
    }
    work -= each * std::popcount(block.with_any());
    return ++next_rank_, work > 0;
  });
  findings_.matches = std::min(findings_.matches, wanted);
  return next_rank_ == postings.sketches(to.field).size();
}

bool Scan::examine_indexed(int64_t& work) {
  const auto& documents = setting_.index->postings.documents();
  if (request_.query.nearest && candidates_.count() > documents.size() / 3)
    return examine_by_sketches(work);
  auto& ranges = candidates_.ranges();
  if (!ranges) {
    documents.visit(next_rank_, [&](const NumberedDocument& document) {
      if (seen_.empty() || is_new(document.id)) examine(document, work);
      return ++next_rank_, --work > 0;
    });
    return next_rank_ == documents.size();
  }
  // Several documents are on their way into the processor's cache at once.
  constexpr size_t batch_max = 8;
  std::vector<const NumberedDocument*> batch;
  for (; !ranges->empty() && work > 0; batch.clear()) {
    Postings::Range& range = ranges->back();
    if (range.first < range.end) {
      range.list->visit(range.first, [&](const Posting& posting) {
        if (is_new(posting.id)) batch.emplace_back(documents.find(posting.id));
        if (!batch.empty() && batch.back() == nullptr) batch.pop_back();
        return work -= 2, ++range.first < range.end && batch.size() < batch_max;
      });
    }
    if (range.first == range.end) ranges->pop_back();
    for (const NumberedDocument* document : batch) document->prefetch();
    for (const NumberedDocument* document : batch) examine(*document, work);
  }
  return ranges->empty();
}

void Scan::examine(const Document& document, int64_t& work) {
  const Query& query = request_.query;
  work -= static_cast<int64_t>(query.parts * (1 + document.length()) / 16 +
                               document.packed.size() / 1'024);
  if (bytes_ > setting_.bytes_max || !document.failure().empty() || !matcher_.matches(document) ||
      (query.nearest && !document.has(query.vectors.back().field)))
    return;
  if (++findings_.matches <= request_.rows_max) bytes_ += bytes_of_any_hit, work -= 8;
  if (request_.rows_max == 0) return;
  const auto distance = query.nearest
                            ? matcher_.distance(query.vectors.back(), document, distance_most_)
                            : std::nullopt;
  if (query.nearest && !distance) return;
  Datum rank = distance ? Datum::of(double{*distance})
               : request_.sorted_by
                   ? indexed_datum(request_, matcher_, *request_.sorted_by, document)
               : request_.ranks_by_score() ? Datum::of(matcher_.score(document))
                                           : Datum();
  if (best_.size() == request_.rows_max) {
    if (!best_.key_comp().is_before(rank, document, *best_.rbegin())) return;
    best_.erase(std::prev(best_.end()));
  }
  best_.insert({std::move(rank), document});
  if (distance && best_.size() == request_.rows_max)
    distance_most_ = *best_.rbegin()->rank.number();
}

const Value& Scan::value_of(const Hit& hit) const {
  return setting_.keys.find(0, KeyPlace(hit.document.key()), INT64_MIN)->value;
}

// Those of the next hits. True: they are there.
bool Scan::fetch_values() {
  constexpr size_t hits_max = 128;
  if (!wanted_.are_ready()) return false;
  wanted_.clear();
  auto hit = best_.begin();
  for (size_t i = 0; i < hits_max && hit != best_.end(); ++i, ++hit)
    want_content(value_of(*hit), 0, 0, wanted_);
  wanted_.fetch();
  return wanted_.are_ready();
}

bool Scan::load(int64_t& work, bool may_wait) {
  const uint64_t skipped = setting_.of_all || request_.sorts_again() ? 0 : request_.offset;
  findings_.rows.reserve(findings_.rows.size() + best_.size());
  for (; !best_.empty() && work > 0 && bytes_ <= setting_.bytes_max; best_.erase(best_.begin())) {
    const Hit& hit = *best_.begin();
    const bool is_shown = findings_.rows.size() >= skipped;
    const Value* value = is_shown && request_.reads_values() ? &value_of(hit) : nullptr;
    if (may_wait && value != nullptr && !is_in_memory(*value) && !fetch_values()) return false;
    Row& row = findings_.rows.emplace_back(Row{std::string(hit.document.key()), hit.rank});
    if (request_.with_scores) row.score = Datum::of(matcher_.score(hit.document));
    if (request_.sorts_again())
      row.sorted = indexed_datum(request_, matcher_, *request_.sorted_by, hit.document);
    if (is_shown)
      load_cells(request_, matcher_, hit.document, value, setting_.now_ms, setting_.bytes_max, row);
    if (setting_.values != nullptr) setting_.values->trim();
    bytes_ += row.bytes() - bytes_of_any_hit;
    work -= work_of_any_row + static_cast<int64_t>(row.bytes()) / loaded_bytes_a_unit;
  }
  return best_.empty();
}

}  // namespace coterie::state::search
