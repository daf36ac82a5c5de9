// See course_vote.h.
#include "coterie/course/algorithms/elect/course_vote.h"

namespace coterie::elect {

CourseVoter::CourseVoter(CourseMistakes mistakes, LogEnd log, Ballot kept)
    : mistakes_(mistakes), log_(log), ballot_(mistakes.forgets_its_vote ? Ballot{} : kept) {}

bool CourseVoter::request_vote(Term term, NodeId candidate, LogEnd candidate_log) {
  if (term < ballot_.term) return false;
  hear(term);
  if (!mistakes_.ignores_the_log && candidate_log < log_) return false;
  if (ballot_.voted_for && ballot_.voted_for != candidate) return false;
  ballot_.voted_for = candidate;
  return true;
}

void CourseVoter::hear(Term term) {
  if (term > ballot_.term && !mistakes_.one_vote_for_ever) ballot_ = {term, {}};
}

CourseElection::CourseElection(const CourseOptions& options, Now now)
    : options_(options),
      random_(mix_seed(options.seed, options.self.value)),
      voter_(options.mistakes, options.log, options.kept),
      term_(voter_.ballot().term) {
  follow(now);
}

void CourseElection::step(Input&& input, Now now, Effects& out) {
  const Ballot before = voter_.ballot();
  if (const auto* received = std::get_if<Received<Message>>(&input)) {
    receive(received->from, received->message, now, out);
  }
  if (deadline_ <= now.monotonic) {
    if (leads()) {
      send_all({Message::Kind::heartbeat, term_, {}}, out);
      deadline_ = now.monotonic + options_.heartbeat_interval;
    } else {
      stand(now, out);
    }
  }
  if (voter_.ballot() != before) out.keep = voter_.ballot();
}

void CourseElection::receive(NodeId from, const Message& message, Now now, Effects& out) {
  if (message.term > term_ && !options_.mistakes.one_vote_for_ever) {
    voter_.hear(message.term);
    term_ = message.term;
    if (leads()) follow(now);
    role_ = Role::follower;
  }
  if (message.kind == Message::Kind::request) {
    const bool granted = voter_.request_vote(message.term, from, message.log);
    if (granted && role_ == Role::follower) follow(now);
    out.messages.push_back({from,
                            {granted ? Message::Kind::granted : Message::Kind::refused,
                             granted ? message.term : term_,
                             {}}});
  } else if (message.kind == Message::Kind::granted) {
    if (role_ == Role::candidate && message.term == term_) count(from, now, out);
  } else if (message.kind == Message::Kind::heartbeat) {
    if (!leads() && message.term >= term_) follow(now);
  }
}

void CourseElection::stand(Now now, Effects& out) {
  follow(now);
  role_ = Role::candidate;
  term_ = term_.next();
  votes_.clear();
  send_all({Message::Kind::request, term_, options_.log}, out);
  // It asks itself too, and may have given its vote away for ever.
  if (voter_.request_vote(term_, options_.self, options_.log)) count(options_.self, now, out);
}

void CourseElection::count(NodeId voter, Now now, Effects& out) {
  votes_.insert(voter);
  if (votes_.size() * 2 <= options_.nodes) return;
  role_ = Role::leader;
  deadline_ = now.monotonic;  // its first heartbeat leaves at once
  out.leads = term_;
}

// Gives a leader, the present one or the next, time to be heard.
void CourseElection::follow(Now now) {
  role_ = Role::follower;
  deadline_ = now.monotonic + nanoseconds(random_.between(options_.election_timeout_min.ns,
                                                          options_.election_timeout_max.ns));
}

void CourseElection::send_all(const Message& message, Effects& out) const {
  for (NodeId node(1); node.value <= options_.nodes; node = node.next()) {
    if (node != options_.self) out.messages.push_back({node, message});
  }
}

}  // namespace coterie::elect
