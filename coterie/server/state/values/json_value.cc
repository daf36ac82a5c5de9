// See json_value.h. In a snapshot each node names its level, so it belongs to the last container
// one level above it, and the loader needs no state besides the document itself.
#include "coterie/server/state/values/json_value.h"

#include <bit>
#include <cmath>
#include <memory>
#include <new>
#include <optional>

#include "coterie/base/assert.h"
#include "coterie/base/text/utf8.h"
#include "coterie/server/state/json/builder.h"
#include "coterie/server/state/json/node.h"
#include "coterie/server/state/json/walk.h"

namespace coterie::state {

namespace {

// Format.
enum class StoredKind : uint8_t { null, no, yes, integer, natural, real, string, array, object };
constexpr uint8_t stored_member_flag = 0x80;

StoredKind stored_kind_of(const json::Node& node) {
  switch (node.kind()) {
    case json::Kind::null:
      break;
    case json::Kind::boolean:
      return node.as_boolean() ? StoredKind::yes : StoredKind::no;
    case json::Kind::integer:
      return StoredKind::integer;
    case json::Kind::real:
      return node.as_large_natural() ? StoredKind::natural : StoredKind::real;
    case json::Kind::string:
      return StoredKind::string;
    case json::Kind::array:
      return StoredKind::array;
    case json::Kind::object:
      return StoredKind::object;
  }
  return StoredKind::null;
}

struct NodeStorer {
  bool enter(const json::Node& node, const std::string_view* name, const json::Location& location) {
    if (!out.has_room()) return false;
    const StoredKind kind = stored_kind_of(node);
    out.put_number(static_cast<uint8_t>(location.size()));
    out.put_number(static_cast<uint8_t>(static_cast<uint8_t>(kind) |
                                        (name != nullptr ? stored_member_flag : 0)));
    if (name != nullptr) out.put(*name);
    if (kind == StoredKind::integer) out.put_number(node.as_integer());
    if (kind == StoredKind::natural) out.put_number(node.as_large_natural().value_or(0));
    if (kind == StoredKind::real) out.put_number(std::bit_cast<uint64_t>(node.as_real()));
    if (kind == StoredKind::string) {
      const std::string_view text = node.as_string();
      text.size() < json::packed_text_bytes_max ? out.put(text) : out.put_last(node.as_bytes());
    }
    return ++written, true;
  }
  void leave(const json::Node&, size_t) {}

  snapshot::ElementWriter& out;
  uint64_t written = 0;
};

std::optional<json::Node> read_stored_node(StoredKind kind, snapshot::FrameReader& in) {
  switch (kind) {
    case StoredKind::null:
      return json::Node();
    case StoredKind::no:
    case StoredKind::yes:
      return json::Node::boolean(kind == StoredKind::yes);
    case StoredKind::integer:
      return json::Node::integer(in.get<int64_t>());
    case StoredKind::natural:
      return json::Node::natural(in.get<uint64_t>());
    case StoredKind::real: {
      const auto real = std::bit_cast<double>(in.get<uint64_t>());
      return std::isfinite(real) ? std::optional(json::Node::real(real)) : std::nullopt;
    }
    case StoredKind::string: {
      const std::string_view text = in.get_bytes();
      return is_utf8(text) ? std::optional(json::Node::string(text)) : std::nullopt;
    }
    case StoredKind::array:
      return json::Node::array();
    case StoredKind::object:
      return json::Node::object();
  }
  return std::nullopt;
}

struct StoredNode {
  size_t level = 0;
  std::optional<std::string_view> name;
  json::Node node;
};

// Reads a node, and those below it while the frame has some and `left` lasts. False: one is malformed.
bool read_stored_subtree(snapshot::FrameReader& in, uint64_t& left, StoredNode& out) {
  --left;
  out.level = in.get<uint8_t>();
  const auto flagged = in.get<uint8_t>();
  if ((flagged & stored_member_flag) != 0) out.name = in.get_bytes();
  auto node = read_stored_node(static_cast<StoredKind>(flagged & ~stored_member_flag), in);
  if (!node || !in.ok() || (out.name && !is_utf8(*out.name)) ||
      out.level + (node->is_container() ? 1 : 0) > json::depth_max)
    return false;
  if (!node->is_container()) return out.node = *std::move(node), true;
  const bool is_object = node->is(json::Kind::object);
  json::Builder children(node->kind());
  while (left > 0 && snapshot::FrameReader(in).get<uint8_t>() == out.level + 1) {
    StoredNode child;
    if (!read_stored_subtree(in, left, child) || child.name.has_value() != is_object ||
        !children.add(child.name ? &*child.name : nullptr, child.node))
      return false;
  }
  out.node = children.finish();
  return true;
}

// Adds a child to the last container `levels` below this node. False: it cannot take that child.
bool add_stored_child(json::Node& node, size_t levels, std::optional<std::string_view> name,
                      json::Node& child) {
  if (levels > 0) {
    if (node.size() == 0) return false;
    const uint32_t last = node.size() - 1;
    bool added = false;
    node.change({&last, 1}, [&](json::Node& below) {
      added = add_stored_child(below, levels - 1, name, child);
    });
    return added;
  }
  if (!node.is(name ? json::Kind::object : json::Kind::array)) return false;
  if (!name) return node.push_back(std::move(child)), true;
  if (node.rank_of(*name)) return false;
  return node.set(Bytes(*name), std::move(child)), true;
}

}  // namespace

static_assert(sizeof(json::Node) == sizeof(JsonValue) && alignof(json::Node) == alignof(JsonValue));

JsonValue::JsonValue() { new (root_) json::Node(); }
JsonValue::JsonValue(const JsonValue& other) { new (root_) json::Node(other.root()); }
JsonValue::JsonValue(JsonValue&& other) noexcept {
  new (root_) json::Node(std::move(other.root()));
}
JsonValue::~JsonValue() { std::destroy_at(&root()); }

JsonValue& JsonValue::operator=(JsonValue other) noexcept {
  root() = std::move(other.root());
  return *this;
}

const json::Node& JsonValue::root() const {
  return *std::launder(reinterpret_cast<const json::Node*>(root_));
}
json::Node& JsonValue::root() { return *std::launder(reinterpret_cast<json::Node*>(root_)); }

uint64_t JsonValue::elements() const { return root().weight().nodes; }
uint64_t JsonValue::content_bytes() const { return root().weight().content_bytes; }
uint64_t JsonValue::heap_bytes() const { return root().weight().heap_bytes; }
bool JsonValue::defragment(Mover& mover) { return root().defragment(mover); }
uint64_t JsonValue::digest() const { return root().digest(); }

uint64_t JsonValue::write_elements(uint64_t first, snapshot::ElementWriter& out) const {
  COTERIE_ASSERT(out.bookmark() != nullptr);
  if (first == 0) out.bookmark()->clear();
  NodeStorer storer{out};
  json::walk(root(), *out.bookmark(), storer);
  return storer.written;
}

uint64_t JsonValue::read_elements(snapshot::FrameReader& in, uint64_t most) {
  uint64_t left = most;
  StoredNode read;
  if (!read_stored_subtree(in, left, read)) return 0;
  if (read.level > 0) {
    if (!add_stored_child(root(), read.level - 1, read.name, read.node)) return 0;
  } else {
    if (read.name || !root().is(json::Kind::null)) return 0;
    root() = std::move(read.node);
  }
  return content_bytes() <= content_bytes_max ? most - left : 0;
}

}  // namespace coterie::state
