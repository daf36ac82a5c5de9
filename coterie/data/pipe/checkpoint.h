// What a pipe stores in its sink with every commit: see docs/formats/pipe.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/data/pipe/sink.h"

namespace coterie::pipe {

// What a pipe reads. A position means something only in the source that it came from.
struct Origin {
  std::string description = {};  // such as "keys user:*"; equal for equal sources
  std::string feed = {};         // empty: it reads none
  bool owns_feed = false;        // the pipe creates the feed, and --remove drops it
  std::string stream = {};       // empty: it reads none
  bool is_snapshot = false;      // it reads keys from a view alone

  bool reads_keys() const { return is_snapshot || !feed.empty(); }
  bool operator==(const Origin&) const = default;
};

struct Checkpoint {
  Origin origin = {};
  std::string position = {};  // empty: at the beginning
  std::string owner = {};     // the process that has started last
  uint64_t commits = 0;
  uint64_t records = 0;  // that the sink has taken
  uint64_t rejected = 0;
  int64_t time_ms = 0;  // of the commit, since 1970
  // Such as "the stream log". Empty: it is not known, or the sink itself ties the pipe to one place.
  std::string destination = {};
  uint64_t unaccepted = 0;  // of the rejected records, those whose loss the user has not accepted

  bool operator==(const Checkpoint&) const = default;
};

std::string encode_checkpoint(const Checkpoint& checkpoint);
// Fault::corrupt: it is damaged, or from a later version.
Result<Checkpoint> decode_checkpoint(std::string_view text);

// None: the sink has no such pipe. Errors as Sink::load() and decode_checkpoint().
Result<std::optional<Checkpoint>> load_checkpoint(Sink& sink);

}  // namespace coterie::pipe
