// See group_model.h. A state tells no observer of steps, so their replies come from the read with which
// a coordinator tries them. The keys are compared after the state has applied the steps for good.
#include "coterie/tools/trial/checks/group_model.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/execution/command_table.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/sharding/slot_import.h"
#include "coterie/tools/trial/checks/data_commands.h"

namespace coterie::trial {

namespace model = workload::model;

GroupModel::GroupModel(ModelsOfGroups& others, const state::State& state, model::Model& model,
                       Judge judge)
    : others_(others), state_(state), model_(model), judge_(std::move(judge)) {
  others.all.push_back(this);
}

std::optional<state::TransactionId> GroupModel::holder_of(const std::string& key) const {
  const auto* holder = state_.data().shard->locks.holder_of(
      state::lock_of_key(state_.data().keyspace, state::KeyPlace(key)));
  return holder == nullptr ? std::nullopt : std::optional(holder->id);
}

bool GroupModel::is_obstructed(const std::string& key) const {
  const auto& shard = state_.data().shard;
  return shard != nullptr && (!shard->owned[state_.data().keyspace.slot_of(key)] || holder_of(key));
}

void GroupModel::set_time(int64_t now_ms) {
  std::erase_if(expired_,
                [&](const auto& one) { return holder_of(one.first.second) != one.second.holder; });
  if (std::exchange(now_ms_, now_ms) == now_ms) return;
  auto& keys = model_.data().keys;
  for (const auto& [key, old] : std::exchange(expired_, {})) keys[key.first][key.second] = old.item;
  const auto& shard = state_.data().shard;
  const auto is_due = [&](const auto& field) { return field.second.deadline_ms <= now_ms; };
  for (size_t db = 0; db < keys.size() && shard != nullptr && shard->locks.holds_any(); ++db) {
    for (const auto& [key, item] : keys[db]) {
      if (item->deadline_ms > now_ms && std::ranges::none_of(item->hash, is_due)) continue;
      if (const auto holder = holder_of(key)) expired_[{db, key}] = {*holder, item};
    }
  }
  model_.advance(now_ms);
}

void GroupModel::follow_told_time() {
  const int64_t raised_ms = std::min(state_.now_ms(), (state_.data().told_us + 1) / 1'000);
  if (raised_ms > now_ms_) set_time(raised_ms);
}

// A timeout would end the deadlock, and clients would only see a delay.
bool GroupModel::waits_for_itself(const state::TransactionId& id) const {
  using Stage = state::GroupTransaction::Stage;
  std::set<state::TransactionId> awaited;
  for (std::vector<state::TransactionId> open{id}; !open.empty();) {
    const state::TransactionId waiter = open.back();
    open.pop_back();
    for (const GroupModel* group : others_.all) {
      const auto& shard = group->state_.data().shard;
      const state::GroupTransaction* own = shard ? shard->locks.find(waiter) : nullptr;
      if (own == nullptr || own->stage != Stage::waiting) continue;
      for (const auto& [other_id, other] : shard->locks.all()) {
        const bool is_ahead = other.stage == Stage::holding ||
                              (other.stage == Stage::waiting && other.arrival < own->arrival);
        if (is_ahead && !(own->shared && other.shared) && other.locks.overlaps(own->locks) &&
            awaited.insert(other_id).second)
          open.push_back(other_id);
      }
    }
  }
  return awaited.contains(id);
}

void GroupModel::follow(const state::Operation& operation) {
  const auto* commit = std::get_if<state::Commit>(&operation);
  const auto* finish = std::get_if<state::Finish>(&operation);
  if ((commit == nullptr && finish == nullptr) || state_.data().shard == nullptr) return;
  transaction_ = commit != nullptr ? commit->id : finish->id;
  const state::GroupTransaction* known = state_.data().shard->locks.find(transaction_);
  if (known != nullptr && waits_for_itself(transaction_))
    judge_.fail(fmt::format("a transaction of node {} is in a deadlock", transaction_.node));
  if (known == nullptr || known->stage != state::GroupTransaction::Stage::holding) return;
  if (finish != nullptr) return follow_part(finish->part);
  if (!known->is_home) return;
  if (others_.committing) others_.committing(*commit);
  follow_part(commit->own);
}

void GroupModel::follow(const state::FinishPrepared& settle) {
  if (state_.data().shard == nullptr) return;
  for (const state::CommitDecision& decision : settle.decisions) {
    transaction_ = decision.id;
    const state::GroupTransaction* known = state_.data().shard->locks.find(transaction_);
    if (known == nullptr || known->stage != state::GroupTransaction::Stage::holding) continue;
    if (const auto wrong = others_.prepared.judge(decision)) judge_.fail(*wrong);
    if (!decision.commits) continue;
    const state::Part part = part_of(state::decode_prepared_part(known->parts), decision);
    if (others_.settling) others_.settling(part);
    follow_part(part);
  }
}

std::vector<Payload> GroupModel::replies_to(std::vector<state::Step> steps) const {
  const Payload request = state::encode(
      state::Speculate{.id = transaction_, .steps = std::move(steps), .budget = UINT64_MAX / 2});
  const std::string_view argument = request.view();
  const Reply reply =
      state_.read(*state::command_by_number(state::number::speculate), 0, {&argument, 1});
  return state::decode_answer<state::Speculated>(reply).value().replies;
}

std::optional<Reply> GroupModel::read_after_step(size_t db, const model::Words& words) const {
  if (steps_.empty()) return {};
  const std::vector<std::string_view> views(words.begin(), words.end());
  const state::CommandDefinition& command = *state::command_table().find(views);
  PayloadBuilder read;
  state::encode_command(read, command.number, static_cast<uint8_t>(db),
                        std::span(views).subspan(command.name_words));
  std::vector<state::Step> steps = steps_;
  steps.emplace_back(state::CommandStep{read.take(), now_ms_});
  return replies_to(std::move(steps)).back();
}

void GroupModel::follow_part(const state::Part& part) {
  int64_t end_ms = std::max(now_ms_, part.time_ms);
  const bool has_commands = std::ranges::any_of(part.steps, [](const state::Step& step) {
    return std::holds_alternative<state::CommandStep>(step);
  });
  const auto replies =
      has_commands ? replies_to(part.steps) : std::vector<Payload>(part.steps.size());
  for (size_t i = 0; i < part.steps.size(); ++i) {
    steps_.push_back(part.steps[i]);
    follow_step(part.steps[i], replies.at(i));
    end_ms = std::max(end_ms, now_ms_);
    for (const auto& follower : others_.followers) follower(part.steps[i], state_, end_ms);
  }
  steps_.clear();
  set_time(end_ms);
}

void GroupModel::follow_step(const state::Step& step, const Payload& reply) {
  if (const auto* command = std::get_if<state::CommandStep>(&step)) {
    follow_command(*command, reply);
  } else if (const auto* result = std::get_if<state::ResultStep>(&step)) {
    // The log does not say which command has led to it.
    set_time(result->time_ms);
    model_.adopt({result->db, "result", {}, {result->key}});
    expired_.erase({result->db, result->key});
  } else if (const auto* once = std::get_if<state::OnceStep>(&step)) {
    if (!others_.guards.once
             .try_emplace({once->client, once->number}, as_received(once->reply.view()))
             .second)
      judge_.fail(fmt::format("number {} of a client of ONCE is executed again", once->number));
  } else if (const auto* fence = std::get_if<state::FenceStep>(&step)) {
    if (fence->token < std::exchange(others_.guards.fences[fence->resource], fence->token))
      judge_.fail(
          fmt::format("{} takes token {} after a higher one", fence->resource, fence->token));
  } else if (const auto* leaving = std::get_if<state::GiveUpStep>(&step)) {
    give_up(in_slots(leaving->slots));
  } else if (const auto* arriving = std::get_if<state::AdoptStep>(&step)) {
    adopt(arriving->import);
  } else if (const auto* rehash = std::get_if<state::RehashStep>(&step)) {
    give_up(leaving_by(*rehash));
    if (rehash->import != 0) adopt(rehash->import, rehash);
  } else if (const auto* rules = std::get_if<state::FeedRulesStep>(&step)) {
    follow_feed(*rules);
  }
}

void GroupModel::follow_command(const state::CommandStep& step, const Payload& reply) {
  const auto [definition, db, args] = parts_of_request(step.command.view());
  const model::Command command = model_command(definition, db, args);
  if (step.time_ms != 0) set_time(step.time_ms);
  // Its token was chosen in the speculation, and other keys may have got higher ones since.
  const int64_t token = std::exchange(model_.data().token, 0);
  judge_.command(command, as_received(reply.view()));
  model_.data().token = std::max(model_.data().token, token);
  if (step.time_ms == 0) return;  // it concerns no keys
  std::erase_if(expired_, [&](const auto& one) {
    return one.second.holder == transaction_ &&
           (command.keys.empty() || std::ranges::count(command.keys, one.first.second) > 0);
  });
}

void GroupModel::follow_feed(const state::FeedRulesStep& step) {
  const auto& [db, name] = step.feed;
  if (!state_.data().shard->owned[state_.data().keyspace.slot_of(name)]) return;
  if (!step.drops) return judge_.command({db, "feed|create", {name}}, as_received("+OK\r\n"));
  model_.data().feeds.erase({db, name});
  model_.data().keys[db].erase(name);
}

GroupModel::KeyFilter GroupModel::in_slots(const state::SlotRanges& slots) const {
  return [this, slots](const std::string& key) {
    return state::has_slot(slots, state_.data().keyspace.slot_of(key));
  };
}

// By the new rules alone, and not by where the step says that its keys are.
GroupModel::KeyFilter GroupModel::leaving_by(const state::RehashStep& step) const {
  return [this, rules = state::decode_prefix_rules(step.rules)](const std::string& key) {
    const state::SlotSet& owned = state_.data().shard->owned;
    return owned[state_.data().keyspace.slot_of(key)] &&
           !owned[state::slot_under(rules.get(), key)];
  };
}

// As they were when they were locked: the target may have an earlier time.
void GroupModel::copy_keys(const KeyFilter& leaves, ModelsOfGroups::Slots& into) const {
  const model::Data& data = model_.data();
  for (size_t db = 0; db < data.keys.size(); ++db) {
    for (const auto& [key, item] : data.keys[db]) {
      if (leaves(key)) into.items[{db, key}] = item;
    }
  }
  for (const auto& [key, old] : expired_) {
    if (leaves(key.second) && holder_of(key.second) == old.holder) into.items[key] = old.item;
  }
  for (const model::Key& feed : data.feeds) {
    if (leaves(feed.second)) into.feeds.insert(feed);
  }
}

void GroupModel::give_up(const KeyFilter& leaves) {
  ModelsOfGroups::Slots& leaving = others_.given_up[transaction_];
  copy_keys(leaves, leaving);
  for (const auto& [key, item] : leaving.items) {
    model_.data().keys[key.first].erase(key.second);
    model_.data().feeds.erase(key);
    expired_.erase(key);
    judge_.compare(key);
  }
}

// The source has given the slots up, or still holds them locked for this transaction.
void GroupModel::adopt(uint64_t import, const state::RehashStep* rehash) {
  const state::SlotRanges* slots = state::slots_of_import(state_.data(), import);
  if (slots == nullptr) return judge_.fail("slots are adopted that were not imported");
  ModelsOfGroups::Slots arriving = std::move(others_.given_up[transaction_]);
  for (const GroupModel* other : others_.all) {
    const auto& shard = other->state_.data().shard;
    if (other != this && shard != nullptr && shard->locks.find(transaction_) != nullptr)
      other->copy_keys(rehash != nullptr ? other->leaving_by(*rehash) : other->in_slots(*slots),
                       arriving);
  }
  set_time(0);  // so that what has arrived expires at the end of the part
  model_.data().feeds.merge(arriving.feeds);
  for (const auto& [key, item] : arriving.items) {
    model_.data().keys[key.first][key.second] = item;
    judge_.compare(key);
  }
}

}  // namespace coterie::trial
