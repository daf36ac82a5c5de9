// The rules of the change feeds (docs/data/feeds.md). A feed's entries are in an ordinary stream of the
// same name, which changes/feed_writer.h appends to.
//
// An entry's id is EPOCH-NUMBER. Numbers count up by one. The epoch is the log time at which the feed
// was created, or at which the end of the log may last have been lost (revision_skip.h). So no id
// ever names two different entries, and a reader's position is valid if the stream knows that id.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/digest.h"
#include "coterie/server/state/format/snapshot_format.h"
#include "coterie/server/state/values/record.h"
#include "coterie/server/state/values/stream_id.h"

namespace coterie::state {

class Keyspace;
struct StateData;
struct Stream;

struct Feed {
  // These numbers are format.
  static constexpr size_t prefixes_max = 64;
  static constexpr size_t name_bytes_max = 1'024;  // also of a prefix
  static constexpr uint64_t max_bytes_least = 4'096;
  static constexpr uint64_t whole_bytes_max = 16u << 20;
  static constexpr size_t wire_fields_min = 6;

  uint8_t db = 0;
  std::string name;
  std::vector<std::string> prefixes;  // sorted, and none begins with another
  uint64_t max_bytes = 64u << 20;
  uint64_t whole_bytes = 16u << 10;  // changes of a larger value are recorded as deltas
  uint64_t epoch = 0;
  // The user who has created it, unless that user could use all keys.
  std::optional<uint32_t> owner = {};

  bool has_prefix_of(std::string_view key) const;
};

// The feeds without an owner count as those of one more.
size_t count_feed_owners(const std::vector<Feed>& all);

// Never changed where it is shared: a change replaces the whole object.
class Feeds {
 public:
  static constexpr size_t feeds_max = 64;

  std::vector<Feed> all;  // in the order of their creation; one at least
  size_t owners = count_feed_owners(all);

  const Feed* find(uint8_t db, std::string_view name) const;  // nullptr: there is none
};

const Feed* find_feed(const StateData& state, uint8_t db, std::string_view name);
// nullptr: the key holds no stream, which only a damaged snapshot can bring about.
const Stream* stream_of(const StateData& state, const Feed& feed);
// Adds the rule, or replaces the one of that name.
void store_feed(StateData& state, Feed feed);
void remove_feed(StateData& state, uint8_t db, std::string_view name);
uint64_t next_feed_epoch(StateData& state);
// Entries may have been lost that readers have seen: their ids must not be given out again.
void begin_feed_epochs(StateData& state);

// Keeps the streams of a database's feeds out of the keyspace while it exists: FLUSHDB and SWAPDB
// leave them where they are. `state` may be nullptr.
class FeedStreamsAside {
 public:
  FeedStreamsAside(const StateData* state, Keyspace& keyspace, uint8_t db);
  FeedStreamsAside(const FeedStreamsAside&) = delete;
  FeedStreamsAside& operator=(const FeedStreamsAside&) = delete;
  ~FeedStreamsAside();

 private:
  Keyspace& keyspace_;
  uint8_t db_;
  std::vector<SharedRecord> streams_;
};

// Whether SWAPDB would bring a key into a database that has a feed of the same name.
bool swap_would_hit_feed(const StateData& state, uint8_t db, uint8_t other);

// What its entries may take: max_bytes, but all feeds together get a quarter of the data's limit.
// Each owner gets an equal part of that, and so do the feeds without an owner together.
// With tiering, only what its blocks keep in memory counts against its part of the ceiling.
uint64_t feed_limit_bytes(const StateData& state, const Feed& feed);
// The same for entries that cannot leave memory, as in an outbox.
uint64_t feed_memory_bytes(const StateData& state, const Feed& feed);

// The earliest id after which the stream has every entry.
StreamId first_feed_position(const Stream& stream);
// Whether it has every entry that came after this one.
bool can_continue_from(const Stream& stream, StreamId id);
inline constexpr std::string_view overtaken_error =
    "OVERTAKEN the feed does not have all changes after this position: it was trimmed, created "
    "again or restored. Read the data from a new view, and continue at that view's position";

// A position is "GROUP:ID", and would name several groups with commas between them.
std::string feed_position_text(StreamId id);
std::optional<StreamId> parse_feed_position(std::string_view text);
// The position after its newest entry.
std::string feed_position(const StateData& state, const Feed& feed);

void add_feeds_to(Digest& digest, const StateData& state);
void write_feeds(const StateData& state, snapshot::FrameWriter& frame);
bool read_feeds(StateData& state, snapshot::FrameReader& in);  // false: the frame is malformed

}  // namespace coterie::state
