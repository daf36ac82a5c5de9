// See replica.h.
#include "coterie/course/algorithms/primary_backup/replica.h"

#include <algorithm>
#include <span>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::primary_backup {

Replica::Replica(NodeId self, Options options, const Disk& disk, Now now)
    : self_(self),
      options_(std::move(options)),
      view_(disk.view),
      log_(disk.log),
      heartbeat_at_(now.monotonic) {
  COTERIE_ASSERT(options_.heartbeat_interval().ns > 0 && options_.append_max > 0);
}

void Replica::step(Input&& input, Now time, Effects& out) {
  const Instant now = time.monotonic;
  if (view_.epoch == 0) adopt(first_view(options_), now, out);
  if (const auto* received = std::get_if<Received<Message>>(&input)) {
    const Message* message = &received->message;
    if (const auto* view = std::get_if<View>(message)) adopt(*view, now, out);
    if (const auto* append = std::get_if<Append>(message)) take(received->from, *append, now, out);
    if (const auto* reply = std::get_if<AppendReply>(message))
      hear(received->from, *reply, now, out);
  } else if (const auto* asked = std::get_if<Write>(&input)) {
    write(asked->value, now, out);
  }
  if (now >= heartbeat_at_) heartbeat(now, out);
  confirm(now, out);
}

Instant Replica::next_deadline() const { return std::min(heartbeat_at_, fall_back_at()); }

void Replica::adopt(const View& view, Instant now, Effects& out) {
  if (view.epoch <= view_.epoch) return;
  out.view = view_ = view;
  serves_ = view.primary == self_;
  peers_.clear();
  if (!serves_) return unconfirmed_.clear();
  for (const NodeId node : options_.replicas)
    if (node != self_) peers_[node].sent = log_.size();
  for (const NodeId node : view.backups) peers_[node].is_backup = true;
  heartbeat_at_ = now;
}

void Replica::heartbeat(Instant now, Effects& out) {
  heartbeat_at_ = now + options_.heartbeat_interval();
  length_at_heartbeat_ = log_.size();
  if (diverged_) return;  // it must not be promoted
  Ping ping{view_.epoch, serves_};
  for (auto& [node, peer] : peers_) {
    send_append(node, peer, out);
    if (peer.is_backup) ping.backups.insert(node);
  }
  for (const NodeId node : options_.service) out.messages.push_back({node, ping});
}

// The primary ---------------------------------------------------------------------------------

void Replica::write(uint64_t value, Instant now, Effects& out) {
  if (!serves_ || unconfirmed_.size() >= options_.unconfirmed_max)
    return out.refused.push_back(value);
  log_.push_back({view_.epoch, value});
  out.appended.push_back(log_.back());
  unconfirmed_.push_back(now);
  for (auto& [node, peer] : peers_) send_append(node, peer, out);
}

void Replica::send_append(NodeId to, Peer& peer, Effects& out) {
  const size_t count = std::min(log_.size() - peer.sent, options_.append_max);
  const auto entries = std::span(log_).subspan(peer.sent, count);
  out.messages.push_back(
      {to, Append{view_, peer.sent, last_epoch(peer.sent), {entries.begin(), entries.end()}}});
  peer.sent += count;
}

void Replica::hear(NodeId from, const AppendReply& reply, Instant now, Effects& out) {
  const auto found = peers_.find(from);
  if (found == peers_.end() || reply.epoch != view_.epoch) return;
  Peer& peer = found->second;
  if (reply.accepted) {
    peer.matched = std::max(peer.matched, reply.length);
  } else {
    peer.sent = std::min(peer.sent, std::max(peer.matched, reply.length));
  }
  if (peer.sent < log_.size()) send_append(from, peer, out);
  // Under load no replica ever has all that a primary confirms without waiting for it. So the
  // primary waits for one that is close, and proposes it once it lacks nothing that is confirmed.
  if (!reply.accepted || peer.matched < std::min(length_at_heartbeat_, confirmed_length())) return;
  fallen_back_ = false;
  peer.awaited_until = now + options_.timeout;
  if (options_.mode != Mode::synchronous || peer.matched >= confirmed_length())
    peer.is_backup = true;
}

void Replica::confirm(Instant now, Effects& out) {
  if (now >= fall_back_at()) {
    COTERIE_COVERAGE_MARK("primary-backup: no backup answers, and the primary goes on alone");
    fallen_back_ = true;
  }
  size_t at_all = log_.size(), at_one = 0;
  for (const auto& [node, peer] : peers_) {
    if (!peer.is_backup && peer.awaited_until <= now) continue;
    at_all = std::min(at_all, peer.matched);
    at_one = std::max(at_one, peer.matched);
  }
  size_t length = log_.size();
  if (options_.mode == Mode::synchronous) length = at_all;
  if (options_.mode == Mode::semi_synchronous && !fallen_back_) length = at_one;
  while (confirmed_length() < length) {
    out.confirmed.push_back(log_[confirmed_length()].value);
    unconfirmed_.pop_front();
  }
}

Instant Replica::fall_back_at() const {
  if (options_.mode != Mode::semi_synchronous || unconfirmed_.empty()) return Instant::never();
  return unconfirmed_.front() + options_.fall_back_after;
}

// A backup ------------------------------------------------------------------------------------

void Replica::take(NodeId from, const Append& append, Instant now, Effects& out) {
  adopt(append.view, now, out);
  if (append.view != view_) {
    COTERIE_COVERAGE_MARK("primary-backup: an append of an old epoch is refused");
    return out.messages.push_back({from, view_});
  }
  if (diverged_) return;
  size_t length = std::min(append.previous, log_.size());
  if (length < append.previous || last_epoch(length) != append.previous_epoch) {
    if (length == append.previous) {  // all entries of that epoch are suspect
      while (length > 0 && last_epoch(length) == last_epoch(append.previous)) length -= 1;
    }
    return out.messages.push_back({from, AppendReply{view_.epoch, false, length}});
  }
  for (const LogEntry& entry : append.entries) {
    if (length < log_.size() && log_[length].epoch != entry.epoch) {
      COTERIE_COVERAGE_MARK("primary-backup: a log contradicts the primary's");
      diverged_ = !options_.discards_diverged;
      if (diverged_) return;
      out.discarded.assign(log_.begin() + static_cast<ptrdiff_t>(length), log_.end());
      log_.resize(length);
    }
    if (length == log_.size()) {
      log_.push_back(entry);
      out.appended.push_back(entry);
    }
    length += 1;
  }
  out.messages.push_back({from, AppendReply{view_.epoch, true, length}});
}

}  // namespace coterie::primary_backup
