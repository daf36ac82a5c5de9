// Hinted hand-off: which nodes are silent, and what they have missed. Nobody is declared dead: a
// node is silent from its first late answer until anything is heard of it. See replica.h.
#include "coterie/base/coverage_mark.h"
#include "coterie/course/algorithms/replicate/replica.h"

namespace coterie::replicate {

namespace {
constexpr int hints_under_way = 32;  // to one node
}

bool Replica::silent(NodeId node) const {
  const auto at = absences_.find(node);
  return at != absences_.end() && at->second.silent;
}

void Replica::miss(NodeId node, Turn& turn) {
  const auto [at, added] = absences_.try_emplace(node);
  at->second.silent = true;
  if (added) at->second.retry_at = turn.now.monotonic + options_.retry_every;
}

void Replica::heard(NodeId node, Turn& turn) {
  const auto at = absences_.find(node);
  if (at == absences_.end() || !at->second.silent) return;
  at->second.silent = false;
  hand_over(node, turn);
}

// Notes that `owner` must get what is held here of the key. False when there are too many notes.
bool Replica::hint(NodeId owner, const std::string& key, Turn& turn) {
  if (!store_.hinted(owner, key)) {
    if (store_.hint_count() >= options_.hints_most) {
      COTERIE_COVERAGE_MARK("no room for another hint");
      counts_.hints_refused += 1;
      return false;
    }
    store_.hint(owner, key);
  }
  const auto [at, added] = absences_.try_emplace(owner);
  if (added) at->second.retry_at = turn.now.monotonic + options_.retry_every;
  return true;
}

// Begins with the first hint. Each answer lets the next one go.
void Replica::hand_over(NodeId owner, Turn& turn) {
  Absence& absence = absences_[owner];
  absence.sent.reset();
  absence.retry_at = turn.now.monotonic + options_.retry_every;
  int sent = 0;
  while (sent < hints_under_way && send_next_hint(owner, turn)) ++sent;
  if (sent == 0 && !absence.silent) absences_.erase(owner);
}

bool Replica::send_next_hint(NodeId owner, Turn& turn) {
  const auto hints = store_.hints().find(owner);
  if (hints == store_.hints().end()) return false;
  Absence& absence = absences_[owner];
  const auto next = absence.sent ? hints->second.upper_bound(*absence.sent) : hints->second.begin();
  if (next == hints->second.end()) return false;
  absence.sent = *next;
  turn.out.messages.push_back({owner, Write{++number_, *next, store_.versions(*next), {}}});
  return true;
}

// `owner` has confirmed versions of a key. When they are all there is here, its hint is done with.
// After a cut both sides have news of the same keys: then it stays for the next time, and the
// others go on.
void Replica::handed_over(NodeId owner, const std::string& key, uint64_t digest, Turn& turn) {
  if (!store_.hinted(owner, key)) return;
  Absence& absence = absences_[owner];
  if (store_.digest(key) != digest) {
    if (absence.sent) send_next_hint(owner, turn);
    return;
  }
  store_.remove_hint(owner, key);
  counts_.handed_over += 1;
  drop_if_needless(key);
  absence.retry_at = turn.now.monotonic + options_.retry_every;
  if (!send_next_hint(owner, turn) && !store_.hints().contains(owner)) absences_.erase(owner);
}

void Replica::retry_absent(Turn& turn) {
  std::vector<NodeId> due;
  due.reserve(absences_.size());
  for (const auto& [node, absence] : absences_) {
    if (absence.retry_at <= turn.now.monotonic) due.push_back(node);
  }
  for (const NodeId node : due) {
    Absence& absence = absences_[node];
    absence.retry_at = turn.now.monotonic + options_.retry_every;
    // Hints were sent and none was confirmed since: it would be a waste to send them again.
    if (absence.sent) absence.silent = true;
    if (absence.silent)
      turn.out.messages.push_back({node, Ping{}});
    else
      hand_over(node, turn);
  }
}

void Replica::handle(NodeId from, Ping&, Turn& turn) {
  turn.out.messages.push_back({from, Pong{}});
}

}  // namespace coterie::replicate
