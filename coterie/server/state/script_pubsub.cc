// See script_pubsub.h. The numbers of steps are format.
#include "coterie/server/state/script_pubsub.h"

#include <set>

#include <fmt/format.h>

#include "coterie/base/features.h"
#include "coterie/server/state/data/subscriber_counts.h"
#include "coterie/server/state/execution/command_table.h"
#include "coterie/server/state/text/glob.h"

namespace coterie::state {

namespace {

constexpr uint16_t pubsub_number = 805;
constexpr uint64_t steps_per_subscription = 8;

constexpr CommandDefinition pubsub_subcommands_in_scripts[] = {
    {.name = "pubsub|channels", .arity = -2, .flags = flag_pubsub | flag_of_script_host},
    {.name = "pubsub|numpat", .arity = 2, .flags = flag_pubsub | flag_of_script_host},
    {.name = "pubsub|numsub", .arity = -2, .flags = flag_pubsub | flag_of_script_host},
    {.name = "pubsub|shardchannels", .arity = -2, .flags = flag_pubsub | flag_of_script_host},
    {.name = "pubsub|shardnumsub", .arity = -2, .flags = flag_pubsub | flag_of_script_host},
};
constexpr CommandDefinition pubsub_of_scripts = {.name = "pubsub",
                                                 .subcommands = pubsub_subcommands_in_scripts};

uint64_t answer_numsub(const SubscriberCounts& counts, Subscription kind,
                       std::span<const std::string_view> channels, uint64_t steps_left,
                       ReplyBuilder& reply) {
  uint64_t steps = 0;
  for (const std::string_view channel : channels)
    steps += counts.by_session().size() * (steps_per_subscription + channel.size() / 32);
  if (steps > steps_left) return steps;
  reply.array(2 * channels.size());
  for (const std::string_view channel : channels) {
    int64_t clients = 0;
    for (const auto& [session, of_node] : counts.by_session())
      clients += of_node.clients(kind, channel);
    reply.bulk(channel);
    reply.integer(clients);
  }
  return steps;
}

// Stops early when `steps` exceed `steps_left`.
std::set<std::string_view> subscribed_names(const SubscriberCounts& counts, Subscription kind,
                                            std::string_view pattern, uint64_t steps_left,
                                            uint64_t& steps) {
  std::set<std::string_view> names;
  for (const auto& [session, of_node] : counts.by_session()) {
    of_node.visit(0, [&](const SessionSubscribers::Count& count) {
      const std::string_view name = count.name.view();
      steps += steps_per_subscription + name.size() * (pattern.size() + 1) / 32;
      if (steps > steps_left) return false;
      if (count.kind == kind && glob_matches(pattern, name)) names.insert(name);
      return true;
    });
  }
  return names;
}

}  // namespace

const CommandDefinition* pubsub_in_script(const CommandDefinition& command,
                                          std::span<const std::string_view> words,
                                          uint16_t feature_level) {
  if (command.number != pubsub_number || words.size() < 2 ||
      !level_has(feature_level, Feature::pubsub_in_scripts))
    return nullptr;
  return find_subcommand(pubsub_of_scripts, words[1]);
}

uint64_t answer_pubsub(const SubscriberCounts& counts, const CommandDefinition& subcommand,
                       std::span<const std::string_view> args, uint64_t steps_left,
                       ReplyBuilder& reply) {
  const std::string_view name = subcommand.name;
  const Subscription kind = name == "pubsub|numpat"            ? Subscription::pattern
                            : name.starts_with("pubsub|shard") ? Subscription::shard_channel
                                                               : Subscription::channel;
  if (name.ends_with("numsub")) return answer_numsub(counts, kind, args, steps_left, reply);
  if (args.size() > 1) {
    reply.error(fmt::format("ERR wrong number of arguments for '{}' command", name));
    return 0;
  }
  uint64_t steps = 0;
  const auto names =
      subscribed_names(counts, kind, args.empty() ? "*" : args[0], steps_left, steps);
  if (steps > steps_left) return steps;
  if (kind == Subscription::pattern) {
    reply.integer(std::ssize(names));
  } else {
    reply.array(names.size());
    for (const std::string_view channel : names) reply.bulk(channel);
  }
  return steps;
}

}  // namespace coterie::state
