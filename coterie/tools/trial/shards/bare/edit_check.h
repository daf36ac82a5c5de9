// Keeps a copy of some keys up to date by edits, as a move does (state/edits). A real move has only a few rounds, and
// so meets few of the ways in which a value can change between two of them.
#pragma once

#include <optional>
#include <string>

#include "coterie/base/random.h"
#include "coterie/server/state/edits/slot_receiver.h"
#include "coterie/server/state/edits/slot_sender.h"

namespace coterie::trial {

class EditCheck {
 public:
  explicit EditCheck(const state::Keyspace& keyspace);  // for the slots that have keys now

  // Sends what has changed since the last call. Returns what is wrong.
  std::optional<std::string> follow(const state::Keyspace& keyspace, Random& random);

 private:
  const std::bitset<state::slots> slots_;
  state::SlotSender sender_{slots_};
  state::SlotReceiver receiver_{slots_};
};

}  // namespace coterie::trial
