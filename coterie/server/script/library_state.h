// The variables and tables that a library's functions share. In Redis they keep their values from call to
// call. Here each call begins with those that the library's body has left, so a change would be lost.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include "coterie/server/script/heap.h"
#include "coterie/server/script/lua_layout.h"

namespace coterie::script {

class LibraryState {
 public:
  // Of the library whose body has just run in `heap`.
  LibraryState(lua_State* lua, const Heap& heap);

  // REQUIRES: the heap holds a run that has begun with that library's image
  bool has_changed() const;
  size_t bytes() const;

 private:
  // Each with its place in the heap. Only what the functions can reach is here, because the collector may
  // give the places of the rest to other objects.
  std::vector<std::pair<const layout::Table*, layout::Table>> tables_;
  std::vector<std::pair<const layout::Value*, layout::Value>> values_;
};

}  // namespace coterie::script
