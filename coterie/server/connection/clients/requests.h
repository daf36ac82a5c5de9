// The requests of all clients that the node has yet to answer: which client waits for which ticket.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "coterie/server/connection/clients/reply_forecast.h"
#include "coterie/server/node/messages/ticket_table.h"
#include "coterie/server/state/data/activity.h"

namespace coterie::server {

class Client;

// The reads whose route is not decided yet (pipeline.h, rule 2), of the client whose input is being
// processed. None is left when that is done, so all clients of a node share the room for them.
struct UndecidedReads {
  struct Read {
    const state::CommandDefinition* command;
    uint8_t db;
    bool stale;
    size_t words_count;
    uint64_t sequence;
    state::Caller caller = {};
  };
  std::vector<Read> reads;
  std::vector<std::string_view> words;  // of one after the other; views into the input
};

class Requests {
 public:
  explicit Requests(state::Activity& activity) : activity_(activity) {}

  struct Expected {
    Client* client;
    uint64_t sequence;  // in its ReplyQueue
  };
  void expect(node::Ticket ticket, Client& client, uint64_t sequence, bool no_touch) {
    expected_.insert(ticket, Expected{&client, sequence});
    if (no_touch) activity_.not_touching.insert(ticket);
  }
  void forget(node::Ticket ticket) {
    expected_.erase(ticket);
    if (!activity_.not_touching.empty()) activity_.not_touching.erase(ticket);
  }
  // Both return nullptr if nobody waits for the reply.
  const Expected* expected(node::Ticket ticket) const { return expected_.find(ticket); }
  Client* requester(node::Ticket ticket) const {
    const Expected* request = expected(ticket);
    return request == nullptr ? nullptr : request->client;
  }

  UndecidedReads& undecided_reads() { return undecided_reads_; }
  ReplyForecast& forecast() { return forecast_; }

 private:
  state::Activity& activity_;
  node::TicketTable<Expected> expected_;
  UndecidedReads undecided_reads_;
  ReplyForecast forecast_;
};

}  // namespace coterie::server
