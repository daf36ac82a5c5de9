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

Row estimated(std::string name, double measured, double predicted, double standard_error,
              std::string unit, std::string reference) {
  return {.name = std::move(name),
          .measured = measured,
          .predicted = predicted,
          .standard_error = standard_error,
          .unit = std::move(unit),
          .reference = std::move(reference)};
}

Row simulated(std::string name, const Sample& sample, double predicted, std::string unit,
              std::string reference) {
  return estimated(std::move(name), sample.mean(), predicted, sample.standard_error(),
                   std::move(unit), std::move(reference));
}

Row simulated(std::string name, const Sample& sample, const Moments& theory, std::string unit,
              std::string reference) {
  const double error = std::sqrt(theory.variance / static_cast<double>(sample.count()));
  return estimated(std::move(name), sample.mean(), theory.mean, error, std::move(unit),
                   std::move(reference));
}

Row simulated(std::string name, const Share& share, double predicted_share, std::string reference) {
  Row row = estimated(std::move(name), 100 * share.share(), 100 * predicted_share,
                      100 * share.standard_error(predicted_share), "%", std::move(reference));
  if (share.count == 0 || !share.is_rare(predicted_share)) return row;
  return within(std::move(row), 100 * share.rare_tolerance(predicted_share));
}

Row counted(std::string name, uint64_t measured, uint64_t predicted, std::string unit,
            std::string reference) {
  return estimated(std::move(name), static_cast<double>(measured), static_cast<double>(predicted),
                   0, std::move(unit), std::move(reference));
}

Row approximated(std::string name, double measured, double predicted, double tolerance,
                 std::string unit, std::string reference) {
  return within(
      estimated(std::move(name), measured, predicted, 0, std::move(unit), std::move(reference)),
      tolerance);
}

Row closed_form(std::string name, double computed, double published, double tolerance,
                std::string unit, std::string reference) {
  Row row = approximated(std::move(name), computed, published, tolerance, std::move(unit),
                         std::move(reference));
  row.kind = Row::Kind::closed_form;
  return row;
}

Row bounded(std::string name, Row::Claim claim, double measured, double bound, std::string unit,
            std::string reference) {
  Row row = estimated(std::move(name), measured, bound, 0, std::move(unit), std::move(reference));
  row.claim = claim;
  return row;
}

Row told(std::string name, double measured, double standard_error, std::string unit,
         std::string remark) {
  return {.name = std::move(name),
          .claim = Row::Claim::none,
          .measured = measured,
          .standard_error = standard_error,
          .unit = std::move(unit),
          .reference = std::move(remark)};
}

Row within(Row row, double tolerance) {
  row.claim = Row::Claim::near;
  row.tolerance = tolerance;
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
