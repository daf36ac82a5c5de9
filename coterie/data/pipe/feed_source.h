// Reads keys: first all of them from a view, then their changes from a feed (docs/data/feeds.md).
//
// The position names the view and its cursor during the backfill, so a restart continues there for as long as
// the view lives. A value that the feed has only as a delta is fetched from a new view, and the transaction
// then lasts until the feed has reached that view. So is a value that travels as a dump.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "coterie/client/changes/change.h"
#include "coterie/client/client.h"
#include "coterie/data/pipe/source.h"

namespace coterie::pipe {

// What the sources in Coterie are made with.
struct ReadingOptions {
  bool once = false;  // the source ends with what was there when it began to follow
  // Whether to go on when changes were missed: with a new backfill, or with a stream's oldest entry.
  // Otherwise that is Fault::refused.
  bool accepts_gaps = false;
  size_t batch_records = batch_records_max;
  std::stop_token stop = {};
  std::function<void(const std::string& line)> say;
};

// What becomes of the consumer groups of a stream, which have no place in its JSON.
enum class Groups : uint8_t {
  unwanted,  // the sink is no copy of the keys
  dumped,    // the stream travels as a dump, like every value without a form in JSON
  lost,      // the entries are delivered, and the loss is set aside
};

struct FeedSourceOptions {
  std::string feed;  // empty: a snapshot, which ends after a backfill of `prefixes`
  // Not empty: the feed is created with these when the source starts from the beginning.
  std::vector<std::string> prefixes = {};
  std::optional<uint64_t> feed_bytes = {};  // its MAXBYTES
  bool for_mirror = false;                  // a key whose value is set aside is also removed
  // Unless they are unwanted, a cluster below Feature::detailed_feeds is refused, and what was copied from
  // such a cluster is backfilled again.
  Groups groups = Groups::unwanted;
  bool accepts_loss = false;  // instead of that refusal
};

std::unique_ptr<Source> make_feed_source(client::Client client, FeedSourceOptions options,
                                         ReadingOptions reading);

// How far the feed is ahead of a position of that source. Errors as changes::FeedReader.
Result<Lag> feed_lag(const client::Client& client, const std::string& feed,
                     const std::string& position);
bool is_backfill_position(const std::string& position);
// Closes the view of a backfill that will not be continued. If that fails, the view expires.
void abandon_position(const client::Client& client, const std::string& position);

// The record for a put, a delete or a flush. Fault::invalid: its value has no form in JSON, or is too large.
Result<Record> record_of(const changes::Change& change);

// How long ago a moment of the cluster's clock was; never negative.
Duration age_of(int64_t time_ms);

}  // namespace coterie::pipe
