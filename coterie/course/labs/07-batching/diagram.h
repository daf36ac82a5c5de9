// The space-time diagram of the same few requests at three servers, each with a rule of its own for
// when a batch is complete.
#pragma once

#include <cstdint>

#include "coterie/course/labs/07-batching/batches.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs::batch {

// At that rate if it can be seen; else in slow motion, with four requests in the time of a batch.
picture::Run tell_batches(const Cost& cost, double rate, uint64_t seed);

}  // namespace coterie::labs::batch
