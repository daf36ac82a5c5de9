// Takes JSON text (RFC 8259) apart without building a tree. The parts stay text, so that a number keeps
// every digit on its way through a pipe. All functions take any bytes.
#pragma once

#include <charconv>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace coterie::pipe {

inline constexpr size_t json_nesting_max = 1'000;

struct JsonMember {
  std::string name;
  std::string_view value;  // a part of the object's text, without white space around it
};

// In their order. None: `json` is not one valid object in UTF-8, or is nested too deeply.
std::optional<std::vector<JsonMember>> members_of(std::string_view json);
// Likewise for an array.
std::optional<std::vector<std::string_view>> elements_of(std::string_view json);

// The value of the last member with that name. Empty: there is none.
std::string_view member_named(std::span<const JsonMember> members, std::string_view name);

// The reverse of append_json_bytes(). None: `value` is neither a string nor {"base64": "..."}.
std::optional<std::string> bytes_of(std::string_view value);
// As a cell of a table or a field of a hash holds it: its bytes, or else its JSON text.
std::string text_of(std::string_view value);

// None: `value` is not a number of that type.
template <class Number>
std::optional<Number> number_of(std::string_view value) {
  Number number{};
  const char* end = value.data() + value.size();
  const auto [stop, fault] = std::from_chars(value.data(), end, number);
  return fault == std::errc() && stop == end ? std::optional(number) : std::nullopt;
}

}  // namespace coterie::pipe
