// See three_phase.h. The vote, and the answers of a site that has decided, are in site.cc.
#include "coterie/course/algorithms/commit/three_phase.h"

#include "coterie/base/coverage_mark.h"

namespace coterie::commit {

void ThreePhase::step(Input&& input, Now now, Effects& out) {
  const Turn turn{now.monotonic, out};
  if (handle_common(input, turn)) return;
  const auto* received = std::get_if<Received<Message>>(&input);
  if (received == nullptr) return time_out(turn);
  receive(received->from, received->message, turn);
}

// Whoever is silent is taken for dead. This is the step that a partition makes wrong.
void ThreePhase::time_out(const Turn& turn) {
  switch (role_) {
    case Role::waits:
      coordinator_ += 1;
      if (coordinator_ == own_rank()) return take_over(turn);
      return tell_coordinator(sites()[coordinator_], Message::elected, turn);
    case Role::collects_states:
      return apply_termination_rule(turn);
    case Role::collects_acknowledgements:
      return announce(State::committed, turn);
    case Role::recovers:
      return ask_for_decision(turn);
  }
}

void ThreePhase::receive(NodeId from, Message message, const Turn& turn) {
  switch (role_) {
    case Role::waits:
      if (message == Message::yes && is_last_answer(from)) return precommit(turn);
      if (message == Message::elected) return take_over(turn);
      return follow(from, message, turn);
    case Role::collects_states:
      if (message != Message::is_prepared && message != Message::is_precommitted) return;
      if (message == Message::is_precommitted) enter(State::precommitted, turn);
      if (is_last_answer(from)) apply_termination_rule(turn);
      return;
    case Role::collects_acknowledgements:
      if (message == Message::acknowledge && is_last_answer(from)) announce(State::committed, turn);
      return;
    case Role::recovers:
      if (message == Message::decision_request) restarted_.insert(from);
      if (restarted_.size() + 1 < sites().size()) return;
      COTERIE_COVERAGE_MARK("commit: all sites have restarted in doubt");
      announce(State::aborted, turn);
  }
}

void ThreePhase::follow(NodeId from, Message message, const Turn& turn) {
  if (message != Message::precommit && message != Message::state_request) return;
  if (rank(from) < coordinator_) return;  // it has been replaced
  coordinator_ = rank(from);
  if (message == Message::precommit) {
    enter(State::precommitted, turn);
    return tell_coordinator(from, Message::acknowledge, turn);
  }
  const bool precommitted = state() == State::precommitted;
  tell_coordinator(from, precommitted ? Message::is_precommitted : Message::is_prepared, turn);
}

void ThreePhase::take_over(const Turn& turn) {
  if (own_rank() > 1) COTERIE_COVERAGE_MARK("commit: the coordinator's successor is gone too");
  role_ = Role::collects_states;
  ask_successors(Message::state_request, turn);
}

// A site that had decided would have said so, and ended the matter.
void ThreePhase::apply_termination_rule(const Turn& turn) {
  if (state() == State::precommitted) return precommit(turn);
  announce(State::aborted, turn);
}

void ThreePhase::precommit(const Turn& turn) {
  role_ = Role::collects_acknowledgements;
  enter(State::precommitted, turn);
  ask_successors(Message::precommit, turn);
}

}  // namespace coterie::commit
