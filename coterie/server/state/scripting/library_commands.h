// The handlers of FUNCTION. Their definitions are in script_commands.cc.
#pragma once

#include "coterie/server/state/commands/handlers.h"

namespace coterie::state {

void function_load(Execution& x);
void function_delete(Execution& x);
void function_flush(Execution& x);
void function_list(Execution& x);
void function_stats(Execution& x);
void function_dump(Execution& x);
void function_restore(Execution& x);

}  // namespace coterie::state
