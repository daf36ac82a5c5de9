// See value_commands.h. The commands for named elements and documents are here.
#include "coterie/server/state/follow/value_commands.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/state/json/text.h"
#include "coterie/server/state/search/vector_element.h"

namespace coterie::state::follow {

namespace {

// A value up to this size is sent whole, which is at most ten times the shortest command that changes it.
constexpr uint64_t small_value_bytes_max = 256;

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
  SimpleCommands(std::string_view key, const Value& before, const Value& after,
                 std::unique_ptr<Differ> differ, int64_t now_ms, rdb::Target target)
      : key_(key),
        before_(before),
        after_(after),
        differ_(std::move(differ)),
        now_ms_(now_ms),
        target_(target) {}

  Progress write(CommandWriter& out) override {
    return encode_changes(*differ_, out, [&](const ValueChange& change) {
      if (const auto* node = std::get_if<json::Difference>(&change)) return write_node(out, *node);
      const auto& element = std::get<ElementChange>(change);
      // A filter that has lost a block is another filter.
      if (after_.is(ValueType::bloom_filter) && !element.now) return Progress::gave_up;
      if (element.now && after_.has_fields() && write_part_of_field(out, element))
        return Progress::done;
      // VADD would keep the attributes that the element has had.
      if (after_.is(ValueType::vector_set) && element.now) out.command("VREM", key_, element.name);
      write_element(out, key_, after_.type(), element, target_);
      return Progress::done;
    });
  }

 private:
  // True: only the field's deadline or the vector's attributes have changed, and those are written.
  bool write_part_of_field(CommandWriter& out, const ElementChange& change) const {
    if (target_.is_coterie()) return false;
    // Redis does not revive a field that has expired by its own clock, and it may hear of this change late.
    constexpr int64_t lateness_ms_max = 900'000;
    const auto old = before_.fields().find(change.name, now_ms_ + lateness_ms_max);
    if (!old) return false;
    if (after_.is(ValueType::vector_set)) {
      const VectorParts was(old->view()), is(change.now->text);
      if (was.sketch != is.sketch || was.exact != is.exact) return false;
      return out.command("VSETATTR", key_, change.name, is.attributes), true;
    }
    if (!same_text(old->view(), change.now->text)) return false;
    if (!target_.has_field_deadlines()) return true;
    if (change.now->deadline_ms == no_deadline) {
      out.join({"HPERSIST", key_, "FIELDS"}, change.name);
    } else {
      out.join({"HPEXPIREAT", key_, std::to_string(change.now->deadline_ms), "FIELDS"},
               change.name);
    }
    return true;
  }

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
      // In Redis, the removal of a member changes the order of the others. That is worth a few bytes.
      const bool keeps_order = rest.empty() && !change.node && !target_.is_coterie() &&
                               parent->weight().text_bytes <= small_value_bytes_max;
      if (!is_in_array && (keeps_order || !is_plain_member_name(step))) {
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
  const Value &before_, &after_;
  const std::unique_ptr<Differ> differ_;
  const int64_t now_ms_;
  const rdb::Target target_;
  std::string replaced_;  // the pointers that begin with it lie in an object that was sent whole
};

// A small hash lists its fields in the order in which they were added, here as in Redis.
class SmallHashCommands : public ValueCommands {
 public:
  SmallHashCommands(std::string_view key, const HashValue& before, const HashValue& after)
      : key_(key), before_(before), after_(after) {}

  static bool fits(const Value& value) {
    return value.is(ValueType::hash) && value.hash().is_packed() && !value.hash().has_deadlines();
  }

  // The fields that stay are those at the beginning of `after_` that `before_` has in the same order.
  Progress write(CommandWriter& out) override {
    std::vector<FieldText> fields;
    after_.visit(0, after_.size(), [&](const FieldText& one) { fields.push_back(one); });
    std::vector<bool> is_unchanged;
    before_.visit(0, before_.size(), [&](const FieldText& old) {
      const size_t next = is_unchanged.size();
      if (next < fields.size() && fields[next].field.view() == old.field.view()) {
        is_unchanged.push_back(fields[next].value.view() == old.value.view());
      } else {
        out.join({"HDEL", key_}, old.field.view());
      }
    });
    is_unchanged.resize(fields.size());
    for (size_t i = 0; i < fields.size(); ++i) {
      if (!is_unchanged[i])
        out.join({"HSET", key_}, fields[i].field.view(), fields[i].value.view());
    }
    out.charge((before_.size() + fields.size()) * WorkBudget::work_of_element);
    return Progress::done;
  }

 private:
  const std::string_view key_;
  const HashValue &before_, &after_;
};

bool is_any_string(const Value& value) {
  return value.is(ValueType::string) || value.is(ValueType::paged_string);
}

// A standby compares digests, which include the order of a packed value.
bool are_changes_shorter(const Value& before, const Value& after, rdb::Target target) {
  if (target.is_coterie()) return Differ::pays(before, after);
  if (after.content_bytes() <= small_value_bytes_max) return false;
  if (is_any_string(before) && is_any_string(after)) return true;
  // One command trims a list or a stream.
  return before.type() == after.type() &&
         (after.is(ValueType::list) || after.is(ValueType::stream) ||
          after.elements() >= before.elements() / 2);
}

}  // namespace

void write_element(CommandWriter& out, std::string_view key, ValueType type,
                   const ElementChange& change, rdb::Target target) {
  const auto& [name, now] = change;
  if (type == ValueType::set) return out.join({now ? "SADD" : "SREM", key}, name);
  if (type == ValueType::sorted_set)
    return now ? out.join({"ZADD", key}, now->score, name) : out.join({"ZREM", key}, name);
  if (type == ValueType::vector_set)
    return now ? add_vector(out, key, name, now->text) : out.command("VREM", key, name);
  if (!now) return out.join({"HDEL", key}, name);
  if (type == ValueType::bloom_filter) return out.command("standby-filter", key, name, now->text);
  out.join({"HSET", key}, name, now->text);
  if (now->deadline_ms != no_deadline && target.has_field_deadlines())
    out.command("HPEXPIREAT", key, now->deadline_ms, "FIELDS", "1", name);
}

std::unique_ptr<ValueCommands> value_delta(std::string_view key, const Value& before,
                                           const Value& after, int64_t now_ms, rdb::Target target) {
  if (before.is_stored() || after.is_stored() || !are_changes_shorter(before, after, target))
    return nullptr;
  if (is_any_string(after)) {
    if (length_of_string(after) < length_of_string(before)) return nullptr;
    return string_commands(key, &before, after);
  }
  if (after.is(ValueType::stream)) return stream_commands(key, before, after, target);
  if (after.is(ValueType::list)) return list_commands(key, before, after);
  if (SmallHashCommands::fits(before) && SmallHashCommands::fits(after))
    return std::make_unique<SmallHashCommands>(key, before.hash(), after.hash());
  if (after.is(ValueType::vector_set) &&
      shape_of_vectors(before.fields()) != shape_of_vectors(after.fields()))
    return nullptr;
  // A server without JSON holds the document's text as a string.
  if (after.is(ValueType::json) &&
      (!target.has_documents() || !can_change_in_steps(before.json(), after.json())))
    return nullptr;
  auto differ = Differ::between(before, after);
  if (differ == nullptr) return nullptr;
  return std::make_unique<SimpleCommands>(key, before, after, std::move(differ), now_ms, target);
}

}  // namespace coterie::state::follow
