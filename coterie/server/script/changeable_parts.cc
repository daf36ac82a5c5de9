// See changeable_parts.h.
#include "coterie/server/script/changeable_parts.h"

#include <algorithm>

#include "coterie/server/script/lua_layout.h"
#include "coterie/server/script/run.h"

namespace coterie::script {

namespace {

constexpr uint32_t skipped_bytes_least = 128;  // fewer are copied faster than skipped

const layout::Strings& strings_of(const lua_State* lua) {
  return *reinterpret_cast<const layout::Thread*>(lua)->strings;
}

std::vector<Heap::Range> constant_blocks(lua_State* lua, const Heap& heap) {
  std::vector<Heap::Range> blocks;
  const auto add = [&](const void* block, size_t count, size_t bytes_each) {
    if (count > 0) blocks.push_back(Heap::range_of(block, count * bytes_each));
  };
  const layout::Strings& all = strings_of(lua);
  for (uint32_t chain = 0; chain < all.chain_count; ++chain) {
    for (const layout::String* one = all.chains[chain]; one != nullptr; one = one->next)
      add(one, 1, sizeof *one + one->size + 1);
  }
  const void* const globals = lua_topointer(lua, LUA_GLOBALSINDEX);  // they get KEYS and ARGV
  for (const layout::Object* object = all.other_objects; object != nullptr; object = object->next) {
    if (object->type == LUA_TFUNCTION) {
      const auto* closure = reinterpret_cast<const layout::Closure*>(object);
      if (closure->is_of_c != 0 && closure->upvalues == 0) add(closure, 1, sizeof *closure);
    } else if (object->type == LUA_TTABLE && heap.is_permanent(object) && object != globals) {
      const auto* table = reinterpret_cast<const layout::Table*>(object);
      // A single node may be Lua's static one.
      if (table->node_count() > 1) add(table->nodes, table->node_count(), sizeof(layout::Node));
    } else if (object->type == layout::prototype_type) {
      const auto* function = reinterpret_cast<const layout::Prototype*>(object);
      add(function, 1, sizeof *function);
      add(function->constants, function->constant_count, sizeof(layout::Value));
      add(function->code, function->code_count, sizeof(uint32_t));
      add(function->children, function->child_count, sizeof(void*));
      add(function->lines, function->line_count, sizeof(int));
      add(function->locals, function->local_count, sizeof(void*) + 2 * sizeof(int));
      add(function->upvalue_names, function->upvalue_count, sizeof(void*));
    }
  }
  std::ranges::sort(blocks, {}, &Heap::Range::begin);
  return blocks;
}

}  // namespace

std::vector<Heap::Range> changeable_parts(lua_State* lua, const Heap& heap) {
  const auto size = static_cast<uint32_t>(heap.used_bytes());
  // In the midst of a collection, Lua's barriers mark objects too.
  if (size > uncollected_bytes_max) return {{0, size}};
  std::vector<Heap::Range> parts;
  uint32_t begin = 0;
  const auto add_up_to = [&](uint32_t end) {
    if (end == begin) return;
    if (parts.empty() || begin - parts.back().end >= skipped_bytes_least)
      parts.push_back({begin, end});
    parts.back().end = end;
  };
  for (const Heap::Range& block : constant_blocks(lua, heap)) {
    add_up_to(block.begin);
    begin = block.end;
  }
  add_up_to(size);
  return parts;
}

std::vector<uint32_t> links_of_strings(const lua_State* lua) {
  std::vector<uint32_t> offsets;
  const layout::Strings& all = strings_of(lua);
  for (uint32_t chain = 0; chain < all.chain_count; ++chain) {
    for (const layout::String* one = all.chains[chain]; one != nullptr; one = one->next)
      offsets.push_back(Heap::offset_of(static_cast<const void*>(&one->next)));
  }
  return offsets;
}

uint32_t size_of_string_table(const lua_State* lua) { return strings_of(lua).chain_count; }

}  // namespace coterie::script
