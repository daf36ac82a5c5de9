// See handshake.h.
#include "coterie/course/algorithms/secure/handshake.h"

#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::secure {

using Kind = HandshakeMessage::Kind;
using Statement = HandshakeMessage::Statement;

Handshake::Handshake(HandshakeOptions options, Now now)
    : options_(std::move(options)),
      send_at_(options_.is_client ? now.monotonic : Instant::never()) {
  COTERIE_ASSERT(options_.timeout.ns > 0);
}

void Handshake::step(Input&& input, Now now, Effects& out) {
  if (const auto* received = std::get_if<Received<Message>>(&input))
    receive(received->message, now.monotonic, out);
  if (now.monotonic < send_at_) return;
  if (attempts_ == options_.attempts) {
    send_at_ = Instant::never();
    out.errors.push_back({Fault::timed_out, "no valid answer"});
    return;
  }
  attempts_ += 1;
  send_at_ = now.monotonic + options_.timeout;
  send(options_.is_client ? Kind::hello : Kind::welcome, out);
}

Result<Handshake::Peer> Handshake::check(const Message& message) const {
  if ((message.kind == Kind::welcome) != options_.is_client)
    return fail(Fault::refused, "a message of the wrong side");
  const Identity& identity = message.certificate.value();
  if (!message.certificate.signed_by(options_.authority))
    return fail(Fault::refused, "unknown authority");
  if (!options_.accepts(identity.name)) return fail(Fault::refused, "wrong name");
  const Statement expected{message.kind, message.value, options_.ephemeral.public_key(),
                           options_.certificate.value().name};
  const bool proven =
      message.proof && message.proof->signed_by(identity.key) && message.proof->value() == expected;
  if (message.kind != Kind::hello && !proven) return fail(Fault::refused, "wrong signature");
  Peer peer{identity.name, message.value};
  if (peer_ && peer != *peer_) return fail(Fault::refused, "a message of another connection");
  return peer;
}

void Handshake::receive(const Message& message, Instant now, Effects& out) {
  const Result<Peer> peer = check(message);
  if (!peer) return out.errors.push_back(peer.error());
  if (!peer_) {
    peer_ = *peer;
    send_at_ = now;
  }
  if (message.kind == Kind::hello) return;
  if (session_) COTERIE_COVERAGE_MARK("secure: a proof comes again");
  const uint32_t side = options_.is_client ? 0 : 1;
  session_ = {peer->name, options_.ephemeral.agree(peer->value, side),
              options_.ephemeral.agree(peer->value, 1 - side)};
  send_at_ = Instant::never();
  if (options_.is_client) send(Kind::finish, out);  // for each WELCOME: the last may be lost
}

void Handshake::send(Kind kind, Effects& out) const {
  Message message{kind, options_.certificate, options_.ephemeral.public_key()};
  if (kind != Kind::hello)
    message.proof.emplace(Statement{kind, message.value, peer_->value, peer_->name}, options_.key);
  out.messages.push_back({options_.peer, std::move(message)});
}

}  // namespace coterie::secure
