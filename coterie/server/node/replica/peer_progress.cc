// See peer_progress.h.
#include "coterie/server/node/replica/peer_progress.h"

#include <algorithm>

namespace coterie::node {

namespace {

bool reaches(const LogProgress& progress, const LogProgress& wanted) {
  return progress.written >= wanted.written && progress.synced >= wanted.synced;
}

}  // namespace

int64_t PeerProgress::others_with(const Committed& entry, bool synced) const {
  const int64_t reported = std::count_if(peers_.begin(), peers_.end(), [&](const auto& peer) {
    return (synced ? peer.second.has.synced : peer.second.has.written) >= entry.index;
  });
  return synced ? reported : std::max(reported, static_cast<int64_t>(entry.majority) - 1);
}

Reply ReplicaCount::reply(bool synced) const {
  ReplyBuilder out;
  if (synced) {
    out.array(2);
    out.integer(synced_here ? 1 : 0);
  }
  out.integer(others);
  return out.take();
}

ReplicaCount PeerProgress::poll(const Committed& entry, const ReplicasWanted& wanted) {
  const ReplicaCount known = count(entry, wanted.synced);
  if (known.satisfies(wanted)) return known;
  if (wanted.synced_here) sync_wanted_ = std::max(sync_wanted_, entry.index);
  if (known.others < wanted.others) {
    Index& index = wanted.synced ? wanted_.synced : wanted_.written;
    index = std::max(index, entry.index);
    asks_peers_ = true;
  }
  asked_ = true;
  io_.want_turn();
  return known;
}

void PeerProgress::on_hello(const Hello& hello) { peers_.try_emplace(hello.node); }

void PeerProgress::on_wanted(NodeId from, const ProgressWanted& wanted) {
  peers_[from].wants = wanted.progress;
  peers_[from].told.reset();
  asked_ = true;
  sync_wanted_ = std::max(sync_wanted_, wanted.progress.synced);
}

void PeerProgress::on_progress(NodeId from, const LogProgress& progress) {
  peers_[from].has = progress;
  ++changes_;
}

void PeerProgress::end_turn(Index written) {
  own_.written = written;
  follow_syncs();
  report();
  if (std::exchange(asks_peers_, false)) ask_peers();
}

void PeerProgress::follow_syncs() {
  const Index before = own_.synced;
  const uint64_t synced_number = log_.synced_number();
  if (sync_ && sync_->write_number <= synced_number) own_.synced = std::exchange(sync_, {})->index;
  if (synced_number == log_.durable_number()) own_.synced = own_.written;
  if (before >= sync_wanted_) return;
  if (own_.synced > before) ++changes_;
  if (sync_ || own_.synced >= std::min(sync_wanted_, own_.written)) return;
  sync_ = {own_.written, log_.durable_number()};
  log_.sync();
  io_.want_turn();
}

void PeerProgress::report() {
  for (auto& [node, peer] : peers_) {
    if (!peer.wants || (peer.told && reaches(*peer.told, own_))) continue;
    io_.send(node, encode_frame(NodeMessage{own_}));
    peer.told = own_;
    if (reaches(own_, *peer.wants)) peer.wants.reset();
  }
}

void PeerProgress::ask_peers() {
  for (const auto& [node, peer] : peers_) {
    if (!reaches(peer.has, wanted_))
      io_.send(node, encode_frame(NodeMessage{ProgressWanted{wanted_}}));
  }
}

}  // namespace coterie::node
