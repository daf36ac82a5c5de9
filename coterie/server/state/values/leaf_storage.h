// What a CowTree needs for its stored leaves. It is implemented in blocks.cc.
#pragma once

#include <cstdint>

#include "coterie/server/state/containers/cow_tree_node.h"
#include "coterie/server/state/values/stored_value.h"

namespace coterie::state {

struct LeafStorage {
  // Of any leaf, or of nullptr.
  class Pin : ValuePin {
   public:
    explicit Pin(const tree::Node* leaf) : ValuePin(Holder{leaf}) {}

   private:
    struct Holder {
      const tree::Node* leaf;
      bool is_stored() const { return leaf != nullptr && leaf->is_stored_leaf(); }
      StoredValue& stored() const { return *tree::stored_leaf(leaf).block; }
    };
  };

  // REQUIRES for all: the leaf is stored
  static const tree::Node* content(const tree::Node* leaf);
  // Due before load(). If the running command has loaded too many leaves, it stores others of this tree, and
  // returns true.
  static bool make_room(tree::Node*& root, const tree::Node* leaf);
  // Replaces the leaf that begins at this rank by ordinary ones.
  static void load(tree::Node*& root, uint64_t rank);
  static void destroy(tree::Node* leaf);
  static void defragment(tree::Node*& leaf, Mover& mover);
};

}  // namespace coterie::state
