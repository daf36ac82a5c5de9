// See command_traits.h.
#include "coterie/server/connection/command_traits.h"

#include <algorithm>

#include "coterie/server/connection/local_command.h"
#include "coterie/server/state/all_commands.h"

namespace coterie::server {

namespace {

using enum state::CommandFlag;
using state::CommandDefinition;

// A trait and the commands that have it, parted by spaces.
struct Listed {
  std::string_view trait, names;

  bool has(std::string_view name) const {
    for (size_t at = names.find(name); at != names.npos; at = names.find(name, at + 1)) {
      const size_t end = at + name.size();
      if ((at == 0 || names[at - 1] == ' ') && (end == names.size() || names[end] == ' '))
        return true;
    }
    return false;
  }
};

constexpr std::string_view categories[] = {
    "keyspace", "read",   "write",       "set",       "sortedset",  "list",        "hash",
    "string",   "bitmap", "hyperloglog", "geo",       "stream",     "pubsub",      "admin",
    "fast",     "slow",   "blocking",    "dangerous", "connection", "transaction", "scripting"};

constexpr Listed also_in_category[] = {
    {"keyspace", "dbsize flushall flushdb restore-asking swapdb"},
    {"set", "sort sort_ro"},
    {"sortedset", "sort sort_ro"},
    {"list", "sort sort_ro"},
    {"admin", "lastsave role"},
    {"dangerous",
     "flushall flushdb info keys lastsave migrate restore restore-asking role sort sort_ro swapdb"},
    {"connection", "asking command readonly readwrite wait waitaof"},
};
constexpr Listed not_in_category[] = {
    {"keyspace", "sort sort_ro wait waitaof"},
    {"read", "eval_ro evalsha_ro fcall_ro"},
};

constexpr Listed tips[] = {
    {"nondeterministic_output",
     "client|info client|list cluster|bumpepoch cluster|count-failure-reports "
     "cluster|getkeysinslot cluster|info cluster|links cluster|myshardid cluster|nodes "
     "cluster|replicas cluster|shards cluster|slaves cluster|slots dump function|stats hrandfield "
     "hscan info lastsave latency|doctor latency|graph latency|histogram latency|history "
     "latency|latest memory|doctor memory|malloc-stats memory|stats migrate object|encoding "
     "object|freq object|idletime object|refcount pttl randomkey scan slowlog|get slowlog|len spop "
     "srandmember sscan time ttl xadd xautoclaim xclaim xinfo|consumers xpending xtrim zrandmember "
     "zscan"},
    {"nondeterministic_output_order",
     "command command|docs command|info command|list function|list hgetall hkeys hvals keys "
     "module|list sdiff sinter smembers sunion"},
    {"request_policy:all_nodes",
     "acl|deluser acl|save acl|setuser client|setinfo client|setname config|resetstat "
     "config|rewrite config|set latency|doctor latency|graph latency|histogram latency|history "
     "latency|latest latency|reset script|flush script|load slowlog|get slowlog|len slowlog|reset"},
    {"request_policy:all_shards",
     "dbsize flushall flushdb function|delete function|flush function|kill function|load "
     "function|restore function|stats info keys memory|doctor memory|malloc-stats memory|purge "
     "memory|stats ping randomkey script|exists script|kill wait waitaof"},
    {"request_policy:multi_shard", "del exists mget mset touch unlink"},
    {"request_policy:special", "scan"},
    {"response_policy:all_succeeded",
     "acl|deluser acl|save acl|setuser client|setinfo client|setname config|resetstat "
     "config|rewrite config|set flushall flushdb function|delete function|flush function|load "
     "function|restore memory|purge mset ping script|flush script|load slowlog|reset"},
    {"response_policy:one_succeeded", "function|kill script|kill"},
    {"response_policy:agg_sum", "dbsize del exists latency|reset slowlog|len touch unlink"},
    {"response_policy:agg_min", "wait waitaof"},
    {"response_policy:agg_logical_and", "script|exists"},
    {"response_policy:special",
     "function|stats info latency|doctor latency|graph latency|histogram latency|history "
     "latency|latest memory|doctor memory|malloc-stats memory|stats randomkey scan"},
};

std::string_view first_word_of(const CommandDefinition& command) {
  return command.name.substr(0, command.name.find('|'));
}

// Categories are not named as groups are.
std::string_view category_of_group(std::string_view group) {
  if (group == "generic") return "keyspace";
  if (group == "sorted-set") return "sortedset";
  return group == "transactions" ? "transaction" : group;
}

// Recursive descent:  choice = sequence {"|" sequence};  sequence = {word | "..." | bracketed
// choice}.
class SyntaxParser {
 public:
  explicit SyntaxParser(std::string_view syntax) : rest_(syntax) {}

  // Up to a closing bracket, or the end.
  Argument choice() {
    std::vector<Argument> alternatives, sequence;
    bool repeats = false;
    while (true) {
      const std::string_view word = next();
      if (word.empty() || word == "|" || word == "]" || word == ")" || word == ">") {
        if (!sequence.empty()) alternatives.push_back(joined(std::exchange(sequence, {})));
        if (word != "|") break;
      } else if (word == "...") {
        repeats = true;
      } else if (word == "[" || word == "(" || word == "<") {
        Argument inner = choice();
        inner.optional |= word == "[";
        append(sequence, std::move(inner));
      } else if (std::ranges::any_of(word, [](char c) { return c >= 'a' && c <= 'z'; })) {
        sequence.push_back({.name = word});
      } else {
        sequence.push_back({.type = Argument::Type::token, .token = word});
      }
    }
    Argument whole = alternatives.size() == 1
                         ? alternatives[0]
                         : Argument{.type = Argument::Type::one_of, .parts = alternatives};
    whole.multiple |= repeats;
    return whole;
  }

 private:
  std::string_view next() {
    rest_.remove_prefix(std::min(rest_.find_first_not_of(' '), rest_.size()));
    const std::string_view word =
        rest_.substr(0, std::max<size_t>(rest_.find_first_of(" |[]()<>"), 1));
    rest_.remove_prefix(word.size());
    return word;
  }

  static Argument joined(std::vector<Argument> sequence) {
    if (sequence.size() == 1) return sequence[0];
    return {.type = Argument::Type::block, .parts = std::move(sequence)};
  }

  // "a b [a b ...]" is one argument that may be repeated.
  static void append(std::vector<Argument>& sequence, Argument argument) {
    Argument once = argument;
    once.optional = once.multiple = false;
    const std::vector<Argument> repeated =
        once.type == Argument::Type::block ? once.parts : std::vector<Argument>{once};
    if (argument.optional && argument.multiple && repeated.size() <= sequence.size() &&
        std::equal(repeated.rbegin(), repeated.rend(), sequence.rbegin())) {
      sequence.resize(sequence.size() - repeated.size());
      argument.optional = false;
    }
    sequence.push_back(std::move(argument));
  }

  std::string_view rest_;
};

// "EX seconds" is one argument with a token.
void attach_tokens(Argument& argument) {
  for (Argument& part : argument.parts) attach_tokens(part);
  if (argument.type != Argument::Type::block || argument.parts.size() != 2 || argument.multiple)
    return;
  const Argument keyword = argument.parts[0];
  Argument value = argument.parts[1];
  if (keyword.type != Argument::Type::token || keyword.optional || value.optional ||
      !value.token.empty())
    return;
  value.token = keyword.token;
  value.optional = argument.optional;
  argument = std::move(value);
}

}  // namespace

std::vector<const CommandDefinition*> commands_and_subcommands() {
  std::vector<const CommandDefinition*> commands;
  for (const CommandDefinition* command : command_table().all()) {
    if (command->kind == state::CommandClass::internal) continue;
    commands.push_back(command);
    for (const CommandDefinition& subcommand : command->subcommands)
      commands.push_back(&subcommand);
  }
  return commands;
}

std::string_view group_of(const CommandDefinition& command) {
  return command_table().find(first_word_of(command))->group;
}

std::span<const std::string_view> acl_categories() { return categories; }

std::string_view find_category(std::string_view name) {
  for (const std::string_view category : categories) {
    if (same_word(name, category)) return category;
  }
  return {};
}

bool in_category(const CommandDefinition& command, std::string_view category) {
  const auto lists_it = [&](const Listed& listed) {
    return listed.trait == category && listed.has(first_word_of(command));
  };
  if (std::ranges::any_of(also_in_category, lists_it)) return true;
  if (std::ranges::any_of(not_in_category, lists_it)) return false;
  static constexpr std::pair<std::string_view, uint32_t> by_flag[] = {
      {"read", flag_readonly},    {"write", flag_write},     {"pubsub", flag_pubsub},
      {"admin", flag_admin},      {"dangerous", flag_admin}, {"fast", flag_fast},
      {"blocking", flag_blocking}};
  for (const auto& [name, flag] : by_flag) {
    if (name == category) return (command.flags & flag) != 0;
  }
  if (category == "slow") return (command.flags & flag_fast) == 0;
  return command.subcommands.empty() && category == category_of_group(group_of(command));
}

std::vector<std::string_view> tips_of(const CommandDefinition& command) {
  std::vector<std::string_view> found;
  for (const Listed& tip : tips) {
    if (tip.has(command.name)) found.push_back(tip.trait);
  }
  return found;
}

std::vector<Argument> parse_arguments(std::string_view syntax) {
  if (syntax.empty()) return {};
  Argument all = SyntaxParser(syntax).choice();
  attach_tokens(all);
  const bool plain =
      all.type == Argument::Type::block && !all.optional && !all.multiple && all.token.empty();
  return plain ? all.parts : std::vector<Argument>{all};
}

}  // namespace coterie::server
