// See list_matcher.h.
#include "coterie/server/state/search/query/list_matcher.h"

#include <algorithm>
#include <cfloat>
#include <cmath>

namespace coterie::state::search {

namespace {

bool is_later(const InvertedLists::Cursor& one, const InvertedLists::Cursor& other) {
  return one.next_id() > other.next_id();
}

template <class Visit>
void each_word_id(const NumberedDocument& document, uint16_t field, const Visit& visit) {
  const std::string_view ids = document.bytes_of_terms(field);
  for (const char* at = ids.data(); at != ids.data() + ids.size();)
    visit(static_cast<TermId>(take_varint(at)));
}

// In the order in which Matcher adds it up.
double weighted_frequency(const Schema& schema, const Condition& word,
                          std::span<const Occurrences> of_document) {
  double sum = 0;
  for (const uint16_t field : *word.texts) {
    uint32_t count = 0;
    for (const Occurrences& posting : of_document)
      count += posting.field == field ? posting.count : 0;
    sum += schema.fields[field].weight * count;
  }
  return sum;
}

}  // namespace

ListMatcher::ListMatcher(const Schema& schema, const Postings& postings, const Query& query,
                         const Candidates& candidates, const Scorer& scorer)
    : schema_(schema),
      postings_(postings),
      query_(query),
      candidates_(candidates),
      scorer_(scorer),
      readers_(query.patterns.size()) {
  const uint64_t mean_length = postings.totals().words / (postings.totals().documents + 1);
  for (size_t i = 0; i < readers_.size(); ++i) {
    const Candidates::Terms& terms = candidates.terms(i);
    // A term's list takes as long to find as some dozen words take to read.
    readers_[i].reads_documents =
        terms.are_too_many || (query.patterns[i].form != Pattern::Form::exact &&
                               64 * terms.ids.size() > candidates.count() * (16 + mean_length));
  }
  for (const Nearness& vector : query.vectors) outlines_.push_back(vector.probe.for_outlines());
  if (scorer.counts_words()) add_bounds(query.condition, 1);
  std::ranges::sort(bounds_, {}, &Bound::score);
}

IdWindow ListMatcher::match(uint32_t base, const IdWindow& candidates) {
  ++window_number_;
  base_ = base, window_ = candidates, fetched_ = {};
  first_id_ = end_id_ = 0;
  for (uint32_t i = 0; i < candidates.blocks.size(); ++i) {
    const uint64_t block = candidates.blocks[i], at = uint64_t{base} + i * IdWindow::block_ids;
    if (block == 0) continue;
    if (end_id_ == 0) first_id_ = at + static_cast<uint64_t>(std::countr_zero(block));
    end_id_ = at + static_cast<uint64_t>(std::bit_width(block));
  }
  effort_ += 4 * effort_a_unit;
  return end_id_ == 0 ? IdWindow() : meeting(query_.condition, candidates);
}

const NumberedDocument& ListMatcher::document(uint32_t id) {
  documents_.resize(IdWindow::ids);
  const NumberedDocument*& known = documents_[id % IdWindow::ids];
  if (!fetched_.has(id)) {
    fetched_.add(id);
    known = postings_.documents().find(id);
    effort_ += effort_a_unit;
  }
  return *known;
}

// In the order of the ids.
const std::vector<Occurrences>& ListMatcher::postings_of(size_t pattern) {
  Reader& reader = readers_[pattern];
  if (reader.window != window_number_) {
    const Candidates::Terms& terms = candidates_.terms(pattern);
    if (std::exchange(reader.window, window_number_) == 0 && !reader.reads_documents) {
      for (const TermId term : terms.ids) reader.cursors.push_back(postings_.lists().cursor(term));
    }
    reader.postings.clear();
    reader.reads_documents ? read_documents(terms, reader) : read_lists(reader);
  }
  effort_ += 2 + reader.postings.size();
  return reader.postings;
}

void ListMatcher::read_lists(Reader& reader) {
  auto& heap = reader.cursors;
  size_t lists = 0;
  for (; !heap.empty() && heap[0].next_id() < end_id_; ++lists) {
    std::ranges::pop_heap(heap, is_later);
    heap.back().read(first_id_, end_id_, reader.postings);
    std::ranges::push_heap(heap, is_later);
  }
  if (lists > 1) std::ranges::sort(reader.postings, {}, &Occurrences::id);
  effort_ += 2 * effort_a_unit * lists + (lists > 1 ? 8 : 1) * reader.postings.size();
}

void ListMatcher::read_documents(const Candidates::Terms& terms, Reader& reader) {
  window_.each(base_, [&](uint32_t id) {
    const NumberedDocument& own = document(id);
    for (size_t i = 0; i < own.fields(); ++i) {
      if (schema_.fields[i].type != FieldType::text) continue;
      Occurrences posting{id, 0, static_cast<uint16_t>(i)};
      each_word_id(own, posting.field, [&](TermId word) {
        if (word < terms.is_word.size() && terms.is_word[word]) ++posting.count;
      });
      if (posting.count > 0) reader.postings.push_back(posting);
    }
    effort_ += effort_a_unit + own.fields() + own.words;
  });
}

IdWindow ListMatcher::meeting(const Condition& condition, const IdWindow& among) {
  IdWindow found;
  mark(condition, among, found);
  return found;
}

// Lists come first, so that fewer documents are looked into.
IdWindow ListMatcher::meeting_all(const Condition& condition, IdWindow among) {
  using enum Condition::Kind;
  for (const bool by_lists : {true, false}) {
    for (const Condition& part : condition.parts) {
      if (by_lists != (part.kind == word || part.kind == tag || part.kind == any_of)) continue;
      among = meeting(part, among);
      if (among.empty()) return among;
    }
  }
  return among;
}

void ListMatcher::mark(const Condition& condition, const IdWindow& among, IdWindow& found) {
  using enum Condition::Kind;
  const Condition::Kind kind = condition.kind;
  effort_ += 4;
  if (&condition == candidates_.proven() || kind == optional) return found.add(among);
  if (kind == all_of) return found.add(meeting_all(condition, among));
  if (kind == any_of || kind == stop_word) {
    for (const Condition& part : condition.parts) mark(part, among, found);
  } else if (kind == negation) {
    IdWindow others = among;
    others.remove(meeting(condition.parts[0], among));
    found.add(others);
  } else if (kind == word || (kind == tag && !readers_[condition.number].reads_documents)) {
    for (const Occurrences& posting : postings_of(condition.number)) {
      if (among.has(posting.id) &&
          (kind == tag ||
           std::ranges::find(*condition.texts, posting.field) != condition.texts->end()))
        found.add(posting.id);
    }
  } else {
    IdWindow open = kind == phrase ? meeting_all(condition, among)
                    : kind == near ? possibly_within(condition.number, condition.most, among)
                                   : among;
    open.remove(found);
    open.each(base_, [&](uint32_t id) {
      const NumberedDocument& own = document(id);
      effort_ += effort_a_unit + (kind == near ? own.vectors.size() : own.packed.size()) / 4;
      if (kind == phrase ? has_phrase(condition, own) : matcher_.meets(condition, own))
        found.add(id);
    });
  }
}

// REQUIRES: the document has each of its words
bool ListMatcher::has_phrase(const Condition& phrase, const NumberedDocument& document) {
  phrase_.clear();
  for (const Condition& part : phrase.parts)
    phrase_.push_back(candidates_.terms(part.number).ids[0]);
  return std::ranges::any_of(*phrase.texts, [&](uint16_t field) {
    words_.clear();
    each_word_id(document, field, [&](TermId word) { words_.push_back(word); });
    return std::search(words_.begin(), words_.end(), phrase_.begin(), phrase_.end()) !=
           words_.end();
  });
}

template <class Narrow>
IdWindow ListMatcher::by_blocks(size_t nearness, const IdWindow& among, const Narrow& narrow) {
  static_assert(SketchBlock::ids == IdWindow::block_ids);
  const SketchColumn& column = postings_.sketches(query_.vectors[nearness].field);
  IdWindow found;
  column.visit(column.rank_of_place(first_id_ - first_id_ % SketchBlock::ids),
               [&](const SketchBlock& block) {
                 if (block.first_id >= end_id_) return false;
                 const size_t i = (block.first_id - base_) / SketchBlock::ids;
                 if (among.blocks[i] != 0) found.blocks[i] = narrow(block, among.blocks[i]);
                 return true;
               });
  return found;
}

IdWindow ListMatcher::with_vector(size_t nearness, const IdWindow& among) {
  return by_blocks(nearness, among,
                   [](const SketchBlock& block, uint32_t bits) { return block.with_any() & bits; });
}

IdWindow ListMatcher::possibly_within(size_t nearness, double distance, const IdWindow& among) {
  const Probe& probe = query_.vectors[nearness].probe;
  // Matcher compares floats.
  const double most = static_cast<float>(std::clamp<double>(distance, -FLT_MAX, FLT_MAX));
  IdWindow near = among;
  if (const std::optional<Probe>& outline = outlines_[nearness]) {
    effort_ += 4 * among.count();
    near = by_blocks(nearness, among, [&](const SketchBlock& block, uint32_t bits) {
      return block.possibly_within_by_outlines(*outline, most, bits);
    });
  }
  effort_ += near.count() * (4 + probe.dimensions() / 64);
  return by_blocks(nearness, near, [&](const SketchBlock& block, uint32_t bits) {
    return block.possibly_within(probe, most, bits);
  });
}

void ListMatcher::add_bounds(const Condition& condition, double weight) {
  weight = std::min(weight * condition.weight, DBL_MAX);
  if (condition.kind == Condition::Kind::negation || weight == 0) return;
  if (condition.kind == Condition::Kind::word && candidates_.terms(condition.number).documents > 0)
    bounds_.push_back({weight * scorer_.most_of_word(condition.number), condition.number});
  for (const Condition& part : condition.parts) add_bounds(part, weight);
}

// MaxScore, by Turtle & Flood 1995: a document needs one of the words that the others cannot make up for.
IdWindow ListMatcher::possibly_scoring(double score, const IdWindow& among) {
  if (!scorer_.counts_words() || !(score > 0)) return among;
  IdWindow found;
  double sum = 0;
  for (const Bound& bound : bounds_) {
    if ((sum += bound.score) < score) continue;
    for (const Occurrences& posting : postings_of(bound.pattern)) {
      if (among.has(posting.id)) found.add(posting.id);
    }
  }
  return found;
}

// `scored`: those that have a sum at that depth already.
void ListMatcher::add_score(uint32_t id, double score, const Condition& whole, size_t depth,
                            IdWindow& scored) {
  double& sum = sums_[depth][id % IdWindow::ids];
  sum = scorer_.joined(whole, scored.has(id) ? sum : 0, score);
  scored.add(id);
  effort_ += 2;
}

// A part that adds 0 is left out, which changes no bit of a sum.
void ListMatcher::add_scores(const Condition& condition, const IdWindow& among,
                             const Condition& whole, size_t depth, IdWindow& scored) {
  using enum Condition::Kind;
  if (sums_.size() == depth) sums_.emplace_back(IdWindow::ids);
  if (condition.kind == word) {
    const std::span<const Occurrences> all = postings_of(condition.number);
    for (size_t first = 0, end = 0; first < all.size(); first = end) {
      const uint32_t id = all[first].id;
      while (end < all.size() && all[end].id == id) ++end;
      if (!among.has(id)) continue;
      const double frequency =
          weighted_frequency(schema_, condition, all.subspan(first, end - first));
      const double score = scorer_.of_word(condition.number, frequency, document(id).words);
      add_score(id, Scorer::weighted(condition, score), whole, depth, scored);
      effort_ += condition.texts->size();
    }
  } else if (condition.kind != negation && !condition.parts.empty()) {
    const bool is_known = condition.kind == any_of || depth == 0;
    const IdWindow met = is_known ? among : meeting(condition, among);
    if (met.empty()) return;
    IdWindow inner;
    for (const Condition& part : condition.parts)
      add_scores(part, met, condition, depth + 1, inner);
    inner.each(base_, [&](uint32_t id) {
      add_score(id, Scorer::weighted(condition, sums_[depth + 1][id % IdWindow::ids]), whole, depth,
                scored);
    });
  }
}

void ListMatcher::compute_scores(const IdWindow& among) {
  if (!scorer_.counts_words() || among.empty()) return;
  IdWindow scored;
  add_scores(query_.condition, among, Condition(), 0, scored);
  among.each(base_, [&](uint32_t id) {
    double& sum = sums_[0][id % IdWindow::ids];
    sum = scorer_.total(scored.has(id) ? sum : 0, document(id).words, document(id).frequency_max);
  });
}

double ListMatcher::score_of(uint32_t id) const {
  return scorer_.counts_words() ? sums_[0][id % IdWindow::ids] : scorer_.total(1, 1, 1);
}

}  // namespace coterie::state::search
