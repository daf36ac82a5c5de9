// Makes an array or an object from its children, in their order. Adding them to a packed Node one by
// one would copy it each time.
#pragma once

#include <bitset>
#include <cstdint>
#include <memory>
#include <string_view>

#include "coterie/server/state/json/node.h"

namespace coterie::state::json {

class Builder {
 public:
  // The children of a `reply` are shared however small they are, so that selecting one many times takes
  // little memory. Such a container is only for reading, or as a child of another reply.
  enum class Purpose : uint8_t { document, reply };

  explicit Builder(Kind kind, Purpose purpose = Purpose::document);  // an array or an object

  // `name`: nullptr in an array. False: an earlier member has that name, and now has this value.
  bool add(const std::string_view* name, const Node& child);
  void push_back(const Node& element) { add(nullptr, element); }
  Node finish();  // the last call

 private:
  // An item takes two bytes of text at least. Brackets grow the most, from two bytes to nine.
  struct Items {
    uint16_t starts[packed_text_bytes_max / 2];
    char bytes[packed_text_bytes_max * 9 / 2];
  };

  bool add_packed(const std::string_view* name, const Node& child);
  bool note_name(std::string_view name);  // false: it is there already
  char* add_item(size_t bytes);
  Node packed() const;

  Purpose purpose_;
  Node tree_;                     // empty while there are items
  std::unique_ptr<Items> items_;  // nullptr: the children are in the tree
  uint32_t count_ = 0;
  size_t bytes_ = 0;
  Weight of_children_;
  std::bitset<512> name_hashes_;
};

}  // namespace coterie::state::json
