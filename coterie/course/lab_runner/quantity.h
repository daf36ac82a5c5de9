// Times and sizes that span many powers of ten, and rows for formulas that are approximations.
#pragma once

#include <string>

#include "coterie/course/lab_runner/row.h"

namespace coterie::lab {

double to_three_digits(double value);

// To three digits, in the unit that reads best.
std::string rounded_number(double value);  // "1,230", "0.0457"
std::string rounded_time(double seconds);  // "1.23 ns" to "314 s"
std::string rounded_size(double bytes);    // "64 kB", "1 GB": powers of 1000

// A simulated value that may differ from the prediction by `tolerance`.
Row approximated(std::string name, double measured, double predicted, double tolerance,
                 std::string unit, std::string reference);

}  // namespace coterie::lab
