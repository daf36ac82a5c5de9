// One write of EVENTUAL, as it stands in a node's backlog and then in the log
// (docs/formats/backlog.md). Little-endian:
//
//   u64 number in its stream   i64 wall time of its acceptance, in ms   u32 size, name of its user
//   the command, as in a block (batch.h)
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "coterie/server/state/format/batch.h"

namespace coterie::state {

// Args: node (decimal), stream (decimal), then writes of that stream with rising numbers.
inline constexpr uint16_t apply_eventual_number = 1260;
// In a sharded cluster, the node asks its router for this transaction instead. Args: node, stream, an
// error, then the writes. If the error is not empty, the writes fail with it and are not tried.
inline constexpr uint16_t deliver_eventual_number = 1268;
inline constexpr size_t words_before_delivered_writes = 3;
// That transaction's step in the control group. Args: node, stream, the new mark, and for each write
// that has failed its number, time of acceptance, database, user, command, key and error.
inline constexpr uint16_t mark_eventual_number = 1269;

struct EventualWrite {
  uint64_t number = 0;
  int64_t accepted_ms = 0;
  std::string_view user;
  CommandView command;

  // Faces bytes from outside, and refers to them. None: they are malformed.
  static std::optional<EventualWrite> check(std::string_view bytes);
};

// Appends all of a write but its command, which the caller appends next.
void begin_eventual_write(PayloadBuilder& out, uint64_t number, int64_t accepted_ms,
                          std::string_view user);
// What EVENTUAL answers, and COTERIE BACKLOG shows: "5f0c93e1a7b2d846-17".
std::string eventual_id(uint64_t stream, uint64_t number);

}  // namespace coterie::state
