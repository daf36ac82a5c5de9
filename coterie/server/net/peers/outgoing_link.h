// The connection that we dial to one peer and send our frames on. It is up once the peer has said
// welcome (preamble.h), so that a listening socket whose process is stopped does not pass for a
// peer. When it breaks, the frames that wait are dropped, and it is dialled again after a back-off;
// the peer's name is resolved anew for each attempt. All its addresses are tried. A peer
// may also have several names, of which each attempt takes the next.
//
// With peer TLS every attempt begins with the TLS handshake. Only where TLS is optional does a failed
// handshake lead to a second connection, in plaintext, within the same attempt.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/net/peers/backoff.h"
#include "coterie/server/net/peers/peer_network.h"
#include "coterie/server/net/peers/peer_secret.h"
#include "coterie/server/net/peers/peer_wire.h"
#include "coterie/server/net/peers/preamble.h"
#include "coterie/server/net/sockets/name_lookup.h"
#include "coterie/server/tls/session.h"

namespace coterie::world {

class OutgoingLink {
 public:
  // `options` and `loop` outlive it.
  OutgoingLink(const NetOptions& options, NetworkLoop& loop, NodeId peer, std::string address);

  ~OutgoingLink() { loop_.timers.cancel(timer_); }

  void start();
  // From the next attempt on. A link that is up stays, unless its address is none of these.
  void set_addresses(std::vector<std::string> addresses);
  void try_other_address();
  void send(std::vector<Payload> parts);
  void flush();
  // The peer has just been heard of: dial it now if it is only the back-off that is waited for.
  void hurry();
  // The peer has just connected to us with TLS, so a link in plaintext is dialled again.
  void prefer_tls();
  // The credentials have been reloaded: the link is dialled again, within renewal_delay().
  void renew();
  bool up() const { return state_ == State::up; }
  bool encrypted() const { return up() && session_ != nullptr; }
  // The peer has shown neither a certificate nor the secret, which is demanded.
  bool lacks_proof() const {
    return options_.secret && options_.secret->is_demanded && !session_ && !is_confirmed_;
  }
  // The last attempt was refused because another process has this node's id.
  bool taken() const { return taken_; }
  uint64_t queued_bytes() const { return wire_.bytes(); }
  PeerWire& wire() { return wire_; }
  // Closes the connection; it is dialled again later. Nothing when it is not up.
  void break_off(std::string reason);

 private:
  enum class State { waiting, resolving, connecting, securing, greeting, up };

  void use_address(size_t which);
  void attempt();
  void begin_attempt();
  void on_addresses(Result<std::vector<Endpoint>> found);
  void connect();
  void connect_next();
  void connect_failed(int error);
  void on_ready(Readiness ready);
  void on_connected();
  void secure();
  void tls_failed(const std::string& reason);
  void greet();
  void receive_answer();
  void on_answer();
  void respond();
  void come_up();
  void receive_end();
  void attempt_timed_out();
  // Back to waiting, from whatever state, with no timer.
  void disconnect();
  // The same, but the next attempt follows after the back-off.
  void give_up(const std::string& reason);
  void dial_again(std::string_view reason);

  const NetOptions& options_;
  NetworkLoop& loop_;
  const NodeId peer_;
  std::string address_;                           // of the present or the last attempt
  std::vector<std::string> addresses_{address_};  // never empty
  size_t next_address_ = 0;
  State state_ = State::waiting;
  Backoff backoff_;
  TimerId timer_ = 0;  // waiting: the next attempt; resolving to greeting: its end; up: the renewal
  Instant attempt_began_;
  Instant up_since_;
  NameLookup lookup_;
  std::vector<Endpoint> endpoints_;  // of the last successful resolution
  size_t next_endpoint_ = 0;
  size_t attempts_failed_ = 0;  // since the last that succeeded: each begins with another address
  Watch socket_;
  // The connection that is being replaced. Its closing would tell the peer that we have crashed.
  Descriptor replaced_;
  std::unique_ptr<tls::Session> session_;  // null: plaintext. While the link is up, the wire has it
  std::optional<std::string> tls_failure_;  // why this attempt has fallen back to plaintext
  std::array<char, preamble_bytes> preamble_{};
  std::array<char, answer_bytes + proof_bytes> answer_{};
  size_t answered_bytes_ = 0, expected_bytes_ = 0;
  SecretExchange exchange_;
  bool is_confirmed_ = false;  // the peer has proved the secret
  Descriptor awaited_;         // see awaited.h
  PeerWire wire_{options_.peers.silent_timeout};
  bool writable_ = true;                     // false: wait until the socket is
  std::optional<std::string> break_reason_;  // break at the end of the turn
  bool taken_ = false;
  bool renews_when_up_ = false;
  std::map<std::string, std::string> complaints_;  // by address: the same reason is logged once
};

}  // namespace coterie::world
