// See value_commands.h. The commands for strings, named elements and documents are here.
#include "coterie/server/state/follow/value_commands.h"

#include <algorithm>
#include <string>
#include <utility>

#include "coterie/server/state/json/text.h"
#include "coterie/server/state/search/vector_element.h"

namespace coterie::state::follow {

namespace {

void add_vector(CommandWriter& out, std::string_view key, std::string_view name,
                std::string_view text) {
  const search::VectorElement element(text);
  out.begin(element.attributes.empty() ? 6 : 8);
  out.words("VADD", key, "FP32",
            search::encode_vector(element.vector(), search::NumberType::float32), name,
            search::quantization_options[static_cast<size_t>(element.quantization)]);
  if (!element.attributes.empty()) out.words("SETATTR", element.attributes);
}

std::pair<size_t, search::Quantization> shape_of_vectors(const HashValue& set) {
  const FieldText first = set.at(0);
  const search::VectorElement element(first.value.view());
  return {element.dimensions, element.quantization};
}

// Redis and Coterie may read the escapes of a JSONPath differently, so a path has none.
bool is_plain_member_name(std::string_view name) {
  const auto needs_escape = [](unsigned char c) { return c < ' ' || c == '"' || c == '\\'; };
  return !name.empty() && name.size() <= 256 && std::ranges::none_of(name, needs_escape);
}

// Between two commands the document must neither grow too large, nor lose all members of its root, which can
// delete the key.
bool can_change_in_steps(const JsonValue& before, const JsonValue& after) {
  const json::Node& root = after.root();
  return before.content_bytes() + after.content_bytes() <= JsonValue::content_bytes_max &&
         (!root.is(json::Kind::object) || root.size() == 0 ||
          before.root().rank_of(root.name_at(0)));
}

// For the types whose changes need no order or plan.
class SimpleCommands : public ValueCommands {
 public:
  SimpleCommands(std::string_view key, const Value& after, std::unique_ptr<Differ> differ,
                 rdb::Target target)
      : key_(key), after_(after), differ_(std::move(differ)), target_(target) {}

  Progress write(CommandWriter& out) override {
    return encode_changes(*differ_, out, [&](const ValueChange& change) {
      if (const auto* node = std::get_if<json::Difference>(&change)) return write_node(out, *node);
      if (const auto* written = std::get_if<WrittenBytes>(&change)) {
        out.command("SETRANGE", key_, written->offset, written->bytes);
        return Progress::done;
      }
      const auto& element = std::get<ElementChange>(change);
      // A filter that has lost a block is another filter.
      if (after_.is(ValueType::bloom_filter) && !element.now) return Progress::gave_up;
      // VADD would keep the attributes that the element has had.
      if (after_.is(ValueType::vector_set) && element.now) out.command("VREM", key_, element.name);
      write_element(out, key_, after_.type(), element, target_);
      return Progress::done;
    });
  }

 private:
  // The second version has the parent of each change, at the same pointer.
  Progress write_node(CommandWriter& out, const json::Difference& change) {
    if (!replaced_.empty() && change.pointer.starts_with(replaced_)) return Progress::done;
    std::string path = "$";
    json::NodeRef parent(after_.json().root());
    std::string_view rest = change.pointer;
    for (size_t depth = 1; !rest.empty(); ++depth) {
      const size_t parent_bytes = change.pointer.size() - rest.size();
      const std::string step = json::take_pointer_step(rest);
      const bool is_in_array = parent->is(json::Kind::array);
      // In Redis, the removal of a member changes the order of the others.
      const bool would_reorder = rest.empty() && !change.node && !target_.is_coterie();
      if (!is_in_array && (would_reorder || !is_plain_member_name(step))) {
        replaced_ = change.pointer.substr(0, parent_bytes + 1);
        return depth > 1 ? put_node(out, "JSON.SET", path, depth, *parent) : Progress::gave_up;
      }
      if (rest.empty() && is_in_array && change.is_new)
        return put_node(out, "JSON.ARRAPPEND", path, depth, *change.node);
      path += is_in_array ? '[' + step + ']' : "[\"" + step + "\"]";
      if (!rest.empty()) {
        parent = parent->child_at(*json::rank_of_pointer_step(*parent, step));
      } else if (change.node) {
        return put_node(out, "JSON.SET", path, depth, *change.node);
      } else {
        out.command("JSON.DEL", key_, path);
        return Progress::done;
      }
    }
    return Progress::gave_up;  // the root has changed
  }

  // A node is printed in one step. Its depth stays well within the limits of all servers.
  Progress put_node(CommandWriter& out, std::string_view command, std::string_view path,
                    size_t depth, const json::Node& node) const {
    if (node.weight().text_bytes > 1 << 20 || depth + json::depth_of(node) > json::depth_max / 2)
      return Progress::gave_up;
    out.command(command, key_, path, json::print(node));
    return Progress::done;
  }

  const std::string_view key_;
  const Value& after_;
  const std::unique_ptr<Differ> differ_;
  const rdb::Target target_;
  std::string replaced_;  // the pointers that begin with it lie in an object that was sent whole
};

}  // namespace

void write_element(CommandWriter& out, std::string_view key, ValueType type,
                   const ElementChange& change, rdb::Target target) {
  const auto& [name, now] = change;
  if (type == ValueType::set) return out.command(now ? "SADD" : "SREM", key, name);
  if (type == ValueType::sorted_set)
    return now ? out.command("ZADD", key, now->score, name) : out.command("ZREM", key, name);
  if (type == ValueType::vector_set)
    return now ? add_vector(out, key, name, now->text) : out.command("VREM", key, name);
  if (!now) return out.command("HDEL", key, name);
  if (type == ValueType::bloom_filter) return out.command("standby-filter", key, name, now->text);
  out.command("HSET", key, name, now->text);
  if (now->deadline_ms != no_deadline && target.has_field_deadlines())
    out.command("HPEXPIREAT", key, now->deadline_ms, "FIELDS", "1", name);
}

std::unique_ptr<ValueCommands> value_delta(std::string_view key, const Value& before,
                                           const Value& after, rdb::Target target) {
  if (before.is_stored() || after.is_stored() || !Differ::pays(before, after)) return nullptr;
  if (after.is(ValueType::stream)) return stream_commands(key, before, after, target);
  if (after.is(ValueType::vector_set) &&
      shape_of_vectors(before.fields()) != shape_of_vectors(after.fields()))
    return nullptr;
  // A server without JSON holds the document's text as a string.
  if (after.is(ValueType::json) &&
      (!target.has_documents() || !can_change_in_steps(before.json(), after.json())))
    return nullptr;
  auto differ = Differ::between(before, after);
  if (differ == nullptr) return nullptr;
  if (after.is(ValueType::list)) return list_commands(key, before, after, std::move(differ));
  return std::make_unique<SimpleCommands>(key, after, std::move(differ), target);
}

}  // namespace coterie::state::follow
