// A Row compares a measured value with what theory predicts, and has a verdict. What is predicted
// never depends on the seed, and is not computed by the code that is measured.
//
// A row is a claim when some mistake of Lab::breaks makes it fail. One that comes out the same
// whatever is set or broken is an example: it must be right too, but proves nothing, and is not
// counted among the claims. Nor is a row that rests on a number that was fitted to measurements: it
// still fails when the result moves, but its passing confirms no theory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coterie/course/lab_runner/statistics.h"

namespace coterie::lab {

struct Row {
  enum class Kind : uint8_t {
    simulated,    // from virtual time and seeds: the same in every run of a seed
    closed_form,  // computed from a formula, held against a published or hand-made value
    real,         // on this machine: only inequalities are claimed
  };
  enum class Claim : uint8_t {
    equal,     // the difference is less than 4 standard errors; without one, nothing
    near,      // the difference is at most `tolerance`
    at_most,   // measured <= predicted, but for 4 standard errors
    at_least,  // likewise
    none,      // told for its own sake
  };

  // The table in which it is shown.
  enum class Group : uint8_t { claims, fitted, examples };

  std::string name = {};
  Kind kind = Kind::simulated;
  Claim claim = Claim::equal;
  double measured = 0;
  std::optional<double> predicted = {};
  double standard_error = 0;
  double tolerance = 0;               // of `near`
  std::string unit = {};              // "%" has measured and predicted as 0 to 100
  std::string reference = {};         // svg, section, equation
  std::optional<double> course = {};  // what the course text says, where it says something else
  bool example = false;               // no mistake of the lab can make it fail
  bool fitted = false;                // its bound, tolerance or input was fitted to measurements

  bool ok() const;
  Group group() const { return example ? Group::examples : fitted ? Group::fitted : Group::claims; }
  bool is_claim() const { return claim != Claim::none && group() == Group::claims; }
  // The difference in standard errors, of `equal` where there are some: from many seeds these have
  // a mean of 0 and a standard deviation of 1.
  std::optional<double> z() const;
};

// How many of the rows are claims, and how many of these do not hold.
struct Claims {
  size_t made = 0, broken = 0;
};
Claims claims_of(const std::vector<Row>& rows);

// The rows of one group, which is shown apart. "... and then", "the same" or "and then" goes on
// from the row before it, and names its subject where that row is not shown: "a node dies: noticed
// after", "... by all" becomes "a node dies ... by all".
std::vector<Row> rows_apart(const std::vector<Row>& rows, Row::Group group);

// The usual rows. `reference` says where the prediction comes from.
Row estimated(std::string name, double measured, double predicted, double standard_error,
              std::string unit, std::string reference);
Row simulated(std::string name, const Sample& sample, double predicted, std::string unit,
              std::string reference);
// The standard error follows from the theory's variance, which a few runs could only guess.
Row simulated(std::string name, const Sample& sample, const Moments& theory, std::string unit,
              std::string reference);
// Both in percent. The standard error is that of a share that is as predicted; where so few hits
// (or misses) are expected that their number has no bell shape, the claim is `near`, within what
// chance allows as rarely as 4 standard errors elsewhere.
Row simulated(std::string name, const Share& share, double predicted_share, std::string reference);
// A count that must be just that.
Row counted(std::string name, uint64_t measured, uint64_t predicted, std::string unit,
            std::string reference);
// A simulated value that may differ from the prediction by `tolerance`.
Row approximated(std::string name, double measured, double predicted, double tolerance,
                 std::string unit, std::string reference);
Row closed_form(std::string name, double computed, double published, double tolerance,
                std::string unit, std::string reference);
Row bounded(std::string name, Row::Claim claim, double measured, double bound, std::string unit,
            std::string reference);
Row told(std::string name, double measured, double standard_error, std::string unit,
         std::string remark);
// The same row, with the claim `near`.
Row within(Row row, double tolerance);
// The same row, as an example.
Row example(Row row);
// The same row, as a fitted check. Its reference says what was fitted.
Row fitted(Row row);

}  // namespace coterie::lab
