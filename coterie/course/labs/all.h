// The labs there are, by the numbers of their folders. documents.h has the order to read them in.
#pragma once

#include <string_view>
#include <vector>

#include "coterie/course/lab_runner/lab.h"

namespace coterie::labs {

const std::vector<lab::Lab>& all();
const lab::Lab* find(std::string_view name);  // null: there is none

}  // namespace coterie::labs
