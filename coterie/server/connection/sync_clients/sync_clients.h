// The Redis servers that follow this node (sync_client.h), the frozen copies for those that follow any node, and
// the clients that wait for the followers to catch up.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "coterie/server/connection/sync_clients/greeting.h"
#include "coterie/server/connection/sync_clients/sync_client.h"

namespace coterie::server {

class SyncClients {
 public:
  static constexpr size_t sync_clients_max = 4;

  SyncClients(const NodeContext& context, const Clients& clients)
      : context_(context), clients_(clients) {}

  state::SyncMarks& marks() { return marks_; }
  SyncGreeting& greeting_of(ClientId id) { return greetings_[id]; }
  const std::map<ClientId, SyncClient>& all() const { return sync_clients_; }

  // For PSYNC. Returns the error, or nothing if the client now gets no further replies.
  // REQUIRES: it has no command under way
  std::string add(Client& client, std::string_view history, uint64_t offset);
  void on_acknowledged(ClientId id, uint64_t offset);
  // Answers the client's command when all followers have the writes that were acknowledged before it.
  void await(Client& client, Duration timeout);

  void turn() {
    if (!marks_.empty() || !sync_clients_.empty() || !waits_.empty()) tend();
  }
  void on_reply(node::Ticket ticket, const Reply& reply);
  void forget(ClientId id);

 private:
  struct Waiting {
    uint64_t sequence = 0;  // of the reply
    Instant deadline;
    std::map<ClientId, uint64_t> rounds;  // that each follower must acknowledge
  };

  void tend();
  bool may_follow(const ClientInfo& client) const;
  std::string obstacle() const;
  Reply answer_to(const Waiting& wait) const;  // empty: not yet

  const NodeContext& context_;
  const Clients& clients_;
  state::SyncMarks marks_;
  std::map<ClientId, SyncGreeting> greetings_;
  std::map<ClientId, SyncClient> sync_clients_;
  std::map<ClientId, Waiting> waits_;
};

}  // namespace coterie::server
