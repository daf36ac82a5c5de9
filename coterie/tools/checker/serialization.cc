// See serialization.h.
#include "coterie/tools/checker/serialization.h"

#include <map>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>

namespace coterie::checker {

namespace {

// No other write to the key stands between a read and its source: one that is before the read is
// before the source, and one that is after the source is after the read. Adds all that follows from
// this, which decides most histories without a search. False: a contradiction.
bool add_forced_order(const Accesses& accesses, OperationSet reads, Precedence& before) {
  for (Precedence known; known != before;) {
    if (!close_transitively(before)) return false;
    known = before;
    for (const size_t read : Members{reads}) {
      const OperationSet source = accesses.source[read];
      const OperationSet others = accesses.same_key[read] & accesses.writes & ~source;
      before[read] |= source;
      for (const size_t write : Members{source}) before[write] |= before[read] & others;
      for (const size_t other : Members{others}) {
        if ((before[other] & source) == source) before[other] |= only(read);
      }
    }
  }
  return true;
}

// Depth first. A value is never overwritten while a read of it is left, so what can follow depends
// only on which operations are left, not on the order of the others.
class OrderSearch {
 public:
  OrderSearch(const Accesses& accesses, const Precedence& before, uint64_t steps_max)
      : accesses_(accesses), before_(before), steps_max_(steps_max) {}

  Verdict place(OperationSet left) {
    if (left == 0) return Verdict::holds;
    if (!tried_.insert(left).second) return Verdict::violated;
    if (tried_.size() > steps_max_) return Verdict::bound_met;
    for (const size_t next : Members{candidates(left)}) {
      order_.push_back(next);
      const Verdict verdict = place(left & ~only(next));
      if (verdict != Verdict::violated) return verdict;
      order_.pop_back();
    }
    return Verdict::violated;
  }

  std::vector<size_t> take_order() { return std::move(order_); }

 private:
  OperationSet candidates(OperationSet left) const {
    OperationSet blocked = 0;
    for (const size_t read : Members{left & accesses_.reads}) {
      if ((accesses_.source[read] & left) == 0)
        blocked |= accesses_.same_key[read] & accesses_.writes;
    }
    const OperationSet read_later = accesses_.sources_of(left);
    OperationSet ready = 0;
    for (const size_t next : Members{left & ~blocked}) {
      if ((before_[next] & left) != 0) continue;
      // A read, or a write that nobody reads, blocks nothing: no other choice can be better.
      if ((read_later & only(next)) == 0) return only(next);
      ready |= only(next);
    }
    return ready;
  }

  const Accesses& accesses_;
  const Precedence& before_;
  uint64_t steps_max_;
  std::set<OperationSet> tried_;
  std::vector<size_t> order_;
};

}  // namespace

Accesses::Accesses(const History& history, OperationSet among)
    : same_key(history.size()),
      source(history.size()),
      client_order(history.size()),
      real_time(history.size()) {
  OperationSet unknown = 0;
  std::map<std::string_view, OperationSet> by_key;
  for (size_t i = 0; i < history.size(); ++i) {
    if ((among & only(i)) == 0) continue;
    const bool write = !history[i].calls[0].args.empty();
    if (history[i].outcome == Outcome::ok) (write ? writes : reads) |= only(i);
    if (history[i].outcome == Outcome::unknown && write) unknown |= only(i);
    by_key[history[i].calls[0].key] |= only(i);
  }
  for (const auto& [key, operations] : by_key) {
    for (const size_t i : Members{operations}) same_key[i] = operations;
  }
  for (const size_t read : Members{reads}) {
    if (history[read].result.is_null()) continue;
    for (const size_t write : Members{same_key[read] & (writes | unknown)}) {
      if (history[write].calls[0].args[0] == history[read].result.text) source[read] = only(write);
    }
    if (source[read] == 0) unwritten |= only(read);
    writes |= source[read];
  }
  std::map<uint32_t, OperationSet> by_client;
  for (const size_t i : Members{all()}) {
    const Operation& later = history[i];
    const int64_t later_end = (unknown & only(i)) != 0 ? INT64_MAX : later.returned_ns;
    by_client[later.client] |= only(i);
    for (const size_t j : Members{all() & ~unknown}) {
      const Operation& earlier = history[j];
      if (earlier.returned_ns < later.called_ns) real_time[i] |= only(j);
      // Of two at one instant the first in the history is the earlier one.
      if (earlier.client == later.client && earlier.returned_ns <= later.called_ns &&
          std::tie(earlier.called_ns, j) < std::tie(later_end, i))
        client_order[i] |= only(j);
    }
  }
  clients.reserve(by_client.size());
  for (const auto& [client, operations] : by_client) clients.push_back(operations);
}

OperationSet Accesses::sources_of(OperationSet operations) const {
  OperationSet sources = 0;
  for (const size_t read : Members{operations & reads}) sources |= source[read];
  return sources;
}

// Warshall's algorithm.
bool close_transitively(Precedence& before) {
  for (size_t between = 0; between < before.size(); ++between) {
    const OperationSet earlier = before[between];
    if ((earlier & only(between)) != 0) return false;
    if (earlier == 0) continue;
    for (OperationSet& set : before) set |= (set & only(between)) != 0 ? earlier : 0;
  }
  return true;
}

std::vector<size_t> sorted_by(const Precedence& before, OperationSet operations) {
  std::vector<size_t> order;
  while (operations != 0) {
    for (const size_t next : Members{operations}) {
      if ((before[next] & operations) != 0) continue;
      order.push_back(next);
      operations &= ~only(next);
    }
  }
  return order;
}

Serialization serialize(const Accesses& accesses, OperationSet reads, Precedence before,
                        uint64_t steps_max) {
  if (!add_forced_order(accesses, reads, before)) return {Verdict::violated};
  OrderSearch search(accesses, before, steps_max);
  const Verdict verdict = search.place(accesses.writes | reads);
  return {verdict, search.take_order()};
}

}  // namespace coterie::checker
