// The reader's predictions on the page of a lab: the questions that come before the results, and
// then the answers beside those of the course text, of theory and of the run. It is one piece of
// HTML; the page's style shows the one half or the other.
#pragma once

#include <string>
#include <vector>

#include "coterie/course/lab_runner/lab.h"

namespace coterie::lab {

// Empty where there is no question. REQUIRES: as many answers as questions.
std::string guess_html(const std::vector<Question>& questions, const std::vector<Answer>& answers);

}  // namespace coterie::lab
