// Prints what every lab finds for some seeds, to the last digit: what must be the same whatever
// compiled it. See determinism_test.sh.
#include <cstdio>

#include "coterie/course/lab_runner/execute.h"
#include "coterie/course/lab_runner/export.h"
#include "coterie/course/labs/all.h"

int main() {
  using namespace coterie;
  for (const lab::Lab& lab : labs::all()) {
    for (const uint64_t seed : {1, 2, 3}) {
      lab::Setup setup = standard_setup(lab);
      setup.runs = lab.runs_least;
      setup.seed = seed;
      std::fputs(report_json(lab, setup, execute(lab, setup)).c_str(), stdout);
    }
  }
  return 0;
}
