// Errors of the estimated offset of a clock, and of the agreement of n clocks. Both depend on what
// cannot be measured: how long a message took on its way there, and how long on its way back.
#pragma once

#include <cstdint>

#include "coterie/base/time.h"
#include "coterie/course/lab_runner/statistics.h"

namespace coterie::labs::order {

// How wrong is a clock's estimated offset, in ms, when the way there takes `detour` longer than the
// way back? By the quickest of eight answers.
lab::Sample offset_errors_ms(Duration mean_way, Duration detour, uint64_t estimates, uint64_t seed);

// Four clocks are asked, and one of them is off by `wrong`. What is the right time? Their average,
// or Marzullo's interval, in which all but `liars` agree.
struct Liar {
  lab::Sample average_ms;        // how far the average is off
  uint64_t interval_missed = 0;  // so often the right time is not in the interval
};
Liar ask_with_liar(Duration mean_way, Duration wrong, size_t liars, uint64_t times, uint64_t seed);

// `nodes` clocks are set to their average, as each sees it. Messages take between `least` and
// `least + spread`, and take what is worst. So far two clocks are then apart.
Duration worst_agreement(uint64_t nodes, Duration least, Duration spread);

}  // namespace coterie::labs::order
