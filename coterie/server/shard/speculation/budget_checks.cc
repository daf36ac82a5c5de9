// See budget_checks.h.
#include "coterie/server/shard/speculation/budget_checks.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/crossing.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/quotas.h"
#include "coterie/server/state/execution/quota_checks.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/sharding/reservations.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::shard::speculation {

bool admits(Pass& pass, const state::CommandView& request) {
  if (pass.ledger() == nullptr) return true;
  std::vector<std::string_view> args;
  request.args(args);
  return pass.ledger()->check().admits(
      state::may_add_data(*state::command_by_number(request.command()), args), 0);
}

void note_growth(Pass& pass, GroupId group, state::BudgetUse growth) {
  if (pass.ledger() != nullptr && !pass.ledger()->add(pass.log().size(), group, std::move(growth)))
    pass.stop();
}

uint64_t bytes_for_indexes(Pass& pass, const Call& call, const KeyNames& keys) {
  const state::StateData& scratch = pass.scratch();
  if (scratch.keyspace.indexes().empty() || !scratch.has(Feature::charged_indexing) ||
      !state::may_feed_indexes(call.command))
    return 0;
  uint64_t bytes = 0, indexes = 0;
  for (const std::string_view arg : call.args) bytes += arg.size();
  for (const std::string_view key : keys) {
    indexes = std::max<uint64_t>(indexes, scratch.keyspace.indexes_covering(key));
    const state::Record* record = scratch.keyspace.find(call.db, state::KeyPlace(key), INT64_MIN);
    bytes += pass.is_remote(key) ? pass.about(key).bytes
             : record != nullptr ? state::Keyspace::record_bytes(*record)
                                 : 0;
  }
  return bytes * indexes;
}

std::optional<Reply> run_and_measure(Pass& pass, const Call& call, const KeyNames& keys,
                                     state::BudgetUse& growth) {
  if (pass.ledger() == nullptr || call.outer.context().writable == nullptr)
    return pass.run_here(call);
  BudgetLedger& ledger = *pass.ledger();
  if (!ledger.overlooks_indexing(bytes_for_indexes(pass, call, keys))) return std::nullopt;
  const state::BudgetUse before = ledger.use_of(keys);
  ledger.update(ledger.local_budget(call.args));
  Reply reply = pass.run_here(call);
  const bool is_too_much = ledger.check().take_overrun();
  ledger.update();
  if (is_too_much) return std::nullopt;
  growth = ledger.use_of(keys);
  growth.add(before, -1);
  return reply;
}

Reply refusal_of_owner_speculation(Pass& pass, const Call& call, GroupId group, uint64_t hash) {
  const auto tried = pass.known().tried_growth.find(hash);
  if (pass.ledger() == nullptr || tried == pass.known().tried_growth.end()) return {};
  ReplyBuilder reply;
  state::Execution x(pass.context_of(call), call.command, call.db, call.args, reply);
  if (tried->second.asked_bytes > 0 && !x.may_grow(tried->second.asked_bytes)) return reply.take();
  if (!tried->second.over_budget) return {};
  pass.ledger()->want(group, tried->second.asked_bytes);
  pass.stop();
  return reply_error(state::out_of_memory_error(pass.scratch()));
}

Reply judge_tried_step(Pass& pass, const Call& call, GroupId group, uint64_t hash, Reply reply) {
  if (Reply refusal = refusal_of_owner_speculation(pass, call, group, hash); !refusal.empty())
    reply = std::move(refusal);
  if (pass.ledger() == nullptr) return reply;
  if (state::is_out_of_memory_error(reply.view())) {
    pass.drop_refused_step();
  } else if (const auto tried = pass.known().tried_growth.find(hash);
             tried != pass.known().tried_growth.end()) {
    note_growth(pass, group, tried->second.growth);
  }
  return reply;
}

Reply refusal_of_move(Pass& pass, const Call& call, std::string_view source) {
  using enum state::QuotaUse;
  if (pass.ledger() == nullptr || pass.scratch().quotas == nullptr || !pass.is_remote(source) ||
      call.command.quota == written_keys || call.command.quota == read_keys)
    return {};
  const std::string error = state::quota_refusal_of_move(
      pass.scratch(), call.command, call.db, call.args, pass.about(source).bytes,
      pass.log().size() == 0 ? state::QuotaMargin::none : state::QuotaMargin::allowance);
  return error.empty() ? Reply() : reply_error(error);
}

state::BudgetUse growth_by(Pass& pass, const state::ResultStep& step) {
  if (pass.ledger() == nullptr) return {};
  state::Keyspace result;
  state::put_records(step.record.view(), result);
  uint64_t old_bytes = pass.is_changed_at_owner(step.key) ? 0 : pass.about(step.key).bytes;
  if (!pass.is_remote(step.key)) {
    const state::Record* old =
        pass.scratch().keyspace.find(step.db, state::KeyPlace(step.key), INT64_MIN);
    old_bytes =
        old == nullptr ? 0 : charged_bytes(pass.scratch(), state::Keyspace::footprint_of(*old));
  }
  return pass.ledger()->use_of(
      step.db, step.key,
      static_cast<int64_t>(charged_bytes(pass.scratch(), result.footprint()) - old_bytes));
}

}  // namespace coterie::shard::speculation
