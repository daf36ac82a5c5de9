// The Redis servers that follow this node (follower.h), the frozen copies for those that follow any node, and
// the clients that wait for the followers to catch up.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "coterie/server/connection/followers/follower.h"
#include "coterie/server/connection/followers/greeting.h"

namespace coterie::server {

class Followers {
 public:
  static constexpr size_t followers_max = 4;

  Followers(const NodeContext& context, const Clients& clients)
      : context_(context), clients_(clients) {}

  state::FollowerMarks& marks() { return marks_; }
  FollowerGreeting& greeting_of(ClientId id) { return greetings_[id]; }
  const std::map<ClientId, Follower>& all() const { return followers_; }

  // For PSYNC. Returns the error, or nothing if the client now gets no further replies.
  // REQUIRES: it has no command under way
  std::string add(Client& client, std::string_view history, uint64_t offset);
  void on_acknowledged(ClientId id, uint64_t offset);
  // Answers the client's command when all followers have the writes that were acknowledged before it.
  void await(Client& client, Duration timeout);

  void turn() {
    if (!marks_.empty() || !followers_.empty() || !waits_.empty()) tend();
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
  state::FollowerMarks marks_;
  std::map<ClientId, FollowerGreeting> greetings_;
  std::map<ClientId, Follower> followers_;
  std::map<ClientId, Waiting> waits_;
};

}  // namespace coterie::server
