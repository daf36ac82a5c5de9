// The ProposalQueue of a leader admits the sessions' sections to the log, each session's numbers in
// order and once: a gap is refused, and the sender begins again from the number that is expected;
// what is already in the log is not put there twice. (Apply checks the same again: this one saves
// log, that one keeps the promise.)
//
// It is ready once the leader's first entry is applied: then the state has seen every number that
// can be in the log.
//
// What is in the log may still be passed over by apply: the state keeps only so many bytes of
// replies for a session until they are acknowledged. What follows a number that was passed over in
// the log is passed over too, so it is taken in again when its node sends it again. What
// apply postpones until keys are evicted, the queue itself puts into the log again.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/payload.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/state/state.h"

namespace coterie::node {

class ProposalQueue {
 public:
  // Leadership begins or ends: what was gathered is dropped, its senders send it again.
  void reset();
  // The same for one session, of which a request has entered the log past this queue.
  // REQUIRES: all its sections in the log are applied
  void forget(SessionId session);

  // Sections of `from`'s session, already checked when they are this node's own. Refusals are
  // appended. Fault::corrupt: a malformed section; nothing behind it is taken.
  Result<void> take(NodeId from, bool own, const Forward& forward, const state::State& state,
                    std::vector<ForwardRefused>& refusals);

  bool empty() const { return sections_.empty(); }
  uint64_t bytes() const { return bytes_; }
  uint64_t requests() const { return requests_; }

  // Appends sections, up to about `bytes_max` but one at least, to the body of the entry that will
  // stand at `index`. Adds to `from` the nodes whose they are. Returns true when something was
  // appended.
  bool fill(PayloadBuilder& body, size_t bytes_max, Index index, std::set<NodeId>& from);
  // After each entry.
  void applied(const state::State& state);
  // Of the sections in entries that are not applied yet. Only a cache keeps track of them.
  uint64_t unapplied_bytes() const { return unapplied_bytes_; }

 private:
  struct Section {
    NodeId from;
    SessionId session;
    uint64_t first_number;  // 0: it has none
    uint32_t requests;
    Payload bytes;
    Index index = {};  // of its entry
  };
  struct InLog {
    uint64_t first_number;
    Index index;
  };
  struct Expected {
    uint64_t number = 0;       // the next one
    bool waits = false;        // a section of it is in sections_
    std::deque<InLog> in_log;  // its sections in entries that are not applied yet
  };

  static void take_again_what_was_passed_over(SessionId session, Expected& expected,
                                              const state::State& state);

  static bool was_postponed(const Section& block, const state::State& state);
  void put_back(const std::set<SessionId>& sessions);

  std::map<SessionId, Expected> expected_;  // of each session that has sent to this leader
  std::vector<Section> sections_;
  size_t filled_ = 0;  // of sections_, already put into entries
  uint64_t bytes_ = 0;
  uint64_t requests_ = 0;
  bool is_cache_ = false;
  std::deque<Section> unapplied_;
  uint64_t unapplied_bytes_ = 0;
};

}  // namespace coterie::node
