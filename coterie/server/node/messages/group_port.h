// How commands enter a group on this node. The replies come among the effects of the group's turns.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "coterie/server/node/messages/gateway.h"

namespace coterie::node {

struct GroupRequest {
  enum class Way : uint8_t { log, read, stale_read };

  Ticket ticket = 0;  // higher than any that the group has been given
  Way way = Way::log;
  const state::CommandDefinition* command = nullptr;
  uint8_t db = 0;
  std::span<const std::string_view> args = {};  // valid during the call
  state::Caller caller = {};
  uint64_t connection = 0;  // as in Reads::submit

  static Way way_of_read(bool stale) { return stale ? Way::stale_read : Way::read; }
};

class GroupPort {
 public:
  virtual ~GroupPort() = default;

  virtual void submit(const GroupRequest& request) = 0;
  // The error for all requests of a witness, or of a replica that was removed or has diverged. Empty:
  // it serves.
  virtual std::string refusal() const = 0;

  // As in Gateway.
  virtual void cancel(Ticket ticket) = 0;
  virtual bool unblock(Ticket ticket) = 0;
  virtual std::optional<Recalled> recall(Ticket ticket) = 0;
  virtual bool logs_reads() const = 0;
  virtual std::optional<uint64_t> estimate_reply(const GroupRequest& read,
                                                 uint64_t written_bytes) const = 0;
  virtual Ticket ticket_of(uint64_t number) const = 0;
  virtual uint64_t pending_bytes() const = 0;
};

}  // namespace coterie::node
