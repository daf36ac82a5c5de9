// Reads a change feed (docs/data/feeds.md) from a position on. The cluster keeps nothing about its readers: a
// program stores the position together with what it has made of the changes, and resumes from there.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coterie/client/changes/change.h"
#include "coterie/client/changes/replies.h"
#include "coterie/client/client.h"

namespace coterie::changes {

struct FeedOptions {
  std::vector<std::string> prefixes;  // at least one; "" covers all keys
  // None: the default for a new feed, and no change to one that exists.
  std::optional<uint64_t> max_bytes = {};
  std::optional<uint64_t> whole_bytes = {};
};

// Creates the feed, unless it exists with these prefixes. Returns its present position.
Result<std::string> create_feed(const client::Client& client, const std::string& feed,
                                const FeedOptions& options, const client::Limit& limit = {});
// False: there was none.
Result<bool> drop_feed(const client::Client& client, const std::string& feed,
                       const client::Limit& limit = {});

struct FeedInfo {
  std::vector<std::string> prefixes;
  std::string first_position;  // before the oldest entry that is kept
  std::string position;        // after the newest
  uint64_t length = 0, bytes = 0, max_bytes = 0, whole_bytes = 0;
};
Result<FeedInfo> feed_info(const client::Client& client, const std::string& feed,
                           const client::Limit& limit = {});

struct ReadOptions {
  uint64_t count = 1'000;  // at most; a reply also ends after about 4 MiB
  // A position, such as that of a view, at which to stop. It is reached when FeedReader::position() equals it.
  std::string until = {};
  Duration block = {};  // how long to wait if there is no entry yet
};

struct FeedBatch {
  std::vector<Change> changes;  // may be empty, and may end inside a transaction
  uint64_t behind = 0;          // the number of entries that follow them
};

// For one thread at a time. Errors are those of client::Client and of replies.h. After an error the
// position is unchanged.
class FeedReader {
 public:
  // Sends nothing yet. A position is opaque, and comes from a view, create_feed(), feed_info() or position().
  FeedReader(client::Client client, std::string feed, std::string position)
      : client_(std::move(client)), feed_(std::move(feed)), position_(std::move(position)) {}

  // The next entries. The wait for them may end early, as when a node dies, and does not count against the
  // default of `limit`.
  Result<FeedBatch> read(const ReadOptions& options = {}, const client::Limit& limit = {});

  // After the last entry that was returned.
  const std::string& position() const { return position_; }
  // Whether the last entry that was returned has further entries of its transaction behind it.
  bool is_inside_transaction() const { return is_inside_transaction_; }

 private:
  Result<FeedBatch> read_now(const ReadOptions& options, const client::Limit& limit);
  Result<void> wait_for_entry(Duration most, const client::Limit& limit) const;

  client::Client client_;
  std::string feed_;
  std::string position_;
  bool is_inside_transaction_ = false;
};

}  // namespace coterie::changes
