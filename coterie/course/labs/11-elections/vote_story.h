// Elections by majority as pictures: who asks for votes, to whom each has given his, who leads.
#pragma once

#include "coterie/base/time.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs {

// The first vote is split, a later one is not.
picture::Run tell_split_vote(size_t nodes, Duration spread, uint64_t seed);

// What the course's request_vote() makes of a restart: the voter has forgotten that it has voted,
// votes again, and one term has two leaders.
picture::Run tell_forgotten_vote();

}  // namespace coterie::labs
