// Replies to values of Lua and back, in the protocol that the script has chosen
// (https://redis.io/docs/interact/programmability/lua-api/#data-type-conversion).
#pragma once

#include <string_view>

#include "coterie/base/reply.h"
#include "coterie/server/script/run.h"

namespace coterie::script {

// REQUIRES: one whole reply in canonical form.
void push_reply(lua_State* lua, std::string_view reply);
// Replaces the value at the top by a table that has it as its only field: {ok = value}.
void wrap_in_table(lua_State* lua, const char* field);
// Writes the value at the top, and takes it off the stack. Runs no code of the script.
void pop_reply(lua_State* lua, ReplyBuilder& out);

}  // namespace coterie::script
