// Parses what a user wants sent: "9: SET {key} {value}; WAIT 2 0" is a weight, and two commands that
// count as one request. Words are quoted as in redis-cli. docs/operate/bench.md lists the placeholders.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"

namespace coterie::load {

struct Piece {
  enum class Kind { text, key, same_key, value, number };

  Kind kind = Kind::text;
  std::string text = {};
  uint64_t bound = 0;  // of a number, which is below it
};

using WordTemplate = std::vector<Piece>;
using CommandTemplate = std::vector<WordTemplate>;

struct RequestTemplate {
  static constexpr uint64_t weight_max = 1'000'000;

  std::string text;  // as it was written
  uint64_t weight = 1;
  std::vector<CommandTemplate> commands;  // at least one, each of at least one word
};

// Fault::invalid says what is wrong with it.
Result<RequestTemplate> parse_request_template(std::string_view text);

}  // namespace coterie::load
