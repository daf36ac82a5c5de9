// The server's own state machine, without a cluster around it: commands go through its log, one
// entry each, at the virtual times that a lab gives them. What expires, what is applied once and
// what a fence refuses is decided by the code that serves.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>

#include "coterie/server/state/state.h"

namespace coterie::lab {

// Of a reply in its canonical form (base/reply.h) what a client library gives: "OK", "7", "", and
// errors with their dash. Simple strings, numbers and short strings only.
std::string reply_text(std::string_view reply);

class Store {
 public:
  using Words = std::initializer_list<std::string_view>;

  Store();

  // One command, applied at that log time, which never goes back: {"SET", "lock", "a", "NX"}.
  // Returns its reply_text().
  // REQUIRES: a command that the state machine has
  std::string run(int64_t now_ms, Words words);

  // What WATCH remembers of a key, absent or not: state::seen().
  uint64_t watch(std::string_view key) const;
  // MULTI, the command, EXEC: whether it was applied, as the key had not changed since watch().
  // REQUIRES: as run()
  bool run_if_unchanged(int64_t now_ms, std::string_view key, uint64_t seen, Words words);

  const state::State& state() const { return state_; }

 private:
  std::string apply(int64_t now_ms, std::string_view block);
  std::string apply(int64_t now_ms, uint16_t command, std::span<const std::string_view> args);

  state::State state_;
  state::ApplyEffects effects_;
  SessionId session_;
  uint64_t number_ = 0;
};

}  // namespace coterie::lab
