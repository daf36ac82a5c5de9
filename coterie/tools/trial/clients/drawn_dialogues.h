// Dialogues (dialogue.h) whose data and questions are drawn. They have enough documents and vectors to fill the
// blocks, windows and outlines of an index, and the expected replies come from looking at every one of them.
#pragma once

#include <string>

#include "coterie/base/random.h"

namespace coterie::trial {

// For read_dialogues(). `large`: more documents than one window of ids holds.
std::string draw_dialogues(Random& random, bool large);

}  // namespace coterie::trial
