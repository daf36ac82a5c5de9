// See site.h.
#include "coterie/course/algorithms/commit/site.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::commit {

namespace {

bool wants_answer(SiteMessage message) {
  using enum SiteMessage;
  return message == prepare || message == decision_request || message == precommit ||
         message == elected || message == state_request;
}

}  // namespace

const char* message_name(SiteMessage message) {
  static constexpr const char* names[] = {"PREPARE",   "YES",       "COMMIT",      "ABORT",
                                          "DECISION?", "PRECOMMIT", "ACK",         "ELECTED",
                                          "STATE?",    "PREPARED",  "PRECOMMITTED"};
  return names[static_cast<size_t>(message)];
}

Site::Site(SiteOptions options, std::span<const State> log, Now now)
    : options_(std::move(options)), state_(log.empty() ? State::working : log.back()) {
  COTERIE_ASSERT(sites().size() >= 2 && own_rank() < sites().size() && options_.timeout.ns > 0);
  // To recover is to do at once what a timeout in that state would do.
  if (!decided()) deadline_ = log.empty() ? now.monotonic + options_.timeout * 2 : now.monotonic;
}

bool Site::handle_common(const Input& input, const Turn& turn) {
  if (const auto* received = std::get_if<Received<Message>>(&input))
    return handle_message(received->from, received->message, turn);
  if (decided()) return true;
  if (std::holds_alternative<Begin>(input)) {
    if (own_rank() != 0 || state_ != State::working) return true;
    enter(State::collecting, turn);
    ask_successors(Message::prepare, turn);
    return true;
  }
  if (std::holds_alternative<Tick>(input)) {
    if (turn.now < deadline_) return true;
    if (state_ == State::prepared || state_ == State::precommitted) return false;
  }
  if (state_ == State::collecting) {
    announce(State::aborted, turn);
  } else {
    enter(State::aborted, turn);
  }
  return true;
}

bool Site::handle_message(NodeId from, Message message, const Turn& turn) {
  if (rank(from) == sites().size()) return true;
  if (state_ == State::working && wants_answer(message)) {
    // Any question but the coordinator's means that somebody waits; an abort releases that site.
    if (message != Message::prepare) COTERIE_COVERAGE_MARK("commit: asked before it has voted");
    const bool agrees = message == Message::prepare && options_.votes_yes;
    enter(agrees ? State::prepared : State::aborted, turn);
    if (agrees) tell_coordinator(from, Message::yes, turn);
  }
  if (decided()) {
    if (wants_answer(message)) turn.out.messages.push_back({from, decision_message()});
    return true;
  }
  if (message != Message::commit && message != Message::abort) return message == Message::prepare;
  const State decision = message == Message::commit ? State::committed : State::aborted;
  if (awaited_.empty()) {
    enter(decision, turn);
  } else {  // it coordinates, so others wait for it
    announce(decision, turn);
  }
  return true;
}

void Site::enter(State state, const Turn& turn) {
  if (state != state_) turn.out.log.push_back(state);
  state_ = state;
  if (decided()) deadline_ = Instant::never();
}

void Site::announce(State decision, const Turn& turn) {
  enter(decision, turn);
  for (const NodeId site : std::span(sites()).subspan(1))
    if (site != options_.self) turn.out.messages.push_back({site, decision_message()});
}

void Site::ask_for_decision(const Turn& turn) {
  for (const NodeId site : sites())
    if (site != options_.self) turn.out.messages.push_back({site, Message::decision_request});
  deadline_ = turn.now + options_.timeout * 2;
}

void Site::ask_successors(Message question, const Turn& turn) {
  for (const NodeId site : std::span(sites()).subspan(own_rank() + 1)) {
    awaited_.insert(site);
    turn.out.messages.push_back({site, question});
  }
  deadline_ = awaited_.empty() ? turn.now : turn.now + options_.timeout;
}

void Site::tell_coordinator(NodeId coordinator, Message message, const Turn& turn) {
  turn.out.messages.push_back({coordinator, message});
  deadline_ = turn.now + options_.timeout * 2;
}

size_t Site::rank(NodeId site) const {
  return static_cast<size_t>(std::find(sites().begin(), sites().end(), site) - sites().begin());
}

SiteMessage Site::decision_message() const {
  return state_ == State::committed ? Message::commit : Message::abort;
}

}  // namespace coterie::commit
