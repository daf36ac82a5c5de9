// See experiment.h.
#include "coterie/course/labs/02-scaling/experiment.h"

#include "coterie/base/random.h"

namespace coterie::labs::scale {

double even_time_s(const Job& job, size_t machines) {
  return do_job(job, machines, 1, 1).seconds.mean();
}

namespace {

// Time falls to a single lowest point and then rises; so the search halves what is left.
size_t fastest(const Job& job) {
  size_t low = 1, high = 2 * tried.back();
  while (low < high) {
    const size_t middle = (low + high) / 2;
    if (even_time_s(job, middle) <= even_time_s(job, middle + 1)) {
      high = middle;
    } else {
      low = middle + 1;
    }
  }
  return low;
}

}  // namespace

Found observe_all(const lab::Setup& setup) {
  Found found;
  found.even = {milliseconds(10 * setup.settings.whole("workload")),
                setup.settings.duration("handover"), false};
  found.uneven = found.even;
  found.uneven.uneven = true;
  Job even = found.even, uneven = found.uneven;  // as they are done
  if (setup.breaks("free-handover")) even.handover = uneven.handover = {};
  if (setup.breaks("average-part")) uneven.uneven = false;
  for (const size_t machines : tried) {
    found.even_s.push_back(even_time_s(even, machines));
    if (machines > uneven_most) continue;
    found.scattered.push_back(do_job(uneven, machines, setup.runs, mix_seed(setup.seed, machines)));
    setup.at(0.6 * static_cast<double>(machines) / uneven_most);
  }
  found.best = fastest(even);
  found.best_s = even_time_s(even, found.best);
  found.twice_s = even_time_s(even, 2 * found.best);
  return found;
}

std::vector<Speedup> speedups(const std::vector<double>& seconds) {
  std::vector<Speedup> points;
  points.reserve(seconds.size());
  for (size_t i = 0; i < seconds.size(); ++i)
    points.push_back({static_cast<double>(tried[i]), seconds.front() / seconds[i]});
  return points;
}

std::vector<double> uneven_s(const Found& found) {
  std::vector<double> seconds;
  seconds.reserve(found.scattered.size());
  for (const Finished& one : found.scattered) seconds.push_back(one.seconds.mean());
  return seconds;
}

}  // namespace coterie::labs::scale
