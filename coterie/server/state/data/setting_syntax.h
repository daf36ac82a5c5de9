// How the value of a setting is written in CONFIG SET, flags and files. Errors are worded as Redis
// words them.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "coterie/base/result.h"

namespace coterie::state {

struct SettingSyntax {
  enum class Kind : uint8_t {
    integer,
    bytes,          // "100mb": k, m and g are powers of 1000; kb, mb and gb of 1024
    yes_or_no,      // 1 or 0
    choice,         // the place in `choices`
    event_classes,  // key_events.h
  };
  Kind kind = Kind::integer;
  int64_t least = 0;
  int64_t most = INT64_MAX;
  std::span<const std::string_view> choices = {};

  Result<int64_t> parse(std::string_view text) const;
  std::string print(int64_t value) const;  // REQUIRES: parse() can give it
};

namespace syntax {
constexpr SettingSyntax integer(int64_t least = 0, int64_t most = INT64_MAX) {
  return {SettingSyntax::Kind::integer, least, most};
}
constexpr SettingSyntax bytes(int64_t least = 0, int64_t most = INT64_MAX) {
  return {SettingSyntax::Kind::bytes, least, most};
}
constexpr SettingSyntax one_of(std::span<const std::string_view> choices) {
  return {.kind = SettingSyntax::Kind::choice, .choices = choices};
}
inline constexpr SettingSyntax yes_or_no{.kind = SettingSyntax::Kind::yes_or_no};
inline constexpr SettingSyntax event_classes{.kind = SettingSyntax::Kind::event_classes};
}  // namespace syntax

// The error of a CONFIG SET.
std::string setting_error(std::string_view name, std::string_view why);

}  // namespace coterie::state
