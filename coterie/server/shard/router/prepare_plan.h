// Divides requests among the groups so that no group needs a value from another, and puts the groups'
// replies together again. MSET, DEL and their like are divided by key, and a MULTI by command.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/shard/groups/call_trace.h"
#include "coterie/server/shard/router/request.h"

namespace coterie::shard {

class PreparePlan {
 public:
  // What one group executes, and what it has answered.
  struct Share {
    GroupId group;
    std::string commands = {};               // one encoding (batch.h) after the other
    std::vector<node::Ticket> tickets = {};  // these three: one for each command
    std::vector<Reply> replies = {};
    std::vector<CallTrace> traces = {};
    std::vector<state::Guard> guards = {};
  };

  // Takes as many requests from the front as can be prepared together, which may be none. Their encodings
  // outlive the plan.
  PreparePlan(Routing& routing, std::span<const Request* const> requests);

  size_t requests() const { return requests_.size(); }
  std::span<Share> shares() { return shares_; }  // the first one publishes all messages
  std::vector<GroupId> participants() const;
  bool is_indivisible() const { return indivisible_; }  // as in state::Prepare

  // REQUIRES of both: each share has its replies and traces
  std::vector<Reply> replies() const;
  // Tells the node's statistics of the requests, as if one server had executed them.
  void report(node::ClientSink& clients) const;

 private:
  class Builder;
  struct Fragment {
    size_t share = 0, position = 0;
  };
  struct Command {
    state::CommandView view;
    size_t first = 0, count = 0;  // of `fragments_`
  };
  struct Planned {
    node::Ticket ticket = 0;
    bool is_multi = false;
    size_t first = 0, count = 0;  // of `commands_`
  };

  Reply reply_of(const Command& command) const;
  void add_to_trace(const Command& command, Duration words_from, CallTrace& trace) const;

  std::vector<Share> shares_;
  std::vector<Fragment> fragments_;
  std::vector<Command> commands_;
  std::vector<Planned> requests_;
  bool indivisible_ = false;
};

}  // namespace coterie::shard
