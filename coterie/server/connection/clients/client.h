// One client of a node, as commands and the node's services see it: what it has chosen, its
// transaction, watches, subscriptions and pipeline, its output, and the ways to close it. The loop
// that reads its requests is Connection (server/connection/connection.h).
//
// A client may write all of a long pipeline before it reads the first reply. So replies are kept
// for it, and its commands wait for it to read only when room is short (output_budget.h).
#pragma once

#include <string>

#include "coterie/server/connection/clients/byte_stream.h"
#include "coterie/server/connection/clients/client_info.h"
#include "coterie/server/connection/clients/client_subscriptions.h"
#include "coterie/server/connection/clients/clients.h"
#include "coterie/server/connection/clients/outbox.h"
#include "coterie/server/connection/clients/pipeline.h"
#include "coterie/server/connection/clients/transaction.h"
#include "coterie/server/connection/clients/watches.h"
#include "coterie/server/resp/request_parser.h"

namespace coterie::server {

// Why a client's next request was held back when it was last tried. Each value names who resumes the
// client. If several reasons hold, this is the first that was met, and the next try finds the others.
enum class Wait : uint8_t {
  nothing,        // but more input
  turn,           // Scheduler: the others come first
  load,           // Scheduler: the node has too much under way
  pause,          // Scheduler: CLIENT PAUSE, or a long script
  replies,        // Pipeline: earlier commands are under way
  output,         // share_output(): there is no room for replies
  subscriptions,  // SubscriptionReports: a change has yet to be counted
  rate,           // Tenants
  users,          // Logins: a refresh
  token_check,    // TokenLogins
  catch_up,       // BoundedReads
  other_nodes,    // OtherNodes::inquire
};

class Client : public PipelineOwner {
 public:
  virtual ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  Transaction& transaction() { return transaction_; }
  const Transaction& transaction() const { return transaction_; }
  Watches& watches() { return watches_; }
  const Watches& watches() const { return watches_; }
  ClientSubscriptions& subscriptions() { return subscriptions_; }
  const ClientSubscriptions& subscriptions() const { return subscriptions_; }
  Pipeline& pipeline() { return pipeline_; }
  const Pipeline& pipeline() const { return pipeline_; }
  void set_authenticated(bool authenticated);  // for Logins only

  // --- Output.
  // From its own command: a push message, whatever CLIENT REPLY says. REQUIRES: no command is under way
  void push(const Reply& message);
  // From elsewhere: a push message, already in the client's protocol.
  void deliver(const Payload& message);
  void on_answer(uint64_t sequence, Reply reply);
  void end_answers();  // after Pipeline::take_answer
  // As deliver(), but behind the next reply, or at stop_awaiting_reply().
  void deliver_behind_reply(const Payload& message) { outbox_.push_behind_reply(message); }
  void stop_awaiting_reply();
  // See Outbox. REQUIRES: no command is under way
  void withhold_output(uint64_t until) { outbox_.withhold_until(until); }
  bool release_output(uint64_t up_to);  // true: nothing is withheld any more
  const Outbox& outbox() const { return outbox_; }
  void touch() { host_.touch(); }

  // --- Closing.
  void close_when_sent();  // close_after_replies() from outside its own command
  void close_at_once();    // unsent replies are dropped
  // At once, with a line in the log: "client 127.0.0.1:5 closed: `reason`".
  void close_for(const std::string& reason);
  // Its request has not become complete in its time: it is told so and closed.
  void give_up_request();
  bool ending() const { return ending_; }
  bool cut_off() const { return cut_off_; }  // see ByteStream

  // --- Input and memory.
  virtual bool wants_input() const = 0;
  // Called by the part that holds back the current request, and will schedule the client.
  void wait_for(Wait reason) { wait_ = reason; }
  bool input_waits() const { return wait_ != Wait::nothing; }
  bool paused() const { return wait_ == Wait::pause; }
  SocketFacts socket() const { return host_.socket(); }
  size_t input_bytes() const { return parser_.waiting_bytes(); }
  size_t input_buffer_bytes() const { return parser_.buffer_bytes(); }
  size_t output_bytes() const {
    return pipeline_.replies().ready_bytes() + outbox_.size_bytes() + host_.unsent_bytes();
  }
  // What waits in memory for this client to read, to say EXEC, or for others (see
  // ConnectionLimits).
  size_t memory_bytes() const;
  size_t total_bytes() const;  // all memory that it takes, about
  Backlog backlog() const;
  // Its commands under way wait until there is room for their replies.
  void recall_commands();

 protected:
  Client(const Pipeline::Shared& shared, Clients& clients, WatchedKeys& watched_keys,
         ClientInfo info, StreamHost& host);

  // Gives up its transaction, its watches, and its part in the sums of all clients.
  void release_memory();
  void flush();
  void finish();
  void account_input();
  void account_memory();
  void note_reading();
  // Far more is expected for it than the node has room for.
  bool has_asked_too_much() const;
  // Whether more of its input is read while its commands wait for it to read.
  bool may_hold_more_input() const;

  resp::RequestParser parser_;
  Outbox outbox_;
  Pipeline pipeline_;

  Wait wait_ = Wait::nothing;
  bool scheduled_ = false;  // to be resumed in the next turn
  bool cut_off_ = false;
  bool disconnected_ = false;

 private:
  friend class Scheduler;
  // Takes up the input that was held back.
  virtual void resume() = 0;
  virtual void resume_next_turn() = 0;
  void check_output();
  const NodeContext& context() const { return pipeline_.shared().context; }
  Counters& counters() const { return pipeline_.shared().measurements.counters; }

  Clients& clients_;
  StreamHost& host_;
  Transaction transaction_;
  Watches watches_;
  ClientSubscriptions subscriptions_;
  size_t accounted_bytes_ = 0;  // of what the parser holds, in the node's InputBudget
  OutputBudget::Share accounted_share_;
  bool had_unread_ = false;  // when that was accounted
  Instant read_at_;
  Instant answered_at_;
};

}  // namespace coterie::server
