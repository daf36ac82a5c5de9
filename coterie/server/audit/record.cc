// See record.h.
#include "coterie/server/audit/record.h"

#include <fmt/format.h>

#include "coterie/base/text/date_time.h"
#include "coterie/base/text/escaping.h"
#include "coterie/base/text/readable.h"

namespace coterie::audit {

namespace {

std::string quoted_text(std::string_view bytes, size_t bytes_max) {
  std::string json;
  append_json_string(json, readable(bytes, bytes_max), NotUtf8::escape);
  return json;
}

}  // namespace

std::string_view outcome_name(Outcome outcome) {
  if (outcome == Outcome::ok) return "ok";
  return outcome == Outcome::failed ? "failed" : "unknown";
}

Fields& Fields::add(std::string_view name, std::string_view json) {
  json_ += fmt::format(R"(,"{}":{})", name, json);
  return *this;
}

Fields& Fields::text(std::string_view name, std::string_view value) {
  return value.empty() ? *this : add(name, quoted_text(value, text_bytes_max));
}

Fields& Fields::number(std::string_view name, uint64_t value) {
  return add(name, std::to_string(value));
}

bool Fields::add_element(std::string& elements, std::string_view value, size_t left) {
  if (!elements.empty()) elements += ',';
  const bool fits = elements.size() < list_bytes_max;
  elements +=
      fits ? quoted_text(value, element_bytes_max) : fmt::format("\"... (+{} more)\"", left);
  return fits;
}

std::string unchained_line(const Record& record, WallTime time, NodeId node) {
  Fields common;
  common.number("node", node.value).text("event", record.event);
  common.text("outcome", outcome_name(record.outcome));
  common.text("user", record.user).text("address", record.address);
  return fmt::format("{}{}\"{}{}", line_begin, utc_text(time), common.json(), record.fields.json());
}

}  // namespace coterie::audit
