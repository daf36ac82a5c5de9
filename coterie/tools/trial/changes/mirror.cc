// See mirror.h.
#include "coterie/tools/trial/changes/mirror.h"

#include <algorithm>
#include <cstdlib>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/state/json/text.h"
#include "coterie/server/state/rdb/dump.h"
#include "coterie/server/state/state.h"
#include "coterie/tools/trial/checks/judged_state.h"

namespace coterie::trial {

namespace {

using MirrorWords = MirroredValue::Words;
using state::json::Node;

uint64_t number_at_front(const std::string& text) {
  return std::strtoull(text.c_str(), nullptr, 10);
}

std::pair<uint64_t, uint64_t> entry_id_in(const std::string& text) {
  return {number_at_front(text), number_at_front(text.substr(text.find('-') + 1))};
}

MirrorWords texts_of(const resp::Value& reply) {
  MirrorWords words;
  words.reserve(reply.elements.size());
  for (const resp::Value& one : reply.elements) words.push_back(one.text);
  return words;
}

std::string shown(const MirroredKeys& keys, const std::string& key) {
  if (!keys.contains(key)) return "nothing";
  const MirroredValue& value = keys.at(key);
  std::string all = fmt::format("a {} until '{}': {}", value.type, value.expires, value.text);
  for (const std::string& one : value.list) all += one.substr(0, 12) + " ";
  for (const auto& [name, one] : value.elements)
    all += name.substr(0, 12) + "=" + one.substr(0, 12) + " ";
  for (const auto& [id, fields] : value.entries) all += fmt::format("{}-{} ", id.first, id.second);
  return readable(all, 300);
}

// Sets the place that the rest of a JSON Pointer names, or removes it. False: there is no such place.
bool edit_document(Node& node, std::string_view pointer, const std::optional<Node>& value) {
  if (pointer.empty()) return value && (node = *value, true);
  const size_t end = std::min(pointer.find('/', 1), pointer.size());
  std::string name;
  for (size_t i = 1; i < end; ++i)
    name += pointer[i] != '~' ? pointer[i] : pointer[++i] == '0' ? '~' : '/';
  pointer.remove_prefix(end);
  const bool is_array = node.is(state::json::Kind::array);
  const uint32_t rank = is_array ? static_cast<uint32_t>(number_at_front(name))
                                 : node.rank_of(name).value_or(node.size());
  if (rank >= node.size()) {
    if (!node.is_container() || rank > node.size() || !value || !pointer.empty()) return false;
    is_array ? node.push_back(*value) : node.set(state::Bytes(name), *value);
    return true;
  }
  if (pointer.empty() && !value) return node.erase(rank), true;
  bool found = false;
  node.change({&rank, 1}, [&](Node& child) { found = edit_document(child, pointer, value); });
  return found;
}

bool patch_mirrored_document(MirroredValue& value, const MirrorWords& words) {
  Result<Node> document = state::json::parse(value.text);
  for (size_t i = 0; document && i + 1 < words.size(); i += 2) {
    const bool sets = words[i].starts_with('+');
    if (!sets && !words[i].starts_with('-')) continue;
    Result<Node> node = sets ? state::json::parse(words[i + 1]) : Result<Node>(Node());
    if (!node || !edit_document(*document, std::string_view(words[i]).substr(1),
                                sets ? std::optional(*node) : std::nullopt))
      return false;
  }
  if (document) value.text = state::json::print(*document);
  return document.has_value();
}

// Applies the fields +NAME and -NAME. False: the index of a list's element is not the next one.
bool edit_elements(MirroredValue& value, const MirrorWords& words) {
  for (size_t i = 0; i + 1 < words.size(); i += 2) {
    const std::string name = words[i].substr(1);
    if (words[i][0] == '-') {
      value.type == "stream" ? value.entries.erase(entry_id_in(name)) : value.elements.erase(name);
    } else if (words[i][0] != '+') {
      continue;
    } else if (value.type == "list") {
      if (name != std::to_string(value.list.size())) return false;
      value.list.push_back(words[i + 1]);
    } else if (value.type == "stream") {
      MirrorWords& fields = value.entries[entry_id_in(name)];
      fields.insert(fields.end(), {name.substr(name.find(' ') + 1), words[i + 1]});
    } else {
      value.elements[name] = words[i + 1];
    }
  }
  return true;
}

bool patch_mirrored(MirroredValue& value, const resp::Value& fields) {
  const auto start = static_cast<size_t>(number_at_front(field_named(fields, "start")));
  if (value.type == "json") return patch_mirrored_document(value, texts_of(fields));
  if (value.type == "string") {
    const std::string bytes = field_named(fields, "value");
    value.text.resize(std::max(value.text.size(), start + bytes.size()));
    value.text.replace(start, bytes.size(), bytes);
    return true;
  }
  if (const std::string first = field_named(fields, "first"); !first.empty())
    value.entries.erase(value.entries.begin(), value.entries.lower_bound(entry_id_in(first)));
  const auto end = static_cast<size_t>(start + number_at_front(field_named(fields, "removed")));
  if (end > value.list.size()) return false;
  const MirrorWords tail(value.list.begin() + static_cast<std::ptrdiff_t>(end), value.list.end());
  value.list.resize(start);
  if (!edit_elements(value, texts_of(fields))) return false;
  value.list.insert(value.list.end(), tail.begin(), tail.end());
  return true;
}

MirroredValue read_value(const state::State& state, size_t db, const std::string& key) {
  const auto ask = [&](const MirrorWords& words) { return value_from(state, db, words); };
  MirroredValue value;
  value.type = ask({"TYPE", key}).text;
  if (const int64_t ms = ask({"PEXPIRETIME", key}).integer; ms >= 0)
    value.expires = std::to_string(ms);
  if (value.type == "ReJSON-RL") value.type = "json";
  MirrorWords pairs;
  if (value.type == "string") value.text = ask({"GET", key}).text;
  if (value.type == "json") value.text = ask({"JSON.GET", key}).text;
  if (value.type == "list") value.list = texts_of(ask({"LRANGE", key, "0", "-1"}));
  if (value.type == "hash") pairs = texts_of(ask({"HGETALL", key}));
  if (value.type == "zset") pairs = texts_of(ask({"ZRANGE", key, "0", "-1", "WITHSCORES"}));
  for (size_t i = 0; i + 1 < pairs.size(); i += 2) value.elements[pairs[i]] = pairs[i + 1];
  if (value.type == "set") {
    for (const resp::Value& member : ask({"SMEMBERS", key}).elements) value.elements[member.text];
  } else if (value.type == "stream") {
    for (const resp::Value& entry : ask({"XRANGE", key, "-", "+"}).elements)
      value.entries[entry_id_in(entry.elements.at(0).text)] = texts_of(entry.elements.at(1));
  } else if (value.type == "vectorset" || value.type == "MBbloom--") {
    // Only a dump shows their fields.
    if (const auto whole = state::restore_value(ask({"DUMP", key}).text, 0)) {
      whole->fields().visit(0, whole->elements(), [&](const state::FieldText& one) {
        value.elements.emplace(one.field.view(), one.value.view());
      });
    }
  }
  return value;
}

}  // namespace

MirroredKeys read_keys(const state::State& state, size_t db,
                       const std::vector<std::string>& prefixes) {
  const MirrorWords feeds = texts_of(value_from(state, db, {"FEED", "LIST"}));
  MirroredKeys keys;
  for (const std::string& key : texts_of(value_from(state, db, {"KEYS", "*"}))) {
    const auto is_prefix = [&](const std::string& prefix) { return key.starts_with(prefix); };
    if (std::ranges::any_of(prefixes, is_prefix) && std::ranges::count(feeds, key) == 0)
      keys[key] = read_value(state, db, key);
  }
  return keys;
}

std::optional<std::string> difference_between(const MirroredKeys& mirror,
                                              const MirroredKeys& data) {
  const auto [own, other] = std::ranges::mismatch(mirror, data);
  if (own == mirror.end() && other == data.end()) return std::nullopt;
  const bool is_own = other == data.end() || (own != mirror.end() && own->first < other->first);
  const std::string& key = (is_own ? own : other)->first;
  return fmt::format("has {} in key {}, but the data have {}", shown(mirror, key), readable(key),
                     shown(data, key));
}

std::string field_named(const resp::Value& fields, std::string_view name) {
  for (size_t i = 0; i + 1 < fields.elements.size(); i += 2) {
    const resp::Value& value = fields.elements[i + 1];
    if (fields.elements[i].text != name) continue;
    return value.kind == resp::Value::Kind::integer ? std::to_string(value.integer) : value.text;
  }
  return {};
}

std::optional<std::string> Mirror::add_record(const resp::Value& fields) {
  const std::string key = field_named(fields, "key");
  if (continued_ ? key != *continued_ : keys_.contains(key))
    return fmt::format("key {} comes twice, or inside another one", readable(key));
  continued_ = field_named(fields, "more") == "1" ? std::optional(key) : std::nullopt;
  MirroredValue& value = keys_[key];
  value.type = field_named(fields, "type");
  value.expires = field_named(fields, "expires");
  value.text += field_named(fields, "value");
  if (edit_elements(value, texts_of(fields))) return std::nullopt;
  return fmt::format("the indexes of list {} have a gap", readable(key));
}

std::optional<std::string> Mirror::apply_entry(const resp::Value& fields) {
  const std::string op = field_named(fields, "op"), key = field_named(fields, "key");
  if (op == "flush" || op == "reset") {
    const bool is_reset = was_reset_ || op == "reset";
    *this = Mirror();
    was_reset_ = is_reset;
    return std::nullopt;
  }
  if (was_reset_ || (op == "patch" && unknown_.contains(key))) return std::nullopt;
  if (op == "patch") {
    const auto found = keys_.find(key);
    if (found == keys_.end() || found->second.type != field_named(fields, "type") ||
        !patch_mirrored(found->second, fields))
      return fmt::format("a patch does not fit key {}, which holds {}", key, shown(keys_, key));
    found->second.expires = field_named(fields, "expires");
    return std::nullopt;
  }
  keys_.erase(key);
  unknown_.erase(key);
  if (op == "put") return add_record(fields);
  if (op == "reload") unknown_.insert(key);
  if (op == "reload" || op == "delete") return std::nullopt;
  return fmt::format("an entry has the op '{}'", readable(op));
}

}  // namespace coterie::trial
