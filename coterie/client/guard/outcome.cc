// See outcome.h.
#include "coterie/client/guard/outcome.h"

namespace coterie::guard {

const char* outcome_name(Outcome outcome) {
  switch (outcome) {
    case Outcome::done:
      return "done";
    case Outcome::refused:
      return "refused";
    case Outcome::failed:
      return "failed";
    case Outcome::unknown:
      return "unknown";
  }
  return "?";
}

}  // namespace coterie::guard
