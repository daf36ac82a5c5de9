// One client's connection: a machine over bytes. Requests come in, replies go out in the order of
// the requests, and in between the node is asked through its Gateway, which answers when it likes.
//
// What a connection promises about order, whatever the gateway's timing: a command sees the effects
// of the earlier commands of its connection and not those of later ones.
//   1. Writes go through the log, in the order in which they came; the log keeps it.
//   2. While a write is under way, reads go through the log too (Gateway::write takes them). A read
//      that comes in the same turn before a write is sent only when the turn's commands are known,
//      so that it too goes through the log.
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
// What is held back stays unparsed in the input buffer. It is taken up in a later turn (Hub::turn),
// never from within a call of the gateway; so the gateway is never called from within its own
// calls.
//
// A client may write all of a long pipeline before it reads the first reply. So nothing here waits
// for the client to read: replies are kept for it up to a limit, beyond which it is closed.
#pragma once

#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/server/connection/output.h"
#include "coterie/server/connection/reply_queue.h"
#include "coterie/server/connection/settings.h"
#include "coterie/server/connection/socket_facts.h"
#include "coterie/server/connection/subscriptions.h"
#include "coterie/server/connection/transaction.h"
#include "coterie/server/node/gateway.h"
#include "coterie/server/resp/request_parser.h"
#include "coterie/server/state/execution/command.h"

namespace coterie::server {

class Hub;
using Words = std::span<const std::string_view>;

// Whoever carries the connection's bytes. Valid until on_disconnect() has returned.
class ConnectionHost {
 public:
  // Something of wants_input(), closed() or output() has changed outside of on_bytes and
  // on_end_of_input.
  virtual void touch() = 0;
  // Bytes taken from output() that have not left yet. The connection's on_sent() is called when
  // they have become fewer.
  virtual size_t unsent_bytes() const = 0;
  virtual SocketFacts socket() const { return {}; }

 protected:
  ~ConnectionHost() = default;
};

// What a client has told about itself and chosen.
struct ClientInfo {
  ClientId id = 0;
  std::string remote;  // address:port
  Instant created;
  Instant last_active;
  std::string name, client_library, client_library_version;
  uint8_t db = 0;
  resp::Protocol protocol = resp::Protocol::resp2;
  bool authenticated = false;
  bool stale_reads = false;  // READONLY
  bool no_evict = false;
  bool no_touch = false;
  bool tracking = false;       // tracking.h
  bool caching_given = false;  // CLIENT CACHING, for the next command
  bool monitor = false;        // Recorder::set_monitor
  bool upper_case = false;     // it wrote the name of its last command so
  enum class Replies : uint8_t { on, off, skip_next, skip_this } replies = Replies::on;
  // A connection that uses only the commands of a Sentinel, SENTINEL among them, is told by INFO that
  // it has reached one.
  enum class Use : uint8_t { unknown, sentinel, server } use = Use::unknown;
  int64_t redirect_token = 0;  // Tracking::make_target; 0: it gets no other client's invalidations
  std::string_view last_command = "NULL";  // "client|list"
};

enum class Outcome : uint8_t {
  done,
  held,  // nothing has been done: the command is to be tried again later
};

// The reads whose route is not decided yet (rule 2), of the connection that is taking in its input.
// None is left when that is done, so all connections of a hub share the room for them.
struct UndecidedReads {
  struct Read {
    const state::CommandDefinition* command;
    uint8_t db;
    bool stale;
    size_t words_count;
    uint64_t sequence;
  };
  std::vector<Read> reads;
  std::vector<std::string_view> words;  // of one after the other; views into the input
};

class Connection {
 public:
  Connection(Hub& hub, ClientInfo info, ConnectionHost& host);
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // --- The bytes' side. See server/serve/byte_stream.h, which says the same for sockets.
  // Not after on_end_of_input, on_disconnect, or once closed()
  void on_bytes(std::string_view bytes);
  void on_end_of_input();
  bool wants_input() const;
  bool closed() const { return closed_; }
  bool cut_off() const { return cut_off_; }
  std::vector<Payload>& output() { return output_.pieces(); }
  std::vector<Payload>& next_output() { return output_.next_pieces(); }
  void on_sent();
  void on_disconnect();  // the last call

  // --- The hub's side.
  void on_answer(uint64_t sequence, Reply reply);
  // The same for several: take_answer for each, then end_answers if one of them has returned true.
  bool take_answer(uint64_t sequence, Reply&& reply);
  void end_answers();
  // A push message, already in the connection's protocol.
  void deliver(const Payload& message);
  // Rule 6: further output waits until release_output() is called with this number or a higher one.
  // The numbers rise. REQUIRES: !waiting()
  void withhold_output(uint64_t until) { withheld_until_ = until; }
  bool release_output(uint64_t up_to);  // true: nothing is withheld any more
  // Takes up what was held back.
  void resume();
  // Its request has not become complete in its time: it is told so and closed.
  void give_up_request();
  // What waits in memory for this client to read, to say EXEC, or for others (see
  // ConnectionLimits).
  size_t memory_bytes() const;
  // Closes it, unsent replies and all, with a line in the log: "client 127.0.0.1:5 closed:
  // `reason`".
  void close_for(const std::string& reason);
  void touch() { host_.touch(); }
  // Answers with an error and closes, before anything was asked.
  void turn_away(std::string_view error);
  bool scheduled = false;  // the hub's own

  // --- The commands' side (commands_*.cc).
  ClientInfo& info() { return info_; }
  const ClientInfo& info() const { return info_; }
  Transaction& transaction() { return transaction_; }
  void set_authenticated(bool authenticated);
  // Commands are under way, or replies wait for them.
  bool waiting() const { return !replies_.empty(); }
  bool reads_under_way() const { return replies_.reads_under_way() > 0; }
  // Sends a push message at once, whatever CLIENT REPLY says. REQUIRES: !waiting()
  void push(const Reply& message);
  // Answers in order of the commands; for replies that are known now.
  void answer(Reply reply);
  // The same, with the replies of the other nodes merged in where the command, or a command of the
  // transaction, is about all of them (other_nodes.h).
  void answer_for_all_nodes(const state::CommandDefinition& command, Words words, Reply own);
  void answer_for_all_nodes(const ReplyPlan& plan, Reply own);
  // The reply will be given to on_answer with the number that is returned; rule 4.
  uint64_t answer_later(node::Ticket ticket = 0);
  // The reply is that of the ticket, which may wait for ever, as BLPOP does.
  void block_on(node::Ticket ticket);
  // Through the log; rule 1 and 2. REQUIRES: !reads_under_way()
  void ask_log(const state::CommandDefinition& command, uint8_t db, Words args,
               std::unique_ptr<ReplyPlan> plan = nullptr);
  // Past the log. REQUIRES: nothing is under way through it
  void ask_read(const state::CommandDefinition& command, uint8_t db, Words args, bool stale,
                std::unique_ptr<ReplyPlan> plan);
  // Ends the command that waits for others, with `reply`. False: none waits.
  bool unblock(Reply reply);
  // From the node's answer to the reply.
  Reply resolve(PublishPlan& plan, Reply answer);
  Reply resolve(WatchPlan& plan, Reply answer);
  Reply resolve(ExecPlan& plan, Reply answer);
  Reply resolve(FunctionPlan& plan, Reply answer) { return plan.reply_to(std::move(answer)); }
  // Rule 4, for the command that was asked last.
  void hold_what_follows() { barrier_ = true; }
  void close_after_replies() { ending_ = true; }
  void close_at_once();
  // The same as close_after_replies(), for another connection than the one whose command runs.
  void close_when_sent();

  Watches& watches() { return watches_; }
  const Watches& watches() const { return watches_; }

  using Names = std::set<std::string, std::less<>>;
  Names& channels() { return channels_; }
  Names& patterns() { return patterns_; }
  const Names& channels() const { return channels_; }
  const Names& patterns() const { return patterns_; }
  Names& shard_channels() { return shard_channels_; }
  const Names& shard_channels() const { return shard_channels_; }
  size_t subscriptions() const {
    return channels_.size() + patterns_.size() + shard_channels_.size();
  }
  size_t subscription_bytes = 0;
  void unsubscribe_all();  // REQUIRES: !waiting(), if it has subscriptions

  // For CLIENT LIST.
  size_t input_bytes() const { return parser_.waiting_bytes(); }
  size_t input_buffer_bytes() const { return parser_.buffer_bytes(); }
  size_t output_bytes() const {
    return replies_.ready_bytes() + withheld_bytes_ + output_.size_bytes() + host_.unsent_bytes();
  }
  uint64_t output_bytes_total() const { return output_.total_bytes(); }
  size_t replies_waiting() const { return replies_.size(); }
  const Transaction& transaction() const { return transaction_; }
  const ReplyQueue& replies() const { return replies_; }
  bool blocked() const { return blocking_; }
  bool ending() const { return ending_; }
  bool paused() const { return paused_; }
  SocketFacts socket() const { return host_.socket(); }
  size_t gathered_output_bytes() const { return output_.gathered_bytes(); }
  size_t total_bytes() const;  // all memory that it takes, about

 private:
  void process();
  bool may_go_on() const;
  uint64_t owe_reply(Words args = {});
  void expect(uint64_t sequence, node::Ticket ticket, Route route);
  void output_ready_replies();
  void flush();
  void finish();
  void send(const Reply& reply);
  void withhold(Payload bytes);
  void answer_when_complete(Reply own);
  void check_output();
  void account_input();
  void account_memory();

  Outcome execute(Words words);
  Outcome refuse(std::string_view error);
  Outcome refuse_unknown(Words words);
  Outcome reject(const state::CommandDefinition& command, std::string_view error);
  Outcome run_recorded(const state::CommandDefinition& command, LocalCall& call);
  Outcome queue(const state::CommandDefinition& command, Words words);
  Outcome read(const state::CommandDefinition& command, Words args);
  Outcome write(const state::CommandDefinition& command, Words args);
  Outcome answer_locally(const state::CommandDefinition& command, Words words);
  void command_done();
  void decide_reads(Route route);
  bool silent() const;

  Hub& hub_;
  ConnectionHost& host_;
  ClientInfo info_;
  resp::RequestParser parser_;
  size_t accounted_bytes_ = 0;   // of what the parser holds, in the hub's budget
  size_t accounted_memory_ = 0;  // of memory_bytes(), in the hub's sum
  ReplyQueue replies_;
  Output output_;
  std::vector<std::pair<uint64_t, Payload>> withheld_;  // each with the number that it waits for
  size_t withheld_bytes_ = 0;
  uint64_t withheld_until_ = 0;  // 0: nothing is withheld
  Transaction transaction_;
  Watches watches_;
  Names channels_, patterns_, shard_channels_;

  bool barrier_ = false;      // rule 4: nothing is started until replies_ is empty
  bool input_waits_ = false;  // input waits for something other than more input
  bool end_of_input_ = false;
  bool blocking_ = false;  // the barrier is a command that waits for others
  bool paused_ = false;    // its next command is held back by CLIENT PAUSE
  bool ending_ = false;    // no more is read or started; closed when the replies have gone
  bool closed_ = false;
  bool cut_off_ = false;
  bool disconnected_ = false;
};

}  // namespace coterie::server
