// Most of an image is the same after a run, so the next run of the same program need not copy it again.
// Lua never changes these objects:
//   - strings, except for their links when it resizes the table of all strings;
//   - compiled code, and functions of C without upvalues;
//   - the nodes of the libraries' tables, which lua_core.cc keeps read-only.
// The collector changes all objects. Whatever is not known to be constant is copied.
#pragma once

#include <cstdint>
#include <vector>

#include <lua5.1/lua.hpp>

#include "coterie/server/script/heap.h"

namespace coterie::script {

// Of the heap as it is now, in rising order.
std::vector<Heap::Range> changeable_parts(lua_State* lua, const Heap& heap);
std::vector<uint32_t> links_of_strings(const lua_State* lua);  // their offsets
uint32_t size_of_string_table(const lua_State* lua);

// If a test sets this, each partial copy is counted there, and compared with the whole image.
inline constinit uint64_t* checked_partial_restores = nullptr;

}  // namespace coterie::script
