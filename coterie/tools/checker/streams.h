// The checker of streams to which entries are only added. Their ids tell the order, so nothing is
// searched, whatever overlaps:
//   - an item has one id and an id one item, and ids keep to the order of the times;
//   - a read leaves no entry out, and ends early only where nothing more was there;
//   - a group delivers each entry once and in order;
//   - an entry is pending from its delivery to its acknowledgement.
// Each follows from linearizability. A group's read of unknown outcome may have taken as many
// entries as it asked for. O(n log n), and a pass over the entries for each group and `xpending`.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "coterie/tools/checker/check_result.h"
#include "coterie/tools/checker/history.h"

namespace coterie::checker {

// An id among the arguments or in the result that is not of the form "5-3". None: all are.
// REQUIRES: an operation of streams, of the right shape otherwise. `result`: nullptr if not known.
std::optional<std::string> malformed_stream_id(const Call& call, const Value* result);

// REQUIRES: all `operations` are those of streams on one key, none has failed, and no item is added
// by two of them.
std::optional<Violation> check_stream(const History& history, std::span<const uint32_t> operations);

}  // namespace coterie::checker
