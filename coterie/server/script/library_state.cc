// See library_state.h.
#include "coterie/server/script/library_state.h"

#include <algorithm>
#include <span>

namespace coterie::script {

namespace {

bool is_same_value(const layout::Value& a, const layout::Value& b) {
  if (a.type != b.type || a.type == LUA_TNIL) return a.type == b.type;
  if (a.type == LUA_TBOOLEAN) return a.boolean == b.boolean;
  if (a.type != LUA_TNUMBER) return a.object == b.object;
  // The bits of a NaN depend on the processor.
  return a.number == b.number || (a.number != a.number && b.number != b.number);
}

bool is_same_table(const layout::Table& a, const layout::Table& b) {
  return a.metatable == b.metatable && a.array == b.array && a.array_size == b.array_size &&
         a.nodes == b.nodes && a.nodes_log2 == b.nodes_log2;
}

}  // namespace

LibraryState::LibraryState(lua_State* lua, const Heap& heap) {
  std::vector<const void*> waiting{lua_topointer(lua, LUA_REGISTRYINDEX)};  // it has the functions
  std::vector<bool> seen(heap.used_bytes() / sizeof(void*));
  const auto add = [&](const layout::Value& value) {
    values_.emplace_back(&value, value);
    if ((value.type != LUA_TTABLE && value.type != LUA_TFUNCTION) ||
        heap.is_permanent(value.object))
      return;
    const size_t place = Heap::offset_of(value.object) / sizeof(void*);
    if (!seen[place]) waiting.push_back(value.object);
    seen[place] = true;
  };
  while (!waiting.empty()) {
    const void* object = waiting.back();
    waiting.pop_back();
    if (static_cast<const layout::Object*>(object)->type == LUA_TTABLE) {
      const auto* table = static_cast<const layout::Table*>(object);
      tables_.emplace_back(table, *table);
      for (int i = 0; i < table->array_size; ++i) add(table->array[i]);
      for (const layout::Node& node : std::span(table->nodes, table->node_count())) {
        add(node.value);
        if (node.value.type != LUA_TNIL) add(node.key);
      }
      continue;
    }
    const auto* closure = static_cast<const layout::Closure*>(object);
    const void* upvalues = closure + 1;
    for (size_t i = 0; i < closure->upvalues; ++i) {
      add(closure->is_of_c != 0 ? static_cast<const layout::Value*>(upvalues)[i]
                                : *static_cast<const layout::Upvalue* const*>(upvalues)[i]->value);
    }
  }
}

bool LibraryState::has_changed() const {
  return !std::ranges::all_of(
             tables_, [](const auto& one) { return is_same_table(*one.first, one.second); }) ||
         !std::ranges::all_of(
             values_, [](const auto& one) { return is_same_value(*one.first, one.second); });
}

size_t LibraryState::bytes() const {
  return tables_.capacity() * sizeof tables_[0] + values_.capacity() * sizeof values_[0];
}

}  // namespace coterie::script
