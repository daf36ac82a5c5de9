// Turns the changes of feeds and views into records. See feed_source.h.
#include <algorithm>

#include <fmt/format.h>

#include "coterie/client/changes/value_json.h"
#include "coterie/data/pipe/feed_source.h"
#include "coterie/data/pipe/json_parts.h"
#include "coterie/data/pipe/stream_source.h"

namespace coterie::pipe {

namespace {

using changes::Element;
using changes::Type;

void append_binary_stream(std::string& json, std::span<const Element> elements) {
  json += '[';
  for (size_t at = 0; at < elements.size();) {
    const std::string id = elements[at].name.substr(0, elements[at].name.find(' ')) + ' ';
    std::vector<NamedBytes> fields;
    if (at > 0) json += ',';
    do {
      const std::string_view name = elements[at].name;
      fields.emplace_back(name.substr(std::min(id.size(), name.size())), elements[at].value);
    } while (++at < elements.size() && elements[at].name.starts_with(id));
    append_stream_entry(json, std::string_view(id).substr(0, id.size() - 1), fields);
  }
  json += ']';
}

// The form for a value that has bytes which are not UTF-8: see Record::value.
void append_binary_value(std::string& json, const changes::Change& change) {
  if (change.type == Type::string) return append_json_bytes(json, change.value);
  if (change.type == Type::stream) return append_binary_stream(json, change.elements);
  if (change.type == Type::hash) {
    std::vector<NamedBytes> fields;
    fields.reserve(change.elements.size());
    for (const Element& element : change.elements) fields.emplace_back(element.name, element.value);
    return append_fields(json, fields);
  }
  json += '[';
  for (const Element& element : change.elements) {
    if (&element != change.elements.data()) json += ',';
    if (change.type != Type::zset) {
      append_json_bytes(json, change.type == Type::set ? element.name : element.value);
      continue;
    }
    append_json_bytes(json += '[', element.name);
    const char* quote = element.value.ends_with("inf") ? "\"" : "";
    json += fmt::format(",{0}{1}{0}]", quote, element.value);
  }
  json += ']';
}

std::string field_deadlines_as_json(const changes::Change& change) {
  changes::Change deadlines{.type = Type::zset};
  for (const Element& field : change.other_fields) {
    if (field.name.starts_with('@') && number_of<int64_t>(field.value))
      deadlines.elements.push_back({field.name.substr(1), field.value});
  }
  std::string json;
  if (!deadlines.elements.empty() &&
      !changes::append_value_json(json, deadlines, changes::NotUtf8::refuse))
    append_binary_value(json, deadlines);
  return json;
}

}  // namespace

Result<Record> record_of(const changes::Change& change) {
  Record record{.op = change.op == changes::Op::flush ? Op::flush : Op::remove,
                .revision = change.revision};
  if (change.time_ms != 0) record.time = change.time_ms;
  if (change.op == changes::Op::put) {
    record.op = Op::put;
    record.type = name_of(change.type);
    record.expires = change.expires_ms;
    if (!change.other_fields.empty()) record.field_expires = field_deadlines_as_json(change);
    if (!changes::append_value_json(record.value, change, changes::NotUtf8::refuse)) {
      if (change.type == Type::none || change.type == Type::json || change.type == Type::other)
        return fail(Fault::invalid,
                    "its value has no form in JSON, so only a mirror in Coterie without a program "
                    "can take it");
      append_binary_value(record.value, change);
    }
  }
  if (change.op == changes::Op::too_large || record.value.size() > record_bytes_max)
    return fail(Fault::invalid, fmt::format("its value is above {} MiB", record_bytes_max >> 20));
  record.key = change.key;
  record.event = change.event;
  return record;
}

}  // namespace coterie::pipe
