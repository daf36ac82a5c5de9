// See candidates.h.
#include "coterie/server/state/search/query/candidates.h"

#include <algorithm>
#include <string>
#include <utility>

namespace coterie::state::search {

Candidates::Candidates(const Postings& postings, const Query& query)
    : postings_(postings),
      query_(query),
      statistics_{postings.totals().documents, postings.totals().words,
                  std::vector<uint64_t>(query.patterns.size())},
      terms_(query.patterns.size()) {}

bool Candidates::look_up(int64_t& work) {
  const NamedNumbers& all = postings_.dictionary().terms();
  for (; next_pattern_ < query_.patterns.size(); ++next_pattern_, terms_seen_ = 0) {
    const Pattern& pattern = query_.patterns[next_pattern_];
    const std::string first = pattern.first_term();
    bool is_interrupted = false;
    all.visit(all.rank_of(std::string_view(first)) + terms_seen_, [&](const NamedNumber& term) {
      is_interrupted = work <= 0;
      if (is_interrupted || !term.name.view().starts_with(first)) return false;
      ++terms_seen_;
      work -= pattern.form == Pattern::Form::fuzzy ? 4 : 1;
      if (pattern.accepts(term.name.view().substr(space_bytes))) add_term(term, work);
      return pattern.form != Pattern::Form::exact;
    });
    if (is_interrupted) return false;
  }
  lists_ = lists_for(query_.condition);
  return true;
}

void Candidates::add_term(const NamedNumber& term, int64_t& work) {
  constexpr size_t terms_max = 16'384;  // with more, a pattern narrows nothing down
  const Pattern& pattern = query_.patterns[next_pattern_];
  Terms& own = terms_[next_pattern_];
  const uint64_t documents = postings_.lists().documents_with(term.number);
  if (documents == 0) return void(++work);  // a stem of words that are only in fields with NOSTEM
  if (!query_.is_replay) work -= static_cast<int64_t>(4 + documents / 2'048);
  own.documents += documents;
  own.are_too_many = own.ids.size() == terms_max;
  if (!own.are_too_many) own.ids.push_back(term.number);
  if (pattern.space == Space::tag) return;
  statistics_.of_patterns[next_pattern_] += documents;
  if (pattern.form == Pattern::Form::exact) return;
  if (own.is_word.size() <= term.number) own.is_word.resize(size_t{term.number} * 2);
  own.is_word[term.number] = true;
}

uint64_t Candidates::count_of(const std::optional<Lists>& lists) const {
  return lists ? lists->postings : postings_.documents().size();
}

auto Candidates::union_for(const Condition& condition) const -> std::optional<Lists> {
  Lists all{.proven = &condition};
  for (const Condition& part : condition.parts) {
    const std::optional<Lists> more = lists_for(part);
    if (!more) return std::nullopt;
    all.terms.insert(all.terms.end(), more->terms.begin(), more->terms.end());
    all.numbers.insert(all.numbers.end(), more->numbers.begin(), more->numbers.end());
    all.postings += more->postings;
    if (more->proven != &part) all.proven = nullptr;
  }
  return all;
}

auto Candidates::lists_for(const Condition& condition) const -> std::optional<Lists> {
  using enum Condition::Kind;
  if (condition.kind == any_of) return union_for(condition);
  std::optional<Lists> found = Lists();
  const auto add_numbers = [&](double least, double most) {
    const Postings::Range& own =
        found->numbers.emplace_back(postings_.with_number(condition.field, least, most));
    found->postings += own.end - own.first;
  };
  if (condition.kind == word || condition.kind == tag) {
    const Terms& own = terms_[condition.number];
    if (own.are_too_many) return std::nullopt;
    found = Lists{own.ids, {}, own.documents};
  } else if (condition.kind == range) {
    add_numbers(condition.least, condition.most);
  } else if (condition.kind == circle) {
    const double meters = std::min(condition.most, 5e7) + 1;  // a geohash is coarser than the place
    for (const geo::ScoreRange& cell :
         geo::Area(condition.center, {false, meters, meters}).ranges())
      add_numbers(cell.from, cell.below);
  } else if (condition.kind != stop_word) {
    found.reset();
  }
  if (condition.kind == tag || condition.kind == range) found->proven = &condition;
  if (condition.kind != all_of && condition.kind != phrase) return found;
  for (const Condition& part : condition.parts) {
    if (auto own = lists_for(part); count_of(own) < count_of(found)) found = std::move(own);
  }
  return found;
}

uint64_t Candidates::parts_in_documents(const Condition& condition) const {
  using enum Condition::Kind;
  if (&condition == proven()) return 0;
  if (condition.kind == word || condition.kind == tag)
    return terms_[condition.number].are_too_many ? 1 : 0;
  uint64_t sum = condition.kind >= phrase ? 1 : 0;
  for (const Condition& part : condition.parts) sum += parts_in_documents(part);
  return sum;
}

uint64_t Candidates::comparisons() const {
  return std::min(count(), postings_.documents().size()) * parts_in_documents(query_.condition);
}

uint64_t Candidates::work_of_matching() const {
  constexpr uint64_t postings_of_block = 64;
  const uint64_t documents = std::min(count(), postings_.documents().size());
  const uint64_t mean_length = statistics_.words / (statistics_.documents + 1);
  uint64_t postings = count(), dimensions = 0;
  for (const Terms& own : terms_)
    postings += std::min(own.documents, documents * own.ids.size() * postings_of_block);
  for (const Nearness& vector : query_.vectors) dimensions += vector.probe.dimensions();
  return postings / 8 + documents * (1 + dimensions / 1'024) +
         comparisons() * (1 + mean_length / 32) +
         std::min(documents, postings_.documents().size() / IdWindow::ids + 1) * query_.parts / 4;
}

bool Candidates::gather_all(int64_t& work) {
  if (query_.nearest) {
    const SketchColumn& column = postings_.sketches(query_.vectors.back().field);
    column.visit(next_rank_, [&](const SketchBlock& block) {
      ids_.window_for_write(IdWindow::base_of(block.first_id))
          .blocks[block.first_id % IdWindow::ids / IdWindow::block_ids] = block.with_any();
      return ++next_rank_, --work > 0;
    });
    return next_rank_ == column.size();
  }
  postings_.documents().visit(next_rank_, [&](const NumberedDocument& document) {
    ids_.add(document.id);
    if (document.has_failed) failed_.add(document.id);
    return ++next_rank_ % 16 != 0 || --work > 0;
  });
  return next_rank_ == postings_.documents().size();
}

bool Candidates::gather(int64_t& work) {
  constexpr uint64_t ids_at_once = 4'096;
  if (!lists_) return gather_all(work);
  for (std::vector<Occurrences> read; !lists_->terms.empty() && work > 0; read.clear()) {
    if (!cursor_) cursor_ = postings_.lists().cursor(lists_->terms.back());
    cursor_->read(cursor_->next_id(), cursor_->next_id() + ids_at_once, read);
    for (const Occurrences& posting : read) ids_.add(posting.id);
    work -= static_cast<int64_t>(2 + read.size() / 16);
    if (cursor_->next_id() > UINT32_MAX) cursor_.reset(), lists_->terms.pop_back();
  }
  while (!lists_->numbers.empty() && work > 0) {
    Postings::Range& range = lists_->numbers.back();
    if (range.first < range.end) {
      range.list->visit(range.first, [&](const Posting& posting) {
        ids_.add(posting.id);
        return --work, ++range.first < range.end && work > 0;
      });
    }
    if (range.first == range.end) lists_->numbers.pop_back();
  }
  return lists_->terms.empty() && lists_->numbers.empty();
}

}  // namespace coterie::state::search
