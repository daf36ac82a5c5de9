// Turns one primary's replication stream, or an append-only file, into commands for the target. It
// does no I/O.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/operate/import/import.h"
#include "coterie/operate/import/values.h"
#include "coterie/server/resp/request_parser.h"

namespace coterie::importer {

// What a command of the stream removes. A primary passes expiry and eviction on as such commands.
enum class Removal : uint8_t { nothing, named, everything };
Removal removal_by(Words words);

class Replay {
 public:
  // As Target::add().
  using Sink = std::function<Result<void>(uint64_t db, Words words, bool joined)>;
  struct Role {
    bool in_cluster = false;      // the target also holds the keys of other primaries
    bool leads_functions = true;  // each primary of a cluster sends the same changes of functions
    bool merges = false;          // the target holds keys of its own
    bool force = false;
    // No new full copy can help, so what the target cannot take is added to Report::left_out.
    bool of_files = false;
    std::string_view renamed_commands = {};  // as in Options, which outlive the replay
  };

  Replay(int64_t offset, uint64_t db, Role role, Sink sink, Report& report);

  void feed(std::string_view bytes);
  // Passes on what has been fed, but nothing that begins at `limit` or later. A transaction is passed
  // on when it is complete.
  Result<void> run(int64_t limit);
  // Instead of those two, for a command that has been parsed. `end`: the offset behind it.
  Result<void> take(Words words, int64_t end);

  // All before this offset has been passed on, and nothing behind it. Both hold during a call of the
  // sink as well, and a Replay that begins with them continues this one.
  int64_t offset() const { return offset_; }
  uint64_t db() const { return db_; }
  // run() has failed at a command whose effect only a new full copy can bring.
  bool needs_full_copy() const { return needs_full_copy_; }
  uint64_t writes() const { return writes_; }  // so far, without those that expiry can cause

 private:
  struct Queued {
    std::vector<std::string> words;
    int64_t end = 0;
  };

  bool leave_out(Words words);
  void note_index_change();
  Result<void> pass_on(Words words);
  Result<void> pass_on_function(Words words);
  Result<void> pass_on_stream_write(Words words);
  Result<void> pass_on_long_string(Words words);
  Result<void> emit(Words words);

  Role role_;
  Sink sink_;
  Report& report_;
  resp::RequestParser parser_;
  int64_t fed_offset_;
  int64_t offset_;
  uint64_t db_;
  uint64_t writes_ = 0;
  bool in_transaction_ = false;
  bool joined_ = false;  // a command of the same transaction has been passed on
  std::vector<Queued> queued_;
  bool needs_full_copy_ = false;
};

}  // namespace coterie::importer
