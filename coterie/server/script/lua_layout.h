// Where Lua 5.1.5, the last of its line, keeps what this module reads (Ierusalimschy,
// de Figueiredo & Celes 2005, "The Implementation of Lua 5.0", sections 3, 4 and 7). Debian ships
// no internal headers. Not all of these types are whole, and nothing is written through them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include <lua5.1/lua.hpp>

namespace coterie::script::layout {

static_assert(std::string_view(LUA_RELEASE) == "Lua 5.1.5" && sizeof(void*) == 8);

struct Object {
  const Object* next;
  uint8_t type;
};
inline constexpr uint8_t prototype_type = LUA_TTHREAD + 1;

struct Closure {
  uint8_t header[10];
  uint8_t is_of_c;
  uint8_t upvalues;
  const void*
      unread[3];  // behind them stand its upvalues: Values in C, or else pointers to Upvalues
};

struct String {
  const String* next;  // in its chain of the table of all strings
  uint8_t header[3];
  uint32_t hash;
  size_t size;
};

struct Value {
  union {
    const void* object;
    const String* string;
    double number;
    int boolean;
  };
  int type;
};

struct Upvalue {
  uint8_t header[16];
  const Value* value;
};

struct Node {
  Value value;
  Value key;
  const Node* next;
};

struct Table {
  uint8_t header[11];
  uint8_t nodes_log2;
  const Table* metatable;
  const Value* array;
  const Node* nodes;
  const void* unread[2];
  int array_size;

  uint32_t node_count() const { return uint32_t{1} << nodes_log2; }
};

struct Strings {  // the beginning of global_State
  const String* const* chains;
  uint32_t count;
  uint32_t chain_count;
  const void* unread[3];
  const Object* other_objects;  // a list of all but the strings
};

struct Thread {  // lua_State
  uint8_t header[16];
  const Value* top;
  const Value* base;
  const Strings* strings;
  uint8_t unread[56];
  uint16_t nesting;  // of calls from C and of the parser
};

// Of the compiler.
struct Prototype {
  uint8_t header[16];
  const Value* constants;
  const uint32_t* code;
  const void *children, *lines, *locals, *upvalue_names, *source;
  uint32_t upvalue_count, constant_count, code_count, line_count, child_count, local_count;
  uint8_t unread[24];
};
struct FunctionState {
  const Prototype* prototype;
};
struct Lexer {
  uint8_t unread[56];
  const Thread* thread;
};
struct Expression {
  uint8_t unread[16];
  int jumps_if_true;  // the first of a list; -1: none
  int jumps_if_false;
};
// Jumps whose target is not known yet form a list: each leads to the next, the last one by -1.
constexpr int jump_offset(uint32_t instruction) {
  return static_cast<int>(instruction >> 14) - ((1 << 17) - 1);
}

}  // namespace coterie::script::layout
