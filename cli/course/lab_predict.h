// `coterie lab run --predict` asks for a guess before it answers: those who guess first learn more,
// right or wrong (Crouch et al., Classroom demonstrations: learning tools or entertainment?, 2004).
#pragma once

#include <istream>
#include <ostream>
#include <string>
#include <vector>

#include "coterie/course/lab_runner/lab.h"

namespace coterie::cli {

// Asks the lab's questions, and gives the reader's guesses as they are told beside the answers: one
// each, "-" for what he has passed over. Numbers are read however they are typed ("33%", "1 000",
// "1e3", seconds for milliseconds). What is none, or may be two, is asked again with the reason,
// until the input ends.
std::vector<std::string> ask(const lab::Lab& lab, std::istream& in, std::ostream& out);

}  // namespace coterie::cli
