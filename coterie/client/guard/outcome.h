// The outcomes of a request. There are more than success and failure: silence does not say that
// nothing happened. A request whose answer was lost has been carried out all the same, and who
// counts it as failed and sends it again pays twice. So "unknown" is an outcome of its own, from
// the attempt to the caller.
#pragma once

#include <cstddef>
#include <cstdint>

namespace coterie::guard {

enum class Outcome : uint8_t {
  done,     // answered, and carried out
  refused,  // answered with an error of the application: the service works, and would say the
            // same again
  failed,   // known not to have happened: no connection, or turned away by a busy service
  unknown,  // may or may not have happened: no answer in time, or the connection broke
};
inline constexpr size_t outcome_count = 4;
const char* outcome_name(Outcome outcome);

// An answer is a sign of health, whatever it says.
constexpr bool is_answer(Outcome outcome) {
  return outcome == Outcome::done || outcome == Outcome::refused;
}

}  // namespace coterie::guard
