// The commands that set, merge, remove and clear values of any kind. A document that is replaced at
// its root keeps its deadline, as in Redis.
#include <algorithm>
#include <map>
#include <utility>

#include "coterie/server/state/commands/json/definitions.h"
#include "coterie/server/state/commands/json/request.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state::json {

namespace {

// RFC 7396.
void merge_patch(Node& target, const Node& patch) {
  if (!patch.is(Kind::object)) {
    target = patch;
    return;
  }
  if (!target.is(Kind::object)) target = Node::object();
  patch.visit(0, [&](uint32_t, const std::string_view* name, const Node& value) {
    const std::optional<uint32_t> rank = target.rank_of(*name);
    if (value.is(Kind::null)) {
      if (rank) target.erase(*rank);
    } else if (rank) {
      target.change({&*rank, 1}, [&](Node& member) { merge_patch(member, value); });
    } else {
      Node member;
      merge_patch(member, value);
      target.set(Bytes(*name), std::move(member));
    }
    return true;
  });
}

enum class WriteMode : uint8_t { always, if_absent, if_present, merging };

// Where a value goes.
struct Placement {
  std::vector<Location> locations = {};  // in the order of change. Empty: nowhere
  std::optional<Bytes> new_member = {};  // then the one location is that of its object
  uint64_t growth = 0;                   // at most
};

Result<Placement> place_new_member(Request& request, const Node& root, const Path& path,
                                   const Node& value) {
  if (!path.is_singular())
    return refusal("ERR wrong static path: to add a member, use a path of names and indexes only");
  COTERIE_TRY(parents, request.find(path.parent(), root));
  if (parents.empty()) return Placement();
  const std::optional<std::string_view> name = path.last_name();
  if (!name && parents[0].node->is(Kind::array)) return refusal("ERR array index out of range");
  if (!name || !parents[0].node->is(Kind::object)) return Placement();
  COTERIE_CHECK(check_depth(parents[0].location.size() + 1, depth_of(value)));
  Node alone = Node::object();
  alone.set(Bytes(*name), value);
  return Placement{{std::move(parents[0].location)}, Bytes(*name), alone.weight().content_bytes};
}

// `root`: nullptr if the key is absent.
Result<Placement> place(Request& request, const Node* root, const Path& path, const Node& value,
                        WriteMode mode) {
  const Weight weight = value.weight();
  if (root == nullptr) {
    if (mode == WriteMode::if_present) return Placement();
    if (!path.is_root()) return refusal("ERR new objects must be created at the root");
    return Placement{.locations = {Location()}, .growth = weight.content_bytes};
  }
  COTERIE_TRY(matches, request.find(path, *root));
  if (mode == (matches.empty() ? WriteMode::if_present : WriteMode::if_absent)) return Placement();
  if (matches.empty()) return place_new_member(request, *root, path, value);
  const bool merges = mode == WriteMode::merging;
  const size_t depth = path.is_root() ? 0 : depth_of(value);  // the parser has checked a root
  Placement placement;
  uint64_t replaced_bytes = 0;
  for (const size_t i :
       merges ? in_order_of_change(matches) : outermost_in_order_of_change(matches)) {
    COTERIE_CHECK(check_depth(matches[i].location.size(), depth));
    if (merges) COTERIE_CHECK(request.spend(2 * weight.nodes));
    if (!merges) replaced_bytes += matches[i].node->weight().content_bytes;
    placement.growth += weight.content_bytes;
    placement.locations.push_back(std::move(matches[i].location));
  }
  placement.growth -= std::min(placement.growth, replaced_bytes);
  return placement;
}

void put_at(Node& root, const Placement& placement, const Node& value, WriteMode mode) {
  const auto write = [&](Node& node) {
    if (mode == WriteMode::merging) return merge_patch(node, value);
    node = value;
  };
  for (const Location& location : placement.locations) {
    root.change(location, [&](Node& node) {
      if (!placement.new_member) return write(node);
      Node member;
      write(member);
      node.set(*placement.new_member, std::move(member));
    });
  }
}

Result<void> write_value(Request& request, WriteMode mode) {
  Execution& x = request.x;
  COTERIE_TRY(path, request.path(1));
  COTERIE_TRY(root, request.document());
  COTERIE_TRY(value, request.value(2));
  // Any other patch replaces the value, like a write.
  if (mode == WriteMode::merging && !value.is(Kind::object)) mode = WriteMode::always;
  COTERIE_TRY(placement, place(request, root, path, value, mode));
  if (placement.locations.empty()) return x.reply().null(), Result<void>();
  const uint64_t changes = mode == WriteMode::merging ? value.weight().nodes : 1;
  COTERIE_CHECK(request.may_grow(root, placement.growth, placement.locations.size() * changes));
  Edit edit = x.edit_or_create(x.arg(0), ValueType::json);
  put_at(edit.change().json().root(), placement, value, mode);
  edit.notify(x.command().name);
  x.reply().simple("OK");
  return {};
}

Result<void> json_set(Request& request) {
  const Execution& x = request.x;
  if (x.argc() == 3) return write_value(request, WriteMode::always);
  if (x.argc() == 4 && same_word(x.arg(3), "nx")) return write_value(request, WriteMode::if_absent);
  if (x.argc() == 4 && same_word(x.arg(3), "xx"))
    return write_value(request, WriteMode::if_present);
  return refusal(errors::syntax);
}

Result<void> json_merge(Request& request) { return write_value(request, WriteMode::merging); }

// A later path must see the earlier values, so all are first set in copies of the documents.
Result<void> json_mset(Request& request) {
  Execution& x = request.x;
  if (x.argc() % 3 != 0) return refusal("ERR wrong number of arguments for 'json.mset' command");
  std::map<std::string_view, Node> copies;
  for (size_t i = 0; i < x.argc(); i += 3) {
    COTERIE_TRY(path, request.path(i + 1));
    COTERIE_TRY(root, request.document(i));
    COTERIE_TRY(value, request.value(i + 2));
    const auto [copy, is_first] = copies.try_emplace(x.arg(i), root != nullptr ? *root : Node());
    if (!is_first) root = &copy->second;
    COTERIE_TRY(placement, place(request, root, path, value, WriteMode::always));
    if (placement.locations.empty()) return request.missing_path(i + 1);
    COTERIE_CHECK(request.may_grow(root, placement.growth, placement.locations.size()));
    put_at(copy->second, placement, value, WriteMode::always);
  }
  for (size_t i = 0; i < x.argc(); i += 3) {
    auto copy = copies.extract(x.arg(i));
    if (!copy) continue;
    Edit edit = x.edit_or_create(x.arg(i), ValueType::json);
    edit.change().json().root() = std::move(copy.mapped());
    edit.notify(x.command().name);
  }
  x.reply().simple("OK");
  return {};
}

Result<void> json_del(Request& request) {
  constexpr std::string_view event = "json.del";
  Execution& x = request.x;
  if (x.argc() > 2) return refusal(errors::syntax);
  COTERIE_TRY(path, request.path(1));
  COTERIE_TRY(root, request.document());
  if (root == nullptr) return x.reply().integer(0), Result<void>();
  COTERIE_TRY(matches, request.find(path, *root));
  const std::vector<size_t> order = outermost_in_order_of_change(matches);
  const auto is_child_of_root = [&](size_t i) { return matches[i].location.size() == 1; };
  const bool empties = !order.empty() && order.size() == root->size() &&
                       std::ranges::all_of(order, is_child_of_root);
  if (path.is_root() || (empties && x.settings().json_delete_empty != 0)) {
    x.erase(x.arg(0));
    x.notify(EventClass::of_modules, event, x.arg(0));
  } else if (!order.empty()) {
    Edit edit = x.edit(x.arg(0));
    Node& changed = edit.change().json().root();
    for (const size_t i : order) {
      const std::span<const uint32_t> location = matches[i].location;
      changed.change(location.first(location.size() - 1),
                     [&](Node& parent) { parent.erase(location.back()); });
    }
    edit.notify(event);
  }
  x.reply().integer(static_cast<int64_t>(order.size()));
  return {};
}

Result<void> json_clear(Request& request) {
  Execution& x = request.x;
  if (x.argc() > 2) return refusal(errors::syntax);
  COTERIE_TRY(path, request.path(1));
  COTERIE_TRY(root, request.existing_document());
  COTERIE_TRY(matches, request.find(path, *root));
  std::erase_if(matches, [](const Match& match) {
    return match.node->is_number() ? match.node->as_real() == 0 : match.node->size() == 0;
  });
  const std::vector<size_t> order = outermost_in_order_of_change(matches);
  if (!order.empty()) {
    Edit edit = x.edit(x.arg(0));
    Node& changed = edit.change().json().root();
    for (const size_t i : order) {
      changed.change(matches[i].location, [](Node& node) {
        node = node.is_number()       ? Node::integer(0)
               : node.is(Kind::array) ? Node::array()
                                      : Node::object();
      });
    }
    edit.notify(x.command().name);
  }
  x.reply().integer(static_cast<int64_t>(order.size()));
  return {};
}

constexpr KeySpecification keys_of_triples[] = {
    {.flags = key_rw | key_access | key_update, .last = -1, .step = 3}};

constexpr CommandDefinition write_definitions[] = {
    {.number = 1710,
     .name = "json.set",
     .arity = -4,
     .flags = flag_write | flag_denyoom,
     .keys = written_key,
     .family = Family::json,
     .summary = "Sets the values at a path of a document, or adds a member.",
     .arguments = "key path value [NX | XX]",
     .run = run<json_set>},
    {.number = 1711,
     .name = "json.mset",
     .arity = -4,
     .flags = flag_write | flag_denyoom,
     .keys = keys_of_triples,
     .traits = trait_has_several_paths,
     .family = Family::json,
     .summary = "Sets values in several documents: all of them or none.",
     .arguments = "key path value [key path value ...]",
     .run = run<json_mset>},
    {.number = 1712,
     .name = "json.merge",
     .arity = 4,
     .flags = flag_write | flag_denyoom,
     .keys = written_key,
     .family = Family::json,
     .summary = "Applies a JSON Merge Patch to the values at a path.",
     .arguments = "key path value",
     .run = run<json_merge>},
    {.number = 1713,
     .name = "json.del",
     .arity = -2,
     .flags = flag_write,
     .keys = written_key,
     .family = Family::json,
     .summary = "Removes the values at a path, or the whole document.",
     .arguments = "key [path]",
     .run = run<json_del>},
    {.number = 1714,
     .name = "json.forget",
     .arity = -2,
     .flags = flag_write,
     .keys = written_key,
     .family = Family::json,
     .summary = "The same as JSON.DEL.",
     .arguments = "key [path]",
     .run = run<json_del>},
    {.number = 1715,
     .name = "json.clear",
     .arity = -2,
     .flags = flag_write,
     .keys = written_key,
     .family = Family::json,
     .summary = "Empties the arrays and objects at a path, and sets its numbers to 0.",
     .arguments = "key [path]",
     .run = run<json_clear>},
};

}  // namespace

std::span<const CommandDefinition> write_commands() { return write_definitions; }

}  // namespace coterie::state::json
