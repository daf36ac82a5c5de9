// CLIENT TRACKING ... REDIRECT to a connection of another node, as it happens behind a proxy. The
// node of the client that reads keeps track of its keys, and passes the invalidations on as
// questions (server/node/questions.h), which the target's node confirms.
//
// No client keeps an outdated value unnoticed: what is not confirmed is replaced by an invalidation
// of all keys, and if that cannot be delivered either, the connections that track are closed.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/connection/clients/client.h"
#include "coterie/server/connection/clients/tracking.h"

namespace coterie::server {

class Redirects {
 public:
  // Of the invalidations that wait for one target; beyond, one for all keys replaces them.
  static constexpr size_t waiting_bytes_max = 4u << 20;
  static constexpr unsigned attempts_max = 6;  // in a row, that are not confirmed

  explicit Redirects(Services& services) : services_(services) {}

  // Finds the client `id` on its node. If it is there, the reply to `client` is what `found` returns;
  // otherwise it is an error that says why. REQUIRES: another node gives out that id
  using Found = std::function<Reply(Client& client, RedirectTarget target)>;
  void look_up(Client& client, ClientId id, Found found);
  // `keys`: an array, or null for all keys.
  void send(RedirectTarget target, const Reply& keys);

  void turn() {
    if (!deliveries_.empty()) start_deliveries();
  }
  // See node::ClientSink. None, false: the question is not one of this class.
  std::optional<Payload> on_question(const std::vector<std::string>& words);
  bool on_answers(node::Ticket ticket, const std::vector<Payload>& answers);

 private:
  struct LookUp {
    ClientId client;
    uint64_t sequence;
    ClientId target;
    Found found;
  };
  struct Delivery {
    std::string waiting;      // one list of keys after the other
    node::Ticket ticket = 0;  // of those that are under way
    unsigned failures = 0;
    Instant retry_at{0};
  };

  void end_look_up(const LookUp& look_up, std::optional<int64_t> token);
  void start_deliveries();
  void end_delivery(RedirectTarget target, std::optional<int64_t> delivered);

  Services& services_;
  std::map<node::Ticket, LookUp> look_ups_;
  std::map<RedirectTarget, Delivery> deliveries_;  // only while something is to be confirmed
  std::map<node::Ticket, RedirectTarget> under_way_;
};

}  // namespace coterie::server
