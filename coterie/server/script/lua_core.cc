// What differs from stock Lua. The linker sends calls between the files of Lua to the functions
// here (CMakeLists.txt), which
//   - count the work of one instruction where it has no bound: chains of colliding keys, long
//     strings, long lists of arguments;
//   - refuse changes of the libraries' tables, and compiled code;
//   - replace what depends on the processor. Calls of the C library go to lua_c_library.cc.
#include <algorithm>
#include <bit>
#include <climits>
#include <cstring>

#include "coterie/server/script/library.h"
#include "coterie/server/script/lua_layout.h"

namespace coterie::script {

using namespace layout;

namespace {

const Thread& thread_of(const lua_State* lua) { return *reinterpret_cast<const Thread*>(lua); }
uint64_t values_from(const lua_State* lua, const Value* first) {
  return static_cast<uint64_t>(std::max<ptrdiff_t>(thread_of(lua).top - first, 0));
}
Value key_of(int64_t number) { return {{.number = static_cast<double>(number)}, LUA_TNUMBER}; }
Value key_of(const String* string) { return {{.string = string}, LUA_TSTRING}; }

// Where the chain of a key begins among so many nodes.
uint32_t main_position(const Value& key, uint32_t node_count) {
  const uint32_t mask = node_count - 1;
  if (key.type == LUA_TSTRING) return key.string->hash & mask;
  if (key.type == LUA_TBOOLEAN) return static_cast<uint32_t>(key.boolean) & mask;
  if (key.type == LUA_TNIL) return 0;
  if (key.type != LUA_TNUMBER) return Heap::offset_of(key.object) % (mask | 1);
  if (key.number == 0 || key.number != key.number) return 0;
  const auto bits = std::bit_cast<uint64_t>(key.number);
  return static_cast<uint32_t>(bits + (bits >> 32)) % (mask | 1);
}

const Node* chain_of(const Table& table, const Value& key) {
  return table.nodes + main_position(key, table.node_count());
}

bool in_array(const Table& table, const Value& key) {
  return key.type == LUA_TNUMBER && key.number >= 1 && key.number <= table.array_size &&
         key.number == static_cast<int>(key.number);
}

bool has_long_chains(const Table& table) { return table.node_count() > 8; }

void spend_on_lookup(const Table& table, const Value& key) {
  uint64_t steps = 2;
  if (has_long_chains(table) && !in_array(table, key)) {
    // The sign of a NaN, and so its chain, depends on the processor.
    if (key.type == LUA_TNUMBER && key.number != key.number) return spend(table.node_count());
    for (const Node* node = chain_of(table, key); node != nullptr; node = node->next) ++steps;
  }
  spend(steps);
}

// A table that grows counts its array and inserts all keys anew, each past those it collides with.
uint64_t rehash_steps(const Table& table, uint32_t new_node_count) {
  uint64_t steps = static_cast<uint64_t>(table.array_size) / 2 + uint64_t{4} * table.node_count();
  if (table.node_count() <= 32) return steps;
  std::vector<uint32_t> chain_lengths(new_node_count);
  for (const Node& node : std::span(table.nodes, table.node_count())) {
    if (node.value.type != LUA_TNIL)
      steps += chain_lengths[main_position(node.key, new_node_count)]++;
  }
  return steps;
}

// The number of places up to that of a key, in the order of `next`. A key whose value is gone may
// have lost its type to the collector.
uint64_t places_through(const Table& table, const Value& key) {
  if (key.type == LUA_TNIL) return 0;
  if (in_array(table, key)) return static_cast<uint64_t>(key.number);
  const auto holds_key = [&](const Value& there) {
    if (key.type == LUA_TNUMBER) return there.type == key.type && there.number == key.number;
    if (key.type == LUA_TBOOLEAN) return there.type == key.type && there.boolean == key.boolean;
    return (there.type == key.type || there.type > LUA_TTHREAD) && there.object == key.object;
  };
  const Node* node = chain_of(table, key);
  while (node->next != nullptr && !holds_key(node->key)) node = node->next;
  return static_cast<uint64_t>(table.array_size + (node - table.nodes) + 1);
}

void spend_on_jumps(const FunctionState& function, int first) {
  for (int at = first, offset = first; offset != -1; at += offset + 1) {
    offset = jump_offset(function.prototype->code[at]);
    spend(1);
  }
}

void* allocate(void*, void* block, size_t old_bytes, size_t new_bytes) {
  void* const moved = current->heap->resize(block, old_bytes, new_bytes, current->heap_bytes_max);
  if (new_bytes == 0) return nullptr;
  if (moved == nullptr) stop(Ending::out_of_memory);
  spend(10 + new_bytes / 32);  // pays for the collector too, whose work follows allocation
  const size_t nodes = new_bytes / sizeof(Node);
  if (current->table_being_set != nullptr && block == nullptr && std::has_single_bit(nodes)) {
    const auto& table = *static_cast<const Table*>(current->table_being_set);
    spend(rehash_steps(table, static_cast<uint32_t>(nodes)));
  }
  return moved;
}

constexpr int instructions_per_hook = 100;

// One instruction can touch all registers of its function.
void count_instructions(lua_State* lua, lua_Debug*) {
  spend(instructions_per_hook + static_cast<uint64_t>(lua_gettop(lua)) / 32 * 100);
}

}  // namespace

lua_State* new_metered_state() {
  lua_State* lua = lua_newstate(allocate, nullptr);
  lua_sethook(lua, count_instructions, LUA_MASKCOUNT, instructions_per_hook);
  return lua;
}

// The names are those of Lua and of the linker.
// NOLINTBEGIN(readability-identifier-naming)
extern "C" {
void luaC_step(lua_State*);
int luaD_poscall(lua_State*, const Value* first_result);
int luaD_precall(lua_State*, const Value* function, int results);
void* luaF_findupval(lua_State*, const Value* variable);
void luaG_runerror(lua_State*, const char* format, ...);
const Value* luaH_get(const Table*, const Value* key);
int luaH_getn(const Table*);
const Value* luaH_getnum(const Table*, int key);
const Value* luaH_getstr(const Table*, const String* key);
int luaH_next(lua_State*, const Table*, Value* key);
Value* luaH_set(lua_State*, Table*, const Value* key);
void luaK_concat(FunctionState*, int* list, int appended);
void luaK_infix(FunctionState*, int operation, Expression* left);
int luaO_str2d(const char* text, double* number);
const String* luaS_newlstr(lua_State*, const char* bytes, size_t size);
void luaX_next(Lexer*);

// --- Tables.

static void check_writable(lua_State* lua, const void* table) {
  if (current->sealed && current->heap->is_permanent(table))
    luaG_runerror(lua, "Attempt to modify a readonly table");
}

const Value* __wrap_luaH_get(const Table* table, const Value* key) {
  spend_on_lookup(*table, *key);
  return luaH_get(table, key);
}

const Value* __wrap_luaH_getnum(const Table* table, int key) {
  spend_on_lookup(*table, key_of(key));
  return luaH_getnum(table, key);
}

const Value* __wrap_luaH_getstr(const Table* table, const String* key) {
  spend_on_lookup(*table, key_of(key));
  return luaH_getstr(table, key);
}

Value* __wrap_luaH_set(lua_State* lua, Table* table, const Value* key) {
  check_writable(lua, table);
  spend_on_lookup(*table, *key);
  if (has_long_chains(*table) && !in_array(*table, *key)) {
    // A key of another chain that has this one's place is moved away.
    const Node* place = chain_of(*table, *key);
    if (place->value.type != LUA_TNIL) spend_on_lookup(*table, place->key);
  }
  const bool raises = key->type == LUA_TNUMBER ? key->number != key->number : key->type == LUA_TNIL;
  if (!raises) current->table_being_set = table;
  Value* const value = luaH_set(lua, table, key);
  current->table_being_set = nullptr;
  return value;
}

Value* __wrap_luaH_setnum(lua_State* lua, Table* table, int number) {
  const Value key = key_of(number);
  return __wrap_luaH_set(lua, table, &key);
}

Value* __wrap_luaH_setstr(lua_State* lua, Table* table, const String* string) {
  const Value key = key_of(string);
  return __wrap_luaH_set(lua, table, &key);
}

int __wrap_lua_setmetatable(lua_State* lua, int index) {
  check_writable(lua, lua_topointer(lua, index));
  return lua_setmetatable(lua, index);
}

int __wrap_luaH_next(lua_State* lua, const Table* table, Value* key) {
  spend_on_lookup(*table, *key);
  const uint64_t from = places_through(*table, *key);
  const int found = luaH_next(lua, table, key);
  if (found != 0) spend_on_lookup(*table, *key);
  const uint64_t all = static_cast<uint64_t>(table->array_size) + table->node_count();
  const uint64_t to = found != 0 ? places_through(*table, *key) : all;
  spend((to - std::min(from, to)) / 2);
  return found;
}

// The length. Where it is not within the array, Lua doubles an index until there is no value, then
// bisects: the same here, by lookups that count.
int __wrap_luaH_getn(const Table* table) {
  int64_t present = table->array_size;
  if (present > 0 && table->array[present - 1].type == LUA_TNIL) {
    spend(std::bit_width(static_cast<uint64_t>(present)) / 2);
    return luaH_getn(table);
  }
  const auto has = [&](int64_t index) {
    return index < INT_MAX && __wrap_luaH_getnum(table, static_cast<int>(index))->type != LUA_TNIL;
  };
  int64_t absent = present + 1;
  for (; has(absent); absent *= 2) present = absent;
  if (absent >= 1 << 29) {  // a table made to mislead; table.sort would overflow with this length
    for (present = 0; has(present + 1);) ++present;
    return static_cast<int>(present);
  }
  while (absent - present > 1) {
    const int64_t middle = (present + absent) / 2;
    (has(middle) ? present : absent) = middle;
  }
  return static_cast<int>(present);
}

// --- Strings and numbers.

// The hash of a long string looks at 32 of its bytes, so collisions are easily made.
const String* __wrap_luaS_newlstr(lua_State* lua, const char* bytes, size_t size) {
  const String* const string = luaS_newlstr(lua, bytes, size);
  const Strings& all = *thread_of(lua).strings;
  spend(4);
  for (const String* other = all.chains[string->hash & (all.chain_count - 1)]; other != nullptr;
       other = other->next)
    spend_on_bytes(other->size == size ? size : 0);
  return string;
}

int __wrap_luaO_str2d(const char* text, double* number) {
  spend(20 + std::strlen(text));
  return luaO_str2d(text, number);
}

lua_Integer __wrap_lua_tointeger(lua_State* lua, int index) {
  return to_integer(lua_tonumber(lua, index));
}

// --- Calls.

int __wrap_luaD_precall(lua_State* lua, const Value* function, int results) {
  spend(4 + values_from(lua, function));
  return luaD_precall(lua, function, results);
}

int __wrap_luaD_poscall(lua_State* lua, const Value* first_result) {
  spend(values_from(lua, first_result) / 2);
  return luaD_poscall(lua, first_result);
}

void* __wrap_luaF_findupval(lua_State* lua, const Value* variable) {
  spend(values_from(lua, variable) / 2);
  return luaF_findupval(lua, variable);
}

int __wrap_lua_checkstack(lua_State* lua, int values) {
  spend(static_cast<uint64_t>(std::clamp(values, 0, LUAI_MAXCSTACK)));
  return lua_checkstack(lua, values);
}

int __wrap_lua_getstack(lua_State* lua, int level, lua_Debug* frame) {
  spend(static_cast<uint64_t>(std::clamp(level, 0, LUAI_MAXCALLS)));
  return lua_getstack(lua, level, frame);
}

int __wrap_lua_resume(lua_State* lua, int arguments) {
  spend(20);
  const int status = lua_resume(lua, arguments);
  if (status > LUA_YIELD) spend_on_caught_error();
  return status;
}

// --- The collector.

void __wrap_luaC_step(lua_State* lua) {
  if (current->heap->used_bytes() <= uncollected_bytes_max) return;
  current->has_collected = true;
  luaC_step(lua);
}

// Its pace cannot be set: allocation would no longer pay for it.
int __wrap_lua_gc(lua_State* lua, int request, int argument) {
  if (request == LUA_GCCOUNT || request == LUA_GCCOUNTB) return lua_gc(lua, request, argument);
  if (request == LUA_GCSETPAUSE) return LUAI_GCPAUSE;
  if (request == LUA_GCSETSTEPMUL) return LUAI_GCMUL;
  if (request != LUA_GCCOLLECT && request != LUA_GCSTEP) return 0;
  spend(current->heap->used_bytes() / 8);
  current->has_collected = true;
  lua_gc(lua, LUA_GCCOLLECT, 0);
  return request == LUA_GCSTEP ? 1 : 0;
}

// --- The compiler.

// Lua looks ahead only to tell compiled code, which it would trust, from text. All is text.
int __wrap_luaZ_lookahead(void*) { return ' '; }

// A name is sought among the variables of all functions around it.
void __wrap_luaX_next(Lexer* lexer) {
  const uint64_t nesting = lexer->thread->nesting;
  spend(8 + nesting * nesting / 8);
  luaX_next(lexer);
}

void __wrap_luaK_concat(FunctionState* function, int* list, int appended) {
  spend_on_jumps(*function, *list);
  luaK_concat(function, list, appended);
}

void __wrap_luaK_infix(FunctionState* function, int operation, Expression* left) {
  spend_on_jumps(*function, left->jumps_if_true);
  spend_on_jumps(*function, left->jumps_if_false);
  luaK_infix(function, operation, left);
}
}
// NOLINTEND(readability-identifier-naming)

}  // namespace coterie::script
