// A Node is a JSON value (RFC 8259) in 16 bytes: null, a boolean, a number, a string, an array, or an
// object whose members stay in the order in which they were added. text.h parses and prints it.
//
// A copy shares all that lies below the node. A change copies only the way to the changed place, and
// of each array or object on that way some KiB (cow_tree.h), however many children it has. The
// children of arrays and objects alike are addressed by their rank, from 0.
//
// A container with little text is one allocation with all that lies below it (packed.h).
//
// Nothing that a node answers depends on its history or on what it shares, except shared_run().
// Names, strings and NodeRefs are valid until the node is changed. All copies belong to one thread. A
// node may be moved by memmove.
#pragma once

#include <cstdint>
#include <cstring>
#include <new>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/server/state/containers/bytes.h"

namespace coterie::state::json {

// The most arrays and objects within each other. Whoever builds a node keeps to it, so functions may
// recurse over the levels.
inline constexpr size_t depth_max = 128;

// The way from the root to a node: the rank of a child at each level, also in objects. Locations
// compare in the order of the document, a parent before its children.
using Location = std::vector<uint32_t>;

enum class Kind : uint8_t { null, boolean, integer, real, string, array, object };

// A container with children is packed up to this length of text. The estimate depends on the number.
inline constexpr size_t packed_text_bytes_max = 2'048;

// The nominal size is the text, and so many bytes for each node, each member, and each container
// that has children. They are format, since that size decides whether a write is refused.
inline constexpr uint64_t node_allowance = 16, member_allowance = 32, children_allowance = 64;

// Of a node with all that lies below it.
struct Weight {
  uint64_t nodes = 0;
  uint64_t text_bytes = 0;     // exactly what print() writes
  uint64_t content_bytes = 0;  // the nominal size; at least text_bytes
  uint64_t heap_bytes = 0;  // what it takes beside its 16 bytes, as a root or as a child of a tree

  Weight& operator+=(const Weight& other);
  Weight& operator-=(const Weight& other);
  bool operator==(const Weight&) const = default;
};

class NodeRef;
struct PackedBlock;

class Node {
 public:
  Node() : plain_{} {}  // null
  static Node boolean(bool value);
  static Node integer(int64_t value);
  static Node real(double value);  // REQUIRES: it is finite
  // Beyond the range of int64 its kind is `real`, but it keeps all its digits.
  static Node natural(uint64_t value);
  static Node string(std::string_view text) { return string(Bytes(text)); }  // REQUIRES: UTF-8
  static Node string(Bytes text);
  static Node array() { return empty(Kind::array); }
  static Node object() { return empty(Kind::object); }

  Node(const Node& other);
  Node(Node&& other) noexcept : plain_{} { swap(other); }
  Node& operator=(Node other) noexcept { return swap(other), *this; }
  ~Node();

  Kind kind() const;
  bool is(Kind wanted) const { return kind() == wanted; }
  bool is_number() const { return is(Kind::integer) || is(Kind::real); }
  bool is_container() const { return tag() >= Tag::array && tag() <= Tag::packed_object; }
  bool is_packed() const { return tag() == Tag::packed_array || tag() == Tag::packed_object; }

  // REQUIRES: it is of that kind (asserted); as_real() takes any number.
  bool as_boolean() const;
  int64_t as_integer() const;
  double as_real() const;
  std::string_view as_string() const;
  Bytes as_bytes() const;                            // copies at most packed_text_bytes_max
  std::optional<uint64_t> as_large_natural() const;  // none unless it is one beyond int64

  uint32_t size() const;                  // the number of children; 0 unless it is a container
  NodeRef child_at(uint32_t rank) const;  // REQUIRES: rank < size()
  Node at(uint32_t rank) const;           // REQUIRES: rank < size()
  std::string_view name_at(uint32_t rank) const;  // REQUIRES: an object, and rank < size()
  // In logarithmic time, unless it is packed. None, or nullptr: it is no object, or has no such member.
  std::optional<uint32_t> rank_of(std::string_view name) const;
  NodeRef find(std::string_view name) const;
  Node at(std::span<const uint32_t> location) const;  // REQUIRES: there is such a node

  // Calls visit(uint32_t rank, const std::string_view* name, const Node& child) -> bool for the children from a
  // rank on, until it returns false, as this then does. `name` is nullptr in an array. `child`
  // lives for that call; a NodeRef to it may be kept.
  template <class Visit>
  bool visit(uint32_t first, Visit visit) const {
    return visit_children(
        first, &visit,
        [](void* call, uint32_t rank, const std::string_view* name, const Node& child) {
          return (*static_cast<Visit*>(call))(rank, name, child);
        });
  }

  // Changes. REQUIRES: the node is of the kind that they are for, and the ranks exist.
  void insert(uint32_t rank, Node element);  // into an array, before that rank or at size()
  void push_back(Node element) { insert(size(), std::move(element)); }
  void set(Bytes name, Node value);  // of an object. A member that exists keeps its rank
  Node erase(uint32_t rank);         // from an array or an object
  void append_to_string(std::string_view more);
  // Calls change(Node&) with the node at a location, which it may change or replace.
  template <class Change>
  void change(std::span<const uint32_t> location, Change change) {
    change_at(location, &change,
              [](void* call, Node& node) { (*static_cast<Change*>(call))(node); });
  }

  Weight weight() const;  // in constant time
  // Of the content, with the order of members. Asked again, it costs what has changed. It can be
  // interrupted (tree_digest.h).
  uint64_t digest() const;

  // True: both are the same in memory, and so equal. False says nothing.
  bool shares_all_with(const Node& other) const;
  // How many children from `rank` on are known to equal those of `other` from `other_rank` on,
  // because they are shared. REQUIRES: both are arrays or both objects, and have these ranks
  uint32_t shared_run(uint32_t rank, const Node& other, uint32_t other_rank) const;

  bool defragment(Mover& mover);

 private:
  friend class Builder;
  friend class NodeRef;
  friend class PackedValue;
  friend class PackedWriter;
  friend bool identical(const Node& a, const Node& b);

  struct Container;
  struct Array;
  struct Object;
  struct LongString;
  // The last byte of a node. Any lower value belongs to the Bytes of a short string.
  enum class Tag : uint8_t {
    null = 0x80,
    boolean,
    integer,
    natural,
    real,
    long_string,
    array,
    object,  // the values up to here are part of digests
    packed_array,
    packed_object,
    packed_string,
    none  // of a NodeRef
  };
  struct Plain {
    union {
      uint64_t bits = 0;
      Container* container;  // nullptr: it has no children
      PackedBlock* block;
    };
    uint16_t offset = 0, size = 0;  // of a part of the block. Offset 0: all of it
    uint8_t text_bytes = 4;         // of what is no container
    uint8_t unused[2] = {};
    Tag tag = Tag::null;
  };
  using VisitChild = bool (*)(void* call, uint32_t rank, const std::string_view* name,
                              const Node& child);
  using ChangeNode = void (*)(void* call, Node& node);

  static Node empty(Kind kind);
  static Node scalar(Tag tag, uint64_t bits);
  Tag tag() const { return static_cast<Tag>(reinterpret_cast<const uint8_t*>(this)[15]); }
  bool is_short_string() const { return tag() < Tag::null; }
  bool is_in_block() const { return tag() >= Tag::packed_array; }
  bool is_tree() const { return is_container() && counted() != nullptr; }
  Container* counted() const {
    return tag() >= Tag::long_string && !is_in_block() ? plain_.container : nullptr;
  }
  static bool must_be_copied(uint32_t references);
  // With its name and the comma or bracket that follows it.
  Weight weight_as_child(const std::string_view* name) const;
  void swap(Node& other) noexcept {
    char kept[sizeof(Plain)];
    std::memcpy(kept, static_cast<void*>(this), sizeof kept);
    std::memcpy(static_cast<void*>(this), static_cast<void*>(&other), sizeof kept);
    std::memcpy(static_cast<void*>(&other), kept, sizeof kept);
  }
  // REQUIRES: it is a tree of that kind
  const Array& elements() const;
  const Object& members() const;
  template <class Form>
  Form& own();  // made, or copied if it is shared
  template <class Form>
  static void destroy(void* container) {
    delete static_cast<Form*>(static_cast<Container*>(container));
  }
  bool visit_children(uint32_t first, void* call, VisitChild on_child) const;
  void change_at(std::span<const uint32_t> location, void* call, ChangeNode on_node);

  // These keep a tree a tree, however small it is. REQUIRES: it is not packed
  void insert_in_tree(uint32_t rank, Node element);
  void add_to_tree(Bytes name, Node value);         // REQUIRES: there is no such member
  void replace_in_tree(uint32_t rank, Node value);  // of an object
  void unpack();                                    // only the top level
  void pack_if_small();
  uint64_t digest_of_packed_children() const;

  // In node_packed.cc.
  std::string_view packed_bytes() const;  // REQUIRES: is_in_block()
  bool is_part_of_block() const;
  void detach();                               // so that it does not keep the rest of a block alive
  Plain decode(std::string_view value) const;  // REQUIRES: it lies in the block
  static Plain decode_number(std::string_view value);
  bool visit_packed(uint32_t first, void* call, VisitChild on_child) const;
  // Removes the child at a rank, adds one there, or both. `name` is theirs, or nullptr in an array.
  // False: the result is too large to be packed, and nothing is changed. REQUIRES: it is no tree
  bool splice(uint32_t rank, bool removes, const std::string_view* name, const Node* added);
  void change_packed(std::span<const uint32_t> location, void* call, ChangeNode on_node);
  // Puts `fresh` in the place of the bytes `old`. False: a container around them needs another layout.
  bool overwrite(std::span<const uint32_t> location, std::string_view old, const Weight& old_weight,
                 const Node& fresh);
  void replace_packed(std::span<const uint32_t> location, Node fresh);

  union {
    Plain plain_;
    Bytes string_;
  };
};

// Stands for a pointer to a node, since one in a packed container has no address. It owns nothing, so
// it does not make a change copy anything. It is valid until the node's document is changed or gone.
// The text of a short string lies in the NodeRef itself.
class NodeRef {
 public:
  // NOLINTNEXTLINE(google-explicit-constructor): like a pointer
  NodeRef(std::nullptr_t = nullptr) { raw_[tag_at] = static_cast<uint8_t>(Node::Tag::none); }
  explicit NodeRef(const Node& node) {
    std::memcpy(raw_, static_cast<const void*>(&node), sizeof raw_);
  }

  bool operator==(std::nullptr_t) const {
    return raw_[tag_at] == static_cast<uint8_t>(Node::Tag::none);
  }
  const Node* operator->() const { return std::launder(reinterpret_cast<const Node*>(raw_)); }
  const Node& operator*() const { return *operator->(); }

 private:
  friend class Node;
  static constexpr size_t tag_at = sizeof(Node) - 1;

  explicit NodeRef(const Node::Plain& plain) { std::memcpy(raw_, &plain, sizeof raw_); }

  alignas(Node) unsigned char raw_[sizeof(Node)] = {};
};

// The same content, with members in the same order. 1 and 1.0 differ, as 0.0 and -0.0 do.
bool identical(const Node& a, const Node& b);
// How many arrays and objects lie within each other at most: 0 for a scalar. Reads the whole node.
size_t depth_of(const Node& node);

}  // namespace coterie::state::json
