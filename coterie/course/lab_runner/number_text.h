// Formats numbers for readers, with as many digits as are significant.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/course/lab_runner/parameter.h"
#include "coterie/course/lab_runner/row.h"

namespace coterie::lab {

// "99.19" for 99.1873 +- 0.083; without an error six digits at most, and no zeros behind. Thousands
// are set apart by commas.
std::string number_text(double value, double standard_error = 0);
// "99.19 %", "3 messages", "5".
std::string amount_text(double value, std::string_view unit, double standard_error = 0);

// As one says it in a sentence or an answer: "33.3 %", "84 ms", "90.25 %"; three digits are enough,
// and a number that has only four is said whole.
std::string spoken(double value, std::string_view unit = {});
// What a row has measured, and what theory says (empty: nothing): if one of them has to be cut
// short both are, since "154.9" and "155" would look like two opinions.
std::pair<std::string, std::string> spoken(const Row& row);
std::string spoken(Duration duration);  // "1.5 s", "250 µs"
// A parameter's value, typed as "250us" or "10", as it is read: "250 µs", "10 %".
std::string spoken(const Parameter& parameter, const std::string& typed);

// The row's own error counts for both of its numbers, so that they can be compared.
std::string measured_text(const Row& row);
std::string predicted_text(const Row& row);  // empty: nothing is predicted

// Lines of at most `width` columns where the words allow it, each ended and begun with `indent`.
std::string wrapped(std::string_view text, size_t width = 100, std::string_view indent = "");

// The parts between the separators; an empty one at the end is left out.
std::vector<std::string_view> split_at(std::string_view text, char separator);

std::string_view kind_word(Row::Kind kind);     // "closed_form"
std::string_view claim_sign(Row::Claim claim);  // "=", "~", "<=", ">=", ""

}  // namespace coterie::lab
