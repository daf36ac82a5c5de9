// See escaping.h.
#include "coterie/base/text/escaping.h"

#include <fmt/format.h>

#include "coterie/base/text/utf8.h"

namespace coterie {

bool append_json_string(std::string& json, std::string_view bytes, NotUtf8 not_utf8,
                        std::string_view also_escaped) {
  constexpr std::string_view special = "\"\\\n\r\t", letters = "\"\\nrt";
  const size_t before = json.size();
  json += '"';
  size_t copied = 0;
  for (size_t at = 0; at < bytes.size();) {
    const char c = bytes[at];
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= 0x80) {
      const size_t length = first_character(bytes.substr(at)).bytes;
      at += length;
      if (length > 0) continue;
      if (not_utf8 == NotUtf8::refuse) {
        json.resize(before);
        return false;
      }
    } else if (byte >= 0x20 && c != '"' && c != '\\' &&
               (also_escaped.empty() || !also_escaped.contains(c))) {
      ++at;
      continue;
    }
    json += bytes.substr(copied, at - copied);
    if (const size_t place = special.find(c); place != special.npos)
      json += {'\\', letters[place]};
    else
      json += fmt::format("\\u{:04x}", byte < 0x80 ? byte : 0xdc00 + byte);
    copied = ++at;
  }
  json += bytes.substr(copied);
  json += '"';
  return true;
}

std::string percent_encoded(std::string_view bytes, std::string_view plain) {
  std::string text;
  for (const char c : bytes) {
    if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
        plain.contains(c))
      text += c;
    else
      text += fmt::format("%{:02X}", static_cast<unsigned char>(c));
  }
  return text;
}

std::string in_hex(std::string_view bytes) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string hex;
  hex.reserve(2 * bytes.size());
  for (const char c : bytes) (hex += digits[(c >> 4) & 15]) += digits[c & 15];
  return hex;
}

}  // namespace coterie
