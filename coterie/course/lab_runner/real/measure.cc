// See measure.h.
#include "coterie/course/lab_runner/real/measure.h"

#include <ctime>

#include <fmt/format.h>
#include <sched.h>
#include <sys/resource.h>
#include <sys/utsname.h>

#include "coterie/course/lab_runner/statistics.h"

namespace coterie::real {

Summary summarize(std::vector<double> values) {
  const double median = lab::quantile(values, 0.5);  // sorts them
  return {median, values.front(), values.back()};
}

Result<Summary> repeat(const std::function<Result<double>()>& measure, size_t times) {
  COTERIE_CHECK(measure());
  std::vector<double> values(times);
  for (double& value : values) {
    COTERIE_TRY(measured, measure());
    value = measured;
  }
  return summarize(std::move(values));
}

Usage usage() {
  rusage used{};
  getrusage(RUSAGE_SELF, &used);
  timespec time{};
  clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time);
  return {seconds(time.tv_sec) + nanoseconds(time.tv_nsec),
          static_cast<uint64_t>(used.ru_nvcsw + used.ru_nivcsw)};
}

size_t cores() {
  cpu_set_t allowed;
  if (sched_getaffinity(0, sizeof allowed, &allowed) < 0) return 1;
  return static_cast<size_t>(CPU_COUNT(&allowed));
}

std::string machine_text() {
  utsname system{};
  uname(&system);
  return fmt::format("{}, {} core{}", system.machine, cores(), cores() == 1 ? "" : "s");
}

lab::Row row(lab::Row measured) {
  measured.kind = lab::Row::Kind::real;
  return measured;
}

lab::Row none_row(std::string name, uint64_t count, std::string reference) {
  return row(example(lab::counted(std::move(name), count, 0, "", std::move(reference))));
}

lab::Row failure_row(const Error& error) {
  return row(lab::counted("measurements on this machine that failed", 1, 0, "", error.message));
}

}  // namespace coterie::real
