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
//   7. Commands that were recalled for lack of room still count as under way. They are asked again in
//      their order, and until then nothing else is started.
//   8. A stale read is held back behind a linearizable one, which may see a newer state.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/server/connection/clients/known_users.h"
#include "coterie/server/connection/clients/outbox.h"
#include "coterie/server/connection/clients/reply_queue.h"
#include "coterie/server/connection/clients/requests.h"
#include "coterie/server/connection/context/node_context.h"
#include "coterie/server/connection/statistics/measurements.h"
#include "coterie/server/state/execution/command.h"

namespace coterie::server {

class Client;
class Primaries;
using Words = std::span<const std::string_view>;

// What a pipeline needs of its client. An ordinary read or write calls none of the virtual functions.
class PipelineOwner {
 public:
  static constexpr uint64_t charged_bytes = 4'096;

  ClientInfo& info() { return info_; }
  const ClientInfo& info() const { return info_; }
  bool input_ended() const { return end_of_input_; }
  void close_after_replies() { ending_ = true; }  // from its own command
  bool closed() const { return closed_; }         // see ByteStream

  // The command that is owed the reply `sequence` is about to go to the log.
  virtual void begin_plan(uint64_t sequence, const ReplyPlan& plan) = 0;
  // Turns the node's answer into the reply. False: the reply comes later, through Client::on_answer.
  virtual bool end_plan(uint64_t sequence, ReplyPlan& plan, Reply& answer) = 0;
  // A client with a TenantShare gets a reply of `charged_bytes` or more.
  virtual void charge_reply(size_t bytes) = 0;
  // A reply to a client that tracks keys has gone to the outbox.
  virtual void on_tracked_reply() = 0;

 protected:
  explicit PipelineOwner(ClientInfo info) : info_(std::move(info)) {}
  ~PipelineOwner() = default;

  ClientInfo info_;
  bool end_of_input_ = false;
  bool ending_ = false;  // no more is read or started; closed when the replies have gone
  bool closed_ = false;
};

class Pipeline {
 public:
  // What the pipelines of a node have in common. It outlives them.
  struct Shared {
    const NodeContext& context;
    Measurements& measurements;
    Requests& requests;
    const KnownUsers& known_users;
    const Primaries& primaries;
  };

  // `client` is the owner, as Requests and the audit log name it.
  Pipeline(const Shared& shared, PipelineOwner& owner, Client& client, Outbox& outbox)
      : shared_(shared), owner_(owner), client_(client), outbox_(outbox) {}

  const Shared& shared() const { return shared_; }
  // Commands are under way, or replies wait for them.
  bool waiting() const { return !replies_.empty(); }
  bool reads_under_way() const { return replies_.reads_under_way() > 0; }
  bool holds_stale_reads() const { return holds_stale_reads_; }  // rule 8
  bool blocked() const { return blocking_; }  // by a command that waits for others
  // Whether another command may be started, as far as that does not depend on the command.
  bool has_room(const ConnectionLimits& limits) const {
    return !barrier_ && replies_.size() < limits.unanswered_max &&
           replies_.unanswered_bytes() < limits.unanswered_bytes_max &&
           expected_bytes() < limits.output.window_bytes && recalled_.empty();
  }
  const ReplyQueue& replies() const { return replies_; }

  // --- The size of replies (output_budget.h).
  uint64_t usual_reply_bytes() const { return usual_reply_bytes_; }
  void assume_replies_of(uint64_t bytes) { usual_reply_bytes_ = bytes; }
  // Of the commands that the node has been asked, or is about to be.
  uint64_t expected_bytes() const {
    if (blocking_) return replies_.guessed_bytes();
    const uint64_t asked =
        recalled_.empty() ? replies_.size() : recalled_.back().first - replies_.begin_sequence();
    return std::max<uint64_t>(replies_.guessed_bytes(), asked * usual_reply_bytes_);
  }
  // Rule 7, for as many commands as the gateway hands back. Not from within a call of the gateway.
  void recall();
  bool has_recalled() const { return !recalled_.empty(); }
  void ask_next_recalled();  // REQUIRES: has_recalled()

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
  // Rule 4. The reply is that of the ticket. Without one, it will be given to Client::on_answer with
  // the number that is returned.
  uint64_t answer_later(node::Ticket ticket = 0, std::unique_ptr<ReplyPlan> plan = nullptr);
  // The reply is that of the ticket, which may wait for ever, as WAIT does.
  void block_on(node::Ticket ticket);
  // The reply is that of the ticket, and later commands need not wait for it.
  void answer_by(node::Ticket ticket, Words args);
  // For a reply that answer_later() has owed without a ticket, and that is the last.
  void answer_last_by(node::Ticket ticket) {
    expect(replies_.end_sequence() - 1, ticket, Route::none);
  }
  // Through the log; rule 1 and 2. REQUIRES: !reads_under_way()
  void ask_log(const state::CommandDefinition& command, uint8_t db, Words args,
               std::unique_ptr<ReplyPlan> plan = nullptr);
  // The same for a read. False: it was not asked, since more than `window_bytes` would be expected.
  bool read_through_log(const state::CommandDefinition& command, Words args, uint64_t window_bytes);
  // Before a write. Sends the deferred reads past the log if their replies would exceed `window_bytes`.
  void keep_large_reads_apart(uint64_t window_bytes);
  // Like ask_log(), for a command that may wait for ever, as BLPOP does.
  void block_in_log(const state::CommandDefinition& command, Words args);
  // Past the log. `bounds` replace those of the client. REQUIRES: nothing is under way through it
  void ask_read(const state::CommandDefinition& command, uint8_t db, Words args, bool stale,
                std::unique_ptr<ReplyPlan> plan,
                const std::shared_ptr<const node::ReadBounds>& bounds = nullptr);
  // Rule 2: the read takes the route of the next ask_log(), ask_read() or decide_reads(). `args`
  // must be valid until then.
  void defer_read(const state::CommandDefinition& command, Words args);
  // Rule 4, for the command that was asked last.
  void hold_what_follows() { barrier_ = true; }

  // Ends the command that waits for others, with `reply`. False: none waits. Otherwise it may still be served
  // first. `tell` is called when it is answered, with false in that case.
  bool unblock(Reply reply, std::function<void(bool)> tell = nullptr);
  void decide_reads(Route route);
  // Whether the node's answer may show the data of an import to a client that has not asked for that.
  bool is_kept_from_import(uint64_t sequence);
  // The node has answered. If this returns true, Client::end_answers() is due.
  bool take_answer(uint64_t sequence, node::Response&& reply);
  // Moves the replies that are ready to the outbox.
  void flush();
  void withdraw_blocked();  // REQUIRES: blocked()
  void withdraw_all();

 private:
  uint64_t owe_reply(Words args = {});
  void expect(uint64_t sequence, node::Ticket ticket, Route route);
  ReplyForecast::Guess guess_reply(const state::CommandDefinition& read, uint8_t db,
                                   Words args) const;
  void withdraw(node::Ticket ticket);
  bool ask_next_read_of_exec(uint64_t sequence, Reply& answer);
  void output_ready_replies();
  void end_timing_at_once(bool done);

  const Shared& shared_;
  PipelineOwner& owner_;
  Client& client_;
  Outbox& outbox_;
  ReplyQueue replies_;
  std::vector<std::pair<uint64_t, node::Recalled>> recalled_;  // by sequence, the newest first
  uint64_t usual_reply_bytes_ = 0;
  uint64_t largest_write_bytes_ = 0;  // since nothing was under way
  Instant input_at_;
  const state::CommandDefinition* timed_ = nullptr;  // until it is owed a reply
  bool holds_stale_reads_ = false;
  bool barrier_ = false;   // rule 4: nothing is started until replies_ is empty
  bool blocking_ = false;  // the barrier is a command that waits for others
};

}  // namespace coterie::server
