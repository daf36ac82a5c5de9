// See two_phase.h. The vote, and the answers of a site that has decided, are in site.cc.
#include "coterie/course/algorithms/commit/two_phase.h"

namespace coterie::commit {

void TwoPhase::step(Input&& input, Now now, Effects& out) {
  const Turn turn{now.monotonic, out};
  if (handle_common(input, turn)) return;
  const auto* received = std::get_if<Received<Message>>(&input);
  if (received == nullptr) return ask_for_decision(turn);
  if (received->message == Message::yes && is_last_answer(received->from))
    announce(State::committed, turn);
}

}  // namespace coterie::commit
