// Values of the reader's own: the form in a lab's page, and the run that it asks for. The run is
// made in the browser, by this code as WebAssembly (coterie/course/labs/browser, browser/own_values.js).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/course/lab_runner/lab.h"

namespace coterie::lab {

// The file with the WebAssembly program. It must lie beside a page that has the form.
inline constexpr std::string_view wasm_script_name = "labs-wasm.js";

// A field for each parameter, the seed, the runs and the break, filled in from `setup`.
std::string own_values_form(const Lab& lab, const Setup& setup);

// The fields of the form, as they were typed.
struct OwnValues {
  std::string seed, runs;
  std::string broken;                 // empty: none
  std::vector<std::string> settings;  // "loss=0.02"
};

// Runs the lab, and returns a <div data-part> for each of part_places (run.h). Fault::invalid names
// the field and what would be right, in plain text.
Result<std::string> own_run_html(const Lab& lab, const OwnValues& values);

}  // namespace coterie::lab
