// Commands whose reply is about the clients of the whole cluster: PUBSUB, CLIENT LIST, KILL and
// UNBLOCK. Their functions answer for one node. The same words go to the other nodes as a question
// (server/node/control/questions.h), each runs the same function, and the replies are merged:
// numbers are added, lists joined. For a node that is linked to this one and does not answer in
// time, PUBSUB uses its replicated counts, and CLIENT gets an error. A node that has lost its link
// or is silent for seconds counts as down, except for CLIENT KILL USER. At the cluster port, the others
// are not asked about a command that declares AtClusterPort::own_share.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/clients/scheduler.h"
#include "coterie/server/connection/pubsub/subscriptions.h"

namespace coterie::server {

// Different questions of one transaction; a further one is answered with an error.
inline constexpr size_t questions_per_transaction_max = 1'024;

inline constexpr std::string_view no_such_client_error = "ERR No such client";

// How the answers of all nodes become one reply. A definition names its rule (LocalCommand::merged_by).
struct MergeRule;
namespace merge_rules {
extern const MergeRule channels, shard_channels;        // the names, each once
extern const MergeRule subscribers, shard_subscribers;  // the sum for each name
extern const MergeRule patterns;                        // the number of different ones
extern const MergeRule lines;                           // one text after the other
extern const MergeRule outcomes;   // of an action that only some nodes can carry out
extern const MergeRule unblocks;   // the same, on a client
extern const MergeRule kills;      // the same, if the request names a client or a user
extern const MergeRule inquiries;  // none: the function itself asks the others, by inquire()
}  // namespace merge_rules

class OtherNodes {
 public:
  OtherNodes(const NodeContext& context, const Clients& clients, const KnownUsers& known_users,
             Scheduler& scheduler, const Subscriptions& subscriptions)
      : context_(context),
        clients_(clients),
        known_users_(known_users),
        scheduler_(scheduler),
        subscriptions_(subscriptions) {}

  // A reply that a connection owes: the client, and the sequence number in its ReplyQueue.
  using ReplyId = std::pair<ClientId, uint64_t>;

  // Gives the client's current command its reply: `own`, with the replies of the other nodes merged
  // in if the command, or a command of the transaction, is one of those above.
  void answer(Client& client, const state::CommandDefinition& command, Words words, Reply own);
  void answer(Client& client, const ReplyPlan& plan, Reply own);
  // Asks the others about an EXEC that goes through the log: they answer meanwhile.
  void ask(ReplyId id, const ReplyPlan& plan);
  // Takes this node's reply. True: `reply` is now the whole. False: the whole comes later, through
  // Client::on_answer.
  bool complete(ReplyId id, Reply& reply);
  // For a command that depends on the others: the texts that they answer, without errors. None: they
  // are being asked. The command is then held, and its client is resumed when they have answered.
  std::optional<std::vector<std::string>> inquire(Client& asker,
                                                  const std::vector<std::string>& words);
  // As Pipeline::unblock. If it returns true, `call` is answered when the log has decided: 1, or 0 if the
  // target was served first or has left. If that takes seconds, it gets an error. REQUIRES: !call.in_transaction
  bool unblock(LocalCall& call, Client& target, Reply its_reply);
  void forget(ClientId client);
  // This node's part of SCRIPT KILL or FUNCTION KILL.
  Reply kill_own_scripts(const state::CommandDefinition& command);

  // See node::ClientSink. The client of `call` stands for that of the other node.
  Payload on_question(LocalCall& call);
  void on_answers(node::Ticket ticket, const std::vector<Payload>& answers);
  // When no more commands are started in this turn.
  void end_turn();

 private:
  struct Question;
  struct Owed {
    // By their place in the reply of EXEC; outside of a transaction there is one.
    std::vector<std::pair<size_t, std::shared_ptr<Question>>> questions;
    bool transaction = false;
    size_t unanswered = 0;
    Reply own;  // empty: not there yet
  };

  struct Unblocker {
    std::function<void(Payload)> answer;
    Instant due;
  };

  void add(ReplyId id, size_t place, const MergeRule* rule, std::vector<std::string> words);
  void answer_when_complete(Client& client, Reply own);
  Reply merged(const Owed& owed) const;
  void end_unblocking(ClientId target, Reply reply);

  const NodeContext& context_;
  const Clients& clients_;
  const KnownUsers& known_users_;
  Scheduler& scheduler_;
  const Subscriptions& subscriptions_;
  std::map<ReplyId, Owed> owed_;
  std::map<node::Ticket, std::shared_ptr<Question>> open_;
  std::map<ClientId, std::shared_ptr<Question>> inquiries_;
  std::map<ClientId, Unblocker> unblockers_;            // by target
  std::vector<std::pair<Unblocker, Reply>> unblocked_;  // to be answered in a turn
  // Frames leave after the turn, so equal questions of one turn can be one.
  std::map<std::vector<std::string>, std::shared_ptr<Question>> of_this_turn_;
};

}  // namespace coterie::server
