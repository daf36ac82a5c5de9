// The server that is imported from, as its ordinary clients see it: one primary, or those of a Redis
// Cluster. Fault::io: it does not answer, or says "not now". Fault::refused: it forbids a command.
#pragma once

#include <bitset>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "coterie/operate/import/connection.h"
#include "coterie/operate/import/import.h"
#include "coterie/operate/import/spool.h"
#include "coterie/server/state/format/slot.h"

namespace coterie::importer {

// A key as one side has it.
struct Sample {
  std::string key;
  std::optional<std::string> payload = {};  // of DUMP. None: the key is absent
  int64_t deadline_ms = state::no_deadline;
};
struct Samples {
  std::vector<Sample> keys;
  int64_t time_ms = 0;  // of the server, when all had been read
};

inline constexpr size_t history_bytes = 40;
// A place in a primary's stream of writes.
struct StreamPlace {
  std::string history;  // its replication id
  int64_t offset = 0;
};

// If the server has closed the connection, as it may do with an idle one, a new one is opened.
class Primary {
 public:
  static Result<Primary> connect(const client::RedisUrl& url, Duration patience);

  const client::RedisUrl& url() const { return url_; }
  const InfoFields& facts() const { return facts_; }  // INFO, as it was at first
  // Before Redis 7, deadlines are read and replicated as times to live.
  bool has_exact_deadlines() const;

  Result<resp::Value> ask(std::initializer_list<std::string_view> words);  // errors as faults
  Result<std::vector<resp::Value>> ask(const Requests& requests) { return ask_in(db_, requests); }
  Result<StreamPlace> place();
  Result<std::vector<uint64_t>> databases();  // that may have keys
  // The next keys of a database. `cursor` is "0" at the beginning, and again at the end.
  Result<std::vector<std::string>> scan(uint64_t db, std::string& cursor);
  Result<Samples> read(uint64_t db, std::span<const std::string> keys);
  // The same, and for each key the place in the stream at which it was read.
  Result<Samples> read_in_place(uint64_t db, std::span<const std::string> keys,
                                std::vector<StreamPlace>& places);
  Result<std::vector<std::string>> absent(uint64_t db, std::span<const std::string> keys);

  std::bitset<state::slots> slots;  // that it owns

 private:
  Primary(client::RedisUrl url, Connection connection, Duration patience)
      : url_(std::move(url)), connection_(std::move(connection)), patience_(patience) {}
  Result<void> reopen();
  Result<std::vector<resp::Value>> try_in(uint64_t db, const Requests& requests);
  Result<std::vector<resp::Value>> ask_in(uint64_t db, const Requests& requests);
  Result<void> check(const resp::Value& reply) const;
  Samples samples_of(std::span<const std::string> keys, std::vector<resp::Value> replies) const;

  client::RedisUrl url_;
  Connection connection_;
  Duration patience_;
  InfoFields facts_;
  uint64_t db_ = 0;
};

struct Source {
  // Asks the first of `known` that answers, and adds the nodes of its cluster to them.
  static Result<Source> discover(std::vector<client::RedisUrl>& known, Duration patience);

  // Changes when slots move, but not when a replica takes the place of its primary.
  uint64_t layout() const;
  // Fault::io: slots have moved or are moving, or a primary has become a replica.
  Result<void> check_layout();
  size_t owner_of(std::string_view key) const;

  bool is_cluster = false;
  std::vector<Primary> primaries;  // by their first slots
};

// An RDB file without a checksum, made with SCAN, DUMP and FUNCTION DUMP. It may have a key twice.
// Function libraries that may not be read are added to `obstacles`.
Result<MappedFile> copy_by_scan(Primary& primary, const Options& options, Findings& obstacles);

// Of a reply of SCAN. None: it is malformed.
std::optional<std::vector<std::string>> scanned_keys(resp::Value& reply, std::string& cursor);
inline constexpr std::string_view scan_count = "500";

}  // namespace coterie::importer
