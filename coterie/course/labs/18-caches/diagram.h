// Short runs of the caches in space and time, with delays that are chosen to show the point.
#pragma once

#include <cstdint>

#include "coterie/base/time.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs::caching {

picture::Run draw_race(bool fill_leases);
picture::Run draw_stampede(Duration query);
// A write waits for the lease of a cache that is cut off.
picture::Run draw_lease(Duration time_to_live, int64_t cache_drift_ppm);

}  // namespace coterie::labs::caching
