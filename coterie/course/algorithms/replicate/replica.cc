// The inputs and timers of the machine, and its work on its own store. See replica.h.
#include "coterie/course/algorithms/replicate/replica.h"

#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::replicate {

const char* outcome_name(Outcome outcome) {
  static constexpr const char* names[] = {"done", "failed", "unknown"};
  return names[static_cast<size_t>(outcome)];
}

Replica::Replica(const Options& options, Now now, Store store)
    : options_(options),
      placement_(options.nodes, options.quorums.n),
      random_(mix_seed(mix_seed(options.seed, options.self.value),
                       static_cast<uint64_t>(now.monotonic.ns))),
      store_(std::move(store)) {
  COTERIE_ASSERT(options_.quorums.possible() && options_.tree.possible());
  COTERIE_ASSERT(std::count(options_.nodes.begin(), options_.nodes.end(), options_.self) == 1);
  COTERIE_ASSERT(options_.tombstones_kept == Duration{} ||
                 (options_.anti_entropy_every > Duration{} &&
                  options_.anti_entropy_every < options_.tombstones_kept));
  if (!store_.writer) store_.writer = new_writer();
  // Answers to an earlier incarnation must not be taken for answers to this one.
  number_ = random_.next() >> 1;
  for (const auto& [owner, keys] : store_.hints()) absences_[owner].retry_at = now.monotonic;
  if (options_.anti_entropy_every > Duration{} && options_.nodes.size() > 1) {
    anti_entropy_at_ =
        now.monotonic + nanoseconds(random_.between(0, options_.anti_entropy_every.ns));
  }
}

// Random, so that two incarnations never share one; the lowest bits tell the node.
NodeId Replica::new_writer() { return NodeId((random_.next() << 16) | options_.self.value); }

void Replica::step(Input&& input, Now now, Effects& out) {
  Turn turn{now, out};
  std::visit([&](auto& one) { on(std::move(one), turn); }, input);
  take_changes(turn);
}

Instant Replica::next_deadline() const {
  Instant next = anti_entropy_at_;
  if (!alarms_.empty()) next = std::min(next, alarms_.begin()->first);
  for (const auto& [node, absence] : absences_) next = std::min(next, absence.retry_at);
  return next;
}

void Replica::on(Tick&&, Turn& turn) {
  while (!alarms_.empty() && alarms_.begin()->first <= turn.now.monotonic)
    alarm(alarms_.begin()->second, turn);
  retry_absent(turn);
  if (anti_entropy_at_ <= turn.now.monotonic) {
    anti_entropy_at_ = turn.now.monotonic + options_.anti_entropy_every;
    compare_with_another(turn);
  }
}

void Replica::on(Received<Message>&& input, Turn& turn) {
  heard(input.from, turn);
  std::visit([&](auto& message) { handle(input.from, message, turn); }, input.message);
}

void Replica::handle(NodeId from, Read& message, Turn& turn) {
  turn.out.messages.push_back({from, ReadReply{message.number, store_.versions(message.key)}});
}

void Replica::handle(NodeId from, Write& message, Turn& turn) {
  const bool stands_in = message.owner && message.owner != options_.self;
  bool kept = keep(message.key, message.versions);
  if (kept && stands_in) {
    kept = hint(message.owner, message.key, turn);
    drop_if_needless(message.key);
  }
  if (message.number == 0) return;
  const uint64_t digest = message.versions.digest();
  turn.out.messages.push_back(
      {from, WriteReply{message.number, std::move(message.key), digest, kept}});
}

// False when there is no room for another key.
bool Replica::keep(const std::string& key, const Versions& versions) {
  if (versions.empty()) return true;
  const Versions& held = store_.versions(key);
  if (held.empty() && store_.size() >= options_.keys_most) {
    COTERIE_COVERAGE_MARK("no room for another key");
    return false;
  }
  Versions merged = held;
  merged.merge(versions);
  if (merged != held) store_.set(key, std::move(merged));
  return true;
}

// What this node held only for others, and they have it now.
void Replica::drop_if_needless(const std::string& key) {
  if (placement_.holds(options_.self, key) || store_.hinted(key)) return;
  const bool wrote = store_.versions(key).siblings.context().counter(store_.writer) > 0;
  if (wrote || options_.conflicts == Conflicts::last_writer_wins) {
    COTERIE_COVERAGE_MARK("a new name after forgetting own writes");
    store_.writer = new_writer();
    store_.writes_forgotten = 0;
  }
  store_.forget(key);
}

}  // namespace coterie::replicate
