// The reference model's rules for the JSON.* commands. An item holds the text of its document, and
// each rule reads that into a tree. Selected nodes are known by their addresses, not by indexes, so
// a change to one cannot shift another.
#include <algorithm>
#include <cmath>
#include <functional>

#include <fmt/format.h>

#include "coterie/tools/workload/model_call.h"
#include "coterie/tools/workload/model_document.h"

namespace coterie::workload::model {

namespace {

// The document of a key, and what a path selects in it.
class Target {
 public:
  Target(Call& c, std::string key, const std::string& path)
      : is_legacy(!path.starts_with('$')), c_(c), key_(std::move(key)) {
    const std::string& stored = c.read(key_, Type::json).text;
    exists = !stored.empty();
    std::optional<Document> document = read_document(exists ? stored : "null");
    if (document) root = std::move(*document);
    std::optional<Selected> found = select_nodes(root, path);
    if (found) selected = std::move(*found);
    if (!document || !found) c.abstain();
  }
  Target(const Target&) = delete;

  bool is_root() const { return !selected.nodes.empty() && selected.nodes[0] == &root; }
  bool selects(const Document& node) const {
    return std::ranges::find(selected.nodes, &node) != selected.nodes.end();
  }
  // Changes each selected node once, after those within it, and stores the document.
  void change_each(const std::function<void(Document&)>& change) {
    change_below(root, change);
    store();
  }
  void store() { c_.write(key_, Type::json).text = text_of(root); }

  const bool is_legacy;
  bool exists = false;
  Document root;
  Selected selected;

 private:
  void change_below(Document& node, const std::function<void(Document&)>& change) {
    for (Document& child : node.children) change_below(child, change);
    if (selects(node)) change(node);
  }

  Call& c_;
  std::string key_;
};

// From the arguments "key [path]".
Target take_target(Call& c) {
  const std::string key = c.word();
  return {c, key, c.left() > 0 ? c.word() : "."};
}

Document take_document(Call& c) {
  std::optional<Document> document = read_document(c.word());
  if (!document) c.abstain();
  return document.value_or(Document());
}

// All matches of a JSONPath as an array, or the first of a legacy path.
std::optional<Document> selection_of(const Target& target, bool as_array) {
  Document all{"["};
  for (const Document* node : target.selected.nodes) all.children.push_back(*node);
  if (as_array) return all;
  return all.children.empty() ? std::nullopt : std::optional(all.children[0]);
}

Reply json_get(Call& c) {
  const std::string key = c.word();
  const Words paths = c.left() > 0 ? c.rest() : Words{"."};
  const bool as_arrays = std::ranges::any_of(paths, [](auto& path) { return path[0] == '$'; });
  Document all{"{"};
  for (const std::string& path : paths) {
    const Target target(c, key, path);
    if (!target.exists) return null();
    std::optional<Document> one = selection_of(target, as_arrays);
    if (!one) return c.refuse();
    one->name = path;
    if (all.member(path) == nullptr) all.children.push_back(*std::move(one));
  }
  return text(text_of(paths.size() == 1 ? all.children[0] : all));
}

Reply json_mget(Call& c) {
  const Words keys = c.words(c.left() - 1);
  const std::string path = c.word();
  Replies replies(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) {
    if (c.find(keys[i]) == nullptr || c.find(keys[i])->type != Type::json) continue;
    const Target target(c, keys[i], path);
    if (const auto one = selection_of(target, !target.is_legacy)) replies[i] = text(text_of(*one));
  }
  return array(replies);
}

Reply as_resp(const Document& node) {
  if (node.type() == "null") return null();
  if (node.type() == "boolean") return simple(node.text);
  if (node.type() == "integer") return integer(to_integer(node.text).value_or(0));
  if (node.type() == "number") return real(node.number().value_or(0));
  if (node.type() == "string") return text(node.text.substr(1, node.text.size() - 2));
  Replies all = {simple(node.text)};
  for (const Document& child : node.children) {
    if (node.is_object()) all.push_back(text(child.name));
    all.push_back(as_resp(child));
  }
  return array(all);
}

// What a command that reads says of one node. None: the node has the wrong type.
std::optional<Reply> property_of(const Call& c, const Document& node) {
  if (c.is("json.type")) return text(std::string(node.type()));
  if (c.is("json.resp")) return as_resp(node);
  if (node.type() != (c.name_has(".str") ? "string" : c.name_has(".arr") ? "array" : "object"))
    return {};
  if (c.is("json.strlen")) return integer(node.text.size() - 2);
  if (!c.is("json.objkeys")) return integer(node.children.size());
  Words names;
  for (const Document& child : node.children) names.push_back(child.name);
  return texts(names);
}

Reply json_property(Call& c) {
  const Target target = take_target(c);
  const bool has_type = !c.is("json.type") && !c.is("json.resp");
  if (!target.exists) return has_type && !target.is_legacy ? c.refuse() : null();
  Replies all;
  for (const Document* node : target.selected.nodes) {
    const std::optional<Reply> property = property_of(c, *node);
    if (target.is_legacy) return property ? *property : c.refuse();
    all.push_back(property.value_or(null()));
  }
  if (!target.is_legacy) return array(all);
  return c.is("json.type") || c.name_has(".obj") ? null() : c.refuse();
}

bool same_content(Document& a, Document& b) {
  if (a.text != b.text || a.children.size() != b.children.size()) return false;
  for (size_t i = 0; i < a.children.size(); ++i) {
    Document* other = a.is_object() ? b.member(a.children[i].name) : &b.children[i];
    if (other == nullptr || !same_content(a.children[i], *other)) return false;
  }
  return true;
}

Reply json_arrindex(Call& c) {
  const Target target = take_target(c);
  Document sought = take_document(c);
  if (!target.exists) return c.refuse();
  Replies all;
  for (Document* node : target.selected.nodes) {
    const auto found = std::ranges::find_if(
        node->children, [&](Document& child) { return same_content(child, sought); });
    const Reply index =
        integer(found == node->children.end() ? -1 : found - node->children.begin());
    if (target.is_legacy) return node->is_array() ? index : c.refuse();
    all.push_back(node->is_array() ? index : null());
  }
  return target.is_legacy ? c.refuse() : array(all);
}

void merge_into(Document& node, const Document& patch) {
  if (!patch.is_object()) return node.replace_by(patch);
  if (!node.is_object()) node.replace_by({"{"});
  for (const Document& member : patch.children) {
    if (member.text == "null") {
      std::erase_if(node.children, [&](const Document& one) { return one.name == member.name; });
      continue;
    }
    if (node.member(member.name) == nullptr) node.children.push_back({.name = member.name});
    merge_into(*node.member(member.name), member);
  }
}

// Also for one triple of JSON.MSET.
Reply json_set(Call& c) {
  Target target = take_target(c);
  const Document value = take_document(c);
  const bool only_new = c.option("NX"), only_old = c.option("XX");
  const auto write = [&](Document& node) {
    c.is("json.merge") ? merge_into(node, value) : node.replace_by(value);
  };
  const bool is_there = target.exists && !target.selected.nodes.empty();
  if (is_there ? only_new : only_old) return null();
  if (is_there || target.is_root()) return target.change_each(write), ok();
  if (!target.exists || !target.selected.is_fixed) return c.refuse();
  if (target.selected.parents.empty()) return null();
  Document& parent = *target.selected.parents[0];
  if (!target.selected.last_name) return parent.is_array() ? c.refuse() : null();
  if (!parent.is_object()) return null();
  write(parent.children.emplace_back(Document{.name = *target.selected.last_name}));
  return target.store(), ok();
}

Reply json_mset(Call& c) {
  while (c.left() > 0 && !c.refused()) {
    if (json_set(c).is_null()) c.refuse();
  }
  return ok();
}

// Both count the nodes that they take, without those within them.
int64_t remove_selected(const Target& target, Document& node) {
  int64_t count = 0;
  std::vector<Document> kept;
  for (Document& child : node.children) {
    count += target.selects(child) ? 1 : remove_selected(target, child);
    if (!target.selects(child)) kept.push_back(std::move(child));
  }
  node.children = std::move(kept);
  return count;
}

int64_t clear_selected(const Target& target, Document& node) {
  if (target.selects(node) && (node.number().value_or(0) != 0 || !node.children.empty()))
    return node.replace_by({node.number() ? "0" : node.text}), 1;
  int64_t count = 0;
  for (Document& child : node.children) count += clear_selected(target, child);
  return count;
}

Reply json_remove(Call& c) {
  Target target = take_target(c);
  const bool clears = c.is("json.clear");
  if (!target.exists) return clears ? c.refuse() : integer(0);
  if (!clears && target.is_root()) return c.put(c.command.args[0], {}), integer(1);
  const int64_t count = (clears ? clear_selected : remove_selected)(target, target.root);
  target.store();
  if (!clears && count > 0 && target.root.children.empty() && c.data.deletes_empty_documents)
    c.put(c.command.args[0], {});
  return integer(count);
}

// `change` gives its answer, or none for a node of the wrong type. The answers are those for the
// document as it was before the command. A legacy path gets the last one.
Reply update_each(Call& c, Target& target,
                  const std::function<std::optional<Reply>(Document&)>& change) {
  if (!target.exists) return c.refuse();
  Replies all;
  std::optional<Reply> last;
  for (const Document* node : target.selected.nodes) {
    Document copy = *node;
    const std::optional<Reply> answer = change(copy);
    all.push_back(answer.value_or(null()));
    if (answer) last = answer;
  }
  if (target.is_legacy && !last) return c.refuse();
  target.change_each([&](Document& node) { change(node); });
  return target.is_legacy ? *last : array(all);
}

Reply json_toggle(Call& c) {
  Target target = take_target(c);
  return update_each(c, target, [&](Document& node) -> std::optional<Reply> {
    if (node.type() != "boolean") return {};
    node.text = node.text == "true" ? "false" : "true";
    return target.is_legacy ? text(node.text) : integer(node.text == "true");
  });
}

Reply json_calculate(Call& c) {
  Target target = take_target(c);
  const Document operand = take_document(c);
  if (!operand.number()) return c.refuse();
  const Reply results = update_each(c, target, [&](Document& node) -> std::optional<Reply> {
    if (!node.number()) return {};
    const double a = *node.number(), b = *operand.number();
    const bool squares = c.is("json.numpowby");
    // Other powers are rounded.
    if (squares && (b != 2 || a != static_cast<double>(static_cast<float>(a)))) c.abstain();
    const double result = c.is("json.numincrby") ? a + b : a * (squares ? a : b);
    // Beyond these a number is rounded, or printed with an exponent.
    if (std::abs(result) > 1e12 || (result != 0 && std::abs(result) < 1e-3)) c.abstain();
    if (node.type() == "integer" && operand.type() == "integer") {
      node.text = std::to_string(std::llround(result));
    } else {
      node.text = fmt::format("{}{}", result, result == std::floor(result) ? ".0" : "");
    }
    return text(node.text);
  });
  if (target.is_legacy) return results;
  Document all{"["};
  for (const Reply& one : results.elements)
    all.children.push_back({one.is_null() ? "null" : one.text});
  return text(text_of(all));
}

Reply json_strappend(Call& c) {
  Target target = take_target(c);
  const Document more = take_document(c);
  if (more.type() != "string") return c.refuse();
  return update_each(c, target, [&](Document& node) -> std::optional<Reply> {
    if (node.type() != "string") return {};
    node.text.pop_back();
    node.text += more.text.substr(1);
    return integer(node.text.size() - 2);
  });
}

Reply json_insert(Call& c) {
  Target target = take_target(c);
  const bool appends = c.is("json.arrappend");
  const int64_t index = appends ? 0 : c.number();
  std::vector<Document> values;
  while (c.left() > 0) values.push_back(take_document(c));
  return update_each(c, target, [&](Document& node) -> std::optional<Reply> {
    if (!node.is_array()) return {};
    const int64_t size = std::ssize(node.children);
    const int64_t place = appends ? size : index < 0 ? index + size : index;
    if (place < 0 || place > size) return c.refuse();
    node.children.insert(node.children.begin() + place, values.begin(), values.end());
    return integer(node.children.size());
  });
}

Reply json_arrpop(Call& c) {
  Target target = take_target(c);
  const int64_t index = c.left() > 0 ? c.number() : -1;
  return update_each(c, target, [&](Document& node) -> std::optional<Reply> {
    if (!node.is_array()) return {};
    const int64_t size = std::ssize(node.children);
    if (size == 0) return null();
    const auto popped =
        node.children.begin() + std::clamp<int64_t>(index < 0 ? index + size : index, 0, size - 1);
    const Reply answer = text(text_of(*popped));
    node.children.erase(popped);
    return answer;
  });
}

Reply json_arrtrim(Call& c) {
  Target target = take_target(c);
  const int64_t start = c.number(), stop = c.number();
  return update_each(c, target, [&](Document& node) -> std::optional<Reply> {
    if (!node.is_array()) return {};
    // Unlike in LTRIM, a stop before the first element stands for that element.
    const size_t size = node.children.size();
    const auto [first, end] = span_of(start, stop < -std::ssize(node.children) ? 0 : stop, size);
    node.children.resize(end);
    node.children.erase(node.children.begin(),
                        node.children.begin() + static_cast<std::ptrdiff_t>(first));
    return integer(node.children.size());
  });
}

}  // namespace

void add_json_rules(Rules& rules) {
  add_rules(rules, "json.get", json_get);
  add_rules(rules, "json.mget", json_mget);
  add_rules(rules, "json.type json.resp json.strlen json.arrlen json.objlen json.objkeys",
            json_property);
  add_rules(rules, "json.arrindex", json_arrindex);
  add_rules(rules, "json.set json.merge", json_set);
  add_rules(rules, "json.mset", json_mset);
  add_rules(rules, "json.del json.forget json.clear", json_remove);
  add_rules(rules, "json.toggle", json_toggle);
  add_rules(rules, "json.numincrby json.nummultby json.numpowby", json_calculate);
  add_rules(rules, "json.strappend", json_strappend);
  add_rules(rules, "json.arrappend json.arrinsert", json_insert);
  add_rules(rules, "json.arrpop", json_arrpop);
  add_rules(rules, "json.arrtrim", json_arrtrim);
}

}  // namespace coterie::workload::model
