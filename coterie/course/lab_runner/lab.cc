// See lab.h.
#include "coterie/course/lab_runner/lab.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/course/lab_runner/number_text.h"

namespace coterie::lab {

void Outcome::tell(Story told) {
  story = std::move(told.run);
  events = std::move(told.events);
}

bool Outcome::ok() const {
  return std::all_of(rows.begin(), rows.end(), [](const Row& row) { return row.ok(); });
}

const Row& Outcome::row(std::string_view name) const {
  const auto found =
      std::find_if(rows.begin(), rows.end(), [&](const Row& row) { return row.name == name; });
  COTERIE_ASSERT(found != rows.end());
  return *found;
}

Answer answer_from(const Row& row) {
  auto [measured, theory] = spoken(row);
  return {std::move(measured), std::move(theory)};
}

Setup standard_setup(const Lab& lab) {
  Setup setup;
  setup.settings = Settings(lab.parameters);
  setup.runs = lab.runs;
  return setup;
}

picture::PlotPoint point_of(double x, const Sample& sample) {
  return {x, sample.mean(), sample.standard_error()};
}

picture::PlotPoint point_of(double x, const Share& share, std::optional<double> truth) {
  return {x, 100 * share.share(), 100 * share.standard_error(truth.value_or(share.share()))};
}

}  // namespace coterie::lab
