// Fits every scaling law to every one of four jobs. Each law knows one reason why n
// machines are not n times as fast; each job, done by machines that exchange
// messages, has a reason of its own.
#pragma once

#include <string>
#include <vector>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/labs/02-scaling/experiment.h"
#include "coterie/course/labs/02-scaling/laws.h"

namespace coterie::labs::scale {

// The three laws, each as close to the points as it comes.
struct Fits {
  Fit amdahl, gustafson, gunther;
  explicit Fits(const std::vector<Speedup>& points)
      : amdahl(fit(Law::Kind::amdahl, points)),
        gustafson(fit(Law::Kind::gustafson, points)),
        gunther(fit(Law::Kind::gunther, points)) {}
};

struct Case {
  std::string name;      // the reason
  Law::Kind law;         // that knows it; of uneven parts none does
  std::string law_name;  // "Amdahl"
  std::vector<Speedup> points;
  Fits fits;
  const Fit& own() const;
};

// Of a job a twentieth can be done by one machine alone.
inline constexpr double alone_share = 0.05;

// In this order: a part for one alone, a job that grows with the machines, handovers, uneven parts.
// `all_parallel`: the part for one alone is left out.
std::vector<Case> observe_cases(const Found& found, bool all_parallel);

picture::Plot laws_plot(const std::vector<Case>& cases);
lab::Table laws_table(const std::vector<Case>& cases);

}  // namespace coterie::labs::scale
