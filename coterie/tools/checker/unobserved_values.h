// Merges values that only operations of unknown outcome have written and that no result shows:
// whether the store held this one or that one, no client can know. They become one value, so that a
// search counts such operations instead of telling them apart.
#pragma once

#include "coterie/tools/checker/part.h"

namespace coterie::checker {

// Replaces them in the calls of `part`. The part holds exactly when it held before. Texts whose
// length or number something may show are told apart by their length, or left alone.
void merge_unobserved_values(Part& part, ValuePool& pool);

}  // namespace coterie::checker
