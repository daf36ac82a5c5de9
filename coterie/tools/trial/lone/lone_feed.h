// A reader of a lone state loads a view, and then follows a feed that has mostly patches. After generated commands on
// keys of all sizes, its mirror (changes/mirror.h) must hold what ordinary commands show. Time stands still, so no key
// is overdue.
#pragma once

#include <cstdint>

#include "coterie/tools/trial/lone/lone_log.h"

namespace coterie::trial::lone {

Wrong wrong_feed(uint64_t seed);

}  // namespace coterie::trial::lone
