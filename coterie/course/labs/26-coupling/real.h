// The counter on this machine, in seven ways: how fast real workers count, and what `kill -9` of a
// worker or of the server does to the others.
#pragma once

#include "coterie/course/lab_runner/lab.h"

namespace coterie::labs::coupled {

// Adds a plot, two tables and a row of Kind::real, in some seconds.
void measure(const lab::Setup& setup, lab::Outcome& outcome);

}  // namespace coterie::labs::coupled
