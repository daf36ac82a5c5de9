// Two nodes prove who they are and agree on new keys: Diffie-Hellman in which each side signs both
// public values and the name of the other (ISO/IEC 9798-3; Krawczyk, "SIGMA", 2003).
// Mutual TLS does the same job. The cryptography is symbolic (symbolic.h).
//
//   client  HELLO    certificate, new public value
//   server  WELCOME  certificate, new public value, signature
//   client  FINISH   signature
//
// A peer must pass three checks: the authority has signed its certificate, the name in it is one
// that is accepted, and the certificate's key has signed this very exchange. A message that fails
// is reported and ignored. One machine serves one connection; after a crash both begin anew.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/base/result.h"
#include "coterie/course/algorithms/secure/symbolic.h"

namespace coterie::secure {

struct Identity {
  std::string name;
  PublicKey key;
};
using Certificate = Signed<Identity>;

struct HandshakeMessage {
  enum class Kind : uint8_t { hello, welcome, finish };
  struct Statement {
    Kind kind = Kind::hello;
    PublicKey own_value, peer_value;
    std::string peer_name;
    bool operator==(const Statement&) const = default;
  };

  Kind kind = Kind::hello;
  Certificate certificate;
  PublicKey value;
  std::optional<Signed<Statement>> proof = {};
};

struct HandshakeOptions {
  NodeId peer;
  bool is_client = false;
  Certificate certificate;
  PrivateKey key;        // of the certificate
  PrivateKey ephemeral;  // new for each handshake
  PublicKey authority;
  std::function<bool(const std::string& name)> accepts;
  Duration timeout = milliseconds(100);
  uint32_t attempts = 10;  // of HELLO or WELCOME; then Fault::timed_out
};

struct Session {
  std::string peer_name;
  SharedKey sending, receiving;
};

class Handshake {
 public:
  using Message = HandshakeMessage;
  using Input = std::variant<Tick, Received<Message>>;
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    std::vector<Error> errors;
    void clear() { messages.clear(), errors.clear(); }
  };

  Handshake(HandshakeOptions options, Now now);  // REQUIRES: timeout > 0

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const { return send_at_; }

  const std::optional<Session>& session() const { return session_; }

 private:
  struct Peer {
    std::string name;
    PublicKey value;
    bool operator==(const Peer&) const = default;
  };

  Result<Peer> check(const Message& message) const;
  void receive(const Message& message, Instant now, Effects& out);
  void send(Message::Kind kind, Effects& out) const;

  HandshakeOptions options_;
  std::optional<Peer> peer_;  // the first that passed; it never changes
  std::optional<Session> session_;
  Instant send_at_;
  uint32_t attempts_ = 0;
};

}  // namespace coterie::secure
