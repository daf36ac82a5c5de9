// What Ann, Ben and Cai do with a store, recorded as histories. Each begins at a replica of their
// own.
#pragma once

#include <string>

#include "coterie/base/random.h"
#include "coterie/course/labs/27-consistency/stores.h"
#include "coterie/tools/checker/notation.h"

namespace coterie::labs::models {

struct Habits {
  Duration pause;   // mean time between an answer and the client's next request
  double move = 0;  // probability that it goes to another replica for that request
};

// Each client makes six requests, half of them writes on average, to two keys. When the store has
// settled, both keys are read at every replica. `suffix` makes the keys new.
checker::NamedHistory random_requests(Store& store, const Habits& habits, const std::string& suffix,
                                      Random& random);

// Ann writes a question. Ben reads it as soon as his replica shows it, and answers after `thinking`.
// As soon as Cai's replica shows the answer, Cai reads it, and then the question. A `reaction` before
// each of these steps keeps them apart in a diagram.
checker::NamedHistory conversation(Store& store, const std::string& suffix, Duration thinking,
                                   Duration reaction = {});
bool misses_question(const checker::NamedHistory& conversation);

// The messages of Ann's write are lost. While she waits, Ben reads at her replica; then that is cut
// off, and Cai reads at another.
checker::NamedHistory unfinished_write(Store& store);

// A conversation in space and time. Its seed is one with which the leaderless store lets Cai miss
// the question, if one is found.
picture::Run draw_conversation(StoreOptions options);

}  // namespace coterie::labs::models
