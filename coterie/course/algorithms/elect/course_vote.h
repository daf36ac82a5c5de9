// A faulty vote for leader election: the `request_vote` that a course text gives as its start of a
// consensus protocol, made to run: it looks like Raft's and lacks what makes Raft's safe. Each of
// its mistakes is a switch, so that an experiment can show what it costs. With none of them it
// votes as in Ongaro & Ousterhout, "In Search of an Understandable Consensus Algorithm", 2014,
// sections 5.2 and 5.4.1. Not for use: server/raft is.
//
//   one_vote_for_ever  A higher term is never taken over and frees no vote. Once a majority has
//                      voted, nobody else can ever win: when that leader crashes, or the first
//                      votes are split, there is no leader any more.
//   forgets_its_vote   Nothing is written down. A voter that restarts votes again in the same term:
//                      two leaders in one term.
//   ignores_the_log    A candidate may lack entries that a majority holds: as a leader it loses
//                      them.
//
// CourseElection lets such voters elect: nodes that hear no leader for a random time stand in the
// next term, a majority of votes makes a leader, a leader sends heartbeats. Crashes, loss, any
// delay; no log is replicated. An election costs n-1 requests and as many answers.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <variant>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/machine.h"
#include "coterie/base/random.h"
#include "coterie/base/time.h"

namespace coterie::elect {

struct CourseMistakes {
  bool one_vote_for_ever = true;
  bool forgets_its_vote = true;
  bool ignores_the_log = true;
};
inline constexpr CourseMistakes no_mistakes{false, false, false};

struct Ballot {
  Term term;
  NodeId voted_for;  // in this term; 0: nobody

  bool operator==(const Ballot&) const = default;
};

// Where a log ends. The later term wins, then the longer log (section 5.4.1).
struct LogEnd {
  Term term;
  Index index;

  auto operator<=>(const LogEnd&) const = default;
};

class CourseVoter {
 public:
  // `kept`: what it had written down before it restarted, if it does.
  CourseVoter(CourseMistakes mistakes, LogEnd log, Ballot kept);

  // True: the candidate has this node's vote in that term.
  bool request_vote(Term term, NodeId candidate, LogEnd candidate_log);
  // A message of that term was heard.
  void hear(Term term);
  const Ballot& ballot() const { return ballot_; }

 private:
  CourseMistakes mistakes_;
  LogEnd log_;
  Ballot ballot_;
};

struct CourseMessage {
  enum class Kind : uint8_t { request, granted, refused, heartbeat };
  Kind kind = Kind::request;
  Term term;
  LogEnd log;  // of a candidate
};

struct CourseOptions {
  NodeId self = {};
  uint64_t nodes = 3;  // they are 1, 2, 3 ...
  uint64_t seed = 1;
  CourseMistakes mistakes = {};
  LogEnd log = {};   // where this node's log ends
  Ballot kept = {};  // the newest Effects::keep of its earlier incarnations
  Duration heartbeat_interval = milliseconds(40);
  Duration election_timeout_min = milliseconds(300);  // each wait is uniform in [min, max]
  Duration election_timeout_max = milliseconds(600);
};

class CourseElection {
 public:
  using Message = CourseMessage;
  using Input = std::variant<Tick, Received<Message>>;
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    std::optional<Ballot> keep;  // to be durable before the messages leave
    std::optional<Term> leads;   // from now on, in this term
    void clear() { messages.clear(), keep.reset(), leads.reset(); }
  };

  CourseElection(const CourseOptions& options, Now now);

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const { return deadline_; }

  bool leads() const { return role_ == Role::leader; }
  bool stands() const { return role_ == Role::candidate; }
  Term term() const { return term_; }
  const Ballot& ballot() const { return voter_.ballot(); }  // its newest vote

 private:
  enum class Role : uint8_t { follower, candidate, leader };

  void receive(NodeId from, const Message& message, Now now, Effects& out);
  void stand(Now now, Effects& out);
  void count(NodeId voter, Now now, Effects& out);
  void follow(Now now);
  void send_all(const Message& message, Effects& out) const;

  CourseOptions options_;
  Random random_;
  CourseVoter voter_;
  Role role_ = Role::follower;
  Term term_;  // of its newest candidacy, or a newer one that it has taken over
  std::set<NodeId> votes_;
  Instant deadline_;  // to stand, or for a leader's next heartbeat
};

}  // namespace coterie::elect
