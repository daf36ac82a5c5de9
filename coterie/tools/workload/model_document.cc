// See model_document.h. A path is followed one segment at a time, with a list of nodes in between,
// as RFC 9535 defines it.
#include "coterie/tools/workload/model_document.h"

#include <algorithm>
#include <utility>

#include "coterie/tools/workload/model_call.h"

namespace coterie::workload::model {

namespace {

using DocumentNodes = std::vector<Document*>;

bool skip_prefix(std::string_view& rest, std::string_view prefix) {
  if (!rest.starts_with(prefix)) return false;
  rest.remove_prefix(prefix.size());
  return true;
}

std::string take_until(std::string_view& rest, std::string_view ends) {
  const std::string taken(rest.substr(0, rest.find_first_of(ends)));
  rest.remove_prefix(taken.size());
  return taken;
}

bool read_value(std::string_view& rest, Document& value) {
  if (!rest.starts_with('[') && !rest.starts_with('{')) {
    value.text = take_until(rest, ",]} \\");
    return value.number() || value.text == "null" || value.type() == "boolean" ||
           (value.text.size() > 1 && value.text[0] == '"' && value.text.back() == '"');
  }
  value.text = rest.substr(0, 1);
  rest.remove_prefix(1);
  while (!skip_prefix(rest, value.is_array() ? "]" : "}")) {
    if (!value.children.empty() && !skip_prefix(rest, ",")) return false;
    Document child;
    if (value.is_object()) {
      if (!skip_prefix(rest, "\"")) return false;
      child.name = take_until(rest, "\"\\");
      if (!skip_prefix(rest, "\":") || value.member(child.name) != nullptr) return false;
    }
    if (!read_value(rest, child)) return false;
    value.children.push_back(std::move(child));
  }
  return true;
}

void add_with_descendants(Document& node, DocumentNodes& all) {
  all.push_back(&node);
  for (Document& child : node.children) add_with_descendants(child, all);
}

// "@", "@.name", "@.*", and any of them with <, > or == and a whole number.
std::optional<bool> passes_filter(Document& node, std::string_view test) {
  if (!skip_prefix(test, "@")) return {};
  if (skip_prefix(test, ".*")) {
    for (Document& child : node.children) {
      const std::optional<bool> passes = passes_filter(child, "@" + std::string(test));
      if (passes != false) return passes;
    }
    return false;
  }
  const Document* operand = skip_prefix(test, ".") ? node.member(take_until(test, "<>=")) : &node;
  if (test.empty()) return operand != nullptr;
  const char comparison = test[0];
  if (!skip_prefix(test, "==") && !skip_prefix(test, "<") && !skip_prefix(test, ">")) return {};
  const auto whole = to_integer(std::string(test));
  if (!whole) return {};
  const auto value = operand != nullptr ? operand->number() : std::nullopt;
  const auto bound = static_cast<double>(*whole);
  if (!value) return false;
  return comparison == '<' ? *value < bound : comparison == '>' ? *value > bound : *value == bound;
}

// An index, or a slice that goes forward.
bool add_elements(Document& node, std::string_view selector, DocumentNodes& found) {
  const int64_t size = node.is_array() ? std::ssize(node.children) : 0;
  const bool is_slice = selector.find(':') != std::string_view::npos;
  int64_t numbers[] = {0, size, 1};  // start, end, step
  for (int64_t& number : numbers) {
    const std::string word = take_until(selector, ":");
    skip_prefix(selector, ":");
    if (word.empty()) continue;
    const auto given = to_integer(word);
    if (!given) return false;
    number = *given;
  }
  const int64_t start = numbers[0] + (numbers[0] < 0 ? size : 0), step = numbers[2];
  const int64_t end = is_slice ? numbers[1] + (numbers[1] < 0 ? size : 0) : start + 1;
  if (step < 1) return false;
  for (int64_t at = std::max<int64_t>(start, 0); at < std::min(end, size); at += step)
    found.push_back(&node.children[static_cast<size_t>(at)]);
  return true;
}

bool add_children(Document& node, std::string_view selector, DocumentNodes& found) {
  if (skip_prefix(selector, "'")) {
    if (Document* member = node.member(take_until(selector, "'"))) found.push_back(member);
    return selector == "'";
  }
  if (selector != "*" && !selector.starts_with('?')) return add_elements(node, selector, found);
  for (Document& child : node.children) {
    const auto passes = selector == "*" ? true : passes_filter(child, selector.substr(1));
    if (!passes) return false;
    if (*passes) found.push_back(&child);
  }
  return true;
}

// The selectors of the next segment, as they are written in brackets. Empty: it is not understood.
Words take_selectors(std::string_view& path) {
  if (!skip_prefix(path, "[")) {
    const std::string name = take_until(path, ".[");
    return name.empty() ? Words() : Words{name == "*" ? name : "'" + name + "'"};
  }
  Words selectors = {take_until(path, ",]")};
  while (skip_prefix(path, ",")) selectors.push_back(take_until(path, ",]"));
  return skip_prefix(path, "]") ? selectors : Words();
}

}  // namespace

std::string_view Document::type() const {
  if (is_array() || is_object()) return is_array() ? "array" : "object";
  if (text == "null") return "null";
  if (text == "true" || text == "false") return "boolean";
  if (text.starts_with('"')) return "string";
  return to_integer(text) ? "integer" : "number";
}

std::optional<double> Document::number() const { return to_real(text); }

Document* Document::member(std::string_view wanted) {
  for (Document& child : children) {
    if (is_object() && child.name == wanted) return &child;
  }
  return nullptr;
}

void Document::replace_by(Document other) {
  text = std::move(other.text);
  children = std::move(other.children);
}

std::optional<Document> read_document(std::string_view text) {
  Document document;
  if (!read_value(text, document) || !text.empty()) return {};
  return document;
}

std::string text_of(const Document& document) {
  std::string all = document.text;
  for (const Document& child : document.children) {
    if (all.size() > 1) all += ',';
    if (document.is_object()) all += '"' + child.name + "\":";
    all += text_of(child);
  }
  return all + (document.is_array() ? "]" : document.is_object() ? "}" : "");
}

std::optional<Selected> select_nodes(Document& root, std::string_view path) {
  Selected selected{.nodes = {&root}};
  if (path == ".") return selected;
  skip_prefix(path, "$");
  while (!path.empty()) {
    const bool descends = skip_prefix(path, "..");
    skip_prefix(path, ".");
    const Words selectors = take_selectors(path);
    if (selectors.empty()) return {};
    const std::string& first = selectors[0];
    selected.is_fixed = selected.is_fixed && !descends && selectors.size() == 1 &&
                        first.find_first_of("*?:") == std::string::npos;
    selected.last_name.reset();
    if (first.starts_with('\'')) selected.last_name = first.substr(1, first.size() - 2);
    selected.parents = std::exchange(selected.nodes, {});
    DocumentNodes sources;
    for (Document* parent : selected.parents)
      descends ? add_with_descendants(*parent, sources) : sources.push_back(parent);
    for (Document* source : sources) {
      for (const std::string& selector : selectors) {
        if (!add_children(*source, selector, selected.nodes)) return {};
      }
    }
  }
  return selected;
}

}  // namespace coterie::workload::model
