// See record.h.
#include "coterie/data/pipe/record.h"

#include <fmt/format.h>
#include <openssl/evp.h>

#include "coterie/base/text/escaping.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/utf8.h"
#include "coterie/data/pipe/json_parts.h"

namespace coterie::pipe {

namespace {

std::string storable_text(std::string_view bytes) {
  if (bytes.size() <= rejected_bytes_max && bytes.find('\0') == bytes.npos && is_utf8(bytes))
    return std::string(bytes);
  return readable(bytes, rejected_bytes_max);
}

template <class Number>
void append_number_member(std::string& json, std::string_view name, std::optional<Number> number) {
  if (!number) return;
  const fmt::format_int digits(*number);
  json.append(name).append(digits.data(), digits.size());
}

}  // namespace

Rejected make_rejected(std::string_view origin, std::string_view reason, std::string_view record) {
  return {storable_text(origin), storable_text(reason), storable_text(record)};
}

void append_as_base64(std::string& json, std::string_view bytes) {
  json += R"({"base64":")";
  const size_t at = json.size();
  json.resize(at + (bytes.size() + 2) / 3 * 4 + 1);  // the encoder ends with a NUL byte
  EVP_EncodeBlock(reinterpret_cast<unsigned char*>(json.data() + at),
                  reinterpret_cast<const unsigned char*>(bytes.data()),
                  static_cast<int>(bytes.size()));
  json.back() = '"';
  json += '}';
}

void append_json_bytes(std::string& json, std::string_view bytes) {
  if (!append_json_string(json, bytes, NotUtf8::refuse)) append_as_base64(json, bytes);
}

void append_json(std::string& json, const Record& record) {
  if (record.op == Op::row) {
    json += record.value;
    return;
  }
  if (record.op == Op::flush) {
    json += R"({"op":"flush")";
  } else {
    json += record.op == Op::put ? R"({"op":"put","key":)" : R"({"op":"delete","key":)";
    append_json_bytes(json, record.key);
  }
  if (!record.type.empty()) append_json_bytes(json += R"(,"type":)", record.type);
  append_number_member(json, R"(,"revision":)", record.revision);
  append_number_member(json, R"(,"expires":)", record.expires);
  if (!record.field_expires.empty())
    json.append(R"(,"field_expires":)").append(record.field_expires);
  append_number_member(json, R"(,"time":)", record.time);
  if (!record.event.empty()) append_json_bytes(json += R"(,"event":)", record.event);
  if (record.op == Op::put) json.append(R"(,"value":)").append(record.value);
  json += '}';
}

void append_json(std::string& json, const Rejected& rejected) {
  append_json_bytes(json += R"({"origin":)", rejected.origin);
  append_json_bytes(json += R"(,"reason":)", rejected.reason);
  append_json_bytes(json += R"(,"record":)", rejected.record);
  json += '}';
}

std::optional<Rejected> parse_rejected(std::string_view json) {
  const auto members = members_of(json);
  if (!members) return {};
  const auto text = [&](std::string_view name) { return text_of(member_named(*members, name)); };
  return Rejected{text("origin"), text("reason"), text("record")};
}

}  // namespace coterie::pipe
