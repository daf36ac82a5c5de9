// See resolver.h.
#include "coterie/server/shard/router/resolver.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

namespace {

// A question has only `asked`, and its answer only the other two.
struct TransactionNews {
  std::vector<state::TransactionId> asked = {};
  std::vector<state::TransactionId> running = {};
  std::vector<state::TransactionId> ended = {};
};

constexpr int64_t questions_within_patience = 5;
// After a link has closed, that node's last locks may still be on their way, or their group be electing.
constexpr Duration alert_interval = milliseconds(10);

}  // namespace

Resolver::Resolver(Groups& groups, const Coordinator& coordinator, Duration patience)
    : groups_(groups), coordinator_(coordinator), patience_(patience) {
  groups_.listen(Topic::transactions,
                 [this](NodeId from, const Payload& message) { on_message(from, message); });
}

void Resolver::turn(Instant now) {
  if (const uint64_t lost = groups_.links_lost(); std::exchange(links_lost_, lost) != lost) {
    look_at_ = now;
    alert_until_ = now + patience_;
  }
  if (now < look_at_) return;
  const bool asks = now >= ask_at_;
  if (asks) ask_at_ = now + patience_ / questions_within_patience;
  look_at_ = now < alert_until_ ? std::min(ask_at_, now + alert_interval) : ask_at_;
  look(now, asks);
}

bool Resolver::is_abandoned(const Watched& watched, const state::GroupTransaction& transaction,
                            Instant now) const {
  const NodeId node = transaction.id.node;
  if (groups_.has_lost(node) && !COTERIE_MUTANT("shard-resolver-ignores-closed-link")) return true;
  const Duration extension = groups_.busy_time(node) - watched.busy_before;
  return watched.disowned ||
         now - watched.heard_at > milliseconds(transaction.patience_ms) + extension;
}

void Resolver::look(Instant now, bool asks) {
  const std::map<Key, Watched> before = std::exchange(watched_, {});
  std::map<NodeId, TransactionNews> questions;
  for (const GroupId group : groups_.led_here()) {
    if (!groups_.summary(group).has_transactions) continue;
    const node::StateSnapshot state = groups_.snapshot(group);
    for (const auto& [id, transaction] : state->data().shard->locks.all()) {
      const Key key(group, id);
      const auto known = before.find(key);
      Watched& watched = watched_[key] =
          known != before.end() ? known->second : Watched{now, groups_.busy_time(id.node)};
      if (watched.resolving) continue;
      if (is_abandoned(watched, transaction, now)) {
        watched.resolving = true;
        ++resolved_;
        transaction.is_prepared() ? poll_votes(key, transaction) : ask_home(key, transaction);
      } else if (asks && known != before.end()) {
        questions[id.node].asked.push_back(id);
      }
    }
  }
  for (const auto& [node, question] : questions)
    groups_.send(node, Topic::transactions, to_wire(question));
}

void Resolver::on_message(NodeId from, const Payload& message) {
  const Result<TransactionNews> news = from_wire<TransactionNews>(message);
  if (!news) return;
  TransactionNews answer;
  for (const state::TransactionId& id : news->asked)
    (coordinator_.is_running(id) ? answer.running : answer.ended).push_back(id);
  if (!news->asked.empty()) return groups_.send(from, Topic::transactions, to_wire(answer));
  for (const GroupId group : groups_.led_here()) {
    for (const state::TransactionId& id : news->running) {
      const auto found = watched_.find({group, id});
      if (found == watched_.end()) continue;
      found->second.heard_at = groups_.now().monotonic;
      found->second.busy_before = groups_.busy_time(id.node);
    }
    for (const state::TransactionId& id : news->ended) {
      if (const auto found = watched_.find({group, id}); found != watched_.end())
        found->second.disowned = true;
    }
  }
}

// A group leaves the map only when it keeps no lock, vote or decision.
bool Resolver::has_left(GroupId group) const {
  const state::ShardMap* map = groups_.map();
  return map != nullptr && group <= map->last_group && map->find(group) == nullptr;
}

void Resolver::ask_home(const Key& key, const state::GroupTransaction& transaction) {
  COTERIE_ASSERT(watched_.at(key).resolving && !transaction.is_prepared());
  const GroupId home = transaction.home;
  if (has_left(home) || COTERIE_MUTANT("shard-lock-released-by-timeout"))
    return carry_out(key, home, state::Decision());
  send_operation(groups_, home, state::Abort{key.second, transaction.home_epoch},
                 [this, key, home](const Response& reply) {
                   const auto decision = GroupReply<state::Decision>(reply).answer;
                   decision ? carry_out(key, home, *decision) : try_again(key);
                 });
}

void Resolver::carry_out(const Key& key, GroupId home, const state::Decision& decision) {
  if (decision.committed)
    COTERIE_COVERAGE_MARK("transaction: a resolver finishes what the home has committed");
  std::vector<state::Part> parts = decision.parts;
  if (key.first != home && std::ranges::count(parts, key.first, &state::Part::group) == 0)
    parts.push_back({key.first});
  std::erase_if(parts, [&](const state::Part& part) { return has_left(part.group); });
  const Done done = after_all(key, parts.size(), [this, key, home, committed = decision.committed] {
    committed ? forget(key, {home}) : try_again(key);
  });
  for (const state::Part& part : parts)
    send_operation(groups_, part.group, state::Finish{key.second, part}, done);
}

// A group may be without a vote because it has forgotten the transaction. But then all have applied it, and
// the decision that aborts it does nothing.
void Resolver::poll_votes(const Key& key, const state::GroupTransaction& transaction) {
  struct Ballot {
    std::vector<GroupId> groups;
    std::vector<state::Terms> votes;
    size_t answers = 0;
    bool is_decided = false;
  };
  COTERIE_ASSERT(watched_.at(key).resolving && transaction.is_prepared());
  const state::PreparedPart prepared = state::decode_prepared_part(transaction.parts);
  const auto ballot = std::make_shared<Ballot>();
  for (const state::Participant& one : prepared.participants) {
    if (!has_left(one.group)) ballot->groups.push_back(one.group);
  }
  if (transaction.stage == state::GroupTransaction::Stage::committed) {
    COTERIE_COVERAGE_MARK("transaction: a resolver spreads a verdict that was applied here");
    return carry_out(key, ballot->groups, {key.second, true, prepared.terms});
  }
  if (ballot->groups.size() < prepared.participants.size() ||
      COTERIE_MUTANT("shard-lock-released-by-timeout"))
    return carry_out(key, ballot->groups, {key.second});
  const auto count = [this, key, ballot](const Response& reply) {
    using Outcome = state::Vote::Outcome;
    if (ballot->is_decided) return;
    COTERIE_ASSERT(ballot->answers < ballot->groups.size());
    const std::optional<state::Vote> vote = GroupReply<state::Vote>(reply).answer;
    if (vote && vote->outcome != Outcome::prepared) {
      if (vote->outcome != Outcome::applied)
        COTERIE_COVERAGE_MARK("transaction: a resolver aborts because a vote is missing");
      ballot->is_decided = true;
      return carry_out(key, ballot->groups,
                       {key.second, vote->outcome == Outcome::applied, vote->terms});
    }
    if (vote) ballot->votes.push_back(vote->terms);
    if (++ballot->answers < ballot->groups.size()) return;
    if (ballot->votes.size() < ballot->groups.size()) return try_again(key);
    COTERIE_COVERAGE_MARK("transaction: a resolver decides from the votes of all groups");
    carry_out(key, ballot->groups, state::decision_of(key.second, ballot->votes));
  };
  for (const state::Participant& one : prepared.participants)
    send_parallel_commit(groups_, one.group, state::Poll{key.second, one.epoch}, count);
}

void Resolver::carry_out(const Key& key, const std::vector<GroupId>& participants,
                         const state::CommitDecision& decision) {
  const Done done = after_all(key, participants.size(), [this, key, participants, decision] {
    decision.commits ? forget(key, participants) : try_again(key);
  });
  for (const GroupId group : participants)
    send_parallel_commit(groups_, group, state::FinishPrepared{.decisions = {decision}}, done);
}

void Resolver::forget(const Key& key, const std::vector<GroupId>& keepers) {
  const Done done = after_all(key, keepers.size(), [this, key] { try_again(key); });
  for (const GroupId group : keepers)
    send_operation(groups_, group, state::Forget{{key.second}}, done);
}

Done Resolver::after_all(const Key& key, size_t count, std::function<void()> next) {
  if (count == 0) next();
  return [this, key, missing = std::make_shared<size_t>(count),
          then = std::move(next)](const Response& reply) {
    COTERIE_ASSERT(*missing > 0);
    if (is_error(reply)) return try_again(key);
    if (--*missing == 0) then();
  };
}

// If the transaction is still there at the next look.
void Resolver::try_again(const Key& key) {
  if (const auto found = watched_.find(key); found != watched_.end())
    found->second.resolving = false;
}

}  // namespace coterie::shard
