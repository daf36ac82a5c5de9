// See spot.h.
#include "coterie/course/labs/24-growth/spot.h"

#include <algorithm>
#include <cmath>

namespace coterie::labs::growing {

double paid_hours(const SpotJob& job, Random& random) {
  const double part = job.work / job.parts + job.checkpoint;
  double paid = 0, parts_left = job.parts;
  for (uint32_t machine = 0; machine < spot_machines_max; ++machine) {
    const double life = random.exponential(job.lifetime), restart = machine == 0 ? 0 : job.restart;
    const double needed = restart + parts_left * part;
    if (life >= needed) return paid + needed;
    paid += life;
    if (job.checkpoints_survive) parts_left -= std::floor(std::max(0.0, life - restart) / part);
  }
  return paid;
}

}  // namespace coterie::labs::growing
