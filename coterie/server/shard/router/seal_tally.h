// Joins the answers to seals: requests of ONCE whose command can only fail (state/requests/name_records.h). A client
// sends one to make sure that a write that it has given up is never executed, and to get its reply if it
// has been. A seal does not name the keys of that write, so it goes to the owners of all slots. It takes no
// locks.
//
// While one of them is down, nobody can tell what has become of the write. The number is then voided
// through the catalog, which that group gets before it executes any later write, and the reply is
// ONCEEXPIRED. So the client can go on with the other groups.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "coterie/server/shard/router/run.h"

namespace coterie::shard {

class SealTally {
 public:
  explicit SealTally(std::span<const Payload> requests);  // REQUIRES: all are seals

  const std::vector<state::OnceStep>& numbers() const { return numbers_; }
  bool lacks_any(const state::SlotRanges& slots) const {
    return (state::slot_set_of(slots) & ~sealed_).any();
  }
  bool is_complete() const { return sealed_.all(); }

  void take_sealed(const GroupReply<state::Sealed>& reply);
  // `timeout`: the error for the clients if the numbers are not voided.
  void take_voided(const GroupReply<uint64_t>& reply, Run::Outcome timeout);
  std::optional<Run::Outcome> outcome() const;  // none: ask again

 private:
  std::vector<state::OnceStep> numbers_;
  std::vector<Reply> replies_;
  state::SlotSet sealed_;
  std::optional<Run::Outcome> failure_;
};

}  // namespace coterie::shard
