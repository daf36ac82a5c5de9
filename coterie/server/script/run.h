// The run that is under way on this thread, and its budgets. For this module alone.
//
// A run that has used up a budget is left by one long jump, past all protected calls, and its heap
// is given up. Errors of Lua are long jumps too. So NO FUNCTION THAT CALLS LUA OR spend() MAY HOLD
// AN OBJECT WITH A DESTRUCTOR: what it needs lives in the heap of Lua (Buffer) or in the Run.
#pragma once

#include <csetjmp>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include <lua5.1/lua.hpp>

#include "coterie/server/script/heap.h"
#include "coterie/server/script/interpreter.h"

namespace coterie::script {

// Most runs end before there is anything worth collecting.
inline constexpr size_t uncollected_bytes_max = 512u << 10;

struct Run {
  Run(Heap& in, uint64_t steps, size_t bytes)
      : heap(&in), steps_left(steps), heap_bytes_max(bytes) {}

  uint64_t budget_left() const { return steps_left + later_steps; }

  // Whether `%` rounds only once on ARM64. The code from unfuse_arm64.cmake reads it through `current`.
  bool fuses_arithmetic = false;
  Heap* heap;
  uint64_t steps_left;       // until the next pause
  uint64_t later_steps = 0;  // the rest of the budget; 0 without a pacer
  Pacer* pacer = nullptr;
  size_t heap_bytes_max;
  uint16_t feature_level = 4;  // a source is loaded as at level 4, whatever the state's level
  uint64_t source_bytes = 0;   // of all that was compiled
  bool sealed = false;         // permanent tables, those of the libraries, cannot be changed
  bool has_collected = false;
  const void* table_being_set = nullptr;

  Host* host = nullptr;                            // nullptr while a source is loaded
  std::vector<Function>* functions = nullptr;      // only while a library is loaded
  std::vector<std::string_view>* words = nullptr;  // room for those of a command
  std::string_view name;                           // Invocation::name
  bool resp3 = false;                              // redis.setresp
  uint64_t random = 0;                             // the state of math.random
  const Invocation* invocation = nullptr;          // nullptr while a source is loaded
  bool knows_server = false;                       // Valkey's name for the table `redis`
  bool has_named_server = false;
  // The settings of the global table, if they have been set since its last use.
  const void* unused_cjson = nullptr;

  Ending ending = Ending::answered;
  std::jmp_buf exit;
};

static_assert(offsetof(Run, fuses_arithmetic) == 0);

inline constinit thread_local Run* current = nullptr;

[[noreturn]] inline void stop(Ending ending) {
  current->ending = ending;
  std::longjmp(current->exit, 1);
}

// Pauses or stops the run. REQUIRES: steps > current->steps_left
[[gnu::cold]] void spend_beyond_slice(uint64_t steps);

inline void spend(uint64_t steps) {
  if (steps > current->steps_left) return spend_beyond_slice(steps);
  current->steps_left -= steps;
}
// For bytes that are copied or compared in blocks.
inline void spend_on_bytes(size_t bytes) { spend(1 + bytes / 32); }
// To name a variable in a message, Lua reads through the code of its function.
inline void spend_on_caught_error() { spend(100 + current->source_bytes / 16); }

// A state of Lua in the heap of the current run, all of whose work is counted (lua_core.cc).
lua_State* new_metered_state();

}  // namespace coterie::script
