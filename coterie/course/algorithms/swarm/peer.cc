// See peer.h.
#include "coterie/course/algorithms/swarm/peer.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/digest.h"

namespace coterie::swarm {

namespace {

using Kind = SwarmMessage::Kind;

PieceSet only(size_t piece) { return piece < pieces_max ? PieceSet{1} << piece : 0; }

// A few at random, by reservoir sampling.
template <class Known>
std::vector<NodeId> some_of(const std::vector<Known>& known, NodeId except, Random& random) {
  std::vector<NodeId> some;
  uint64_t seen = 0;
  for (const Known& one : known) {
    if (one.id == except) continue;
    if (++seen <= peers_in_answer) {
      some.push_back(one.id);
    } else if (const uint64_t place = random.below(seen); place < peers_in_answer) {
      some[place] = one.id;
    }
  }
  return some;
}

}  // namespace

Peer::Peer(PeerOptions options, Now now)
    : options_(std::move(options)), random_(options_.seed), round_at_(now.monotonic) {
  COTERIE_ASSERT(!options_.digests.empty() && options_.digests.size() <= pieces_max);
  COTERIE_ASSERT(options_.interval.ns > 0 && options_.timeout.ns > 0);
  options_.stored.resize(options_.digests.size());
  for (size_t piece = 0; piece < options_.digests.size(); ++piece) {
    if (hash_of(options_.stored[piece]) == options_.digests[piece]) have_ |= only(piece);
  }
}

void Peer::step(Input&& input, Now now, Effects& out) {
  if (auto* received = std::get_if<Received<Message>>(&input)) {
    receive(received->from, std::move(received->message), now.monotonic, out);
  } else {
    tick(now.monotonic, out);
  }
  if (options_.upload_time && !upload_) offer(now.monotonic, out);
}

Instant Peer::next_deadline() const {
  Instant first = upload_ ? std::min(round_at_, upload_->until) : round_at_;
  for (const auto& [piece, until] : awaited_until_) first = std::min(first, until);
  return first;
}

bool Peer::complete() const {
  return static_cast<size_t>(std::popcount(have_)) == options_.digests.size();
}

void Peer::tick(Instant now, Effects& out) {
  if (upload_ && upload_->until <= now) {
    if (upload_->piece) {
      Message& message = send(upload_->to, Kind::piece, out);
      message.piece = *upload_->piece;
      message.content = options_.stored[message.piece];
    } else if (Neighbour* silent = find(upload_->to)) {
      COTERIE_COVERAGE_MARK("swarm: an offer has no answer");
      silent->awaited = ~PieceSet{0};  // no more offers until it is heard again
    }
    upload_.reset();
  }
  if (std::erase_if(awaited_until_, [&](const auto& entry) { return entry.second <= now; }) != 0) {
    COTERIE_COVERAGE_MARK("swarm: a piece does not come");
    send_status(out);
  }
  if (round_at_ <= now) keep_in_touch(now, out);
}

void Peer::keep_in_touch(Instant now, Effects& out) {
  round_at_ = now + options_.interval;
  std::erase_if(neighbours_,
                [&](const Neighbour& one) { return now - one.heard > options_.interval * 3; });
  send_status(out);
  // The contact is tried for ever: that joins the sides of a long partition again.
  if (options_.contact && find(options_.contact) == nullptr)
    send(options_.contact, Kind::ask_peers, out);
  if (options_.tracker) {
    send(options_.tracker, Kind::ask_peers, out);
  } else if (!neighbours_.empty() && wants_neighbours()) {
    send(neighbours_[random_.below(neighbours_.size())].id, Kind::ask_peers, out);
  }
}

void Peer::receive(NodeId from, Message&& message, Instant now, Effects& out) {
  if (from == options_.tracker) return meet(message.peers, out);
  Neighbour* sender = find(from);
  if (sender == nullptr) {
    if (neighbours_.size() >= options_.neighbours_max) return;
    sender = &neighbours_.emplace_back(Neighbour{from});
  }
  sender->have = message.have;
  sender->awaited = message.awaited;
  sender->heard = now;
  const bool has_offer = upload_ && upload_->to == from && !upload_->piece;
  switch (message.kind) {
    case Kind::hello:
      send(from, Kind::status, out);
      return;
    case Kind::status:
      return;
    case Kind::ask_peers:
      send(from, Kind::peers, out).peers = some_of(neighbours_, from, random_);
      return;
    case Kind::peers:
      return meet(message.peers, out);
    case Kind::offer:
      return answer_offer(*sender, now + message.upload_time + options_.timeout, out);
    case Kind::decline:
      if (has_offer) upload_.reset();
      return;
    case Kind::request:
      if (has_offer && (have_ & only(message.piece)) != 0)
        upload_ = {from, message.piece, now + *options_.upload_time};
      return;
    case Kind::piece:
      return take_piece(*sender, std::move(message), out);
  }
}

// They become neighbours only by answering, so the names of the dead are not passed on for ever.
void Peer::meet(const std::vector<NodeId>& peers, Effects& out) {
  if (!wants_neighbours()) return;
  for (const NodeId peer : peers) {
    if (find(peer) == nullptr) send(peer, Kind::hello, out);
  }
}

void Peer::answer_offer(const Neighbour& from, Instant due, Effects& out) {
  if (from.distrusted) return;
  const PieceSet useful = from.have & ~have_ & ~awaited();
  std::optional<size_t> best;
  size_t fewest = SIZE_MAX, ties = 0;
  for (size_t piece = 0; piece < options_.digests.size(); ++piece) {
    if ((useful & only(piece)) == 0) continue;
    size_t owners = 0;
    for (const Neighbour& one : neighbours_) owners += (one.have | one.awaited) >> piece & 1;
    if (owners < fewest) {
      fewest = owners;
      ties = 0;
    }
    if (owners == fewest && random_.below(++ties) == 0) best = piece;
    if (!options_.rarest_first) break;
  }
  if (best) awaited_until_[*best] = due;
  send(from.id, best ? Kind::request : Kind::decline, out).piece = best.value_or(0);
}

void Peer::take_piece(Neighbour& from, Message&& message, Effects& out) {
  const size_t piece = message.piece;
  if (piece >= options_.digests.size() || hash_of(message.content) != options_.digests[piece]) {
    COTERIE_COVERAGE_MARK("swarm: a wrong piece");
    from.distrusted = true;
    return;
  }
  if ((have_ & only(piece)) != 0) return;
  options_.stored[piece] = std::move(message.content);
  awaited_until_.erase(piece);
  have_ |= only(piece);
  out.received |= only(piece);
  send_status(out);
}

void Peer::offer(Instant now, Effects& out) {
  NodeId chosen;
  uint64_t lacking = 0;
  for (const Neighbour& one : neighbours_) {
    if ((have_ & ~one.have & ~one.awaited) != 0 && random_.below(++lacking) == 0) chosen = one.id;
  }
  if (!chosen) return;
  upload_ = {chosen, std::nullopt, now + options_.timeout};
  send(chosen, Kind::offer, out).upload_time = *options_.upload_time;
}

Peer::Neighbour* Peer::find(NodeId id) {
  const auto found = std::find_if(neighbours_.begin(), neighbours_.end(),
                                  [&](const Neighbour& one) { return one.id == id; });
  return found == neighbours_.end() ? nullptr : &*found;
}

bool Peer::wants_neighbours() const {
  const auto differing = std::count_if(neighbours_.begin(), neighbours_.end(),
                                       [&](const Neighbour& one) { return one.have != have_; });
  // Half of its places are left for those who come to it.
  return static_cast<size_t>(differing) < options_.neighbours_wanted &&
         2 * neighbours_.size() < options_.neighbours_max;
}

PieceSet Peer::awaited() const {
  PieceSet pieces = 0;
  for (const auto& [piece, until] : awaited_until_) pieces |= only(piece);
  return pieces;
}

SwarmMessage& Peer::send(NodeId to, Kind kind, Effects& out) const {
  out.messages.push_back({to, {kind, have_, awaited()}});
  return out.messages.back().message;
}

void Peer::send_status(Effects& out) const {
  for (const Neighbour& one : neighbours_) send(one.id, Kind::status, out);
}

void Tracker::step(Input&& input, Now now, Effects& out) {
  const auto* received = std::get_if<Received<Message>>(&input);
  if (received == nullptr || received->message.kind != Kind::ask_peers) return;
  const NodeId from = received->from;
  std::erase_if(listed_, [&](const Listed& one) {
    return one.id == from || now.monotonic - one.heard > forget_after_;
  });
  out.messages.push_back({from, {.kind = Kind::peers, .peers = some_of(listed_, from, random_)}});
  if (listed_.size() < peers_max_) listed_.push_back({from, now.monotonic});
}

}  // namespace coterie::swarm
