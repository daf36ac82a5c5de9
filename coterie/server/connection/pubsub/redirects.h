// CLIENT TRACKING ... REDIRECT to a connection of another node, as it happens behind a proxy. The
// node of the client that reads keeps track of its keys, and passes the invalidations on as
// questions (server/node/control/questions.h), which the target's node confirms.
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

namespace coterie::server {

inline constexpr std::string_view no_redirect_target_error =
    "ERR The client ID you want redirect to does not exist";

// The connection that gets a client's invalidations.
struct RedirectTarget {
  ClientId id = 0;    // 0: the client itself
  int64_t token = 0;  // of one on another node (Redirects::make_target); otherwise 0
  auto operator<=>(const RedirectTarget&) const = default;
};

Reply all_keys();  // in the place of a list of keys
// `changed`: an array, or null for all keys. `redirected`: they are another client's.
void send_invalidation(Client& receiver, const Reply& changed, bool redirected);

class Redirects {
 public:
  // Of the invalidations that wait for one target; beyond, one for all keys replaces them.
  static constexpr size_t waiting_bytes_max = 4u << 20;
  static constexpr unsigned attempts_max = 6;  // in a row, that are not confirmed

  // Told of a target that is `gone`, or else cannot be reached.
  using Lost = std::function<void(RedirectTarget target, bool gone)>;

  Redirects(const NodeContext& context, const Clients& clients, Lost lost)
      : context_(context), clients_(clients), lost_(std::move(lost)) {}

  // Notes that `target` gets another client's invalidations. Returns a number above 0 that tells it
  // from a connection that has the same id after a restart of this node.
  int64_t make_target(Client& target) const;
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

  const NodeContext& context_;
  const Clients& clients_;
  Lost lost_;
  std::map<node::Ticket, LookUp> look_ups_;
  std::map<RedirectTarget, Delivery> deliveries_;  // only while something is to be confirmed
  std::map<node::Ticket, RedirectTarget> under_way_;
};

}  // namespace coterie::server
