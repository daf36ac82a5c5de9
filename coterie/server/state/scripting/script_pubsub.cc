// See script_pubsub.h. The numbers of steps are format.
#include "coterie/server/state/scripting/script_pubsub.h"

#include <set>

#include <fmt/format.h>

#include "coterie/base/features.h"
#include "coterie/server/state/data/subscriber_counts.h"
#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/text/glob.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state {

namespace {

constexpr uint64_t steps_per_subscription = 8;

struct PubsubQuestion : CommandDefinition {
  Subscription about;
  bool counts_clients = false;  // of the channels that it names
};

constexpr CommandDefinition in_scripts(std::string_view name, int16_t arity) {
  return {.name = name, .arity = arity, .flags = flag_pubsub | flag_of_script_host};
}

constexpr PubsubQuestion pubsub_questions[] = {
    {in_scripts("pubsub|channels", -2), Subscription::channel},
    {in_scripts("pubsub|numpat", 2), Subscription::pattern},
    {in_scripts("pubsub|numsub", -2), Subscription::channel, true},
    {in_scripts("pubsub|shardchannels", -2), Subscription::shard_channel},
    {in_scripts("pubsub|shardnumsub", -2), Subscription::shard_channel, true},
};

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
  if (command.number != number::pubsub || words.size() < 2 ||
      predates(feature_level, Old::pubsub_in_scripts))
    return nullptr;
  for (const PubsubQuestion& question : pubsub_questions) {
    if (same_word(words[1], question.name.substr(command.name.size() + 1))) return &question;
  }
  return nullptr;
}

uint64_t answer_pubsub(const SubscriberCounts& counts, const CommandDefinition& subcommand,
                       std::span<const std::string_view> args, uint64_t steps_left,
                       ReplyBuilder& reply) {
  const auto& question = static_cast<const PubsubQuestion&>(subcommand);
  const Subscription kind = question.about;
  if (question.counts_clients) return answer_numsub(counts, kind, args, steps_left, reply);
  if (args.size() > 1) {
    reply.error(fmt::format("ERR wrong number of arguments for '{}' command", question.name));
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
