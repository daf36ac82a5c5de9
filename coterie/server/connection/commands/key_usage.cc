// OBJECT IDLETIME and OBJECT FREQ. The usage of a key is not replicated (server/state/values/key_usage.h),
// so the connection answers them, when its node has caught up with the log.
#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/connection/clients/bounded_reads.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/resp/value.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/operations.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

struct Usage {
  int64_t idle_seconds = 0;
  int64_t frequency = 0;
};

std::optional<Usage> usage_here(Services& services, uint8_t db, std::string_view key) {
  const node::StateSnapshot state = services.view().snapshot();
  const state::KeyUsage* usage =
      state != nullptr ? state::find_usage(state->data(), db, key) : nullptr;
  if (usage == nullptr) return std::nullopt;
  const int64_t now_ms = services.activity().now_ms;
  return Usage{std::max<int64_t>(now_ms / 1'000 - usage->last_ms() / 1'000, 0),
               usage->frequency(now_ms, services.cluster_settings().lfu_decay_time)};
}

// `answer`: of number::key_usage.
std::optional<Usage> usage_at_owner(const Reply& answer) {
  resp::ReplyParser parser;
  parser.feed(answer.view());
  const auto pair = parser.next();
  if (!pair || !*pair || (*pair)->elements.size() != 2) return std::nullopt;
  return Usage{state::parse_integer((*pair)->elements[0].text).value_or(0),
               state::parse_integer((*pair)->elements[1].text).value_or(0)};
}

Reply usage_reply(const NodeContext& context, const std::optional<Usage>& usage, bool frequency) {
  const state::ClusterSettings& settings = context.cluster_settings();
  ReplyBuilder reply;
  if (!usage) {
    reply.null();
  } else if (frequency != state::goes_by_frequency(settings.policy())) {
    reply.error(fmt::format(
        "ERR An LFU maxmemory policy is {} not tracked. Please note that when switching between "
        "policies at runtime LRU and LFU data will take some time to adjust.",
        frequency ? "not selected, access frequency" : "selected, idle time"));
  } else {
    reply.integer(frequency ? usage->frequency : usage->idle_seconds);
  }
  return reply.take();
}

Outcome run_object_usage(LocalCall& call) {
  Client& client = call.client;
  const uint8_t db = client.info().db;
  const bool frequency = same_word(call.words[1], "freq");
  const node::Catalog* state = call.services.view().catalog();
  const bool sharded = state != nullptr && state->data().shard != nullptr;
  if (call.in_transaction && sharded) {
    const Reply& answer = call.group_answer;
    if (answer.empty()) return call.refuse(sharded_meanwhile_error);
    const Reply reply =
        is_error(answer) ? answer : usage_reply(call.services, usage_at_owner(answer), frequency);
    call.reply.raw(reply.view());
    return Outcome::done;
  }
  if (call.in_transaction) {
    const std::optional<Usage> usage = usage_here(call.services, db, call.words[2]);
    return call.raw(usage_reply(call.services, usage, frequency).view());
  }
  if (client.pipeline().waiting()) return Outcome::held;
  if (const auto stopped = call.services.bounded_reads().stop_read(client)) return *stopped;
  FunctionPlan plan{[&services = call.services, db, key = std::string(call.words[2]), frequency,
                     sharded](Reply answer) {
    if (is_error(answer)) return answer;
    return usage_reply(services, sharded ? usage_at_owner(answer) : usage_here(services, db, key),
                       frequency);
  }};
  const uint16_t asked = sharded ? state::number::key_usage : state::number::revisions;
  client.pipeline().ask_read(*state::command_by_number(asked), db, call.words.subspan(2),
                             client.info().stale_reads,
                             std::make_unique<ReplyPlan>(std::move(plan)));
  client.pipeline().hold_what_follows();
  return Outcome::done;
}

void queue_object_usage(Services& services, Transaction& transaction, Words words) {
  const node::Catalog* state = services.view().catalog();
  if (state == nullptr || state->data().shard == nullptr) return transaction.queue_local(words);
  transaction.queue_local_with_read(words, state::number::key_usage, words.subspan(2));
}

constexpr auto local_object_usage = LocalCommand(run_object_usage).queued_by(queue_object_usage);

}  // namespace

// OBJECT as the state defines it, with a function for the subcommands that it leaves to connections.
std::span<const state::CommandDefinition> key_usage_commands() {
  static const state::CommandDefinition& of_state = *state::find_command("object");
  static const auto subcommands = [] {
    std::vector all(of_state.subcommands.begin(), of_state.subcommands.end());
    for (state::CommandDefinition& one : all) {
      if (is_local(one) && !one.keys.empty()) one.local = &local_object_usage;
    }
    return all;
  }();
  static const auto object = [] {
    state::CommandDefinition command = of_state;
    command.subcommands = subcommands;
    return command;
  }();
  return {&object, 1};
}

}  // namespace coterie::server
