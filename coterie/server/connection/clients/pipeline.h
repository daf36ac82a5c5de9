// The commands of one client that are under way. Replies go out in the order of the requests, and in
// between the node is asked through its Gateway, which answers when it likes.
//
// What a pipeline promises about order, whatever the gateway's timing: a command sees the effects
// of the earlier commands of its connection and not those of later ones.
//   1. Writes go through the log, in the order in which they came; the log keeps it.
//   2. While a write is under way, Gateway::write takes reads too, and keeps their place in the log. A read
//      that comes in the same turn before a write is sent only when the turn's commands are known,
//      so that it takes the same way. "Through the log" below includes these reads.
//   3. While reads are under way that do not go through the log, a write is held back until they
//      are answered: executed later, such a read might see it. Therefore reads and log commands are
//      never under way together.
//   4. A command that may wait for others (BLPOP), WATCH, and an EXEC whose reply has an effect on
//      the connection (SELECT within MULTI) hold back all that follows until they are answered.
//   5. WATCH, and SUBSCRIBE and its kin, are held back until all earlier commands are answered: a
//      revision must not be older than what the client has already seen, and a RESP2 client could
//      not tell a message from a reply.
//   6. Their confirmations, and all output behind them, are withheld until the cluster has counted
//      the change (subscription_reports.h). Meanwhile only more of their kind are started.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "coterie/server/connection/clients/outbox.h"
#include "coterie/server/connection/clients/reply_queue.h"
#include "coterie/server/connection/clients/settings.h"
#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/state/execution/command.h"

namespace coterie::server {

class Client;
class Services;
using Words = std::span<const std::string_view>;

class Pipeline {
 public:
  Pipeline(Services& services, Client& client, Outbox& outbox)
      : services_(services), client_(client), outbox_(outbox) {}

  // Commands are under way, or replies wait for them.
  bool waiting() const { return !replies_.empty(); }
  bool reads_under_way() const { return replies_.reads_under_way() > 0; }
  bool blocked() const { return blocking_; }  // by a command that waits for others
  // Whether another command may be started, as far as that does not depend on the command.
  bool has_room(const ConnectionLimits& limits) const {
    return !barrier_ && replies_.size() < limits.unanswered_max &&
           replies_.unanswered_bytes() < limits.unanswered_bytes_max;
  }
  const ReplyQueue& replies() const { return replies_; }

  // --- For the response times. The commands that follow have waited since `when`.
  void input_arrived(Instant when) { input_at_ = when; }
  // Around the start of each command. `done`: it was not held back.
  void begin_timing(const state::CommandDefinition& command) { timed_ = &command; }
  void end_timing(bool done) {
    if (timed_ != nullptr) end_timing_at_once(done);
  }

  // --- The ways in which the current command gets its reply.
  // The reply is known now.
  void answer(Reply reply);
  // The same, with the replies of the other nodes merged in where the command, or a command of the
  // transaction, is about all of them (other_nodes.h).
  void answer_for_all_nodes(const state::CommandDefinition& command, Words words, Reply own);
  void answer_for_all_nodes(const ReplyPlan& plan, Reply own);
  // The reply will be given to Client::on_answer with the number that is returned; rule 4.
  uint64_t answer_later(node::Ticket ticket = 0);
  // The reply is that of the ticket, which may wait for ever, as WAIT does.
  void block_on(node::Ticket ticket);
  // The reply is that of the ticket, and later commands need not wait for it.
  void answer_by(node::Ticket ticket, Words args);
  // Through the log; rule 1 and 2. REQUIRES: !reads_under_way()
  void ask_log(const state::CommandDefinition& command, uint8_t db, Words args,
               std::unique_ptr<ReplyPlan> plan = nullptr);
  // The same for a command that may wait for ever, as BLPOP does.
  void block_in_log(const state::CommandDefinition& command, Words args);
  // Past the log. REQUIRES: nothing is under way through it
  void ask_read(const state::CommandDefinition& command, uint8_t db, Words args, bool stale,
                std::unique_ptr<ReplyPlan> plan);
  // Rule 2: the read takes the route of the next ask_log(), ask_read() or decide_reads(). `args`
  // must be valid until then.
  void defer_read(const state::CommandDefinition& command, Words args);
  // Rule 4, for the command that was asked last.
  void hold_what_follows() { barrier_ = true; }

  // Ends the command that waits for others, with `reply`. False: none waits.
  bool unblock(Reply reply);
  void decide_reads(Route route);
  // The node has answered. If this returns true, Client::end_answers() is due.
  bool take_answer(uint64_t sequence, Reply&& reply);
  // Moves the replies that are ready to the outbox.
  void flush();
  void withdraw_blocked();  // REQUIRES: blocked()
  void withdraw_all();

 private:
  uint64_t owe_reply(Words args = {});
  void expect(uint64_t sequence, node::Ticket ticket, Route route);
  void withdraw(node::Ticket ticket);
  void answer_when_complete(Reply own);
  void output_ready_replies();
  void end_timing_at_once(bool done);

  Services& services_;
  Client& client_;
  Outbox& outbox_;
  ReplyQueue replies_;
  Instant input_at_;
  const state::CommandDefinition* timed_ = nullptr;  // until it is owed a reply
  bool barrier_ = false;   // rule 4: nothing is started until replies_ is empty
  bool blocking_ = false;  // the barrier is a command that waits for others
};

}  // namespace coterie::server
