// The keys of which an index does not have the present content: those in its backlog, those that have expired,
// wholly or in some fields, and are not removed yet, and those with fields that FT.ALTER has just added. A query
// reads them itself.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "coterie/server/state/keyspace/keyspace.h"
#include "coterie/server/state/search/index.h"

namespace coterie::state::search {

class Unindexed {
 public:
  // What the index has of a key, and what it should have. Each may be nullptr.
  using Visit = std::function<void(const NumberedDocument* outdated, const Document* present)>;

  // The references outlive it, and do not change. `values` may be nullptr.
  Unindexed(const Keyspace& keys, const Index& index, int64_t now_ms, StoredValues* values,
            bool with_added_fields, bool with_words = true)
      : keys_(keys),
        index_(index),
        now_ms_(now_ms),
        values_(values),
        widens_(with_added_fields && index.widening.added > 0),
        with_words_(with_words) {}

  uint64_t count_most() const;
  // Visits each key once, and takes what that costs from `work`. True: it is done.
  bool advance(int64_t& work, const Visit& visit);
  // For a query that does without the added fields: whether one of them leaves this key out.
  bool fails_by_added_field(const NumberedDocument& document, bool omits_misfits,
                            int64_t& work) const;

 private:
  bool has_added_fields(const Record& record, size_t first, int64_t& work) const;
  Document document_of(const Record& record, int64_t& work) const;
  void examine(const Record& record, const NumberedDocument* outdated, int64_t& work,
               const Visit& visit);

  const Keyspace& keys_;
  const Index& index_;
  int64_t now_ms_;
  StoredValues* values_;
  bool widens_, with_words_;
  size_t list_ = 0;  // of deadlines
  int64_t next_ms_ = INT64_MIN;
  std::string next_key_;
  uint16_t slot_ = 0;
  uint64_t rank_ = 0;
};

}  // namespace coterie::state::search
