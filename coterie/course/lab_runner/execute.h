// Runs a lab with the parameters that a user has typed: they are checked here, once, for the
// command line, the pages and the tests.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/course/lab_runner/lab.h"

namespace coterie::lab {

struct Request {
  std::vector<std::string> settings;  // "loss=0.02"
  uint64_t seed = 1;
  uint64_t runs = 0;   // 0: the lab's own number
  std::string broken;  // the name of a break; empty: none
  bool real = false;
};

// Fault::invalid with what would be right.
Result<Setup> make_setup(const Lab& lab, const Request& request);

// REQUIRES: `setup` is from make_setup() or standard_setup(), or as good.
Outcome execute(const Lab& lab, const Setup& setup);

// The command that gives the same again: "coterie lab run cap --set loss=0.02 --seed 7".
std::string command_of(const Lab& lab, const Setup& setup);

}  // namespace coterie::lab
