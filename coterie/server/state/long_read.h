// Reads whose cost grows with the data (KEYS, and large answers of SMEMBERS, HGETALL, LRANGE), done
// in slices over what they have copied, so that no turn of the node exceeds its bound
// (large_reply.h).
#pragma once

#include <memory>
#include <optional>

#include "coterie/server/state/state.h"

namespace coterie::state {

class LongScripts;

// True when State::read() would take long: ask for a LongRead instead.
bool is_long_read(const State& state, const CommandDefinition& command, uint8_t db,
                  std::span<const std::string_view> args);

class LongRead {
 public:
  // Copies what it reads, which costs references and not data, and the arguments. `chance`: for
  // commands that pick at random, as for State::read(). The last two are for scripts.
  LongRead(const State& state, const CommandDefinition& command, uint8_t db,
           std::span<const std::string_view> args, uint64_t chance = 0, uint32_t user = 0,
           LongScripts* long_scripts = nullptr);
  ~LongRead();
  LongRead(LongRead&&) noexcept;
  LongRead& operator=(LongRead&&) noexcept;
  // Looks at `elements` more, or at about 1 MiB of them; the reply when it is complete. Gives the
  // same bytes as State::read() would.
  std::optional<Reply> advance(size_t elements);
  // As those of LargeReply.
  bool is_waiting() const;
  uint64_t timeout_ms() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace coterie::state
