// The Redis servers that follow this node (sync_client.h), the frozen copies for those that follow any node, and
// the clients that wait for the followers to catch up.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/connection/sync_clients/greeting.h"
#include "coterie/server/connection/sync_clients/setbacks.h"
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
  // Those that keep asking in vain, and are not among all() right now.
  std::vector<const Setbacks::Setback*> refused() const;

  // For PSYNC. Returns the error, or nothing if the client now gets no further replies.
  // REQUIRES: it has no command under way
  std::string add(Client& client, std::string_view history, uint64_t offset);
  void on_acknowledged(ClientId id, uint64_t offset);
  // Answers the client's command when all followers have the writes that were acknowledged before it.
  void await(Client& client, Duration timeout);
  // For WAIT. Answers with how many followers and other nodes have those writes, when that is as many as `wanted`.
  // `nodes`: so many of them can be nodes.
  void await_count(Client& client, const node::ReplicasWanted& wanted, int64_t nodes);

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
    // Only of WAIT.
    std::optional<int64_t> wanted = std::nullopt;
    node::Ticket ticket = 0;  // 0: the nodes have been counted
    int64_t nodes = 0;
  };

  void tend();
  bool may_follow(const ClientInfo& client) const;
  std::string obstacle() const;
  void note_end(const SyncClient& follower);
  // Both are empty if it is too early.
  Reply answer_to(const Waiting& wait) const;
  Reply count_for(Waiting& wait);

  const NodeContext& context_;
  const Clients& clients_;
  state::SyncMarks marks_;
  std::map<ClientId, SyncGreeting> greetings_;
  std::map<ClientId, SyncClient> sync_clients_;
  std::map<ClientId, Waiting> waits_;
  Setbacks setbacks_;
};

}  // namespace coterie::server
