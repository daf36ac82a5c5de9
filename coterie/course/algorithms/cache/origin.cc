// See origin.h.
#include "coterie/course/algorithms/cache/origin.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::cache {

using Kind = Message::Kind;

Origin::Origin(const OriginOptions& options, Now now, Stored stored)
    : options_(options),
      stored_(std::move(stored)),
      recovered_at_(now.monotonic),
      sweep_at_(now.monotonic) {
  COTERIE_ASSERT(options.retry_every > Duration{});
  if (stored_.has_leased)
    recovered_at_ = now.monotonic + options.time_to_live + options.clock_margin;
}

void Origin::step(Input&& input, Now now, Effects& out) {
  if (auto* received = std::get_if<Received<Message>>(&input)) {
    const Kind kind = received->message.kind;
    if (kind == Kind::read) reply(*received, now.monotonic, out);
    if (kind == Kind::invalidated) confirm(*received, now.monotonic, out);
    if (kind == Kind::write) accept(std::move(*received), now.monotonic, out);
    return;
  }
  COTERIE_ASSERT(std::holds_alternative<Tick>(input));
  std::vector<std::string> due;
  for (const auto& [key, queue] : queues_) {
    if (queue.due <= now.monotonic) due.push_back(key);
  }
  for (const std::string& key : due) advance(key, now.monotonic, out);
}

Instant Origin::next_deadline() const {
  Instant next = Instant::never();
  for (const auto& [key, queue] : queues_) next = std::min(next, queue.due);
  return next;
}

void Origin::accept(Received<Message>&& write, Instant now, Effects& out) {
  if (superseded(write)) return reply(write, now, out);
  const std::string key = write.message.key;
  if (const auto queue = queues_.find(key); queue != queues_.end()) {
    for (const Received<Message>& other : queue->second.writes) {
      if (other.from == write.from && other.message.number == write.message.number) return;
    }
  }
  const bool full = stored_.records.size() >= options_.keys_most && !stored_.records.contains(key);
  if (full || waiting_ >= options_.waiting_most)
    return out.messages.push_back({write.from, {Kind::refused, write.message.number, key}});
  write.message.version = ++stored_.version;
  Queue& queue = queues_[key];
  queue.writes.push_back(std::move(write));
  waiting_ += 1;
  if (queue.writes.size() == 1) advance(key, now, out);
}

// It was applied, or a later one of its cache overtook it. Then the two were concurrent, and it
// counts as applied just before that one.
bool Origin::superseded(const Received<Message>& write) const {
  const auto record = stored_.records.find(write.message.key);
  if (record == stored_.records.end()) return false;
  const auto last = record->second.last_write.find(write.from);
  return last != record->second.last_write.end() && last->second >= write.message.number;
}

void Origin::confirm(const Received<Message>& invalidated, Instant now, Effects& out) {
  const std::string& key = invalidated.message.key;
  const auto queue = queues_.find(key);
  if (queue == queues_.end()) return;
  if (queue->second.writes.front().message.version != invalidated.message.number) {
    COTERIE_COVERAGE_MARK("a cache confirms the invalidation of an earlier write");
    return;
  }
  Holders& holders = holders_[key];
  holders.erase(invalidated.from);
  if (holders.empty()) advance(key, now, out);
}

// Applies the writes that wait for the key, unless a lease stands against that.
void Origin::advance(const std::string& key, Instant now, Effects& out) {
  Queue& queue = queues_.at(key);
  const Instant free_at =
      std::max(recovered_at_, invalidate(queue.writes.front().message, now, out));
  if (options_.coherence == Coherence::leases && now < free_at) {
    queue.due = std::min(free_at, now + options_.retry_every);
    return;
  }
  const std::deque<Received<Message>> writes = std::move(queue.writes);
  waiting_ -= writes.size();
  queues_.erase(key);
  holders_.erase(key);
  Record& record = stored_.records[key];
  for (const Received<Message>& write : writes) {
    if (superseded(write)) continue;
    record.value = write.message.value;
    record.version = write.message.version;
    record.last_write[write.from] = write.message.number;
  }
  for (const Received<Message>& write : writes) reply(write, now, out);
}

// Returns when the last copy expires.
Instant Origin::invalidate(const Message& write, Instant now, Effects& out) {
  Holders& holders = holders_[write.key];
  std::erase_if(holders, [&](const auto& holder) { return holder.second <= now; });
  const uint64_t number = options_.coherence == Coherence::leases ? write.version : 0;
  Instant last = now;
  for (const auto& [cache, until] : holders) {
    out.messages.push_back({cache, {Kind::invalidate, number, write.key, {}, write.version}});
    last = std::max(last, until);
  }
  return last;
}

void Origin::reply(const Received<Message>& request, Instant now, Effects& out) {
  Message message{Kind::reply, request.message.number, request.message.key};
  if (const auto record = stored_.records.find(message.key); record != stored_.records.end()) {
    message.value = record->second.value;
    message.version = record->second.version;
  }
  if (request.message.wants_copy && grant(request.from, message.key, now))
    message.time_to_live = options_.time_to_live;
  out.messages.push_back({request.from, std::move(message)});
}

bool Origin::grant(NodeId cache, const std::string& key, Instant now) {
  if (options_.coherence == Coherence::expiry) return true;
  if (queues_.contains(key)) return false;
  if (now >= sweep_at_) {
    sweep_at_ = now + options_.time_to_live;
    std::erase_if(holders_, [&](const auto& of_key) {
      return std::all_of(of_key.second.begin(), of_key.second.end(),
                         [&](const auto& holder) { return holder.second <= now; });
    });
  }
  if (holders_.size() >= options_.tracked_most && !holders_.contains(key)) return false;
  holders_[key][cache] = now + options_.time_to_live + options_.clock_margin;
  if (options_.coherence == Coherence::leases) stored_.has_leased = true;
  return true;
}

}  // namespace coterie::cache
