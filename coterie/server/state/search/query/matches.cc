// See matches.h.
#include "coterie/server/state/search/query/matches.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <span>

#include "coterie/server/state/search/limits.h"
#include "coterie/server/state/search/query/cells.h"

namespace coterie::state::search {

namespace {

bool needs_added_fields(const SearchRequest& request, const Index& index) {
  if (index.widening.added == 0) return false;
  const size_t first = index.widening.settled;
  const auto is_added = [&](const Source& one) { return one.reads_field() && one.number >= first; };
  const auto added = std::span(request.schema->fields).subspan(first);
  return request.query.uses_field_from(first) || std::ranges::any_of(request.sources, is_added) ||
         (request.sorted_by && is_added(*request.sorted_by)) ||
         (request.needs_statistics() &&
          std::ranges::count(added, FieldType::text, &Field::type) > 0);
}

}  // namespace

Matches::Matches(const SearchRequest& request, const Keyspace& keys, const Index& index,
                 int64_t now_ms, StoredValues* values)
    : request_(request),
      postings_(index.postings),
      is_widening_(index.widening.added > 0),
      counted_(keys, index, now_ms, values, needs_added_fields(request, index),
               query_.has_words() || !query_.is_exact) {}

uint64_t Matches::work_of_each() const {
  const Postings::Totals& totals = postings_.totals();
  return 1 + query_.parts * (1 + totals.words / (totals.documents + 1)) / 16;
}

uint64_t Matches::work_of_matching() const {
  return query_.is_replay ? candidates() * work_of_each() : candidates_.work_of_matching();
}

bool Matches::has_too_many_comparisons() const {
  const uint64_t of_indexed =
      query_.is_replay ? candidates() * query_.parts : candidates_.comparisons();
  return of_indexed + unindexed_most() * query_.parts > limits::comparisons;
}

// Of a document whose words Matcher reads.
int64_t Matches::work_of_comparing(const Document& document) const {
  const auto fuzzy =
      query_.is_replay ? 0
                       : std::ranges::count(query_.patterns, Pattern::Form::fuzzy, &Pattern::form);
  return static_cast<int64_t>(query_.parts * (1 + document.length()) / 16 +
                              document.packed.size() / 1'024) +
         4 * fuzzy * document.length();
}

bool Matches::prepare_scores(int64_t& work, const std::optional<Statistics>& of_all) {
  if (!request_.needs_statistics()) return true;
  if (statistics_.of_patterns.empty()) statistics_ = candidates_.statistics();
  const auto count_one = [&](const Document& document, int sign) {
    matcher_.count(document, sign, statistics_);
    if (!query_.is_replay) work -= work_of_comparing(document) + 2 * int64_t{document.length()};
  };
  const bool is_done =
      counted_.advance(work, [&](const NumberedDocument* outdated, const Document* present) {
        if (outdated != nullptr) count_one(postings_.plain(*request_.schema, *outdated), -1);
        if (present != nullptr) count_one(*present, 1);
      });
  if (is_done) scorer_.use(of_all.value_or(statistics_), query_.patterns.size());
  return is_done;
}

bool Matches::goes_by_sketches() const {
  return query_.nearest && candidates() > postings_.documents().size() / 3;
}

// What the indexed documents count for. In a replay, take_window() adds a share for each.
int64_t Matches::fixed_work() const {
  if (!query_.is_replay) return static_cast<int64_t>(candidates_.work_of_matching());
  if (!goes_by_sketches())
    return static_cast<int64_t>(candidates()) * (candidates_.are_all() ? 1 : 2);
  const Nearness& to = query_.vectors.back();
  int64_t vectors = 0;
  postings_.sketches(to.field).visit(0, [&](const SketchBlock& block) {
    return vectors += std::popcount(block.with_any()), true;
  });
  return vectors * static_cast<int64_t>(work_of_each() + to.probe.dimensions() / 1'024);
}

bool Matches::find(int64_t& work, BestHits& hits) {
  if (stage_ == Stage::unindexed) {
    constexpr int64_t work_at_once_max = 4'096;  // the caller may want to empty `hits`
    const int64_t given = std::min(work, work_at_once_max);
    int64_t left = given;
    const bool is_done =
        examined_.advance(left, [&](const NumberedDocument* outdated, const Document* present) {
          if (outdated != nullptr) outdated_.add(outdated->id);
          if (present != nullptr) examine(*present, left, hits);
        });
    work -= given - left;
    if (is_done) look_for_indexed_misfit(), stage_ = Stage::gathering, correction_ += fixed_work();
    return false;
  }
  const int64_t before = work;
  if (stage_ == Stage::gathering && candidates_.gather(work)) {
    stage_ = Stage::indexed;
    lists_.emplace(*request_.schema, postings_, query_, candidates_, scorer_);
  }
  if (stage_ == Stage::indexed && !candidates_.ids().empty()) examine_window(work, hits);
  correction_ -= before - work;
  return stage_ == Stage::indexed && candidates_.ids().empty();
}

void Matches::look_for_indexed_misfit() {
  if (request_.omits_misfits || misfit_) return;
  postings_.misfits().visit(0, [&](const NamedNumber& one) {
    if (!outdated_.has(one.number)) misfit_ = *postings_.documents().find(one.number);
    return !misfit_;
  });
}

void Matches::examine(const Document& document, int64_t& work, BestHits& hits) {
  work -= work_of_comparing(document);
  if (!request_.omits_misfits && !misfit_ && document.is_misfit()) misfit_ = document;
  if (!document.failure().empty() || !matcher_.meets(query_.condition, document) ||
      (query_.nearest && !document.has(query_.vectors.back().field)))
    return;
  if (++count_ <= request_.rows_max) work -= 8;
  int64_t ignored = 0;
  if (request_.rows_max > 0) offer(document, matcher_.score(scorer_, document), ignored, hits);
}

IdWindow Matches::take_window(uint32_t& base) {
  IdWindow ids = candidates_.ids().take_first(width_, base);
  ids.remove(outdated_.window(base));
  if (query_.is_replay && !goes_by_sketches()) {
    ids.each(base, [&](uint32_t id) {
      const NumberedDocument& own = *postings_.documents().find(id);
      correction_ += static_cast<int64_t>(query_.parts * (1 + own.words) / 16 + own.plain_kib);
    });
  }
  ids.remove(candidates_.failed().window(base));
  return ids;
}

void Matches::examine_window(int64_t& work, BestHits& hits) {
  const int64_t before = work;
  uint32_t base = 0;
  const IdWindow ids = take_window(base);
  IdWindow found = lists_->match(base, ids), failing;
  if (query_.nearest && !found.empty())
    found = lists_->with_vector(query_.vectors.size() - 1, found);
  if (is_widening_) {
    found.each(base, [&](uint32_t id) {
      if (examined_.fails_by_added_field(lists_->document(id), request_.omits_misfits, work))
        failing.add(id);
    });
    found.remove(failing);
  }
  const uint64_t kept = std::min(count_, request_.rows_max);
  count_ += found.count();
  if (!query_.is_replay || !goes_by_sketches())
    correction_ += 8 * static_cast<int64_t>(std::min(count_, request_.rows_max) - kept);

  if (request_.rows_max > 0 && !found.empty()) {
    if (const std::optional<double> worst = hits.worst_rank()) {
      if (query_.nearest) found = lists_->possibly_within(query_.vectors.size() - 1, *worst, found);
      if (request_.ranks_by_score()) found = lists_->possibly_scoring(*worst, found);
    }
    lists_->compute_scores(found);
    found.each(base,
               [&](uint32_t id) { offer(lists_->document(id), lists_->score_of(id), work, hits); });
  }
  work -= lists_->take_effort();
  // So that a window takes about as long for any query.
  constexpr int64_t effort_least = 1'000, effort_most = 4'000;
  if (before - work < effort_least) width_ = std::min(2 * width_, IdWindow::ids);
  if (before - work > effort_most) width_ = std::max(width_ / 2, 1u);
}

void Matches::offer(const Document& document, double score, int64_t& work, BestHits& hits) {
  const std::optional<double> worst = hits.worst_rank();
  if (request_.ranks_by_score() && worst && score < *worst) return;
  work -= 2;
  if (query_.nearest) {
    const Nearness& to = query_.vectors.back();
    work -= static_cast<int64_t>(to.probe.dimensions() / 128);
    if (const auto distance = matcher_.distance(to, document, worst.value_or(HUGE_VAL)))
      hits.offer(Datum::of(double{*distance}), document, score);
  } else if (request_.sorted_by) {
    Datum rank = indexed_datum(request_, matcher_, *request_.sorted_by, document);
    if (query_.is_exact && may_be_cut(rank)) {  // a tie reads both values
      const int64_t reading = 16 + document.length() / 8;
      work -= reading, correction_ += reading;
    }
    hits.offer(std::move(rank), document, score);
  } else if (!request_.from_key || document.key() > *request_.from_key) {
    hits.offer(request_.ranks_by_score() ? Datum::of(score) : Datum(), document, score);
  }
}

}  // namespace coterie::state::search
