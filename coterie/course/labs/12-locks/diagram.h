// The space-time diagram of one turn that goes wrong: who believes to hold the
// lock, and who does.
#pragma once

#include <cstdint>
#include <string>

#include "coterie/course/labs/12-locks/holder.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs {

std::string time_text(int64_t ms);  // "30 s", "10.3 min"

// The course's case: a lease of 30 s, and a pause of 31. For another lease all of it takes longer
// or shorter in proportion.
picture::Run tell(const Turn& turn);

}  // namespace coterie::labs
