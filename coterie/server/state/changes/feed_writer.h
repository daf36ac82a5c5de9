// Appends what a transaction has changed to the streams of the feeds that cover it, and trims them
// to their limits. That is part of applying the transaction's own log entry, so a change and its
// record are committed together. It takes no revision.
//
// In a sharded cluster the entries go to the group's outbox first (sharding/feed_outbox.h).
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/state/changes/record_fields.h"
#include "coterie/server/state/data/change_journal.h"
#include "coterie/server/state/requests/effects.h"

namespace coterie::state {

struct AppendStep;
struct Feed;
struct Stream;
struct TransactionId;

// For feeds whose limit has fallen while nothing was recorded. REQUIRES: the state has feeds
void trim_feeds(StateData& state);

class FeedWriter {
 public:
  using Pushed = std::vector<std::pair<uint8_t, Bytes>>;

  // All three outlive it. `pushed` gets the streams that readers may be waiting for.
  FeedWriter(StateData& state, ApplyEffects& effects, Pushed& pushed)
      : state_(state), effects_(effects), pushed_(pushed), journal_(state) {}

  ChangeJournal& journal() { return journal_; }
  void end_transaction() {
    if (!journal_.empty()) write_journal();
  }
  // Instead of end_transaction(), for this group's part of a transaction across groups.
  void end_part(const TransactionId& id, uint64_t clock);
  void append_collected(const AppendStep& step);

 private:
  struct Change {
    const ChangeNote* note;
    const Record* record;  // nullptr: the key is absent now
  };

  void write_journal();
  void write_to(const Feed& feed);
  void find_changes(const Feed& feed);
  // Without an origin, it is a transaction within the group.
  void write_to_outbox(const Feed& feed, const TransactionId* origin, uint64_t clock);
  void announce_entries(const Feed& feed, Record& stream, Footprint bytes_before);
  void describe(const Feed& feed, const Change& change, uint64_t limit_bytes, bool is_last);
  void begin_entry(const Change& change, std::string_view op, bool is_last);

  StateData& state_;
  ApplyEffects& effects_;
  Pushed& pushed_;
  ChangeJournal journal_;
  std::vector<Change> changes_;  // for one feed
  Payload last_chunk_;           // of this transaction
  RecordFields fields_;
  std::string stream_name_;  // of the feed that was written last
  KeyPlace stream_place_{""};
};

}  // namespace coterie::state
