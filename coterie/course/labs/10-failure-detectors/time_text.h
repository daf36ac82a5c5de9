// Formats the times of this lab.
#pragma once

#include <string>

#include "coterie/base/time.h"

namespace coterie::labs {

std::string in_seconds(Duration duration);  // "3.1 s"
std::string often(double a_day);            // "108 times a day", "once in 12 days"

}  // namespace coterie::labs
