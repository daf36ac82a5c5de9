// See key_text.h.
#include "coterie/server/encryption/key_text.h"

#include <algorithm>
#include <charconv>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/text_decoder.h"
#include "coterie/base/text/written_text.h"

namespace coterie::encryption {

namespace {

constexpr size_t raw_key_bytes = sizeof(store::KeyBytes);
constexpr std::string_view hex_digits = "0123456789abcdefABCDEF";
constexpr std::string_view utf8_mark = "\xef\xbb\xbf";

std::unexpected<Error> no_key(std::string_view found) {
  return fail(Fault::invalid,
              fmt::format("{}, but a key is 32 raw bytes or 64 hex digits: make one with `openssl "
                          "rand -hex 32`",
                          found));
}

bool only_hex(std::string_view text) {
  return text.find_first_not_of(hex_digits) == std::string_view::npos;
}

// The id in a line such as "lost 0123456789abcdef".
std::optional<store::KeyId> lost_key_in(std::string_view line) {
  constexpr std::string_view word = "lost ";
  if (!in_lower_case(line).starts_with(word)) return std::nullopt;
  const std::string_view digits = without_blanks(line.substr(word.size()));
  if (digits.size() != 2 * sizeof(store::KeyId) || !only_hex(digits)) return std::nullopt;
  store::KeyId id = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), id, 16);
  return id;
}

Result<MasterKeys> parse_lines(std::string_view text) {
  MasterKeys keys;
  bool first = true;
  for (size_t number = 1; !text.empty(); ++number) {
    const size_t end = std::min(text.find('\n'), text.size());
    const std::string_view line = without_blanks(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.empty()) continue;
    const bool is_current = std::exchange(first, false);
    if (is_current && in_lower_case(line) == "none") continue;
    if (const auto lost = lost_key_in(line); lost && !is_current) {
      keys.lost.insert(*lost);
      continue;
    }
    if (!only_hex(line))
      return no_key(fmt::format("line {} has characters that are not hex digits", number));
    if (line.size() != 2 * raw_key_bytes)
      return no_key(fmt::format("line {} has {} hex digits", number, line.size()));
    store::KeyBytes& key = is_current ? keys.current.emplace() : keys.previous.emplace_back();
    for (size_t i = 0; i < key.size(); ++i) {
      uint8_t byte = 0;
      std::from_chars(line.data() + 2 * i, line.data() + 2 * i + 2, byte, 16);
      key[i] = static_cast<char>(byte);
    }
  }
  if (first) return no_key("it is empty");
  return keys;
}

// A raw key may itself begin with a mark or end with a line end: only what is too long is cut.
std::optional<store::KeyBytes> raw_key(std::string_view bytes) {
  if (bytes.size() >= raw_key_bytes + utf8_mark.size() && bytes.starts_with(utf8_mark))
    bytes.remove_prefix(utf8_mark.size());
  if (bytes.size() < raw_key_bytes) return std::nullopt;
  const std::string_view raw = bytes.substr(0, raw_key_bytes);
  const std::string_view rest = bytes.substr(raw_key_bytes);
  if (!rest.empty() && rest != "\n" && rest != "\r\n") return std::nullopt;
  // That is a hex key of half the length.
  if (only_hex(raw.substr(0, raw.find_last_not_of("\r\n") + 1))) return std::nullopt;
  store::KeyBytes key;
  raw.copy(key.data(), key.size());
  return key;
}

}  // namespace

Result<MasterKeys> parse_keys(std::string_view bytes) {
  const auto text = decode_text(bytes);
  Result<MasterKeys> keys = no_key(fmt::format("it has {} bytes", bytes.size()));
  if (text) keys = parse_lines(*text);
  if (keys) return keys;
  if (const auto key = raw_key(bytes)) return MasterKeys{key, {}};
  return keys;
}

}  // namespace coterie::encryption
