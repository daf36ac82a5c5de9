// Parses numbers and times as people type them: "1000", "1 000", "0,05", "1.5s", "30 min". What can
// be read in two ways ("1,500" is 1.5 to some and 1500 to others) is refused, never guessed.
#pragma once

#include <cstdint>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/base/time.h"

namespace coterie {

// All: Fault::invalid with a message that quotes the text.

// Groups of three digits may be set apart by a comma, a space, an apostrophe or an underscore.
Result<uint64_t> read_whole_number(std::string_view text);
// A comma may stand for the point.
Result<double> read_number(std::string_view text);
// A number and its unit, ns, us, ms, s, m, h or d, or the unit's name; to the nanosecond, 100 years
// at most.
Result<Duration> read_duration(std::string_view text);

}  // namespace coterie
