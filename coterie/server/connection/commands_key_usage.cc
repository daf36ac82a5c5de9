// OBJECT IDLETIME and OBJECT FREQ. The usage of a key is not replicated (server/state/values/key_usage.h),
// so the connection answers them, when its node has caught up with the log.
#include <algorithm>
#include <memory>
#include <string>

#include <fmt/format.h>

#include "coterie/server/connection/hub.h"
#include "coterie/server/connection/local_command.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/state.h"

namespace coterie::server {

namespace {

Reply usage_reply(Hub& hub, uint8_t db, std::string_view key, bool frequency) {
  const state::State* state = hub.gateway().local_state();
  const state::KeyUsage* usage =
      state != nullptr ? state::find_usage(state->data(), db, key) : nullptr;
  const state::ClusterSettings& settings = hub.cluster_settings();
  const int64_t now_ms = hub.activity().now_ms;
  ReplyBuilder reply;
  if (usage == nullptr) {
    reply.null();
  } else if (frequency != state::goes_by_frequency(settings.policy())) {
    reply.error(fmt::format(
        "ERR An LFU maxmemory policy is {} not tracked. Please note that when switching between "
        "policies at runtime LRU and LFU data will take some time to adjust.",
        frequency ? "not selected, access frequency" : "selected, idle time"));
  } else if (frequency) {
    reply.integer(usage->frequency(now_ms, settings.lfu_decay_time));
  } else {
    reply.integer(std::max<int64_t>(now_ms / 1'000 - usage->last_ms() / 1'000, 0));
  }
  return reply.take();
}

}  // namespace

Outcome run_object_usage(LocalCall& call) {
  Connection& connection = call.connection;
  const uint8_t db = connection.info().db;
  const bool frequency = same_word(call.words[1], "freq");
  if (call.in_transaction) {
    call.reply.raw(usage_reply(call.hub, db, call.words[2], frequency).view());
    return Outcome::done;
  }
  if (connection.waiting()) return Outcome::held;
  FunctionPlan plan{
      [&hub = call.hub, db, key = std::string(call.words[2]), frequency](Reply answer) {
        return is_error(answer) ? answer : usage_reply(hub, db, key, frequency);
      }};
  connection.ask_read(*state::command_by_number(state::number::revisions), db,
                      call.words.subspan(2), connection.info().stale_reads,
                      std::make_unique<ReplyPlan>(std::move(plan)));
  connection.hold_what_follows();
  return Outcome::done;
}

}  // namespace coterie::server
