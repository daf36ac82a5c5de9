// What an import does with one key: it finds out whether Coterie can take it, turns it into commands,
// and compares it with its copy.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "coterie/operate/import/rdb_reader.h"

namespace coterie::importer {

using Words = std::span<const std::string_view>;
// Takes one command. The words are valid during the call.
using CommandSink = std::function<Result<void>(Words words)>;

// Of all commands of a step, as a request. The server takes 40 MiB.
inline constexpr size_t step_bytes_max = 39u << 20;
// Of the commands of one key that share a step. Other clients wait while it is applied.
inline constexpr size_t whole_key_bytes_max = 8u << 20;
size_t request_bytes(Words words);  // at most
bool fits_a_step(Words words);

struct Examination {
  std::string obstacle;         // "arrays", "keys in databases above 15". Empty: it can be imported
  bool malformed = false;       // the obstacle is that the value cannot be decoded
  bool is_empty = false;        // Redis skips such a key, too
  uint64_t bytes = 0;           // of the memory limit that it will use
  uint64_t storable_bytes = 0;  // the part of that which tiering keeps on the disk
};
// REQUIRES of both: the item is a key
Examination examine_key(const RdbItem& item);
// One RESTORE, or for a large value many commands of moderate size, the first of which replaces what
// the key held. REQUIRES: examine_key() has found no obstacle, and the value is not empty
Result<void> write_key(const RdbItem& item, const CommandSink& sink);

// Equal for equal contents, however they are encoded. Left out are fields that expire up to
// `horizon_ms`, and what Redis does not keep equal on its own replicas: the times and counters of
// consumer groups, and pending entries that were deleted. None: the value cannot be decoded.
struct Content {
  uint64_t digest = 0;
  bool is_empty = false;  // no field is left
};
std::optional<Content> content_of(const EncodedValue& value, int64_t horizon_ms);

}  // namespace coterie::importer
