// What the stand-in does with each directive of Redis 6 to 8 and Valkey 7 to 9.
// docs/reference/operate/redis-directives.md is generated from this table.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace coterie::cli {

enum class Treatment : uint8_t {
  translated,  // by translation.cc
  same,        // Coterie has a setting or a parameter of this name
  no_effect,
  warned,  // no effect either, but the stock files have it, or else it would be refused
  refused,
};

struct DirectiveRule {
  Treatment treatment;
  std::string_view names;  // with spaces between them; NAME* stands for all that begin so
  std::string_view note;
  const char* harmless_value =
      nullptr;  // of one that is warned of or refused: the value that turns it off
};

std::span<const DirectiveRule> directive_rules();
// The first that names it. nullptr: Redis has no such directive.
const DirectiveRule* find_directive_rule(std::string_view name);

std::vector<std::string> words_between_spaces(std::string_view text);

}  // namespace coterie::cli
