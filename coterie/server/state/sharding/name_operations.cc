// See name_operations.h.
#include "coterie/server/state/sharding/name_operations.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "coterie/base/codec.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/data/name_limits.h"
#include "coterie/server/state/sharding/name_sender.h"
#include "coterie/server/state/sharding/scope.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::state {

namespace {

constexpr std::string_view malformed_names = "ERR malformed records of ONCE or FENCE";
constexpr size_t voided_clients_max = 4'096;

OnceRetention retention_in_group(const StateData& state) {
  return once_retention(state, count_users(state.users));
}

bool has_locked_names(const ShardState& shard) {
  return std::ranges::any_of(shard.locks.all(), [](const auto& one) {
    const std::vector<LockName>& names = one.second.locks.names;
    return one.second.stage != GroupTransaction::Stage::committed && !names.empty() &&
           names.back() >> 48 == all_names.first;
  });
}

bool counts_subscribers_of(const StateData& state, NodeId node) {
  return std::ranges::any_of(state.sessions.all(), [&](const auto& one) {
    return one.second.node == node && state.subscribers.by_session().contains(one.first);
  });
}

Reply run_merge(StateData& state, const MergeNames& merge) {
  if (!merge_names(state, merge.records)) return reply_error(malformed_names);
  // In the control group, transactions from before the upgrade may still add to the tables.
  if (merge.completes && (state.shard->map == nullptr || !has_locked_names(*state.shard)) &&
      std::ranges::all_of(merge.listeners,
                          [&](NodeId node) { return counts_subscribers_of(state, node); }))
    shard_for_write(state).keeps_names = true;
  return reply_integer(state.shard->keeps_names ? 1 : 0);
}

// A backup that holds locks may have frozen a data group before the names arrived there.
Reply run_drop(StateData& state) {
  if (state.shard->map == nullptr || state.shard->owned.any() || state.shard->locks.holds_any())
    return reply_integer(0);
  state.once = {};
  state.fences = {};
  return reply_integer(1);
}

// Slots that are being handed over would leave without the seals, and a transaction that holds one of the
// numbers may yet execute it.
bool may_seal(const ShardState& shard, const Seal& seal) {
  const auto holds_slots = [](const auto& one) {
    return one.second.stage == GroupTransaction::Stage::holding && !one.second.locks.slots.empty();
  };
  const auto is_held = [&](const OnceStep& one) {
    return shard.locks.holder_of(lock_of_name(lock_name_of_number(one.client, one.number))) !=
           nullptr;
  };
  return shard.keeps_names && std::ranges::none_of(shard.locks.all(), holds_slots) &&
         std::ranges::none_of(seal.numbers, is_held);
}

Reply run_seal(StateData& state, const Seal& seal) {
  Sealed sealed;
  if (!may_seal(*state.shard, seal)) return encode_answer(sealed);
  sealed.slots = ranges_of(state.shard->owned);
  for (const OnceStep& one : seal.numbers) {
    if (one.client.empty() || one.number > INT64_MAX || !is_reply_of_seal(one.reply))
      return reply_error(malformed_names);
    Reply reply = name_answer_to(state, {true, one.client, one.number}).reply;
    if (reply.empty()) {
      reply = Payload::copy_of(one.reply.view());
      state.once.keep(one.client, one.number, reply, state.steady_ms(), retention_in_group(state));
    }
    sealed.replies.push_back(std::move(reply));
  }
  return encode_answer(sealed);
}

std::optional<std::vector<ClientRecord>> decode_voided(const Payload& bytes) {
  if (bytes.empty()) return std::vector<ClientRecord>();
  Result<std::vector<ClientRecord>> clients = from_wire<std::vector<ClientRecord>>(bytes);
  return clients ? std::optional(*std::move(clients)) : std::nullopt;
}

// The list has the oldest client first.
Reply run_void(StateData& state, const VoidNumbers& request) {
  auto voided = decode_voided(state.shard->voided_numbers);
  if (!voided || state.shard->map == nullptr) return reply_error(malformed_names);
  const int64_t now_ms = state.steady_ms();
  for (const OnceStep& one : request.numbers) {
    ClientRecord client{one.client, one.number + 1, now_ms};
    const auto known = std::ranges::find(*voided, one.client, &ClientRecord::name);
    if (known != voided->end()) {
      client.expired_below = std::max(client.expired_below, known->expired_below);
      voided->erase(known);
    } else if (voided->size() >= voided_clients_max) {
      if (add_ms(voided->front().used_ms, retention_in_group(state).least_ms) > now_ms)
        return reply_integer(0);
      voided->erase(voided->begin());
    }
    voided->push_back(std::move(client));
  }
  ShardState& shard = shard_for_write(state);
  shard.voided_numbers = to_wire(*voided);
  ++shard.catalog_version;
  if (shard.owned.any()) install_voided_numbers(state, shard.voided_numbers);
  return reply_integer(1);
}

Reply run_heard(StateData& state, const Heard& news) {
  state.revision = std::max(state.revision, news.revision);
  for (const MessageMark& message : news.messages) {
    std::vector<MessageMark>& heard = shard_for_write(state).messages_heard;
    auto known = std::ranges::lower_bound(heard, message.group, {}, &MessageMark::group);
    if (known == heard.end() || known->group != message.group) known = heard.insert(known, message);
    known->index = std::max(known->index, message.index);
  }
  return reply_ok();
}

}  // namespace

std::optional<Reply> run_name_operation(StateData& state, const Operation& operation) {
  const auto* merge = std::get_if<MergeNames>(&operation);
  const auto* seal = std::get_if<Seal>(&operation);
  const auto* voiding = std::get_if<VoidNumbers>(&operation);
  const auto* news = std::get_if<Heard>(&operation);
  if (merge == nullptr && seal == nullptr && voiding == nullptr && news == nullptr &&
      !std::holds_alternative<DropNames>(operation))
    return std::nullopt;
  if (state.predates(Old::names_in_slots))
    return reply_error("TRYAGAIN the group has not reached the cluster's feature level yet");
  if (merge != nullptr) return run_merge(state, *merge);
  if (seal != nullptr) return run_seal(state, *seal);
  if (voiding != nullptr) return run_void(state, *voiding);
  return news != nullptr ? run_heard(state, *news) : run_drop(state);
}

std::optional<Locked::Outcome> refusal_of_names(const StateData& state, const Lock& lock) {
  if (!lock.questions.empty())
    return state.shard->keeps_names ? std::nullopt : std::optional(Locked::Outcome::moved);
  // The coordinator has not heard of the upgrade, and would use the control group's tables.
  if (!state.predates(Old::names_in_slots) && state.shard->map != nullptr &&
      std::ranges::any_of(lock.names, is_lock_name_of_wrapper))
    return Locked::Outcome::aborted;
  return std::nullopt;
}

NameAnswer name_answer_to(StateData& state, const NameQuestion& question) {
  if (!question.is_once) {
    const FenceTable::Threshold least = state.fences.threshold(question.name);
    return {{}, least.token, least.seen};
  }
  OnceTable::Answer answer = state.once.ask(question.name, question.number, state.steady_ms());
  if (answer.fate == OnceTable::Fate::known)
    return {.reply = std::move(answer.reply), .command = answer.command};
  if (answer.fate == OnceTable::Fate::expired) return {reply_error(once_expired_error)};
  if (is_out_of_memory_for_names(state)) return {reply_error(out_of_memory_error(state))};
  if (!state.once.has_room_for(question.name, state.steady_ms(), retention_in_group(state)))
    return {reply_error(once_full_error)};
  return {};
}

void assume_answer(StateData& scratch, const NameQuestion& question, const NameAnswer& verdict) {
  if (!question.is_once) return scratch.fences.assume(question.name, {verdict.token, verdict.seen});
  const int64_t now_ms = scratch.steady_ms();
  if (!verdict.reply.empty() &&
      scratch.once.ask(question.name, question.number, now_ms).fate == OnceTable::Fate::fresh)
    scratch.once.keep(question.name, question.number, verdict.reply, now_ms, {}, verdict.command);
}

bool install_voided_numbers(StateData& state, const Payload& voided) {
  const auto clients = decode_voided(voided);
  if (!clients) return false;
  std::vector<FingerprintRecord> floors;
  for (const ClientRecord& client : *clients) {
    floors.push_back({FingerprintTable::fingerprint_of(client.name),
                      OnceTable::next_minute(state.steady_ms()), client.expired_below});
  }
  state.once.merge_retired(floors, state.steady_ms(), retention_in_group(state));
  return true;
}

void note_published(StateData& state) {
  if (state.shard->messages_heard.empty() && state.shard->messages_followed.empty()) return;
  ShardState& shard = shard_for_write(state);
  shard.messages_followed = std::exchange(shard.messages_heard, {});
}

}  // namespace coterie::state
