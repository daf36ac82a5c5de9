// See node.h. The children of a large container lie in a counted tree, in their order. A large object also
// has an index from names to serial numbers. Those rise with the rank and do not change when other
// members go, so a bisection finds the rank.
#include "coterie/server/state/json/node.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <new>
#include <type_traits>

#include "coterie/base/assert.h"
#include "coterie/base/digest.h"
#include "coterie/server/state/containers/cow_tree.h"
#include "coterie/server/state/containers/defragment.h"
#include "coterie/server/state/containers/from_malloc.h"
#include "coterie/server/state/containers/heap_estimate.h"
#include "coterie/server/state/json/builder.h"
#include "coterie/server/state/json/packed.h"
#include "coterie/server/state/json/scalar_text.h"
#include "coterie/server/state/json/text.h"

namespace coterie::state::json {

namespace {

constexpr size_t short_string_bytes_max = 256;
constexpr uint32_t unindexed_members_max = 32;
constexpr uint32_t nodes_freed_at_once_max = 256;

// An object that shrinks keeps its index if that is a small part of its memory. Its names may be long.
constexpr uint64_t text_bytes_to_keep_index = 16 << 10;

// Format (docs/formats/estimate.md).
constexpr uint64_t array_heap_bytes = 48, object_heap_bytes = 64, long_string_heap_bytes = 48;
constexpr estimate::Tree tree_of_elements{16, 63}, tree_of_members{40, 50}, tree_of_names{28, 72};

uint64_t heap_bytes_of_string(size_t size) {
  return estimate::slab_bytes(size) + (size > short_string_bytes_max ? long_string_heap_bytes : 0);
}

uint64_t heap_bytes_of_tree(Kind kind, uint32_t children) {
  if (kind == Kind::array) return array_heap_bytes + tree_of_elements.bytes(children);
  return object_heap_bytes + tree_of_members.bytes(children) +
         (children > unindexed_members_max ? tree_of_names.bytes(children) : 0);
}

Weight weight_of_container(const Weight& of_children, uint64_t own_heap_bytes) {
  return {of_children.nodes + 1, of_children.text_bytes + 1,
          of_children.content_bytes + 1 + node_allowance + children_allowance,
          of_children.heap_bytes + own_heap_bytes};
}

}  // namespace

Weight& Weight::operator+=(const Weight& other) {
  return *this = {nodes + other.nodes, text_bytes + other.text_bytes,
                  content_bytes + other.content_bytes, heap_bytes + other.heap_bytes};
}

Weight& Weight::operator-=(const Weight& other) {
  return *this = {nodes - other.nodes, text_bytes - other.text_bytes,
                  content_bytes - other.content_bytes, heap_bytes - other.heap_bytes};
}

struct ElementTraits {
  using Element = Node;
  static constexpr bool ordered = false;
  static constexpr unsigned leaf_max = 63;  // 1 KiB
  static uint64_t digest(const Node& element) { return element.digest(); }
};

struct Member {
  Bytes name;
  Node value;
  uint64_t serial = 0;
};
struct MemberTraits {
  using Element = Member;
  static constexpr bool ordered = false;
  static constexpr unsigned leaf_max = 50;  // 2 KiB
  static uint64_t digest(const Member& member) {
    return hash_of(member.name.view(), member.value.digest());
  }
};

struct IndexedName {
  Bytes name;
  uint64_t serial = 0;
};
struct NameTraits {
  using Element = IndexedName;
  using Probe = std::string_view;
  static constexpr bool ordered = true, uniform_places = true;
  static constexpr unsigned leaf_max = 72;  // 2 KiB
  static Probe probe(const IndexedName& indexed) { return indexed.name.view(); }
  static uint64_t place(Probe name) { return hash_of(name) >> 32; }
};

bool Node::must_be_copied(uint32_t references) { return references > 1; }

struct Node::Container : FromMalloc {
  uint32_t references = 1;
  // The sum of weight_as_child().
  uint32_t nodes = 0;
  uint64_t text_bytes = 0;
  uint64_t content_bytes = 0;
  uint64_t heap_bytes = 0;

  Weight sum() const { return {nodes, text_bytes, content_bytes, heap_bytes}; }
  void add(const Weight& weight) {
    nodes += static_cast<uint32_t>(weight.nodes);
    text_bytes += weight.text_bytes;
    content_bytes += weight.content_bytes;
    heap_bytes += weight.heap_bytes;
  }
  void subtract(const Weight& weight) {
    nodes -= static_cast<uint32_t>(weight.nodes);
    text_bytes -= weight.text_bytes;
    content_bytes -= weight.content_bytes;
    heap_bytes -= weight.heap_bytes;
  }
};

struct Node::Array : Container {
  CowTree<ElementTraits> children;
};

struct Node::Object : Container {
  CowTree<MemberTraits> children;
  CowTree<NameTraits> index;  // of all members, or empty
  uint64_t serials_used = 0;

  uint32_t rank_of_serial(uint64_t serial) const {
    const uint64_t erased = serials_used - children.size();
    uint64_t low = serial - std::min(serial, erased), high = std::min(serial, children.size() - 1);
    while (low < high) {
      const uint64_t middle = (low + high) / 2;
      if (children.at(middle)->serial < serial) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return static_cast<uint32_t>(low);
  }

  bool defragment(Mover& mover) {
    const auto each = [&](Member& member) {
      IndexedName* twin =
          member.name.has_one_twin() ? index.find_unshared(member.name.view()) : nullptr;
      twin != nullptr ? member.name.defragment_with(mover, &twin->name)
                      : member.name.defragment(mover);
      return member.value.defragment(mover);
    };
    return mover.in_turn([&] { return children.defragment(mover, each); },
                         [&] { return index.defragment(mover); });
  }
};

// Remembers the size of its text, which a short string finds by reading itself.
struct Node::LongString : Container {
  Bytes text;
};

static_assert(sizeof(Node) == 16);

Node Node::scalar(Tag tag, uint64_t bits) {
  Node node;
  node.plain_.tag = tag;
  node.plain_.bits = bits;
  node.plain_.text_bytes = static_cast<uint8_t>(ScalarText(node).view().size());
  return node;
}

Node Node::boolean(bool value) { return scalar(Tag::boolean, value ? 1 : 0); }
Node Node::integer(int64_t value) { return scalar(Tag::integer, static_cast<uint64_t>(value)); }
Node Node::natural(uint64_t value) {
  return scalar(value > INT64_MAX ? Tag::natural : Tag::integer, value);
}

Node Node::real(double value) {
  COTERIE_ASSERT(std::isfinite(value));
  return scalar(Tag::real, std::bit_cast<uint64_t>(value));
}

Node Node::string(Bytes text) {
  Node node;
  if (text.size() <= short_string_bytes_max) {
    new (&node.string_) Bytes(std::move(text));
    return node;
  }
  node.plain_.tag = Tag::long_string;
  node.plain_.container = nullptr;
  LongString& all = node.own<LongString>();
  all.text_bytes = quoted_bytes(text.view());
  all.text = std::move(text);
  return node;
}

Node Node::empty(Kind kind) {
  Node node;
  node.plain_.tag = kind == Kind::array ? Tag::array : Tag::object;
  node.plain_.container = nullptr;
  return node;
}

Node::Node(const Node& other) {
  if (other.is_short_string()) {
    new (&string_) Bytes(other.string_);
    return;
  }
  new (&plain_) Plain(other.plain_);
  if (is_in_block()) ++plain_.block->references;
  if (counted() != nullptr) ++counted()->references;
}

Node::~Node() {
  if (is_short_string()) {
    string_.~Bytes();
    return;
  }
  if (is_in_block() && --plain_.block->references == 0) std::free(plain_.block);
  if (counted() == nullptr || --counted()->references > 0) return;
  const auto free_it = tag() == Tag::array    ? destroy<Array>
                       : tag() == Tag::object ? destroy<Object>
                                              : destroy<LongString>;
  // A tree frees a leaf at once, and small containers within each other can hold millions of nodes.
  if (counted()->nodes > nodes_freed_at_once_max) {
    reclaim_later(counted(), free_it);
  } else {
    free_it(counted());
  }
}

Kind Node::kind() const {
  static constexpr Kind kinds[] = {Kind::null,  Kind::boolean, Kind::integer, Kind::real,
                                   Kind::real,  Kind::string,  Kind::array,   Kind::object,
                                   Kind::array, Kind::object,  Kind::string};
  if (is_short_string()) return Kind::string;
  return kinds[static_cast<size_t>(tag()) - static_cast<size_t>(Tag::null)];
}

bool Node::as_boolean() const {
  COTERIE_ASSERT(tag() == Tag::boolean);
  return plain_.bits != 0;
}

int64_t Node::as_integer() const {
  COTERIE_ASSERT(tag() == Tag::integer);
  return static_cast<int64_t>(plain_.bits);
}

double Node::as_real() const {
  if (tag() == Tag::real) return std::bit_cast<double>(plain_.bits);
  if (tag() == Tag::natural) return static_cast<double>(plain_.bits);
  return static_cast<double>(as_integer());
}

std::string_view Node::as_string() const {
  if (tag() == Tag::packed_string) return packed_bytes();
  if (is_short_string()) return string_.view();
  COTERIE_ASSERT(tag() == Tag::long_string);
  return static_cast<const LongString*>(plain_.container)->text.view();
}

Bytes Node::as_bytes() const {
  COTERIE_ASSERT(is(Kind::string));
  if (is_in_block()) return Bytes(packed_bytes());
  return is_short_string() ? string_ : static_cast<const LongString*>(plain_.container)->text;
}

std::optional<uint64_t> Node::as_large_natural() const {
  return tag() == Tag::natural ? std::optional(plain_.bits) : std::nullopt;
}

const Node::Array& Node::elements() const {
  COTERIE_ASSERT(tag() == Tag::array && plain_.container != nullptr);
  return *static_cast<const Array*>(plain_.container);
}

const Node::Object& Node::members() const {
  COTERIE_ASSERT(tag() == Tag::object && plain_.container != nullptr);
  return *static_cast<const Object*>(plain_.container);
}

template <class Form>
Form& Node::own() {
  constexpr Tag tag_of_form = std::is_same_v<Form, Array>    ? Tag::array
                              : std::is_same_v<Form, Object> ? Tag::object
                                                             : Tag::long_string;
  COTERIE_ASSERT(tag() == tag_of_form);
  Container*& container = plain_.container;
  if (container == nullptr) {
    container = new Form();
  } else if (must_be_copied(container->references)) {
    --container->references;
    container = new Form(*static_cast<Form*>(container));
    container->references = 1;
  }
  return *static_cast<Form*>(container);
}

uint32_t Node::size() const {
  if (is_packed()) return PackedContainer(packed_bytes()).size();
  if (!is_tree()) return 0;
  return static_cast<uint32_t>(tag() == Tag::array ? elements().children.size()
                                                   : members().children.size());
}

[[gnu::flatten]] NodeRef Node::child_at(uint32_t rank) const {
  if (!is_packed())
    return NodeRef(tag() == Tag::array ? *elements().children.at(rank)
                                       : members().children.at(rank)->value);
  const PackedContainer all(packed_bytes());
  COTERIE_ASSERT(rank < all.size());
  return NodeRef(decode(all.value(rank)));
}

Node Node::at(uint32_t rank) const { return *child_at(rank); }

Node Node::at(std::span<const uint32_t> location) const {
  NodeRef node(*this);
  for (const uint32_t rank : location) node = node->child_at(rank);
  return *node;
}

std::string_view Node::name_at(uint32_t rank) const {
  return tag() == Tag::packed_object ? PackedContainer(packed_bytes()).name(rank)
                                     : members().children.at(rank)->name.view();
}

std::optional<uint32_t> Node::rank_of(std::string_view name) const {
  if (tag() == Tag::packed_object) return PackedContainer(packed_bytes()).rank_of(name);
  if (tag() != Tag::object || plain_.container == nullptr) return std::nullopt;
  const Object& all = members();
  if (!all.index.empty()) {
    const IndexedName* indexed = all.index.find(name);
    if (indexed == nullptr) return std::nullopt;
    return all.rank_of_serial(indexed->serial);
  }
  uint32_t rank = 0;
  all.children.visit(0, [&](const Member& member) { return member.name.view() != name && ++rank; });
  return rank < all.children.size() ? std::optional(rank) : std::nullopt;
}

NodeRef Node::find(std::string_view name) const {
  const std::optional<uint32_t> rank = rank_of(name);
  return rank ? child_at(*rank) : nullptr;
}

bool Node::visit_children(uint32_t first, void* call, VisitChild on_child) const {
  if (is_packed()) return visit_packed(first, call, on_child);
  if (first >= size()) return true;
  bool goes_on = true;
  uint32_t rank = first;
  if (tag() == Tag::array) {
    elements().children.visit(first, [&](const Node& element) {
      return goes_on = on_child(call, rank++, nullptr, element);
    });
  } else {
    members().children.visit(first, [&](const Member& member) {
      const std::string_view name = member.name.view();
      return goes_on = on_child(call, rank++, &name, member.value);
    });
  }
  return goes_on;
}

void Node::insert(uint32_t rank, Node element) {
  if (!is_tree() && splice(rank, false, nullptr, &element)) return;
  unpack();
  element.detach();
  insert_in_tree(rank, std::move(element));
}

void Node::set(Bytes name, Node value) {
  const std::string_view text = name.view();
  if (const std::optional<uint32_t> rank = rank_of(text))
    return change({&*rank, 1}, [&](Node& old) { old = std::move(value); });
  if (!is_tree() && splice(size(), false, &text, &value)) return;
  unpack();
  value.detach();
  add_to_tree(std::move(name), std::move(value));
}

void Node::insert_in_tree(uint32_t rank, Node element) {
  Array& all = own<Array>();
  all.add(element.weight_as_child(nullptr));
  all.children.insert_at(rank, std::move(element));
}

void Node::replace_in_tree(uint32_t rank, Node value) {
  Object& all = own<Object>();
  all.add(value.weight());
  value.swap(all.children.at_for_write(rank)->value);
  all.subtract(value.weight());
}

void Node::add_to_tree(Bytes name, Node value) {
  Object& all = own<Object>();
  const std::string_view text = name.view();
  all.add(value.weight_as_child(&text));
  all.children.push_back({std::move(name), std::move(value), all.serials_used++});
  if (all.index.empty() && all.children.size() <= unindexed_members_max) return;
  all.children.visit(all.index.size(), [&](const Member& member) {
    all.index.insert({member.name, member.serial});
    return true;
  });
}

void Node::unpack() {
  if (!is_packed()) return;
  Node tree = empty(kind());
  visit(0, [&](uint32_t rank, const std::string_view* name, Node child) {
    child.detach();
    if (name == nullptr) return tree.insert_in_tree(rank, std::move(child)), true;
    return tree.add_to_tree(Bytes(*name), std::move(child)), true;
  });
  swap(tree);
}

void Node::pack_if_small() {
  if (!is_tree() || !PackedWriter::fits(plain_.container->sum())) return;
  Builder packed(kind());
  visit(0, [&](uint32_t, const std::string_view* name, const Node& child) {
    return packed.add(name, child);
  });
  *this = packed.finish();
}

Node Node::erase(uint32_t rank) {
  Node gone;
  if (is_packed()) {
    gone = at(rank);
    const std::string_view name = is(Kind::object) ? name_at(rank) : "";
    splice(rank, true, is(Kind::object) ? &name : nullptr, nullptr);
  } else if (tag() == Tag::array) {
    Array& all = own<Array>();
    gone = all.children.erase_at(rank);
    all.subtract(gone.weight_as_child(nullptr));
  } else {
    Object& all = own<Object>();
    Member member = all.children.erase_at(rank);
    const std::string_view name = member.name.view();
    all.index.erase(name);
    all.subtract(member.value.weight_as_child(&name));
    if (size() <= unindexed_members_max && all.text_bytes < text_bytes_to_keep_index)
      all.index.clear();
    gone = std::move(member.value);
  }
  pack_if_small();
  return gone;
}

void Node::append_to_string(std::string_view more) {
  detach();
  if (is_short_string()) {
    string_.append(more);
    *this = string(std::move(string_));
    return;
  }
  LongString& all = own<LongString>();
  all.text_bytes += quoted_bytes(more) - 2;
  all.text.append(more);
}

void Node::change_at(std::span<const uint32_t> location, void* call, ChangeNode on_node) {
  if (location.empty()) return on_node(call, *this), detach();
  if (is_packed()) return change_packed(location, call, on_node);
  Node& child = tag() == Tag::array ? *own<Array>().children.at_for_write(location[0])
                                    : own<Object>().children.at_for_write(location[0])->value;
  plain_.container->subtract(child.weight());
  child.change_at(location.subspan(1), call, on_node);
  plain_.container->add(child.weight());
  pack_if_small();
}

[[gnu::flatten]] Weight Node::weight() const {
  if (is_packed())
    return weight_of_container(PackedContainer(packed_bytes()).weight_of_children(),
                               PackedBlock::heap_bytes(packed_bytes().size()));
  if (is_tree())
    return weight_of_container(plain_.container->sum(), heap_bytes_of_tree(kind(), size()));
  if (is(Kind::string)) {
    const std::string_view text = as_string();
    const uint64_t quoted =
        tag() == Tag::long_string ? plain_.container->text_bytes : quoted_bytes(text);
    return {1, quoted, quoted + node_allowance, heap_bytes_of_string(text.size())};
  }
  const uint64_t text_bytes = is_container() ? 2 : plain_.text_bytes;
  return {1, text_bytes, text_bytes + node_allowance};
}

Weight Node::weight_as_child(const std::string_view* name) const {
  Weight whole = weight();
  if (name == nullptr) return whole += {0, 1, 1, 0};
  const uint64_t more_text = quoted_bytes(*name) + 2;
  return whole += {0, more_text, more_text + member_allowance, estimate::slab_bytes(name->size())};
}

uint64_t Node::digest() const {
  if (is(Kind::string)) return hash_of(as_string());
  Digest digest;
  if (is_packed()) {
    digest.add(static_cast<uint64_t>(is(Kind::array) ? Tag::array : Tag::object));
    digest.add(digest_of_packed_children());
    return digest.value();
  }
  digest.add(static_cast<uint64_t>(tag()));
  if (!is_container()) {
    digest.add(plain_.bits);
  } else if (plain_.container != nullptr) {
    digest.add(tag() == Tag::array ? elements().children.digest() : members().children.digest());
  }
  return digest.value();
}

// What their tree would give. A block keeps its digest, and is read whole or not at all, like a leaf.
uint64_t Node::digest_of_packed_children() const {
  PackedBlock& block = *plain_.block;
  tree::DigestAllowance& allowance = tree::digest_allowance;
  const bool is_whole = !is_part_of_block();
  if (is_whole && block.digest_known) return block.digest;
  if (is_whole && allowance.elements <= 0) return allowance.interrupted = true, 0;
  uint64_t sequence = 0;
  visit(0, [&](uint32_t, const std::string_view* name, const Node& child) {
    const uint64_t one = name != nullptr ? hash_of(*name, child.digest()) : child.digest();
    return sequence = tree::follow(sequence, tree::reduce(one), 1), true;
  });
  allowance.elements -= size();
  const uint64_t result = tree::whole_digest(size(), sequence);
  if (is_whole) block.digest = result, block.digest_known = true;
  return result;
}

bool Node::shares_all_with(const Node& other) const {
  if (tag() != other.tag()) return false;
  if (is_short_string()) return false;
  if (is_in_block()) return packed_bytes().data() == other.packed_bytes().data();
  return tag() >= Tag::long_string ? counted() == other.counted()
                                   : plain_.bits == other.plain_.bits;
}

uint32_t Node::shared_run(uint32_t rank, const Node& other, uint32_t other_rank) const {
  if (is_packed() || other.is_packed()) return 0;
  return static_cast<uint32_t>(
      tag() == Tag::array
          ? elements().children.shared_run(rank, other.elements().children, other_rank)
          : members().children.shared_run(rank, other.members().children, other_rank));
}

bool Node::defragment(Mover& mover) {
  if (is_short_string()) return string_.defragment(mover), true;
  if (is_in_block() && plain_.block->references == 1)
    mover.offer(plain_.block, PackedBlock::heap_bytes(plain_.block->size));
  if (counted() == nullptr || counted()->references > 1) return true;
  if (tag() == Tag::long_string) {
    mover.offer(plain_.container, sizeof(LongString));
    return own<LongString>().text.defragment(mover), true;
  }
  mover.offer(plain_.container, tag() == Tag::array ? sizeof(Array) : sizeof(Object));
  if (tag() == Tag::object) return own<Object>().defragment(mover);
  return own<Array>().children.defragment(mover,
                                          [&](Node& element) { return element.defragment(mover); });
}

bool identical(const Node& a, const Node& b) {
  if (a.shares_all_with(b)) return true;
  if (a.is_packed() && b.is_packed()) return a.packed_bytes() == b.packed_bytes();
  if (a.kind() != b.kind() || a.size() != b.size()) return false;
  if (!a.is_container()) return a.is(Kind::string) && a.as_string() == b.as_string();
  for (uint32_t rank = 0; rank < a.size();) {
    const uint32_t shared = a.shared_run(rank, b, rank);
    if (shared == 0 && ((a.is(Kind::object) && a.name_at(rank) != b.name_at(rank)) ||
                        !identical(a.at(rank), b.at(rank))))
      return false;
    rank += std::max(shared, 1u);
  }
  return true;
}

size_t depth_of(const Node& node) {
  if (!node.is_container()) return 0;
  size_t deepest = 0;
  node.visit(0, [&](uint32_t, const std::string_view*, const Node& child) {
    deepest = std::max(deepest, depth_of(child));
    return true;
  });
  return deepest + 1;
}

}  // namespace coterie::state::json
