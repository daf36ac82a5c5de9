// See course.h.
#include "coterie/course/labs/02-scaling/course.h"

#include <algorithm>

#include "coterie/base/random.h"

namespace coterie::labs::scale {

double course_time_s(int workload, std::string_view scaling_type, size_t num_nodes) {
  const double base = workload * 0.01;
  const auto n = static_cast<double>(num_nodes);
  const double time =
      scaling_type == "horizontal" ? base / n + (n - 1) * 0.1 : base / (1 + portable_log(n));
  return std::max(time, 0.1);
}

}  // namespace coterie::labs::scale
