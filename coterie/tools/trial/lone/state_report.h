// What a node reads from its state for operators, and no command of the state answers. Transcripts ask for it by topic:
//
//     drains, limits, quotas, users, failures    each in a row, as the code prints them
//     setting NAME ...                           their values
//     mark NODE STREAM                           of EVENTUAL: the last write that was applied, and how many have failed
//     memory                                     how full it is, and the working memory
//     times                                      of backups and of the next deadline, from the first moment on
#pragma once

#include <string>

#include "coterie/tools/trial/lone/lone_log.h"

namespace coterie::trial::lone {

std::string state_report(const state::State& state, const Words& topic);

}  // namespace coterie::trial::lone
