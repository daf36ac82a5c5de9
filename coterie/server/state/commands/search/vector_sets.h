// What the commands of vector sets share (docs/develop/vector-sets.md).
#pragma once

#include "coterie/server/state/commands/search/search_commands.h"
#include "coterie/server/state/search/vector_element.h"

namespace coterie::state::search {

// The key of the first argument; an empty set if it is absent. Valid until the next change.
Result<const Value*> find_vector_value(const Execution& x);
Result<const HashValue*> find_vector_set(const Execution& x);  // its fields
Vector take_vector(Arguments& in);                             // FP32 or VALUES
Result<void> check_dimensions(const HashValue& set, const Vector& vector);

// vector_set_scans.cc
Result<void> vsim(Execution& x);
Result<void> vrange(Execution& x);

}  // namespace coterie::state::search
