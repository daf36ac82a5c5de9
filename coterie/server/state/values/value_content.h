// The bytes that stand for a stored value on disks and between nodes (docs/formats/values.md).
#pragma once

#include <optional>
#include <string_view>

#include "coterie/base/payload.h"
#include "coterie/server/state/values/stream_entries.h"
#include "coterie/server/state/values/value.h"

namespace coterie::state {

class WantedValues;

// For a block of a stream, `value` is a string with its packed entries.
Payload encode_content(const ValueSummary& summary, const Value& value);
Payload encode_cached_content(StoredValue& value);  // also of a block. REQUIRES: value.is_cached()
// Any bytes will do. None: they are malformed, or do not fit the summary.
std::optional<Value> decode_content(const ValueSummary& summary, std::string_view content);
ValueName name_of_content(std::string_view content);

// For a reader that goes through whole values. Of a stream it wants about `bytes_max`, from that block on, and of
// a collection in blocks from that element on.
// Returns roughly how many bytes the reader gets from it, stored or not.
uint64_t want_content(const Value& value, uint64_t first_block, uint64_t bytes_max,
                      WantedValues& wanted);
// The same for a reader that takes the fields of a hash by place if it is_listed_by_place().
uint64_t want_listing(const Value& value, uint64_t first, uint64_t bytes_max, WantedValues& wanted);
bool is_in_memory(const Value& value);  // as far as want_content() without a limit looks
// For a reader of `count` entries of a stream.
void want_blocks(const StreamEntries& entries, const StreamRange& range, StreamOrder order,
                 uint64_t count, WantedValues& wanted);

void write_summary(snapshot::FrameWriter& frame, const ValueSummary& summary);
std::optional<ValueSummary> read_summary(snapshot::FrameReader& in);  // none: it is malformed

}  // namespace coterie::state
