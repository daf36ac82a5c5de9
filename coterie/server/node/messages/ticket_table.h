// A map from tickets to values. Tickets rise by one and most are answered soon, so the low bits of
// a ticket are its place in an array, as in a direct-mapped cache. One that is still there when its
// place is needed again (a BLPOP) moves to a hash table.
#pragma once

#include <cstddef>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "coterie/server/node/messages/gateway.h"

namespace coterie::node {

template <class Value>
class TicketTable {
 public:
  static constexpr size_t places = 4'096;

  // REQUIRES: `ticket` is not 0, and not in the table
  void insert(Ticket ticket, Value value) {
    if (place_of(ticket) >= recent_.size()) recent_.resize(place_of(ticket) + 1);
    Slot& slot = recent_[place_of(ticket)];
    if (slot.ticket != 0) [[unlikely]]
      older_.emplace(slot.ticket, slot.value);
    slot = {ticket, value};
  }
  // Valid until the next change. nullptr: it is not there.
  const Value* find(Ticket ticket) const {
    if (is_recent(ticket)) [[likely]]
      return &recent_[place_of(ticket)].value;
    const auto found = older_.find(ticket);
    return found == older_.end() ? nullptr : &found->second;
  }
  void erase(Ticket ticket) {
    if (is_recent(ticket)) [[likely]] {
      recent_[place_of(ticket)].ticket = 0;
    } else {
      older_.erase(ticket);
    }
  }

 private:
  struct Slot {
    Ticket ticket = 0;  // 0: free
    Value value = {};
  };

  static size_t place_of(Ticket ticket) { return static_cast<size_t>(ticket % places); }
  bool is_recent(Ticket ticket) const {
    return ticket != 0 && place_of(ticket) < recent_.size() &&
           recent_[place_of(ticket)].ticket == ticket;
  }

  std::vector<Slot> recent_;
  boost::unordered_flat_map<Ticket, Value> older_;  // looked up only, never walked
};

}  // namespace coterie::node
