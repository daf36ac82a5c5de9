// See json_parts.h.
#include "coterie/data/pipe/json_parts.h"

#include <cstdint>

#include <openssl/evp.h>

#include "coterie/base/text/utf8.h"

namespace coterie::pipe {

namespace {

constexpr std::string_view escape_letters = "\"\\/bfnrt", escaped_bytes = "\"\\/\b\f\n\r\t";

std::optional<uint32_t> four_hex_digits(std::string_view text) {
  uint32_t code = 0;
  if (text.size() < 4) return {};
  const auto [stop, fault] = std::from_chars(text.data(), text.data() + 4, code, 16);
  return fault == std::errc() && stop == text.data() + 4 ? std::optional(code) : std::nullopt;
}

// Each function consumes what it names and returns true, or else the text is not JSON.
class JsonWalk {
 public:
  explicit JsonWalk(std::string_view text) : text_(text) {}

  // `take` gets the quoted name (empty in an array) and the value of each item.
  template <class Take>
  bool container(char open, char close, size_t depth, const Take& take) {
    if (depth >= json_nesting_max || !token(open)) return false;
    if (token(close)) return true;
    do {
      std::string_view name;
      if (open == '{') {
        const size_t begin = past_blanks();
        if (!string()) return false;
        name = text_.substr(begin, at_ - begin);
        if (!token(':')) return false;
      }
      const size_t begin = past_blanks();
      if (!value(depth + 1) || !take(name, text_.substr(begin, at_ - begin))) return false;
    } while (token(','));
    return token(close);
  }

  bool string() {
    if (!byte('"')) return false;
    while (at_ < text_.size()) {
      const auto next = static_cast<unsigned char>(text_[at_]);
      const size_t bytes = next < 0x80 ? 1 : first_character(text_.substr(at_)).bytes;
      if (next < 0x20 || bytes == 0) return false;
      at_ += bytes;
      if (next == '"') return true;
      if (next == '\\' && !escape()) return false;
    }
    return false;
  }

  bool end() { return past_blanks() == text_.size(); }

 private:
  bool value(size_t depth) {
    if (at_ == text_.size()) return false;
    const char first = text_[at_];
    if (first == '"') return string();
    if (first == '{' || first == '[') {
      return container(first, first == '{' ? '}' : ']', depth,
                       [](std::string_view, std::string_view) { return true; });
    }
    for (const std::string_view word : {"true", "false", "null"}) {
      if (!text_.substr(at_).starts_with(word)) continue;
      at_ += word.size();
      return true;
    }
    return number();
  }

  bool number() {
    byte('-');
    if (!byte('0') && !digits()) return false;
    if (byte('.') && !digits()) return false;
    if (!byte('e') && !byte('E')) return true;
    if (!byte('+')) byte('-');
    return digits();
  }

  bool digits() {
    const size_t begin = at_;
    while (at_ < text_.size() && text_[at_] >= '0' && text_[at_] <= '9') ++at_;
    return at_ > begin;
  }

  bool escape() {
    if (byte('u')) return four_hex_digits(text_.substr(at_)).has_value();
    return at_ < text_.size() && escape_letters.find(text_[at_++]) != escape_letters.npos;
  }

  bool byte(char wanted) {
    if (at_ == text_.size() || text_[at_] != wanted) return false;
    ++at_;
    return true;
  }

  bool token(char wanted) {
    past_blanks();
    return byte(wanted);
  }

  size_t past_blanks() {
    while (byte(' ') || byte('\t') || byte('\n') || byte('\r')) continue;
    return at_;
  }

  std::string_view text_;
  size_t at_ = 0;
};

// None: it has half of a surrogate pair. REQUIRES: `quoted` is a valid string with its quotes
std::optional<std::string> unquoted_json(std::string_view quoted) {
  std::string_view rest = quoted.substr(1, quoted.size() - 2);
  std::string text;
  for (size_t at = rest.find('\\'); at != rest.npos; at = rest.find('\\')) {
    text += rest.substr(0, at);
    const char letter = rest[at + 1];
    rest.remove_prefix(at + 2);
    if (letter != 'u') {
      text += escaped_bytes[escape_letters.find(letter)];
      continue;
    }
    uint32_t code = four_hex_digits(rest).value_or(0);
    rest.remove_prefix(4);
    if (code >= 0xd800 && code < 0xe000) {
      const uint32_t low =
          rest.starts_with("\\u") ? four_hex_digits(rest.substr(2)).value_or(0) : 0;
      if (code >= 0xdc00 || low < 0xdc00 || low >= 0xe000) return {};
      rest.remove_prefix(6);
      code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
    }
    append_utf8(text, code);
  }
  text += rest;
  return text;
}

std::optional<std::string> decoded_base64(std::string_view text) {
  const size_t padding = text.ends_with("==") ? 2 : text.ends_with('=') ? 1 : 0;
  if (text.size() % 4 != 0 || text.find('=') < text.size() - padding) return {};
  std::string bytes(text.size() / 4 * 3, '\0');
  const int size = EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()),
                                   reinterpret_cast<const unsigned char*>(text.data()),
                                   static_cast<int>(text.size()));
  if (size != static_cast<int>(bytes.size())) return {};
  bytes.resize(bytes.size() - padding);
  return bytes;
}

}  // namespace

std::optional<std::vector<JsonMember>> members_of(std::string_view json) {
  std::vector<JsonMember> members;
  members.reserve(8);
  const auto take = [&](std::string_view quoted, std::string_view value) {
    std::optional<std::string> name = unquoted_json(quoted);
    if (!name) return false;
    members.push_back({*std::move(name), value});
    return true;
  };
  JsonWalk walk(json);
  if (!walk.container('{', '}', 0, take) || !walk.end()) return {};
  return members;
}

std::optional<std::vector<std::string_view>> elements_of(std::string_view json) {
  std::vector<std::string_view> elements;
  const auto take = [&](std::string_view /*name*/, std::string_view value) {
    elements.push_back(value);
    return true;
  };
  JsonWalk walk(json);
  if (!walk.container('[', ']', 0, take) || !walk.end()) return {};
  return elements;
}

std::string_view member_named(std::span<const JsonMember> members, std::string_view name) {
  for (size_t i = members.size(); i-- > 0;) {
    if (members[i].name == name) return members[i].value;
  }
  return {};
}

std::optional<std::string> bytes_of(std::string_view value) {
  if (JsonWalk walk(value); walk.string() && walk.end() && value.ends_with('"'))
    return unquoted_json(value);
  if (!value.starts_with('{')) return {};
  const auto members = members_of(value);
  if (!members || members->size() != 1) return {};
  const std::string_view encoded = member_named(*members, "base64");
  const std::optional<std::string> text =
      encoded.starts_with('"') ? unquoted_json(encoded) : std::nullopt;
  return text ? decoded_base64(*text) : std::nullopt;
}

std::string text_of(std::string_view value) {
  std::optional<std::string> bytes = bytes_of(value);
  return bytes ? *std::move(bytes) : std::string(value);
}

}  // namespace coterie::pipe
