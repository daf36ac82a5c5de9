// See row.h.
#include "coterie/course/lab_runner/row.h"

#include <algorithm>
#include <cmath>
#include <string_view>

#include "coterie/base/assert.h"

namespace coterie::lab {

namespace {

constexpr double errors_max = 4;

// Two ways to the same number may round differently in the last places.
double rounding(double a, double b) { return 1e-9 * std::max(std::fabs(a), std::fabs(b)); }

}  // namespace

bool Row::ok() const {
  if (claim == Claim::none) return true;
  COTERIE_ASSERT(predicted);
  if (!std::isfinite(measured)) return false;
  const double difference = measured - *predicted;
  const double slack = errors_max * standard_error + rounding(measured, *predicted);
  switch (claim) {
    case Claim::equal:
      return std::fabs(difference) <= slack;
    case Claim::near:
      return std::fabs(difference) <= tolerance + rounding(measured, *predicted);
    case Claim::at_most:
      return difference <= slack;
    case Claim::at_least:
      return difference >= -slack;
    case Claim::none:
      break;
  }
  return true;
}

std::optional<double> Row::z() const {
  if (claim != Claim::equal || !(standard_error > 0)) return std::nullopt;
  return (measured - *predicted) / standard_error;
}

Claims claims_of(const std::vector<Row>& rows) {
  Claims claims;
  for (const Row& row : rows) {
    if (!row.is_claim()) continue;
    claims.made += 1;
    claims.broken += row.ok() ? 0 : 1;
  }
  return claims;
}

std::vector<Row> rows_apart(const std::vector<Row>& rows, Row::Group group) {
  constexpr std::string_view dots = "... ";
  std::vector<Row> apart;
  size_t subject = 0;          // the row from which this one goes on
  size_t shown = rows.size();  // the subject of the last one that is shown
  for (size_t i = 0; i < rows.size(); ++i) {
    const std::string_view name = rows[i].name;
    const bool dotted = name.starts_with(dots);
    const bool goes_on = dotted || name.starts_with("the same") || name.starts_with("and ");
    if (!goes_on) subject = i;
    if (rows[i].group() != group) continue;
    apart.push_back(rows[i]);
    if (goes_on && shown != subject) {
      const std::string& before = rows[subject].name;
      apart.back().name = before.substr(0, before.find(':'))
                              .append(" ")
                              .append(dots)
                              .append(name.substr(dotted ? dots.size() : 0));
    }
    shown = subject;
  }
  return apart;
}

Row simulated(std::string name, const Sample& sample, double predicted, std::string unit,
              std::string reference) {
  Row row;
  row.name = std::move(name);
  row.measured = sample.mean();
  row.predicted = predicted;
  row.standard_error = sample.standard_error();
  row.unit = std::move(unit);
  row.reference = std::move(reference);
  return row;
}

Row simulated(std::string name, const Share& share, double predicted_share, std::string reference) {
  Row row;
  row.name = std::move(name);
  row.measured = 100 * share.share();
  row.predicted = 100 * predicted_share;
  row.standard_error = 100 * share.standard_error(predicted_share);
  row.unit = "%";
  row.reference = std::move(reference);
  if (share.count > 0 && share.is_rare(predicted_share)) {
    row.claim = Row::Claim::near;
    row.tolerance = 100 * share.rare_tolerance(predicted_share);
  }
  return row;
}

Row counted(std::string name, uint64_t measured, uint64_t predicted, std::string unit,
            std::string reference) {
  Row row;
  row.name = std::move(name);
  row.measured = static_cast<double>(measured);
  row.predicted = static_cast<double>(predicted);
  row.unit = std::move(unit);
  row.reference = std::move(reference);
  return row;
}

Row closed_form(std::string name, double computed, double published, double tolerance,
                std::string unit, std::string reference) {
  Row row;
  row.name = std::move(name);
  row.kind = Row::Kind::closed_form;
  row.claim = Row::Claim::near;
  row.measured = computed;
  row.predicted = published;
  row.tolerance = tolerance;
  row.unit = std::move(unit);
  row.reference = std::move(reference);
  return row;
}

Row bounded(std::string name, Row::Claim claim, double measured, double bound, std::string unit,
            std::string reference) {
  Row row;
  row.name = std::move(name);
  row.claim = claim;
  row.measured = measured;
  row.predicted = bound;
  row.unit = std::move(unit);
  row.reference = std::move(reference);
  return row;
}

Row told(std::string name, double measured, double standard_error, std::string unit,
         std::string remark) {
  Row row;
  row.name = std::move(name);
  row.claim = Row::Claim::none;
  row.measured = measured;
  row.standard_error = standard_error;
  row.unit = std::move(unit);
  row.reference = std::move(remark);
  return row;
}

Row example(Row row) {
  row.example = true;
  return row;
}

Row fitted(Row row) {
  row.fitted = true;
  return row;
}

}  // namespace coterie::lab
