// See traits.h.
#include "coterie/server/connection/commands/traits.h"

#include <algorithm>

#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/state/acl/user.h"
#include "coterie/server/state/all_commands.h"

namespace coterie::server {

namespace {

using state::CommandDefinition;

// In the order of the bits of state::CommandTip.
constexpr std::string_view tip_names[] = {
    "nondeterministic_output",       "nondeterministic_output_order",   "request_policy:all_nodes",
    "request_policy:all_shards",     "request_policy:multi_shard",      "request_policy:special",
    "response_policy:all_succeeded", "response_policy:one_succeeded",   "response_policy:agg_sum",
    "response_policy:agg_min",       "response_policy:agg_logical_and", "response_policy:special"};
static_assert(state::tip_response_special == 1u << (std::size(tip_names) - 1));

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
  return name_of(command_table().outer_of(command).family);
}

std::span<const std::string_view> acl_categories() { return state::acl::category_names; }

std::string_view find_category(std::string_view name) {
  for (const std::string_view category : acl_categories()) {
    if (same_word(name, category)) return category;
  }
  return {};
}

bool in_category(const CommandDefinition& command, std::string_view category) {
  return (command_table().categories_of(command) & state::acl::category_bit(category)) != 0;
}

std::vector<std::string_view> tips_of(const CommandDefinition& command) {
  std::vector<std::string_view> found;
  for (size_t bit = 0; bit < std::size(tip_names); ++bit) {
    if ((command.tips >> bit & 1) != 0) found.push_back(tip_names[bit]);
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
