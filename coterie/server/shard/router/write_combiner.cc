// See write_combiner.h.
#include "coterie/server/shard/router/write_combiner.h"

#include <algorithm>
#include <optional>

#include "coterie/base/assert.h"
#include "coterie/base/digest.h"
#include "coterie/server/shard/router/choose_run.h"
#include "coterie/server/shard/router/merging.h"
#include "coterie/server/shard/router/routing.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/sharding/scope.h"

namespace coterie::shard {

struct NamedKey {
  uint64_t hash;
  size_t request;  // its position
  uint16_t slot;
};

namespace {

// A write that is larger gains little from company.
constexpr size_t member_requests_max = 32, member_bytes_max = 64u << 10;
constexpr Duration contention_time = seconds(1);
// The clients of a batch get this share of its time to come back, and join those who have waited.
constexpr int64_t return_divisor = 16;
constexpr Duration return_time_max = milliseconds(10);

size_t bytes_of_plan(const Run::Plan& plan) {
  size_t bytes = 0;
  for (const Payload& request : plan.requests) bytes += request.size();
  return bytes;
}

std::vector<NamedKey> keys_named_by(std::span<const Request* const> requests,
                                    const Routing& routing) {
  std::vector<NamedKey> keys;
  keys.reserve(requests.size());
  std::vector<std::string_view> args;
  state::Scope scope;
  for (size_t i = 0; i < requests.size(); ++i) {
    requests[i]->view().args(args);
    scope.assign(state::command_table(), *requests[i]->command, args);
    for (const std::string_view key : scope.keys)
      keys.push_back({hash_of(key), i, routing.slot_of(key)});
  }
  return keys;
}

bool are_in_one_group(std::span<const Request* const> requests, Routing& routing) {
  const GroupId group = requests[0]->group(routing);
  return group &&
         std::ranges::all_of(requests, [&](auto* one) { return one->group(routing) == group; });
}

}  // namespace

struct WriteCombiner::Batch {
  std::vector<Member*> members;  // the first one gives the driver its turns
  std::unique_ptr<Run> driver;
  Instant began;
};

// It is new, or in the queue of a key, or in a batch.
class WriteCombiner::Member final : public Run {
 public:
  Member(WriteCombiner& combiner, std::span<const Request* const> requests, Plan plan,
         Listener listener)
      : combiner_(combiner),
        requests_(requests.begin(), requests.end()),
        plan_(std::move(plan)),
        listener_(std::move(listener)),
        keys_(keys_named_by(requests, combiner.routing_)) {}
  ~Member() override { combiner_.withdraw(*this); }
  Member(const Member&) = delete;
  Member& operator=(const Member&) = delete;

  void turn(Instant now) override {
    if (batch_ == nullptr && !queued_for_) return combiner_.admit(*this);
    if (now < next_deadline()) return;
    if (batch_ == nullptr) return combiner_.begin_batch(*this);
    batch_->driver->turn(now);
  }
  Instant next_deadline() const override {
    if (batch_ != nullptr)
      return batch_->members[0] == this ? batch_->driver->next_deadline() : Instant::never();
    if (!queued_for_) return {0};
    const Key& key = combiner_.keys_.at(*queued_for_);
    return key.users > 0 || key.queue.front() != this ? waits_until_
                                                      : std::min(waits_until_, key.free_at);
  }
  GroupId obstacle() const override { return obstacle_; }
  bool is_committing() const override {
    return batch_ != nullptr && batch_->driver->is_committing();
  }
  bool includes_control_group() const override { return includes_control_group_; }

 private:
  friend class WriteCombiner;

  WriteCombiner& combiner_;
  const std::vector<const Request*> requests_;
  const Plan plan_;
  Listener listener_;
  const std::vector<NamedKey> keys_;
  const Duration busy_before_ = combiner_.routing_.groups.busy_time();
  // The transaction before it may wait for a group that this one does not need.
  const Instant waits_until_ =
      combiner_.time() +
      std::min(combiner_.routing_.options.patience, combiner_.routing_.options.request_timeout / 4);
  std::optional<uint64_t> queued_for_;
  std::list<Member*>::iterator place_;
  std::shared_ptr<Batch> batch_;
  bool stays_alone_ = false;
  GroupId obstacle_;  // both of its last batch
  bool includes_control_group_ = false;
};

Instant WriteCombiner::time() const { return routing_.groups.now().monotonic; }

// Tracking attributes all changes of a transaction to one client, so a client that tracks keys stays alone.
// During an outage, nobody should queue behind a transaction that waits for the lost group.
std::unique_ptr<Run> WriteCombiner::start(std::span<const Request* const> requests, Run::Plan plan,
                                          Run::Listener listener) {
  if (requests.size() > member_requests_max || bytes_of_plan(plan) > member_bytes_max ||
      !std::ranges::all_of(requests, &Request::may_be_batched) ||
      routing_.is_tracked(plan.tickets) || !routing_.leaderless().empty())
    return choose_write(routing_, requests, std::move(plan), std::move(listener));
  return std::make_unique<Member>(*this, requests, std::move(plan), std::move(listener));
}

void WriteCombiner::forget_if_unused(uint64_t key, Instant now) {
  const auto found = keys_.find(key);
  if (found != keys_.end() && found->second.users == 0 && found->second.queue.empty() &&
      found->second.contended_until <= now)
    keys_.erase(found);
}

// The first member in the key's queue may now be able to begin.
void WriteCombiner::pass_on(uint64_t key, Instant now) {
  const std::list<Member*>& queue = keys_.at(key).queue;
  if (queue.empty()) return forget_if_unused(key, now);
  queue.front()->listener_.changed();
}

void WriteCombiner::admit(Member& member) {
  const Instant now = time();
  for (; !contentions_.empty() && contentions_.front().first <= now; contentions_.pop_front())
    forget_if_unused(contentions_.front().second, now);
  std::optional<uint64_t> taken;     // the most used of those that are not free
  size_t first = SIZE_MAX, end = 0;  // of the requests with contended keys
  for (const auto& [hash, request, slot] : member.keys_) {
    const auto found = keys_.find(hash);
    if (found == keys_.end() || member.stays_alone_) continue;
    Key& key = found->second;
    if (key.contended_until <= now + contention_time / 2) {
      key.contended_until = now + contention_time;
      contentions_.emplace_back(key.contended_until, hash);
    }
    first = std::min(first, request);
    end = request + 1;
    ++key.uses;
    const bool is_free = key.users == 0 && key.queue.empty() && now >= key.free_at;
    if (!is_free && (!taken || key.uses > keys_.at(*taken).uses)) taken = hash;
  }
  // A pipeline need not be atomic, and its group executes these without any lock.
  if (end > 0 && member.requests_.size() > 1 &&
      are_in_one_group(std::span(member.requests_).subspan(first, end - first), routing_)) {
    Run::Outcome outcome = Run::Outcome::one_by_one();
    outcome.apart = {first, end};
    return std::exchange(member.listener_.done, nullptr)(std::move(outcome));
  }
  if (!taken) return begin_batch(member);
  std::list<Member*>& queue = keys_.at(*taken).queue;
  member.queued_for_ = taken;
  member.place_ = queue.insert(queue.end(), &member);
}

void WriteCombiner::enlist(Member& member, const std::shared_ptr<Batch>& batch) {
  COTERIE_ASSERT(member.batch_ == nullptr);
  member.batch_ = batch;
  batch->members.push_back(&member);
  for (const NamedKey& named : member.keys_) ++keys_[named.hash].users;
  if (member.queued_for_) leave_queue(member);
}

void WriteCombiner::leave_queue(Member& member) {
  const uint64_t hash = *std::exchange(member.queued_for_, std::nullopt);
  keys_.at(hash).queue.erase(member.place_);
  pass_on(hash, time());
}

GroupId WriteCombiner::hot_group_of(const Member& member) const {
  GroupId group;
  uint64_t most = 0;
  for (const auto& [hash, request, slot] : member.keys_) {
    if (const uint64_t uses = keys_.at(hash).uses; uses > most) {
      most = uses;
      group = routing_.owner_of(slot);
    }
  }
  return group;
}

void WriteCombiner::begin_batch(Member& first) {
  const auto batch = std::make_shared<Batch>(Batch{{}, nullptr, time()});
  std::vector<Member*> members{&first};
  Run::Plan plan = first.plan_;
  std::vector<const Request*> requests = first.requests_;
  if (first.queued_for_) {
    size_t bytes = bytes_of_plan(plan);
    for (Member* other : keys_.at(*first.queued_for_).queue) {
      const Run::Plan& own = other->plan_;
      if (other == &first || own.blocking != plan.blocking ||
          other->requests_[0]->view().db() != requests[0]->view().db())
        continue;
      bytes += bytes_of_plan(own);
      if (requests.size() + own.requests.size() > shared_requests_max || bytes > fanout_bytes_max)
        break;
      members.push_back(other);
      requests.insert(requests.end(), other->requests_.begin(), other->requests_.end());
      plan.requests.insert(plan.requests.end(), own.requests.begin(), own.requests.end());
      plan.tickets.insert(plan.tickets.end(), own.tickets.begin(), own.tickets.end());
      plan.counted.insert(plan.counted.end(), own.counted.begin(), own.counted.end());
      plan.feeds_version = std::min(plan.feeds_version, own.feeds_version);
      plan.script_flushes = std::min(plan.script_flushes, own.script_flushes);
    }
  }
  plan.deadline = Instant::never();
  const Duration busy = routing_.groups.busy_time();
  for (Member* member : members) {
    plan.deadline = std::min(plan.deadline, member->plan_.deadline + (busy - member->busy_before_));
    enlist(*member, batch);
  }
  plan.hot_group = hot_group_of(first);
  const auto done = [this, own = batch.get()](Run::Outcome outcome) {
    on_outcome(*own, std::move(outcome));
  };
  batch->driver =
      choose_write(routing_, requests, std::move(plan), {done, first.listener_.changed});
  batch->driver->turn(batch->began);
}

// Destroys the batch. Its members are new again.
std::vector<WriteCombiner::Member*> WriteCombiner::end_batch(Batch& batch) {
  const std::unique_ptr<Run> driver = std::move(batch.driver);
  const Instant now = time();
  const Instant free_at = now + std::min((now - batch.began) / return_divisor, return_time_max);
  std::vector<Member*> members = std::move(batch.members);
  for (Member* member : members) {
    member->obstacle_ = driver->obstacle();
    member->includes_control_group_ = driver->includes_control_group();
    member->batch_.reset();
    for (const auto& [hash, request, slot] : member->keys_) {
      Key& key = keys_.at(hash);
      if (--key.users > 0) continue;
      if (members.size() > 1 || !key.queue.empty()) key.free_at = free_at;
      pass_on(hash, now);
    }
  }
  return members;
}

void WriteCombiner::on_outcome(Batch& batch, Run::Outcome outcome) {
  const std::vector<Member*> members = end_batch(batch);
  if (members.size() == 1)
    return std::exchange(members[0]->listener_.done, nullptr)(std::move(outcome));
  const std::vector<Reply> replies = std::exchange(outcome.replies, {});
  const bool holds_for_all =
      replies.empty() && (outcome.needs_locks() || outcome.failure == Failure::unknown);
  std::span<const Reply> rest = replies;
  for (Member* member : members) {
    const auto own = rest.first(std::min(rest.size(), member->requests_.size()));
    rest = rest.subspan(own.size());
    if (own.empty() && !holds_for_all) {
      member->stays_alone_ = replies.empty();
      member->listener_.changed();
      continue;
    }
    outcome.replies.assign(own.begin(), own.end());
    std::exchange(member->listener_.done, nullptr)(outcome);
  }
}

// Nothing may be popped for a client that has left, so the others begin again.
void WriteCombiner::withdraw(Member& member) {
  if (routing_.coordinator.is_closed()) return;
  if (member.queued_for_) leave_queue(member);
  if (member.batch_ == nullptr) return;
  COTERIE_ASSERT(!member.is_committing());
  for (Member* other : end_batch(*member.batch_)) {
    if (other != &member) other->listener_.changed();
  }
}

}  // namespace coterie::shard
