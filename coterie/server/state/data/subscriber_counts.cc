// See subscriber_counts.h.
#include "coterie/server/state/data/subscriber_counts.h"

#include "coterie/server/state/containers/defragment.h"
#include "coterie/server/state/format/snapshot_format.h"
#include "coterie/server/state/text/glob.h"

namespace coterie::state {

std::string_view SessionSubscribers::prefix_of(std::string_view pattern) {
  pattern = pattern.substr(0, prefix_bytes_max);
  return pattern.substr(0, pattern.find_first_of("*?[\\"));
}

bool SessionSubscribers::set(Subscription kind, std::string_view name, uint32_t clients) {
  const Traits::Probe probe{kind, name};
  const bool known = counts_.find(probe) != nullptr;
  if (known == (clients > 0)) {
    if (known) counts_.find_for_write(probe)->clients = clients;
    return true;
  }
  const uint64_t bytes = bytes_of(name);
  if (known) {
    counts_.erase(probe);
    bytes_ -= bytes;
  } else {
    if (bytes_ + bytes > bytes_max) return false;
    counts_.insert({Bytes(name), clients, kind});
    bytes_ += bytes;
  }
  if (kind != Subscription::pattern) return true;
  for (uint32_t* patterns : {&patterns_, &patterns_by_prefix_size_[prefix_of(name).size()]})
    *patterns = known ? *patterns - 1 : *patterns + 1;
  return true;
}

uint32_t SessionSubscribers::clients(Subscription kind, std::string_view name) const {
  const Count* count = counts_.find(Traits::Probe{kind, name});
  return count == nullptr ? 0 : count->clients;
}

void SubscriberCounts::begin(SessionId session) {
  drop(session);
  by_session_[session];
}

bool SubscriberCounts::set(SessionId session, Subscription kind, std::string_view name,
                           uint32_t clients) {
  SessionSubscribers& counts = by_session_.at(session);
  bytes_ -= counts.memory_bytes();
  const bool done = counts.set(kind, name, clients);
  bytes_ += counts.memory_bytes();
  return done;
}

void SubscriberCounts::drop(SessionId session) {
  const auto found = by_session_.find(session);
  if (found == by_session_.end()) return;
  bytes_ -= found->second.memory_bytes();
  by_session_.erase(found);
}

std::optional<SubscriberCounts::Receivers> SubscriberCounts::receivers(
    Subscription kind, std::string_view channel) const {
  Receivers found;
  for (const auto& [session, counts] : by_session_) {
    found.count += counts.clients(kind, channel);
    if (kind == Subscription::shard_channel) continue;
    counts.visit_candidates(channel, [&](const SessionSubscribers::Count& count) {
      if (found.match_steps > match_steps_max) return;
      const std::string_view pattern = count.name.view();
      // Only a star makes the matcher go back, and only over what follows it.
      const size_t star = pattern.find('*');
      const uint64_t repeated = star == pattern.npos ? 0 : pattern.size() - star;
      ++found.patterns_tried;
      found.match_steps += pattern.size() + repeated * channel.size();
      if (found.match_steps <= match_steps_max && glob_matches(pattern, channel))
        found.count += count.clients;
    });
  }
  if (found.match_steps > match_steps_max) return std::nullopt;
  return found;
}

void SubscriberCounts::add_to(Digest& digest) const {
  for (const auto& [session, counts] : by_session_) {
    digest.add(session.value);
    digest.add(counts.digest());
  }
}

bool SubscriberCounts::write(uint64_t& session, uint64_t& rank, snapshot::FrameWriter& frame,
                             Bytes& tail) const {
  const auto next = by_session_.lower_bound(SessionId(session));
  if (next == by_session_.end()) return false;
  session = next->first.value;
  frame.begin(snapshot::FrameKind::subscribers);
  frame.put(session);
  snapshot::ElementWriter out(frame);
  next->second.visit(rank, [&](const SessionSubscribers::Count& count) {
    out.put_number(static_cast<uint8_t>(count.kind));
    out.put_number(count.clients);
    out.put_last(count.name);
    ++rank;
    return out.has_room();
  });
  tail = out.tail();
  frame.end(tail.size());
  if (rank == next->second.size()) {
    ++session;
    rank = 0;
  }
  return true;
}

bool SubscriberCounts::read(SessionId session, snapshot::FrameReader& in) {
  const SessionSubscribers& counts = by_session_[session];
  while (in.ok() && !in.at_end()) {
    const auto kind = static_cast<Subscription>(in.get<uint8_t>());
    const auto clients = in.get<uint32_t>();
    const std::string_view name = in.get_bytes();
    if (kind > Subscription::shard_channel || clients == 0 || counts.clients(kind, name) > 0 ||
        !set(session, kind, name, clients))
      return false;
  }
  return in.ok();
}

bool SessionSubscribers::defragment(Mover& mover) {
  return counts_.defragment(mover, [&](Count& one) { one.name.defragment(mover); });
}

bool SubscriberCounts::defragment(Mover& mover) {
  return mover.each_value(by_session_,
                          [&](SessionSubscribers& one) { return one.defragment(mover); });
}

}  // namespace coterie::state
