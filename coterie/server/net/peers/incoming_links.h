// The connections that peers dial to us: we answer their preamble and then only receive. At most
// one per peer; a newer one replaces the older, since a peer dials again only when it has given up
// the older. But if it is another process that says it is this peer, while the older still sends,
// the older one stays.
//
// With peer TLS a connection first passes a TlsAcceptor, which bounds what strangers can cost.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "coterie/server/net/peers/peer_network.h"
#include "coterie/server/net/peers/preamble.h"
#include "coterie/server/net/sockets/tcp_listener.h"
#include "coterie/server/net/sockets/tls_acceptor.h"

namespace coterie::world {

class IncomingLinks {
 public:
  // `options` and `loop` outlive it. `on_welcome`: a peer has dialled us, so it is there.
  // `resumed`: its last connection was retired without an incoming_down, and frames may be lost.
  using OnWelcome = std::function<void(NodeId, bool resumed)>;
  IncomingLinks(const NetOptions& options, NetworkLoop& loop, OnWelcome on_welcome);
  ~IncomingLinks();

  Result<void> listen();
  void start();
  uint16_t port() const { return listener_.port(); }
  bool connected(NodeId peer) const { return identified_.contains(peer); }
  bool encrypted(NodeId peer) const;
  // The credentials have been reloaded: every connection is closed, within renewal_delay().
  void renew();
  // The options name other nodes now: closes the connections of those that are gone.
  void drop_strangers();
  void drop_unproven();  // the secret is demanded now
  // See Network::turn_away().
  void turn_away(NodeId peer);

 private:
  struct Connection;
  using ConnectionPtr = std::shared_ptr<Connection>;
  struct Retired {
    uint64_t process = 0;
    TimerId timer = 0;  // the end of patience
  };

  void on_accepted(Descriptor socket, const Endpoint& remote);
  void on_secured(Accepted accepted);
  void await_preamble(Accepted accepted);
  void receive_preamble(const ConnectionPtr& connection);
  void on_preamble(const ConnectionPtr& connection);
  bool awaits_response(const ConnectionPtr& connection, const Preamble& preamble);
  AnswerCode judge(const Preamble& preamble, const Connection& connection) const;
  void exchange_notices(const ConnectionPtr& connection, NodeId from, const std::string& reason);
  void forget_unidentified(const ConnectionPtr& connection, const std::string& reason);
  void answer(const ConnectionPtr& connection, AnswerCode answer_code);
  void welcome(const ConnectionPtr& connection, NodeId peer);
  void receive_frames(const ConnectionPtr& connection);
  size_t receive_once(const ConnectionPtr& connection);  // returns how many bytes came
  void close(const ConnectionPtr& connection, const std::string& reason);
  void retire(const ConnectionPtr& connection, const std::string& reason);

  const NetOptions& options_;
  NetworkLoop& loop_;
  const OnWelcome on_welcome_;
  TcpListener listener_;
  TlsPort tls_port_;
  std::optional<TlsAcceptor> acceptor_;  // only with peer TLS
  std::list<ConnectionPtr> unidentified_;
  Instant complain_at_;  // that there are too many of them
  std::map<NodeId, ConnectionPtr> identified_;
  std::map<NodeId, Retired> retired_;       // peers that are expected to connect again
  std::map<NodeId, uint64_t> turned_away_;  // the process
  std::vector<char> buffer_;                // every connection receives into it
};

}  // namespace coterie::world
