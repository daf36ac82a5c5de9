// What two-phase and three-phase commit have in common: sites, their logs, and the vote with which
// both begin. A machine is one site's part in one transaction.
//
// A site that has not voted may abort whenever it likes. With its yes it gives up that right: it is
// in doubt, and keeps its locks, until it learns the decision. Every change of state is logged
// before a message tells of it, so a site that restarts knows what it has promised.
//
// Bernstein, Hadzilacos & Goodman, "Concurrency Control and Recovery in Database Systems", 1987,
// chapter 7.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"

namespace coterie::commit {

// A site's log is the list of the states that it has entered.
enum class State : uint8_t {
  working,       // it has promised nothing; never logged
  collecting,    // the coordinator has asked for votes
  prepared,      // a participant has voted yes
  precommitted,  // three-phase commit: it knows that all have voted yes
  committed,
  aborted,
};

enum class SiteMessage : uint8_t {
  prepare,
  yes,
  commit,
  abort,  // also the vote against
  decision_request,
  // Three-phase commit only:
  precommit,
  acknowledge,
  elected,
  state_request,
  is_prepared,
  is_precommitted,
};
const char* message_name(SiteMessage message);

struct SiteOptions {
  NodeId self = {};
  std::vector<NodeId> sites = {};  // the coordinator, then the participants; alike at all sites
  bool votes_yes = true;
  // A coordinator waits so long for answers, and a participant twice as long for the coordinator.
  Duration timeout = milliseconds(300);
};

struct Begin {};  // to the coordinator: commit, if all agree
// An operator ends the wait by force, as the XA standard allows. This can violate atomicity.
struct HeuristicAbort {};

class Site {
 public:
  using Message = SiteMessage;
  using Input = std::variant<Tick, Received<Message>, Begin, HeuristicAbort>;
  struct Effects {
    std::vector<State> log;  // to be appended, and durable before the messages leave
    std::vector<Outgoing<Message>> messages;
    void clear() { log.clear(), messages.clear(); }
  };

  Instant next_deadline() const { return deadline_; }
  State state() const { return state_; }
  bool decided() const { return state_ == State::committed || state_ == State::aborted; }

 protected:
  struct Turn {
    Instant now;
    Effects& out;
  };

  // REQUIRES: options.sites holds options.self, and two sites at least; timeout > 0
  Site(SiteOptions options, std::span<const State> log, Now now);

  // The rules of both protocols. False: the input is a due timeout or a message of another site,
  // this site is undecided, and what follows depends on the protocol.
  bool handle_common(const Input& input, const Turn& turn);

  void enter(State state, const Turn& turn);
  void announce(State decision, const Turn& turn);  // enters it, and tells the participants
  void ask_for_decision(const Turn& turn);          // everybody; again after a timeout
  // Sends it to the sites behind this one in the list, and waits for their answers.
  void ask_successors(Message question, const Turn& turn);
  bool is_last_answer(NodeId from) { return awaited_.erase(from) != 0 && awaited_.empty(); }
  // Sends it, and waits for that site's next message.
  void tell_coordinator(NodeId coordinator, Message message, const Turn& turn);

  const std::vector<NodeId>& sites() const { return options_.sites; }
  size_t rank(NodeId site) const;  // its place in sites(); their number if it has none
  size_t own_rank() const { return rank(options_.self); }

 private:
  bool handle_message(NodeId from, Message message, const Turn& turn);
  Message decision_message() const;

  SiteOptions options_;
  State state_;
  Instant deadline_ = Instant::never();
  std::set<NodeId> awaited_;
};

}  // namespace coterie::commit
