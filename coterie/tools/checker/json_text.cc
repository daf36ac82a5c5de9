// See json_text.h.
#include "coterie/tools/checker/json_text.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"

namespace coterie::checker {

namespace {

namespace json = boost::json;

// The end of the string that begins at `at` with its quotation mark. REQUIRES: `text` is JSON
size_t end_of_string(std::string_view text, size_t at) {
  for (++at; text[at] != '"'; ++at) {
    if (text[at] == '\\') ++at;
  }
  return at + 1;
}

size_t fields_written(std::string_view text) {
  size_t colons = 0;
  for (size_t at = 0; at < text.size();) {
    if (text[at] == '"') {
      at = end_of_string(text, at);
      continue;
    }
    colons += text[at++] == ':' ? 1 : 0;
  }
  return colons;
}

size_t fields_kept(const json::value& value) {
  size_t fields = 0;
  if (value.is_object()) {
    fields = value.get_object().size();
    for (const auto& field : value.get_object()) fields += fields_kept(field.value());
  } else if (value.is_array()) {
    for (const json::value& part : value.get_array()) fields += fields_kept(part);
  }
  return fields;
}

// The name, with its quotes as it is written, that an object of `text` has twice.
std::string_view repeated_field(std::string_view text) {
  std::vector<std::vector<std::string_view>> objects;  // those that are open, with their fields
  std::string_view last;                               // string
  for (size_t at = 0; at < text.size();) {
    const char c = text[at];
    if (c == '"') {
      const size_t end = end_of_string(text, at);
      last = text.substr(at, end - at);
      at = end;
      continue;
    }
    if (c == '{') objects.emplace_back();
    if (c == '}') objects.pop_back();
    if (c == ':') {
      std::vector<std::string_view>& fields = objects.back();
      if (std::find(fields.begin(), fields.end(), last) != fields.end()) return last;
      fields.push_back(last);
    }
    ++at;
  }
  return "a field";  // written in two ways, one with escapes
}

// What stands there, as much of it as tells a reader what it is.
std::string shown_at(std::string_view text, size_t at) {
  constexpr size_t bytes_max = 20;
  const std::string_view rest = text.substr(std::min(at, text.size()), bytes_max);
  return readable(rest.substr(0, rest.find_first_of(",}]", 1)));
}

}  // namespace

Result<json::value> parse_json(std::string_view text, json::storage_ptr memory) {
  json::parser parser(std::move(memory));
  boost::system::error_code error;
  const size_t read = parser.write_some(text.data(), text.size(), error);
  const size_t rest = error ? read : text.find_first_not_of(" \t\r\n", read);
  if (error || rest < text.size()) {
    if (error == json::error::incomplete)
      return fail(Fault::invalid, "invalid JSON: it ends too early");
    return fail(Fault::invalid, fmt::format("column {}: invalid JSON ({}): '{}'", rest + 1,
                                            error ? error.message() : "something follows it",
                                            shown_at(text, rest)));
  }
  json::value value = parser.release();
  if (fields_written(text) != fields_kept(value))
    return fail(Fault::invalid, fmt::format("{} is given twice", repeated_field(text)));
  return value;
}

}  // namespace coterie::checker
