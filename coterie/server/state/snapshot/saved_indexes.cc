// See saved_indexes.h.
#include "coterie/server/state/snapshot/saved_indexes.h"

#include <algorithm>
#include <utility>

#include "coterie/base/coverage_mark.h"

namespace coterie::state {

namespace {

using search::Space;
using search::TermId;

// That documents and lists agree is checked by a sum of these, since a query relies on it.
uint64_t hash_of_posting(TermId term, uint32_t document, uint16_t field) {
  const uint64_t mixed =
      ((uint64_t{term} << 32 | document) + field * 0x9e3779b97f4a7c15) * 0xbf58476d1ce4e5b9;
  return (mixed ^ mixed >> 31) * 0x94d049bb133111eb;
}

}  // namespace

void SavedIndexWriter::choose(const std::vector<std::shared_ptr<search::Index>>& all,
                              uint64_t words_least) {
  for (size_t i = 0; i < all.size(); ++i) {
    if (all[i]->postings.totals().words >= words_least)
      left_.emplace_back(static_cast<uint16_t>(i), all[i]);
  }
}

bool SavedIndexWriter::write_next(snapshot::FrameWriter& frame) {
  if (left_.empty()) return false;
  const auto& [number, index] = left_.front();
  frame.begin(snapshot::FrameKind::saved_index);
  frame.put(static_cast<uint8_t>(part_));
  frame.put(number);
  bool goes_on = true;
  while (goes_on && frame.frame_bytes() < snapshot::FrameWriter::tail_bytes_least)
    goes_on = write_item(index->postings, frame);
  frame.end();
  if (goes_on) return true;
  next_ = 0;
  if (part_ == SavedIndexPart::end) left_.pop_front();
  part_ = part_ == SavedIndexPart::end ? SavedIndexPart::begin
                                       : static_cast<SavedIndexPart>(static_cast<int>(part_) + 1);
  return true;
}

// False: the part has no further one.
bool SavedIndexWriter::write_item(const search::Postings& postings, snapshot::FrameWriter& frame) {
  const search::Dictionary& dictionary = postings.dictionary();
  if (part_ == SavedIndexPart::words && next_ < dictionary.last_word()) {
    const auto [term, link] = dictionary.saved_word(static_cast<TermId>(++next_));
    frame.put(term.empty() ? '\0' : term[0]);
    if (!term.empty()) frame.put_bytes(term.substr(search::space_bytes)), frame.put(link);
  } else if (part_ == SavedIndexPart::documents && next_ < postings.documents().size()) {
    const search::NumberedDocument& document = *postings.documents().at(next_++);
    frame.put(document.id), frame.put(document.bytes), frame.put(document.frequency_max);
    frame.put(static_cast<uint16_t>(document.plain_kib));
    frame.put_bytes(document.packed.view()), frame.put_bytes(document.vectors.view());
  } else if (part_ == SavedIndexPart::lists && next_ < postings.lists().blocks().size()) {
    const search::PostingBlock& block = *postings.lists().blocks().at(next_++);
    const bool is_of_word = !dictionary.saved_word(block.term).first.empty();
    frame.put(is_of_word ? block.term : 0);  // the lists of tags are quickly made anew
    if (is_of_word) frame.put(block.first_id), frame.put_bytes(block.postings.view());
  } else {
    return false;
  }
  return true;
}

// A change of a definition is followed by a whole snapshot, so all parts have the same indexes.
bool SavedIndexReader::read(snapshot::FrameReader& in, const Keyspace& keys,
                            const SnapshotParts& parts) {
  using enum SavedIndexPart;
  const SavedIndexPart part{in.get<uint8_t>()};
  const auto number = in.get<uint16_t>();
  if (part == begin) {
    if (reading_ || number >= keys.indexes().size() || complete_.contains(number)) return false;
    return reading_ = Incomplete{number, keys.indexes()[number]->schema}, true;
  }
  if (!reading_ || number != reading_->number || part < reading_->part || part > end) return false;
  if (std::exchange(reading_->part, part) <= words && part > words && !check_stems()) return false;
  if (part == end) return complete();
  while (!in.at_end()) {
    if (!(part == words       ? read_word(in)
          : part == documents ? read_document(in, parts)
                              : read_block(in)))
      return false;
  }
  return true;
}

bool SavedIndexReader::read_word(snapshot::FrameReader& in) {
  const auto id = static_cast<TermId>(reading_->terms.size());
  Term& term = reading_->terms.emplace_back(Term{Space{in.get<char>()}});
  if (term.space == Space())
    return reading_->postings.dictionary_to_restore().restore_gap(id), true;
  const std::string_view text = in.get_bytes();
  term.link = in.get<uint32_t>();
  return (term.space == Space::word || term.space == Space::stem) && !text.empty() &&
         reading_->postings.dictionary_to_restore().restore_word(
             id, search::term_of(term.space, 0, text), term.link);
}

bool SavedIndexReader::check_stems() const {
  const std::vector<Term>& terms = reading_->terms;
  std::vector<uint32_t> words(terms.size());
  for (const Term& term : terms) {
    if (term.space != Space::word || term.link == 0) continue;
    if (term.link >= terms.size() || terms[term.link].space != Space::stem) return false;
    ++words[term.link];
  }
  for (size_t id = 0; id < terms.size(); ++id) {
    if (terms[id].space == Space::stem && (words[id] == 0 || words[id] != terms[id].link))
      return false;
  }
  return true;
}

bool SavedIndexReader::read_document(snapshot::FrameReader& in, const SnapshotParts& parts) {
  search::NumberedDocument document;
  document.id = in.get<uint32_t>(), document.bytes = in.get<uint32_t>();
  document.frequency_max = in.get<uint16_t>(), document.plain_kib = in.get<uint16_t>() & 0x7fff;
  document.packed = Bytes(in.get_bytes()), document.vectors = Bytes(in.get_bytes());
  const size_t fields = document.packed.size() >= 8 ? document.fields() : SIZE_MAX;
  if (fields > reading_->schema->fields.size() || !document.fits(fields) ||
      document.id <= std::exchange(reading_->last_document, document.id))
    return false;
  if (parts.is_replaced(document.key())) {
    COTERIE_COVERAGE_MARK("search: an increment replaces a document of saved postings");
    return reading_->left_out.push_back(document.id), true;
  }
  return count_words(document) &&
         reading_->postings.restore(*reading_->schema, std::move(document));
}

bool SavedIndexReader::count_words(const search::NumberedDocument& document) {
  const std::vector<Term>& terms = reading_->terms;
  uint64_t sum = 0;
  for (size_t i = 0; i < document.fields(); ++i) {
    const auto field = static_cast<uint16_t>(i);
    const search::Field& own = reading_->schema->fields[field];
    if (own.type != search::FieldType::text) continue;
    const std::string_view ids = document.bytes_of_terms(field);
    if (!search::are_varints(ids)) return false;
    for (const char *at = ids.data(), *end = at + ids.size(); at != end;) {
      const uint64_t word = search::take_varint(at);
      if (word == 0) continue;
      if (word >= terms.size() || terms[word].space != Space::word) return false;
      sum += hash_of_posting(static_cast<TermId>(word), document.id, field);
      if (own.stems && terms[word].link != 0)
        sum += hash_of_posting(terms[word].link, document.id, field);
    }
  }
  reading_->balance += sum;
  return true;
}

bool SavedIndexReader::read_block(snapshot::FrameReader& in) {
  Incomplete& at = *reading_;
  search::PostingBlock block{in.get<TermId>()};
  if (block.term == 0) return true;
  block.first_id = in.get<uint32_t>();
  block.postings = Bytes(in.get_bytes());
  std::vector<search::Occurrences>& all = at.of_block;
  if (block.term >= at.terms.size() || at.terms[block.term].space == Space() ||
      block.place() <= at.last_posting || !block.check_and_decode(all))
    return false;
  at.last_posting = uint64_t{block.term} << 32 | block.last_id;
  const auto is_left_out = [&](const search::Occurrences& one) {
    return std::ranges::binary_search(at.left_out, one.id);
  };
  if (!at.left_out.empty() && std::erase_if(all, is_left_out) > 0) {
    if (all.empty()) return true;
    block = {block.term, all[0].id, all[0].id};
    for (const search::Occurrences& one : all) block.append(one);
  }
  for (const search::Occurrences& one : all)
    at.balance -= one.count * hash_of_posting(block.term, one.id, one.field);
  at.terms[block.term].is_used = true;
  at.postings.lists_to_restore().restore(std::move(block));
  return true;
}

bool SavedIndexReader::complete() {
  Incomplete all = *std::exchange(reading_, std::nullopt);
  if (all.balance != 0) return false;
  for (size_t id = 0; id < all.terms.size(); ++id) {
    if (all.terms[id].space == Space::word && !all.terms[id].is_used)
      all.postings.dictionary_to_restore().remove_word(static_cast<TermId>(id));
  }
  complete_.emplace(all.number, Complete{std::move(all.postings)});
  return true;
}

// Takes over one of the documents that were made while loading. False: there is no further one.
bool SavedIndexReader::merge_next(const search::Index& index, Complete& saved) {
  if (saved.merged == index.postings.documents().size()) return false;
  COTERIE_COVERAGE_MARK("search: a newer document is merged into saved postings");
  const search::Document document =
      index.postings.plain(*index.schema, *index.postings.documents().at(saved.merged++));
  saved.postings.set(*index.schema, document.key(), &document);
  return true;
}

// Merging goes along with the keys, so that the end takes no long step.
const search::NumberedDocument* SavedIndexReader::claim(const Keyspace& keys, size_t index,
                                                        std::string_view key) {
  const auto saved = complete_.find(index);
  if (saved == complete_.end()) return nullptr;
  merge_next(*keys.indexes()[index], saved->second);
  const search::NumberedDocument* document = saved->second.postings.find(key);
  if (document != nullptr) ++saved->second.claimed;
  return document;
}

bool SavedIndexReader::hand_over(Keyspace& keys) {
  for (auto& [number, saved] : complete_) {
    while (merge_next(*keys.indexes()[number], saved)) continue;
    if (saved.claimed + saved.merged != saved.postings.documents().size()) return false;
    keys.adopt_postings(number, std::move(saved.postings));
  }
  return !reading_;
}

}  // namespace coterie::state
