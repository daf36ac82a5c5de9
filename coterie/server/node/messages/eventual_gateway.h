// The way to a node for EVENTUAL and WAITEVENTUAL. Tickets and replies are those of gateway.h.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "coterie/base/time.h"
#include "coterie/server/node/messages/gateway.h"

namespace coterie::node {

class EventualGateway {
 public:
  virtual ~EventualGateway() = default;

  // Answered when the write is on this node's disk; it is applied later (eventual_writes.h). `user`
  // is the name of the caller. 0: this node has no disk.
  virtual Ticket write_eventually(const state::CommandDefinition& definition, uint8_t db,
                                  std::span<const std::string_view> args, state::Caller caller,
                                  std::string_view user) = 0;
  // Answered as WAITEVENTUAL is, when all those so far are applied or the time is over. 0: as above.
  virtual Ticket await_eventual(std::optional<Duration> timeout) = 0;
};

}  // namespace coterie::node
