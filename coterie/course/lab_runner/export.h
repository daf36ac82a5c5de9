// The outcome of a lab as JSON (docs/formats/lab.schema.json) and CSV, for scripts and graders.
#pragma once

#include <string>

#include "coterie/course/lab_runner/lab.h"

namespace coterie::lab {

// {"lab","version","seed","runs","break","parameters":{},"rows":[],"series":[],"events":[]...}; one
// line, ends with a newline. The same outcome gives the same bytes.
std::string report_json(const Lab& lab, const Setup& setup, const Outcome& outcome);
// The rows alone, with a line of names.
std::string report_csv(const Outcome& outcome);

}  // namespace coterie::lab
