// Starts `coterie-tools` or `coterie-transfer` in place of this process. In a clone, where `./dev up`
// builds only the server, they are built when they are first needed, unless $COTERIE_NO_BUILD is set.
#pragma once

#include "cli/subcommands.h"

namespace coterie::cli {

// Whether the subcommand is one of those that coterie-tools has only with the course.
bool is_of_the_course(Arguments arguments);

// For a coterie-tools that was built without the course. Returns only if that cannot be changed.
int start_tools_with_course(Arguments arguments);

}  // namespace coterie::cli
