// Some tables of a state change their ways only with tens of thousands of names or keys. Here a few dozen are crowded into
// one bucket or slot, and the table is compared with a map: those of ONCE and FENCE, which are also merged and restarted,
// and the index of deadlines with slots that are set apart.
#pragma once

#include "coterie/base/random.h"
#include "coterie/tools/trial/lone/lone_log.h"

namespace coterie::trial::lone {

// Tries one of them.
Wrong wrong_table(Random& random);

}  // namespace coterie::trial::lone
