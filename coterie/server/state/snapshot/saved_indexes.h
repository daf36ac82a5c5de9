// A node's own snapshot has the words of its large indexes, so that a start need not cut every text again
// (docs/formats/search.md#saved-indexes). They follow from the keys, so a reader may ignore them.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "coterie/server/state/search/index.h"
#include "coterie/server/state/snapshot/increments.h"

namespace coterie::state {

enum class SavedIndexPart : uint8_t { begin, words, documents, lists, end };

class SavedIndexWriter {
 public:
  // `all`: the indexes of a keyspace, in their order.
  void choose(const std::vector<std::shared_ptr<search::Index>>& all, uint64_t words_least);
  bool write_next(snapshot::FrameWriter& frame);  // false: that was all

 private:
  bool write_item(const search::Postings& postings, snapshot::FrameWriter& frame);

  std::deque<std::pair<uint16_t, std::shared_ptr<const search::Index>>>
      left_;  // with their numbers
  SavedIndexPart part_ = SavedIndexPart::begin;
  uint64_t next_ = 0;
};

// Leaves out the keys that a newer part of the snapshot has replaced. Those are indexed as they are loaded.
class SavedIndexReader {
 public:
  // False: it is malformed.
  bool read(snapshot::FrameReader& in, const Keyspace& keys, const SnapshotParts& parts);
  bool empty() const { return complete_.empty(); }
  // For a key that is being loaded: its document in that index, or nullptr.
  const search::NumberedDocument* claim(const Keyspace& keys, size_t index, std::string_view key);
  bool hand_over(Keyspace& keys);  // at the end. False: the indexes are not those of these keys

 private:
  struct Term {
    search::Space space = {};
    bool is_used = false;
    uint32_t link = 0;  // the stem of a word, or the number of words of a stem
  };
  struct Incomplete {
    uint16_t number = 0;
    search::SharedSchema schema;
    SavedIndexPart part = SavedIndexPart::begin;
    std::vector<Term> terms = {Term()};   // by id
    std::vector<uint32_t> left_out = {};  // ids of documents, ascending
    uint32_t last_document = 0;
    uint64_t last_posting = 0;
    uint64_t balance = 0;  // hashes of the documents' words, less those of the postings
    search::Postings postings = {};
    std::vector<search::Occurrences> of_block = {};  // kept for its room
  };
  struct Complete {
    search::Postings postings;
    uint64_t claimed = 0, merged = 0;
  };

  bool read_word(snapshot::FrameReader& in);
  bool check_stems() const;
  bool read_document(snapshot::FrameReader& in, const SnapshotParts& parts);
  bool count_words(const search::NumberedDocument& document);
  bool read_block(snapshot::FrameReader& in);
  bool complete();
  static bool merge_next(const search::Index& index, Complete& saved);

  std::optional<Incomplete> reading_;
  std::map<size_t, Complete> complete_;  // by the number of the index
};

}  // namespace coterie::state
