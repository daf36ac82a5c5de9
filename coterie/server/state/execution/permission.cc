// See permission.h.
#include "coterie/server/state/execution/permission.h"

#include <fmt/format.h>

#include "coterie/server/state/acl/missing_commands.h"
#include "coterie/server/state/acl/rules.h"
#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state {

namespace {

// One command with its arguments, without what it may hold.
struct CheckedRequest {
  const CommandDefinition& command;
  uint32_t categories;
  std::span<const std::string_view> args;
  RequestKeys keys;
  RequestChannels channels;
};

// What one selector has against a request.
struct Objection {
  auto operator<=>(const Objection&) const = default;

  Denial denial = Denial::none;
  size_t argument = 0;
};

bool rule_applies(const acl::CommandRule& rule, const CheckedRequest& request) {
  if (rule.category != 0) return (rule.category & request.categories) != 0;
  const std::string_view named = rule.name, name = request.command.name;
  if (named.size() == name.size()) return named == name;
  if (named.size() < name.size()) return name[named.size()] == '|' && name.starts_with(named);
  return named[name.size()] == '|' && named.starts_with(name) && !request.args.empty() &&
         same_word(named.substr(name.size() + 1), request.args[0]);
}

bool allows_command(const acl::Selector& selector, const CheckedRequest& request) {
  if (request.command.has(flag_no_auth)) return true;
  for (auto rule = selector.commands.rbegin(); rule != selector.commands.rend(); ++rule) {
    if (rule_applies(*rule, request)) return rule->allows;
  }
  return selector.all_commands;
}

Objection objection_of(const acl::Selector& selector, const CheckedRequest& request,
                       uint64_t& steps) {
  if (!allows_command(selector, request)) return {Denial::command};
  for (const ArgumentRun& run : request.keys.keys) {
    for (size_t i = 0, at = run.first; i < run.count && !selector.all_keys; ++i, at += run.step) {
      const bool allowed = acl::allows_key(selector, request.args[at], run.needed, steps);
      if (steps > acl::Pattern::steps_max) return {Denial::too_costly};
      if (!allowed) return {Denial::key, at};
    }
  }
  for (size_t at = 0; at < request.channels.count && !selector.all_channels; ++at) {
    const bool allowed =
        acl::allows_channel(selector, request.args[at], request.channels.are_patterns, steps);
    if (steps > acl::Pattern::steps_max) return {Denial::too_costly};
    if (!allowed) return {Denial::channel, at};
  }
  const RequestKeys::Lookups lookups = request.keys.lookups;
  if (lookups == RequestKeys::Lookups::none || acl::allows_every_key(selector, acl::Access::read))
    return {};
  return {lookups == RequestKeys::Lookups::by ? Denial::sort_by : Denial::sort_get};
}

void check_one_command(const acl::User& user, const CheckedRequest& request,
                       Permission& permission) {
  Objection worst = objection_of(user.root, request, permission.steps);
  for (size_t i = 0; i < user.selectors.size() && worst.denial != Denial::none; ++i) {
    const Objection next = objection_of(user.selectors[i], request, permission.steps);
    if (next.denial == Denial::none || next > worst) worst = next;
  }
  permission.denial = worst.denial;
  const bool names_argument = worst.denial == Denial::key || worst.denial == Denial::channel;
  permission.object = names_argument ? request.args[worst.argument] : request.command.name;
}

}  // namespace

Permission check_permission(const acl::User& user, const CommandTable& commands,
                            const CommandDefinition& command,
                            std::span<const std::string_view> args, uint16_t feature_level) {
  Permission permission;
  if (acl::is_unrestricted(user)) return permission;
  for (const CommandDefinition* current = &command;;) {
    const bool fits = arity_fits(*current, args.size() + current->name_words, feature_level);
    check_one_command(user,
                      {*current, commands.categories_of(*current), args,
                       fits ? keys_of_request(*current, args) : RequestKeys(),
                       fits ? channels_of_request(*current, args) : RequestChannels()},
                      permission);
    if (!permission.allowed() || !fits || !holds_a_command(*current)) return permission;
    const auto words = args.subspan(current->nested_at - 1u);
    const CommandDefinition* inner = commands.find(words);
    if (inner == nullptr || !is_known_at(*inner, feature_level) ||
        !nesting_error(*current, *inner).empty())
      return permission;
    current = inner;
    args = words.subspan(inner->name_words);
  }
}

std::string permission_error(const Permission& permission) {
  switch (permission.denial) {
    case Denial::key:
    case Denial::channel:
      return fmt::format(
          "NOPERM this user has no permissions to access one of the {}s used as arguments",
          denial_reason(permission));
    case Denial::sort_by:
    case Denial::sort_get:
      return fmt::format("ERR {} option of SORT denied due to insufficient ACL permissions.",
                         permission.denial == Denial::sort_by ? "BY" : "GET");
    case Denial::too_costly:
      return "NOPERM matching these names against the user's patterns could take too long: send "
             "fewer or shorter names, or use patterns that have * only at their end";
    case Denial::feed_prefixes:
      return "NOPERM this user may not read every key that has the feed's prefixes";
    case Denial::index_prefixes:
      return "NOPERM to search an index, this user must be able to read every key with its "
             "prefixes, and to change it also to write them";
    case Denial::feed_owner:
      return "NOPERM this feed belongs to another user: only its creator, or a user who may use "
             "all keys, can drop it, trim it or change its limits";
    default:
      return fmt::format("NOPERM this user has no permissions to run the '{}' command",
                         permission.object);
  }
}

std::string script_permission_error(const Permission& permission) {
  const auto cannot = [](std::string_view what) {
    return fmt::format("ERR The user executing the script can't {}", what);
  };
  switch (permission.denial) {
    case Denial::command:
      return cannot("run this command or subcommand");
    case Denial::key:
      return cannot("access at least one of the keys mentioned in the command arguments");
    case Denial::channel:
      return cannot("publish to the channel mentioned in the command");
    default:
      return permission_error(permission);
  }
}

std::string_view denial_reason(const Permission& permission) {
  if (permission.denial == Denial::key || permission.denial >= Denial::feed_prefixes) return "key";
  return permission.denial == Denial::channel ? "channel" : "command";
}

std::string dry_run_text(const Permission& permission) {
  switch (permission.denial) {
    case Denial::command:
    case Denial::key:
    case Denial::channel:
      return fmt::format("This user has no permissions to {} the '{}' {}",
                         permission.denial == Denial::command ? "run" : "access", permission.object,
                         denial_reason(permission));
    case Denial::too_costly:
      return permission_error(permission);
    default:
      return {};
  }
}

acl::CommandShape command_shape(const CommandTable& commands, std::string_view name) {
  using enum acl::CommandShape;
  const size_t bar = name.find('|');
  const CommandDefinition* command = commands.find(name.substr(0, bar));
  if (command == nullptr) return acl::shape_of_missing_command(name);
  if (bar == name.npos) return command->subcommands.empty() ? plain : with_subcommands;
  if (find_subcommand(*command, name.substr(bar + 1)) != nullptr) return subcommand;
  return acl::shape_of_missing_command(name);
}

}  // namespace coterie::state
