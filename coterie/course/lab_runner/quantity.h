// Times and sizes that span many powers of ten.
#pragma once

#include <string>

namespace coterie::lab {

double to_three_digits(double value);

// To three digits, in the unit that reads best.
std::string rounded_number(double value);  // "1,230", "0.0457"
std::string rounded_time(double seconds);  // "1.23 ns" to "314 s"
std::string rounded_size(double bytes);    // "64 kB", "1 GB": powers of 1000

}  // namespace coterie::lab
