// See trial.h: the names of failures in reports and scenarios.
#include <array>

#include "coterie/tools/trial/trial.h"

namespace coterie::trial {

std::string_view failure_word(Failure failure) {
  constexpr std::array<std::string_view, failures> words = {
      "none",   "not-founded", "stopped", "invariant", "not-live",
      "differ", "surprise",    "judged",  "bound-met"};
  return words[static_cast<size_t>(failure)];
}

}  // namespace coterie::trial
