// Why a run is refused: the rule that was broken, a sentence, and the requests that show it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace coterie::exercise {

// docs/formats/exercise.md says what each means.
enum class Rule : uint8_t {
  ended,
  protocol,
  limit,
  wrong_reply,
  duplicate,
  lost,
  causality,
  linearizability,
  availability,
  progress,
  undecided,  // the checker met a bound of its own
};

inline std::string_view rule_name(Rule rule) {
  constexpr std::string_view names[] = {"ended",        "protocol", "limit",     "wrong-reply",
                                        "duplicate",    "lost",     "causality", "linearizability",
                                        "availability", "progress", "undecided"};
  return names[static_cast<size_t>(rule)];
}

// The program does not work at all, whatever the seed; there is nothing to draw.
inline bool is_about_the_program(Rule rule) { return rule <= Rule::limit; }

struct Finding {
  Rule rule = Rule::protocol;
  std::string why;                     // may hold any bytes of the program's
  std::vector<size_t> exchanges = {};  // by their index
};

}  // namespace coterie::exercise
