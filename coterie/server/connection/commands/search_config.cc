// FT.CONFIG, the older way to the parameters of search. CONFIG SET does the work.
#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/search/arguments.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

struct SearchOption {
  std::string_view name;
  std::string_view parameter = {};  // that it stands for
  int64_t state::ClusterSettings::*setting = nullptr;
  std::string_view fixed =
      {};  // of a limit that programs raise in Redis. Any number is accepted for it
};

constexpr SearchOption search_options[] = {
    {"DEFAULT_DIALECT", "search-default-dialect", &state::ClusterSettings::search_default_dialect},
    {"TIMEOUT", "search-timeout", &state::ClusterSettings::search_timeout},
    {.name = "MAXAGGREGATERESULTS", .fixed = "unlimited"},
    {.name = "MAXEXPANSIONS", .fixed = "unlimited"},
    {.name = "MAXPREFIXEXPANSIONS", .fixed = "unlimited"},
    {.name = "MAXSEARCHRESULTS", .fixed = "1000000"},
    {.name = "MINPREFIX", .fixed = "1"},
    {.name = "ON_TIMEOUT", .fixed = "fail"}};

const SearchOption* search_option_named(std::string_view name) {
  const auto* found = std::ranges::find_if(
      search_options, [&](const SearchOption& one) { return state::same_word(name, one.name); });
  return found == std::end(search_options) ? nullptr : found;
}

const LocalCommand& parameter_setter() {
  return static_cast<const LocalCommand&>(*find_by_whole_name("config|set")->local);
}

Outcome run_search_config_get(LocalCall& call) {
  std::vector<const SearchOption*> found;
  for (const SearchOption& one : search_options) {
    if (call.words[2] == "*" || state::same_word(call.words[2], one.name)) found.push_back(&one);
  }
  call.reply.nested_map(found.size());
  for (const SearchOption* one : found) {
    call.reply.nested_pair();
    call.reply.bulk(one->name);
    call.reply.bulk(one->setting == nullptr
                        ? std::string(one->fixed)
                        : std::to_string(call.services.cluster_settings().*one->setting));
  }
  return Outcome::done;
}

Outcome run_search_config_set(LocalCall& call) {
  const SearchOption* option = search_option_named(call.words[2]);
  const std::string_view value = call.words[3];
  if (option == nullptr)
    return call.refuse("ERR Invalid option " + state::search::shown(call.words[2]) +
                       ": FT.CONFIG GET * lists them");
  if (option->setting == nullptr) {
    const bool is_limit = option->name != "ON_TIMEOUT";
    if (state::same_word(value, option->fixed) || (is_limit && state::parse_integer(value)))
      return call.ok();
    return call.refuse("ERR " + std::string(option->name) + " is always " +
                       std::string(option->fixed));
  }
  const std::array<std::string_view, 4> words{"config", "set", option->parameter, value};
  LocalCall forwarded{call.services, call.client, words, call.reply, call.in_transaction};
  return parameter_setter().run(forwarded);
}

void queue_search_config_set(Services& services, Transaction& transaction, Words words) {
  const SearchOption* option = search_option_named(words[2]);
  if (option == nullptr || option->setting == nullptr) return transaction.queue_local(words);
  const std::array<std::string_view, 4> forwarded{"config", "set", option->parameter, words[3]};
  parameter_setter().queue(services, transaction, forwarded);
}

constexpr auto local_search_config_set =
    LocalCommand(run_search_config_set).queued_by(queue_search_config_set);

constexpr state::CommandDefinition search_config_subcommands[] = {
    {.name = "ft.config|get",
     .arity = 3,
     .flags = state::flag_admin | state::flag_noscript,
     .categories = state::acl_search,
     .audit = state::Audit::never,
     .summary = "The value of an option of search, or of all.",
     .arguments = "<option> | *",
     .local = &runs<run_search_config_get>},
    {.name = "ft.config|set",
     .arity = 4,
     .flags = state::flag_admin | state::flag_noscript,
     .categories = state::acl_search,
     .audit = state::Audit::with_arguments,
     .summary = "Sets an option of search for the whole cluster.",
     .arguments = "<option> <value>",
     .local = &local_search_config_set},
    state::help_of("ft.config|help"),
};

constexpr state::CommandDefinition search_config_definitions[] = {
    {.number = 1516,
     .name = "ft.config",
     .arity = -2,
     .kind = state::CommandClass::cluster,
     .family = state::Family::search,
     .summary = "The options of search.",
     .subcommands = search_config_subcommands}};

}  // namespace

std::span<const state::CommandDefinition> search_config_commands() {
  return search_config_definitions;
}

}  // namespace coterie::server
