// Fetches from peers the values that this replica lacks, for a snapshot that it has received or to repair
// damage, and answers their requests. A content is taken only if its hash is a missing name, so any peer can
// be asked, however far behind it is. A *pass* asks one peer for all that is missing.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "coterie/base/byte_pace.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/node/tiering/value_store.h"

namespace coterie::node {

class ValueExchange {
 public:
  struct Refusal {
    bool may_vote = false, has_damage = false;  // as in ValuesSent
  };

  explicit ValueExchange(ValueStore& store) : store_(store) {}

  void on_wanted(NodeId from, ValuesWanted&& wanted);
  void on_sent(NodeId from, const ValuesSent& sent, Instant now);
  bool is_idle() const;
  // `peers`: the leader first. `copy_rate`: bytes a second for snapshots; 0: no limit.
  void turn(const std::vector<NodeId>& peers, bool may_vote, uint64_t copy_rate, Instant now);
  Instant next_deadline() const;
  std::vector<std::pair<NodeId, NodeMessage>> take_messages() {
    return std::exchange(messages_, {});
  }

  // Since when no peer has had any of the damaged values. Never: there is hope.
  Instant in_vain_since() const { return in_vain_since_; }
  // The peers whose last pass was answered, but has brought nothing.
  const std::map<NodeId, Refusal>& refusals() const { return refusals_; }
  // A peer has asked for a name that is unknown here. It may be that of a value in memory.
  bool take_unknown_name() { return std::exchange(has_unknown_name_, false); }

 private:
  struct Pass {
    NodeId peer;
    std::optional<state::ValueName> last_damaged = {};
    size_t next_awaited = 0;
    std::set<uint64_t> requests = {};
    Instant heard_at = {};
    bool has_gained = false;
    std::optional<Refusal> answer = {};
  };

  void answer(NodeId to, const ValuesWanted& wanted, bool may_vote, Instant now);
  void fetch(const std::vector<NodeId>& peers, Instant now);
  bool ask_more(Instant now);  // false: all was asked for
  void end_pass(size_t peers, Instant now);

  ValueStore& store_;
  std::vector<std::pair<NodeId, NodeMessage>> messages_;
  std::deque<std::pair<NodeId, ValuesWanted>> unanswered_;
  size_t answers_under_way_ = 0;
  BytePace pace_;
  bool has_unknown_name_ = false;

  std::optional<Pass> pass_;
  uint64_t last_request_ = 0;
  size_t passes_ = 0, passes_in_vain_ = 0;  // the latter in a row
  bool was_awaiting_ = false;
  Duration patience_;
  Instant pass_at_{0};
  Instant in_vain_since_ = Instant::never();
  std::map<NodeId, Refusal> refusals_;
};

}  // namespace coterie::node
