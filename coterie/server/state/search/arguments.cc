// See arguments.h.
#include "coterie/server/state/search/arguments.h"

#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state::search {

std::string shown(std::string_view text) {
  constexpr size_t bytes_max = 60;
  std::string out = "'";
  for (const char letter : text.substr(0, bytes_max))
    out += letter >= ' ' && letter <= '~' ? letter : '?';
  return out + (text.size() > bytes_max ? "...'" : "'");
}

bool Arguments::option(std::string_view keyword) {
  if (at_end() || !same_word(rest_[0], keyword)) return false;
  rest_ = rest_.subspan(1);
  return true;
}

std::string_view Arguments::word(std::string_view what) {
  if (!at_end()) return std::exchange(rest_, rest_.subspan(1))[0];
  refuse(fmt::format("ERR {} needs a value", what));
  return {};
}

uint64_t Arguments::number(std::string_view what, uint64_t least, uint64_t most) {
  const std::string_view text = word(what);
  if (uint64_t value = 0; parse_unsigned(text, value) && value >= least && value <= most)
    return value;
  refuse(fmt::format("ERR {} takes a whole number from {} to {}, not {}", what, least, most,
                     shown(text)));
  return least;
}

double Arguments::real(std::string_view what, double least, double most) {
  const std::string_view text = word(what);
  if (const auto value = parse_double(text); value && *value >= least && *value <= most)
    return *value;
  refuse(
      fmt::format("ERR {} takes a number from {} to {}, not {}", what, least, most, shown(text)));
  return least;
}

size_t Arguments::choice(std::string_view what, Words keywords) {
  std::string all;
  for (size_t i = 0; i < keywords.size(); ++i) {
    if (option(keywords[i])) return i;
    all.append(i == 0 ? "" : i + 1 < keywords.size() ? ", " : " or ").append(keywords[i]);
  }
  refuse(fmt::format("ERR {} {} is not supported: use {}", what, shown(word(what)), all));
  return 0;
}

Words Arguments::counted(std::string_view what) {
  const auto count = static_cast<size_t>(number(what, 0, at_end() ? 0 : rest_.size() - 1));
  return std::exchange(rest_, rest_.subspan(count)).first(count);
}

void Arguments::refuse(std::string error) {
  if (error_.empty()) error_ = std::move(error);
  rest_ = {};
}

void Arguments::refuse_option() {
  refuse("ERR the option " + shown(rest_[0]) + " is not supported here");
}

Result<void> Arguments::outcome() const {
  if (error_.empty()) return {};
  return refusal(error_);
}

}  // namespace coterie::state::search
