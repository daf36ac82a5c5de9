// See holds.h.
#include "coterie/course/labs/02-scaling/holds.h"

#include <algorithm>

#include <fmt/format.h>

namespace coterie::labs::scale {

namespace {

using picture::Curve;

constexpr double good_fit = 0.001;
constexpr double slow = 0.5;                // what is slower than that is not drawn
constexpr double step = 1.189207115002721;  // four to a doubling: 2^(1/4)

std::string percent(double share) {
  return fmt::format("{:.{}f} %", 100 * share, share < 0.1 ? 1 : 0);
}

// Nothing else slows it down: handing out costs no time.
Job job_with_alone(Duration work, bool all_parallel) {
  Job job;
  if (!all_parallel) job.alone = {static_cast<int64_t>(alone_share * static_cast<double>(work.ns))};
  job.work = work - job.alone;
  return job;
}

// If it grows, n machines have n times as much to divide; how long would one have taken for it?
std::vector<Speedup> speedups_of(const Job& job, bool grows) {
  std::vector<Speedup> points;
  for (const size_t n : tried) {
    Job larger = job;
    if (grows) larger.work = job.work * static_cast<int64_t>(n);
    points.push_back({static_cast<double>(n), even_time_s(larger, 1) / even_time_s(larger, n)});
  }
  return points;
}

}  // namespace

const Fit& Case::own() const {
  return law == Law::Kind::amdahl      ? fits.amdahl
         : law == Law::Kind::gustafson ? fits.gustafson
                                       : fits.gunther;
}

std::vector<Case> observe_cases(const Found& found, bool all_parallel) {
  std::vector<Case> cases;
  const auto add = [&](std::string name, Law::Kind law, std::string law_name,
                       const std::vector<Speedup>& points) {
    cases.push_back({std::move(name), law, std::move(law_name), points, Fits(points)});
  };
  const Job alone = job_with_alone(found.even.work, all_parallel);
  add("a twentieth is for one alone", Law::Kind::amdahl, "Amdahl", speedups_of(alone, false));
  add("... but the job grows", Law::Kind::gustafson, "Gustafson", speedups_of(alone, true));
  add("handing out takes time", Law::Kind::gunther, "Gunther", speedups(found.even_s));
  add("parts are uneven, too", Law::Kind::gunther, "none", speedups(uneven_s(found)));
  return cases;
}

picture::Plot laws_plot(const std::vector<Case>& cases) {
  picture::Plot plot;
  plot.title = "Each law holds where its own reason does, and misses the others";
  plot.x = {.label = "machines", .logarithmic = true};
  plot.y = {.label = "times as fast as one",
            .logarithmic = true,
            .low = slow,
            .high = static_cast<double>(tried.back())};
  for (const Case& one : cases) {
    const std::string name = fmt::format("{}: {}", one.name, one.law_name);
    Curve law{name, Curve::Role::theory}, measured{name};
    for (const auto& [n, times] : one.points)
      if (times >= slow) measured.points.push_back({n, times});
    for (double n = 1; n < measured.points.back().x * 1.01; n *= step)
      law.points.push_back({n, one.own().law.speedup(n)});
    plot.curves.insert(plot.curves.end(), {law, measured});
  }
  return plot;
}

lab::Table laws_table(const std::vector<Case>& cases) {
  lab::Table table{"Which law holds where? So far it misses the points (* it holds)",
                   {"why not n times as fast?", "Amdahl", "Gustafson", "Gunther"}};
  for (const Case& one : cases) {
    const auto missed = [](const Fit& fit) {
      return percent(fit.error) + (fit.error < good_fit ? " *" : "  ");
    };
    table.lines.push_back(
        {one.name, missed(one.fits.amdahl), missed(one.fits.gustafson), missed(one.fits.gunther)});
  }
  return table;
}

}  // namespace coterie::labs::scale
