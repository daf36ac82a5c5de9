// Writes any bytes in the notations that other programs read: JSON strings, URLs and hexadecimal.
// Signatures and stored formats depend on the exact output.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace coterie {

// JSON has no form for bytes that are not UTF-8.
enum class NotUtf8 : uint8_t {
  refuse,
  // Each such byte becomes one of \udc80 to \udcff, which no valid text contains. Python gets the bytes
  // back with encode("utf-8", "surrogateescape"). Strict parsers, such as PostgreSQL's jsonb, reject them.
  escape,
};

// Appends `bytes` as a JSON string, with escapes also for the ASCII characters of `also_escaped`.
// False: the bytes were refused, and `json` is as it was.
bool append_json_string(std::string& json, std::string_view bytes, NotUtf8 not_utf8,
                        std::string_view also_escaped = {});

// %XX for all but the letters and digits of ASCII and the characters of `plain`, which are by default
// the other unreserved ones of RFC 3986.
std::string percent_encoded(std::string_view bytes, std::string_view plain = "-._~");

// Two digits for each byte, in lower case.
std::string in_hex(std::string_view bytes);

}  // namespace coterie
