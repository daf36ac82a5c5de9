// One step of a walk over the keys below a prefix, or over those that match a pattern. It scans, drops
// the names that the user may not read, measures the others, and adds them up by the next part of their
// name. The page adds up the steps.
#pragma once

#include "coterie/server/monitor/key_query.h"

namespace coterie::monitor::browse {

inline constexpr size_t pattern_bytes_max = 1'024;
// A step scans until it has found `count` keys, or has looked at about 20 times as many.
inline constexpr uint64_t listing_count_max = 1'000, scans_of_a_listing_max = 20;
// The largest keys of a step are named. The others are only added up.
inline constexpr size_t listed_keys_max = 200;

// Parameters: `prefix` or `pattern`, `cursor` and `count`. `missing_groups` are passed on to the page.
Result<std::unique_ptr<Query>> key_listing(const http::QueryValues& values,
                                           std::vector<uint64_t> missing_groups);

}  // namespace coterie::monitor::browse
