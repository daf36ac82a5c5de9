// See resolver.h.
#include "coterie/server/shard/router/resolver.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "coterie/base/codec.h"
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

}  // namespace

Resolver::Resolver(Groups& groups, const Coordinator& coordinator, Duration patience)
    : groups_(groups), coordinator_(coordinator), interval_{patience.ns / 5} {
  groups_.listen(Topic::transactions,
                 [this](NodeId from, const Payload& message) { on_message(from, message); });
}

void Resolver::turn(Instant now) {
  if (now < look_at_) return;
  look_at_ = now + interval_;
  std::map<Key, Watched> still;
  std::map<NodeId, TransactionNews> questions;
  for (const GroupId group : groups_.led_here()) {
    const state::State* state = groups_.local_state(group);
    if (state == nullptr || state->data().shard == nullptr) continue;
    for (const auto& [id, transaction] : state->data().shard->locks.all()) {
      const Key key(group, id);
      const auto known = watched_.find(key);
      Watched& watched = still[key] = known != watched_.end() ? known->second : Watched{now};
      if (known == watched_.end() || watched.resolving) continue;
      if (watched.disowned || now - watched.heard_at > milliseconds(transaction.patience_ms)) {
        watched.resolving = true;
        resolve(key, transaction);
      } else {
        questions[id.node].asked.push_back(id);
      }
    }
  }
  watched_ = std::move(still);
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
      if (const auto found = watched_.find({group, id}); found != watched_.end())
        found->second.heard_at = groups_.now().monotonic;
    }
    for (const state::TransactionId& id : news->ended) {
      if (const auto found = watched_.find({group, id}); found != watched_.end())
        found->second.disowned = true;
    }
  }
}

void Resolver::resolve(const Key& key, const state::GroupTransaction& transaction) {
  ++resolved_;
  const GroupId home = transaction.home;
  // A group leaves the map only when it keeps no decision, so the transaction was not committed.
  const state::ShardMap* map = groups_.map();
  if ((map != nullptr && home <= map->last_group && map->find(home) == nullptr) ||
      COTERIE_MUTANT("shard-lock-released-by-timeout"))
    return carry_out(key, home, {});
  send_operation(groups_, home, state::Abort{key.second, transaction.home_epoch},
                 [this, key, home](const Reply& reply) {
                   const auto decision = GroupReply<state::Decision>(reply).answer;
                   decision ? carry_out(key, home, *decision) : try_again(key);
                 });
}

void Resolver::carry_out(const Key& key, GroupId home, const state::Decision& decision) {
  std::vector<state::Part> parts = decision.parts;
  if (key.first != home && std::ranges::count(parts, key.first, &state::Part::group) == 0)
    parts.push_back({key.first});
  // One that has left the map has no locks, so it has applied its part.
  if (const state::ShardMap* map = groups_.map()) {
    std::erase_if(parts, [&](const state::Part& part) {
      return part.group <= map->last_group && map->find(part.group) == nullptr;
    });
  }
  const auto missing = std::make_shared<size_t>(parts.size() + 1);
  const auto count_one = [this, key, home, missing, committed = decision.committed] {
    if (--*missing > 0) return;
    if (!committed) return try_again(key);
    send_operation(groups_, home, state::Forget{{key.second}},
                   [this, key](const Reply& /*reply*/) { try_again(key); });
  };
  for (const state::Part& part : parts) {
    send_operation(groups_, part.group, state::Finish{key.second, part},
                   [this, key, count_one](const Reply& reply) {
                     is_error(reply) ? try_again(key) : count_one();
                   });
  }
  count_one();
}

// If the transaction is still there at the next look.
void Resolver::try_again(const Key& key) {
  if (const auto found = watched_.find(key); found != watched_.end())
    found->second.resolving = false;
}

}  // namespace coterie::shard
