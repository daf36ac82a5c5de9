// The commands and categories of Redis 8.12 and of Valkey that Coterie lacks. Rules may name them, so
// that users can be carried over as they are. Any other unknown name is refused, because a misspelt
// rule would leave a command open.
#pragma once

#include <string_view>

#include "coterie/server/state/acl/rules.h"

namespace coterie::state::acl {

// `name` is in lower case: "pfselftest", "cluster|meet". `unknown`: they do not have it either.
CommandShape shape_of_missing_command(std::string_view name);

// `name` is in lower case, without the @. Entries are applied by this list, so it is format.
bool is_missing_category(std::string_view name);

}  // namespace coterie::state::acl
