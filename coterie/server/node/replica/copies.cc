// See copies.h.
#include "coterie/server/node/replica/copies.h"

#include <algorithm>

#include "coterie/base/features.h"

namespace coterie::node {

namespace {

constexpr Duration ask_interval = milliseconds(100);  // frames get lost, and nodes start again

bool reaches(const LogProgress& progress, const LogProgress& wanted) {
  return progress.written >= wanted.written && progress.synced >= wanted.synced;
}

}  // namespace

int64_t Copies::others_with(const Committed& entry, bool synced) const {
  const int64_t reported = std::count_if(peers_.begin(), peers_.end(), [&](const auto& peer) {
    return (synced ? peer.second.has.synced : peer.second.has.written) >= entry.index;
  });
  return synced ? reported : std::max(reported, static_cast<int64_t>(entry.majority) - 1);
}

Reply CopyCount::reply(bool synced) const {
  ReplyBuilder out;
  if (synced) {
    out.array(2);
    out.integer(synced_here ? 1 : 0);
  }
  out.integer(others);
  return out.take();
}

Reply Copies::count(const Committed& entry, bool synced) const {
  return count_of(entry, synced).reply(synced);
}

bool Copies::enough(const Committed& entry, const CopiesWanted& wanted) const {
  return count_of(entry, wanted.synced).satisfies(wanted);
}

CopyCount Copies::poll(const Committed& entry, const CopiesWanted& wanted) {
  const CopyCount known = count_of(entry, wanted.synced);
  if (known.satisfies(wanted)) return known;
  if (wanted.synced_here) sync_wanted_ = std::max(sync_wanted_, entry.index);
  LogProgress missing;
  if (known.others < wanted.others)
    (wanted.synced ? missing.synced : missing.written) = entry.index;
  ask_for(missing);
  asked_ = true;
  io_.want_turn();
  return known;
}

bool Copies::await(Ticket ticket, const Committed& entry, const CopiesWanted& wanted) {
  if (enough(entry, wanted)) return false;
  const Instant now = io_.now().monotonic;
  waits_[ticket] = {entry, wanted, wanted.timeout ? now + *wanted.timeout : Instant::never()};
  if (wanted.synced_here) sync_wanted_ = std::max(sync_wanted_, entry.index);
  look_at_ = ask_at_ = now;
  asked_ = true;
  return true;
}

bool Copies::unblock(Ticket ticket) {
  const auto found = waits_.find(ticket);
  if (found == waits_.end()) return false;
  found->second.deadline = look_at_ = io_.now().monotonic;
  return true;
}

void Copies::on_hello(const Hello& hello) {
  if (level_has(hello.feature_level, Feature::questions)) {
    peers_.try_emplace(hello.node);
  } else {
    peers_.erase(hello.node);
  }
}

void Copies::on_wanted(NodeId from, const ProgressWanted& wanted) {
  peers_[from].wants = wanted.progress;
  peers_[from].told.reset();
  asked_ = true;
  sync_wanted_ = std::max(sync_wanted_, wanted.progress.synced);
}

void Copies::on_progress(NodeId from, const LogProgress& progress) {
  peers_[from].has = progress;
  look_at_ = io_.now().monotonic;
}

void Copies::end_turn(Index written) {
  own_.written = written;
  follow_syncs();
  report();
  if (!waits_.empty() && io_.now().monotonic >= look_at_) serve_waits();
}

void Copies::follow_syncs() {
  const Index before = own_.synced;
  const uint64_t synced_number = log_.synced_number();
  if (sync_ && sync_->write_number <= synced_number) own_.synced = std::exchange(sync_, {})->index;
  if (synced_number == log_.durable_number()) own_.synced = own_.written;
  if (before >= sync_wanted_) return;
  if (own_.synced > before) look_at_ = io_.now().monotonic;
  if (sync_ || own_.synced >= std::min(sync_wanted_, own_.written)) return;
  sync_ = {own_.written, log_.durable_number()};
  log_.sync();
  io_.want_turn();
}

void Copies::report() {
  for (auto& [node, peer] : peers_) {
    if (!peer.wants || (peer.told && reaches(*peer.told, own_))) continue;
    io_.send(node, encode_frame(NodeMessage{own_}));
    peer.told = own_;
    if (reaches(own_, *peer.wants)) peer.wants.reset();
  }
}

void Copies::serve_waits() {
  const Instant now = io_.now().monotonic;
  const bool asks = now >= ask_at_;
  if (asks) ask_at_ = now + ask_interval;
  look_at_ = ask_at_;
  LogProgress missing;
  std::erase_if(waits_, [&](const auto& item) {
    const auto& [entry, wanted, deadline] = item.second;
    if (enough(entry, wanted) || now >= deadline) {
      answers_.emplace_back(item.first, count(entry, wanted.synced));
      return true;
    }
    Index& index = wanted.synced ? missing.synced : missing.written;
    if (wanted.others > 0) index = std::max(index, entry.index);
    look_at_ = std::min(look_at_, deadline);
    return false;
  });
  if (asks) ask_for(missing);
}

void Copies::ask_for(const LogProgress& missing) {
  for (const auto& [node, peer] : peers_) {
    if (!reaches(peer.has, missing))
      io_.send(node, encode_frame(NodeMessage{ProgressWanted{missing}}));
  }
}

}  // namespace coterie::node
