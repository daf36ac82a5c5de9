// While a pipe is behind, reads its next batch in another thread, so that the source and the sink work at the
// same time.
#pragma once

#include <memory>

#include "coterie/data/pipe/source.h"

namespace coterie::pipe {

// Gives the batches and errors of `source`. One thread at a time calls `source`, but not always the same.
std::unique_ptr<Source> with_read_ahead(std::unique_ptr<Source> source);

}  // namespace coterie::pipe
