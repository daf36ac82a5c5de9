// SUBSCRIBE and its kin, and this node's part of PUBSUB (other_nodes.h). PUBLISH goes through the
// log (dispatch.cc), and messages come from it (Hub::on_published).
#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/state/all_commands.h"

namespace coterie::server {

namespace {

using enum state::CommandFlag;
using state::CommandDefinition;

// The words of the confirmations for one kind of subscription.
struct SubscriptionKind {
  std::string_view subscribed, unsubscribed;
  Subscription table;
};

constexpr SubscriptionKind channel_kind{"subscribe", "unsubscribe", Subscription::channel};
constexpr SubscriptionKind pattern_kind{"psubscribe", "punsubscribe", Subscription::pattern};
constexpr SubscriptionKind shard_kind{"ssubscribe", "sunsubscribe", Subscription::shard_channel};

void confirm(Client& client, const SubscriptionKind& kind, std::string_view what,
             const std::string_view* name) {
  const auto count = [&](Subscription table) {
    return std::ssize(client.subscriptions().of(table));
  };
  ReplyBuilder out;
  out.push(3);
  out.bulk(what);
  if (name != nullptr) {
    out.bulk(*name);
  } else {
    out.null();
  }
  out.integer(kind.table == Subscription::shard_channel
                  ? count(Subscription::shard_channel)
                  : count(Subscription::channel) + count(Subscription::pattern));
  client.push(out.take());
}

Outcome subscribe(LocalCall& call, const SubscriptionKind& kind) {
  Client& client = call.client;
  if (client.pipeline().waiting()) return Outcome::held;
  for (std::string_view name : call.words.subspan(1)) {
    if (const std::string error = call.services.pubsub().subscribe(client, kind.table, name);
        !error.empty()) {
      client.pipeline().answer(reply_error(error));
      break;
    }
    confirm(client, kind, kind.subscribed, &name);
  }
  return Outcome::done;
}

Outcome unsubscribe(LocalCall& call, const SubscriptionKind& kind) {
  Client& client = call.client;
  if (client.pipeline().waiting()) return Outcome::held;
  const ClientSubscriptions::Names& names = client.subscriptions().of(kind.table);
  const auto leave = [&](std::string_view name) {
    call.services.pubsub().unsubscribe(client, kind.table, name);
    confirm(client, kind, kind.unsubscribed, &name);
  };
  if (call.words.size() > 1) {
    for (std::string_view name : call.words.subspan(1)) leave(name);
  } else if (names.empty()) {
    confirm(client, kind, kind.unsubscribed, nullptr);
  } else {
    while (!names.empty()) leave(std::string(*names.begin()));
  }
  return Outcome::done;
}

const Subscriptions& counted_subscriptions(const LocalCall& call) {
  static const Subscriptions none;
  return call.client.info().counts_at_primary() ? none : call.services.subscriptions();
}

template <Subscription kind>
Outcome run_pubsub_channels(LocalCall& call) {
  if (call.words.size() > 3)
    return call.refuse(wrong_arity_error(command_table().find(call.words)->name));
  const auto channels = counted_subscriptions(call).channels_matching(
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
    const auto* subscribers = counted_subscriptions(call).subscribers(channel, kind);
    reply_field(call.reply, channel,
                subscribers == nullptr ? 0 : static_cast<int64_t>(subscribers->size()));
  }
  return Outcome::done;
}

Outcome run_pubsub_numpat(LocalCall& call) {
  return call.integer(static_cast<int64_t>(counted_subscriptions(call).patterns()));
}

Outcome run_subscribe(LocalCall& call) { return subscribe(call, channel_kind); }
Outcome run_unsubscribe(LocalCall& call) { return unsubscribe(call, channel_kind); }
Outcome run_psubscribe(LocalCall& call) { return subscribe(call, pattern_kind); }
Outcome run_punsubscribe(LocalCall& call) { return unsubscribe(call, pattern_kind); }
Outcome run_ssubscribe(LocalCall& call) { return subscribe(call, shard_kind); }
Outcome run_sunsubscribe(LocalCall& call) { return unsubscribe(call, shard_kind); }

constexpr auto local_pubsub_channels =
    LocalCommand(run_pubsub_channels<Subscription::channel>).merged_by(merge_rules::channels);

constexpr auto local_pubsub_shardchannels =
    LocalCommand(run_pubsub_channels<Subscription::shard_channel>)
        .merged_by(merge_rules::shard_channels);

constexpr auto local_pubsub_numsub =
    LocalCommand(run_pubsub_numsub<Subscription::channel>).merged_by(merge_rules::subscribers);

constexpr auto local_pubsub_shardnumsub =
    LocalCommand(run_pubsub_numsub<Subscription::shard_channel>)
        .merged_by(merge_rules::shard_subscribers);

constexpr auto local_pubsub_numpat =
    LocalCommand(run_pubsub_numpat).merged_by(merge_rules::patterns);

constexpr CommandDefinition pubsub_subcommands[] = {
    {.name = "pubsub|channels",
     .arity = -2,
     .flags = flag_pubsub | flag_loading | flag_stale,
     .at_cluster_port = state::AtClusterPort::own_share,
     .summary = "The channels that have subscribers.",
     .arguments = "[<pattern>]",
     .local = &local_pubsub_channels},
    {.name = "pubsub|numpat",
     .arity = 2,
     .flags = flag_pubsub | flag_loading | flag_stale,
     .at_cluster_port = state::AtClusterPort::own_share,
     .summary = "The number of patterns that have subscribers.",
     .local = &local_pubsub_numpat},
    {.name = "pubsub|numsub",
     .arity = -2,
     .flags = flag_pubsub | flag_loading | flag_stale,
     .at_cluster_port = state::AtClusterPort::own_share,
     .summary = "The number of subscribers of each channel.",
     .arguments = "[<channel> ...]",
     .local = &local_pubsub_numsub},
    {.name = "pubsub|shardchannels",
     .arity = -2,
     .flags = flag_pubsub | flag_loading | flag_stale,
     .at_cluster_port = state::AtClusterPort::own_share,
     .summary = "The shard channels that have subscribers.",
     .arguments = "[<pattern>]",
     .local = &local_pubsub_shardchannels},
    {.name = "pubsub|shardnumsub",
     .arity = -2,
     .flags = flag_pubsub | flag_loading | flag_stale,
     .at_cluster_port = state::AtClusterPort::own_share,
     .summary = "The number of subscribers of each shard channel.",
     .arguments = "[<shardchannel> ...]",
     .local = &local_pubsub_shardnumsub},
    state::help_of("pubsub|help"),
};

constexpr uint32_t subscription_flags = flag_pubsub | flag_noscript | flag_loading | flag_stale |
                                        flag_refused_in_multi | flag_runs_subscribed |
                                        flag_changes_subscriptions | flag_also_of_sentinel;

constexpr CommandDefinition pubsub_definitions[] = {
    {.number = 800,
     .name = "subscribe",
     .arity = -2,
     .flags = subscription_flags,
     .traits = state::trait_names_channels,
     .family = state::Family::pubsub,
     .summary = "Listens to channels.",
     .arguments = "channel [channel ...]",
     .local = &runs<run_subscribe>},
    {.number = 801,
     .name = "unsubscribe",
     .arity = -1,
     .flags = subscription_flags,
     .family = state::Family::pubsub,
     .summary = "Stops listening to channels; to all without arguments.",
     .arguments = "[channel ...]",
     .local = &runs<run_unsubscribe>},
    {.number = 803,
     .name = "psubscribe",
     .arity = -2,
     .flags = subscription_flags,
     .traits = state::trait_names_patterns,
     .family = state::Family::pubsub,
     .summary = "Listens to the channels that match patterns.",
     .arguments = "pattern [pattern ...]",
     .local = &runs<run_psubscribe>},
    {.number = 804,
     .name = "punsubscribe",
     .arity = -1,
     .flags = subscription_flags,
     .family = state::Family::pubsub,
     .summary = "Stops listening to patterns; to all without arguments.",
     .arguments = "[pattern ...]",
     .local = &runs<run_punsubscribe>},
    {.number = 805,
     .name = "pubsub",
     .arity = -2,
     .family = state::Family::pubsub,
     .summary = "About the subscribers of all nodes.",
     .arguments =
         "CHANNELS [pattern] | NUMSUB [channel ...] | NUMPAT | SHARDCHANNELS [pattern] | ...",
     .subcommands = pubsub_subcommands},
    {.number = 806,
     .name = "ssubscribe",
     .arity = -2,
     .flags = subscription_flags,
     .keys = state::all_keys<state::key_not_key>,
     .traits = state::trait_names_channels,
     .family = state::Family::pubsub,
     .summary = "Listens to shard channels.",
     .arguments = "shardchannel [shardchannel ...]",
     .local = &runs<run_ssubscribe>},
    {.number = 807,
     .name = "sunsubscribe",
     .arity = -1,
     .flags = subscription_flags,
     .keys = state::all_keys<state::key_not_key>,
     .family = state::Family::pubsub,
     .summary = "Stops listening to shard channels; to all without arguments.",
     .arguments = "[shardchannel ...]",
     .local = &runs<run_sunsubscribe>},
};

}  // namespace

std::span<const CommandDefinition> pubsub_commands() { return pubsub_definitions; }

}  // namespace coterie::server
