// See notices.h.
#include "coterie/server/net/peers/notices.h"

#include <array>
#include <string>
#include <utility>

#include "coterie/server/net/peers/peer_wire.h"
#include "coterie/server/world/frame.h"

namespace coterie::world {

struct Notices::Exchange {
  explicit Exchange(Notices& notices)
      : socket(notices.loop_.poller, [this, &notices](Readiness) { notices.receive(*this); }) {}

  Watch socket;
  std::unique_ptr<tls::Session> session;
  NodeId from;
  TimerId timer = 0;
  FrameDecoder decoder{bytes_max};
};

Notices::~Notices() {
  for (const auto& one : open_) loop_.timers.cancel(one->timer);
}

// An empty socket takes so few bytes. If not, the next attempt to connect is another chance.
void Notices::exchange(Descriptor socket, std::unique_ptr<tls::Session> session, NodeId from) {
  if (open_.size() == exchanges_max) end(*open_.front());
  const auto one = std::make_shared<Exchange>(*this);
  if (!one->socket.open(std::move(socket), {.read = true})) return;
  one->session = std::move(session);
  one->from = from;
  // The session may hold the notice already. It must not be delivered within the caller, whose link
  // it can end.
  one->timer = loop_.timers.at(loop_.now(), [this, begun = one.get()] {
    begun->timer = loop_.timers.at(loop_.now() + timeout_, [this, begun] {
      begun->timer = 0;
      end(*begun);
    });
    receive(*begun);
  });
  open_.push_back(one);
  send_some(one->socket.fd(), one->session.get(), frame_header({own_}).text() + own_.text());
}

void Notices::receive(Exchange& one) {
  std::array<char, 4096> buffer{};
  do {
    const Received received = receive_some(one.socket.fd(), one.session.get(), buffer);
    if (received.ended) return end(one);
    one.decoder.feed({buffer.data(), received.bytes});
    Result<std::optional<Payload>> frame = one.decoder.next();
    if (frame && !*frame) continue;
    const NodeId from = one.from;
    end(one);
    if (frame && from && !(*frame)->empty()) loop_.deliver(from, std::move(**frame));
    return;
  } while (one.session && one.session->has_buffered_input());
}

void Notices::end(Exchange& one) {
  loop_.timers.cancel(one.timer);
  open_.remove_if([&](const auto& other) { return other.get() == &one; });
}

}  // namespace coterie::world
