// SUBSCRIBE and its kin, and this node's part of PUBSUB (other_nodes.h). PUBLISH goes through the
// log (execute.cc), and messages come from it (Hub::on_published).
#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/connection/errors.h"
#include "coterie/server/connection/hub.h"
#include "coterie/server/connection/local_command.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/memory_limits.h"

namespace coterie::server {

namespace {

using enum state::CommandFlag;
using state::CommandDefinition;

static_assert(ConnectionLimits{}.subscribed_names_bytes_max <=
              state::SessionSubscribers::bytes_max);

// One kind of subscription: to channels, patterns or shard channels.
struct Kind {
  std::string_view subscribed, unsubscribed;
  Connection::Names& (Connection::*names)();
  Subscription table;
};

const Kind channel_kind{"subscribe", "unsubscribe", &Connection::channels, Subscription::channel};
const Kind pattern_kind{"psubscribe", "punsubscribe", &Connection::patterns, Subscription::pattern};
const Kind shard_kind{"ssubscribe", "sunsubscribe", &Connection::shard_channels,
                      Subscription::shard_channel};

void confirm(Connection& connection, const Kind& kind, std::string_view what,
             const std::string_view* name) {
  const size_t shards = connection.shard_channels().size();
  const size_t count = &kind == &shard_kind ? shards : connection.subscriptions() - shards;
  ReplyBuilder out;
  out.push(3);
  out.bulk(what);
  name != nullptr ? out.bulk(*name) : out.null();
  out.integer(static_cast<int64_t>(count));
  connection.push(out.take());
}

// Every replica holds the names of all nodes, so a node may use only its share of the working
// memory. Empty: there is room for `name`.
std::string no_room_error(const Hub& hub, const Kind& kind, std::string_view name) {
  if (hub.subscriptions().subscribers(name, kind.table) != nullptr) return {};
  const uint64_t ceiling = hub.cluster_settings().memory_ceiling;
  const uint64_t limit = hub.limits().subscribed_names_bytes_max;
  const uint64_t share = ceiling == 0 ? limit : state::working_bytes(ceiling) / hub.nodes();
  const uint64_t bound = std::min(limit, share);
  if (hub.subscriptions().bytes() + Subscriptions::bytes_of(name) <= bound) return {};
  return fmt::format(
      "ERR too many subscriptions on this node: the different names, and {} bytes for each, take "
      "at "
      "most {} bytes{}",
      Subscriptions::bytes_of({}), bound,
      share < limit
          ? ", this node's share under the cluster's memory ceiling. Use fewer or shorter "
            "names, or give the smallest node more memory"
          : "");
}

Outcome subscribe(LocalCall& call, const Kind& kind) {
  Connection& connection = call.connection;
  if (connection.waiting()) return Outcome::held;
  const ConnectionLimits& limits = call.hub.limits();
  for (std::string_view name : call.words.subspan(1)) {
    Connection::Names& names = (connection.*kind.names)();
    if (!names.contains(name)) {
      const size_t bytes = name.size() + subscription_overhead;
      if (connection.subscription_bytes + bytes > limits.subscription_bytes_max) {
        COTERIE_COVERAGE_MARK("a client has too many subscriptions");
        connection.answer(reply_error(fmt::format(
            "ERR too many subscriptions: their names, and {} bytes for each, take at most {} bytes",
            subscription_overhead, limits.subscription_bytes_max)));
        return Outcome::done;
      }
      if (const std::string error = no_room_error(call.hub, kind, name); !error.empty()) {
        connection.answer(reply_error(error));
        return Outcome::done;
      }
      names.emplace(name);
      connection.subscription_bytes += bytes;
      call.hub.subscriptions().add(kind.table, name, connection.info().id);
      call.hub.subscription_reports().changed(kind.table, name, &connection);
    }
    confirm(connection, kind, kind.subscribed, &name);
  }
  return Outcome::done;
}

Outcome unsubscribe(LocalCall& call, const Kind& kind) {
  Connection& connection = call.connection;
  if (connection.waiting()) return Outcome::held;
  Connection::Names& names = (connection.*kind.names)();
  const auto leave = [&](std::string_view name) {
    if (const auto found = names.find(name); found != names.end()) {
      connection.subscription_bytes -= name.size() + subscription_overhead;
      call.hub.subscriptions().remove(kind.table, name, connection.info().id);
      if (!COTERIE_MUTANT("unsubscribe-not-counted"))
        call.hub.subscription_reports().changed(kind.table, name, &connection);
      names.erase(found);
    }
    confirm(connection, kind, kind.unsubscribed, &name);
  };
  if (call.words.size() > 1) {
    for (std::string_view name : call.words.subspan(1)) leave(name);
  } else if (names.empty()) {
    confirm(connection, kind, kind.unsubscribed, nullptr);
  } else {
    while (!names.empty()) leave(std::string(*names.begin()));
  }
  return Outcome::done;
}

template <Subscription kind>
Outcome run_pubsub_channels(LocalCall& call) {
  if (call.words.size() > 3) {
    call.reply.error(wrong_arity_error(command_table().find(call.words)->name));
    return Outcome::done;
  }
  const auto channels = call.hub.subscriptions().channels_matching(
      call.words.size() == 3 ? call.words[2] : "*", kind);
  call.reply.array(channels.size());
  for (const std::string& channel : channels) call.reply.bulk(channel);
  return Outcome::done;
}

template <Subscription kind>
Outcome run_pubsub_numsub(LocalCall& call) {
  const Words channels = call.words.subspan(2);
  call.reply.array(channels.size() * 2);
  for (std::string_view channel : channels) {
    const auto* subscribers = call.hub.subscriptions().subscribers(channel, kind);
    call.reply.bulk(channel);
    call.reply.integer(subscribers == nullptr ? 0 : static_cast<int64_t>(subscribers->size()));
  }
  return Outcome::done;
}

Outcome run_pubsub_numpat(LocalCall& call) {
  call.reply.integer(static_cast<int64_t>(call.hub.subscriptions().patterns()));
  return Outcome::done;
}

Outcome run_subscribe(LocalCall& call) { return subscribe(call, channel_kind); }
Outcome run_unsubscribe(LocalCall& call) { return unsubscribe(call, channel_kind); }
Outcome run_psubscribe(LocalCall& call) { return subscribe(call, pattern_kind); }
Outcome run_punsubscribe(LocalCall& call) { return unsubscribe(call, pattern_kind); }
Outcome run_ssubscribe(LocalCall& call) { return subscribe(call, shard_kind); }
Outcome run_sunsubscribe(LocalCall& call) { return unsubscribe(call, shard_kind); }

constexpr CommandDefinition pubsub_subcommands[] = {
    {.name = "pubsub|channels",
     .arity = -2,
     .flags = flag_pubsub | flag_loading | flag_stale,
     .summary = "The channels that have subscribers.",
     .arguments = "[<pattern>]",
     .run_locally = run_pubsub_channels<Subscription::channel>},
    {.name = "pubsub|numpat",
     .arity = 2,
     .flags = flag_pubsub | flag_loading | flag_stale,
     .summary = "The number of patterns that have subscribers.",
     .run_locally = run_pubsub_numpat},
    {.name = "pubsub|numsub",
     .arity = -2,
     .flags = flag_pubsub | flag_loading | flag_stale,
     .summary = "The number of subscribers of each channel.",
     .arguments = "[<channel> ...]",
     .run_locally = run_pubsub_numsub<Subscription::channel>},
    {.name = "pubsub|shardchannels",
     .arity = -2,
     .flags = flag_pubsub | flag_loading | flag_stale,
     .summary = "The shard channels that have subscribers.",
     .arguments = "[<pattern>]",
     .run_locally = run_pubsub_channels<Subscription::shard_channel>},
    {.name = "pubsub|shardnumsub",
     .arity = -2,
     .flags = flag_pubsub | flag_loading | flag_stale,
     .summary = "The number of subscribers of each shard channel.",
     .arguments = "[<shardchannel> ...]",
     .run_locally = run_pubsub_numsub<Subscription::shard_channel>},
    state::help_of("pubsub|help"),
};

constexpr CommandDefinition definitions[] = {
    {.number = 800,
     .name = "subscribe",
     .arity = -2,
     .flags = flag_pubsub | flag_noscript | flag_loading | flag_stale | flag_refused_in_multi |
              flag_runs_subscribed,
     .group = "pubsub",
     .summary = "Listens to channels.",
     .arguments = "channel [channel ...]",
     .run_locally = run_subscribe},
    {.number = 801,
     .name = "unsubscribe",
     .arity = -1,
     .flags = flag_pubsub | flag_noscript | flag_loading | flag_stale | flag_refused_in_multi |
              flag_runs_subscribed,
     .group = "pubsub",
     .summary = "Stops listening to channels; to all without arguments.",
     .arguments = "[channel ...]",
     .run_locally = run_unsubscribe},
    {.number = 803,
     .name = "psubscribe",
     .arity = -2,
     .flags = flag_pubsub | flag_noscript | flag_loading | flag_stale | flag_refused_in_multi |
              flag_runs_subscribed,
     .group = "pubsub",
     .summary = "Listens to the channels that match patterns.",
     .arguments = "pattern [pattern ...]",
     .run_locally = run_psubscribe},
    {.number = 804,
     .name = "punsubscribe",
     .arity = -1,
     .flags = flag_pubsub | flag_noscript | flag_loading | flag_stale | flag_refused_in_multi |
              flag_runs_subscribed,
     .group = "pubsub",
     .summary = "Stops listening to patterns; to all without arguments.",
     .arguments = "[pattern ...]",
     .run_locally = run_punsubscribe},
    {.number = 805,
     .name = "pubsub",
     .arity = -2,
     .group = "pubsub",
     .summary = "About the subscribers of all nodes.",
     .arguments =
         "CHANNELS [pattern] | NUMSUB [channel ...] | NUMPAT | SHARDCHANNELS [pattern] | ...",
     .subcommands = pubsub_subcommands},
    {.number = 806,
     .name = "ssubscribe",
     .arity = -2,
     .flags = flag_pubsub | flag_noscript | flag_loading | flag_stale | flag_refused_in_multi |
              flag_runs_subscribed,
     .keys = state::all_keys<state::key_not_key>,
     .group = "pubsub",
     .summary = "Listens to shard channels.",
     .arguments = "shardchannel [shardchannel ...]",
     .run_locally = run_ssubscribe},
    {.number = 807,
     .name = "sunsubscribe",
     .arity = -1,
     .flags = flag_pubsub | flag_noscript | flag_loading | flag_stale | flag_refused_in_multi |
              flag_runs_subscribed,
     .keys = state::all_keys<state::key_not_key>,
     .group = "pubsub",
     .summary = "Stops listening to shard channels; to all without arguments.",
     .arguments = "[shardchannel ...]",
     .run_locally = run_sunsubscribe},
};

}  // namespace

std::span<const CommandDefinition> pubsub_commands() { return definitions; }

}  // namespace coterie::server
