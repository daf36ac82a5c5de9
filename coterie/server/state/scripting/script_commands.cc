// EVAL, FCALL and their variants, SCRIPT and FUNCTION. Sources are kept as scripts.h says, and run
// as script_host.h says.
#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/script/characters.h"
#include "coterie/server/script/sha1.h"
#include "coterie/server/script/shebang.h"
#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/scripting/library_commands.h"
#include "coterie/server/state/scripting/loading.h"
#include "coterie/server/state/scripting/long_scripts.h"
#include "coterie/server/state/scripting/script_host.h"
#include "coterie/server/state/scripting/script_info.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

constexpr std::string_view no_script = "NOSCRIPT No matching script. Please use EVAL.";

// With its keys and arguments. None: the error has been answered.
std::optional<script::Invocation> invocation_of(Execution& x, std::string_view complaint) {
  const auto keys = integer_arg(x, 1, complaint);
  if (!keys) return std::nullopt;
  const auto rest = x.args().subspan(2);
  if (*keys < 0) return refuse_with(x, "ERR Number of keys can't be negative");
  if (*keys > std::ssize(rest))
    return refuse_with(x, "ERR Number of keys can't be greater than number of args");
  script::Invocation invocation;
  invocation.keys = rest.first(static_cast<size_t>(*keys));
  invocation.arguments = rest.subspan(invocation.keys.size());
  return invocation;
}

void kill_script(Execution& x) { x.reply().error(not_busy_error); }  // only within a transaction

// --- Scripts.

const Script* find_script(const StateData& state, std::string_view sha1) {
  if (const Script* found = state.scripts.find(sha1)) return found;
  return state.scripts.find(script::lower_case(sha1));
}

Result<const Script*> add_script(Execution& x, ScriptCache::From from) {
  return within_budget(x, script::Limits::load_steps_max, [&](uint64_t& steps_left) {
    return x.executor()->scripts().add(x.arg(0), from, script_cache_rules(x.state()), steps_left);
  });
}

void run_kept(Execution& x, script::Invocation invocation, const Script& kept) {
  invocation.source = kept.source.view();
  invocation.name = invocation.source_name = kept.name.view();
  run_script(x, invocation, kept.flags);
}

// A read cannot add to the cache, so it does not depend on it.
void run_source(Execution& x, script::Invocation invocation) {
  const auto flags = script::script_flags(x.arg(0));
  if (!flags) return x.reply().error(flags.error().message);
  const script::Sha1 sha1 = script::sha1_of_source(x.arg(0));
  invocation.source = x.arg(0);
  invocation.name = invocation.source_name = sha1.text();
  run_script(x, invocation, *flags);
}

void eval(Execution& x) {
  const auto invocation = invocation_of(x, errors::not_an_integer);
  if (!invocation) return;
  if (x.executor() == nullptr) return run_source(x, *invocation);
  if (const auto added = add_script(x, ScriptCache::From::eval)) run_kept(x, *invocation, **added);
}

void evalsha(Execution& x) {
  if (x.arg(0).size() != script::Sha1::digits) return x.reply().error(no_script);
  const auto invocation = invocation_of(x, errors::not_an_integer);
  if (!invocation) return;
  const Script* kept = find_script(x.state(), x.arg(0));
  if (kept == nullptr) return x.reply().error(no_script);
  if (x.executor() != nullptr)
    kept = x.executor()->scripts().use(*kept, script_cache_rules(x.state()));
  run_kept(x, *invocation, *kept);
}

void script_load(Execution& x) {
  if (const auto added = add_script(x, ScriptCache::From::script_load))
    x.reply().bulk((*added)->name.view());
}

void script_exists(Execution& x) {
  x.reply().array(x.argc());
  for (const std::string_view sha1 : x.args())
    x.reply().integer(find_script(x.state(), sha1) != nullptr ? 1 : 0);
}

void script_show(Execution& x) {
  const Script* kept = find_script(x.state(), x.arg(0));
  if (kept == nullptr) return x.reply().error("NOSCRIPT No matching script.");
  x.reply().bulk(kept->source.view());
}

void script_flush(Execution& x) {
  if (!is_flush_mode(x.args()))
    return x.reply().error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  x.executor()->scripts() = {};
  script::forget_images();
  x.reply().simple("OK");
}

// --- Functions.

void fcall(Execution& x) {
  const Libraries::Function* found = x.state().libraries.find_function(x.arg(0));
  if (found == nullptr) return x.reply().error("ERR Function not found");
  auto invocation = invocation_of(x, "ERR Bad number of keys provided");
  if (!invocation) return;
  const Library& library = *x.state().libraries.find(found->library.view());
  const script::Function& function = (*library.functions)[found->number];
  invocation->source = library.source.view();
  invocation->source_name = library.name.view();
  invocation->function = found->number;
  invocation->name = function.name;
  invocation->command = x.command().name;
  run_script(x, *invocation, function.flags);
}

constexpr CommandDefinition script_subcommands[] = {
    {.number = 1311,
     .name = "script|exists",
     .arity = -3,
     .flags = flag_noscript,
     .kind = CommandClass::read,
     .reach = Reach::control,
     .family = Family::scripting,
     .tips = tip_request_all_shards | tip_response_agg_logical_and,
     .summary = "Whether the scripts with these digests are there.",
     .arguments = "sha1 [sha1 ...]",
     .run = script_exists},
    {.number = 1312,
     .name = "script|flush",
     .arity = -2,
     .flags = flag_noscript | flag_keeps_data,
     .kind = CommandClass::write,
     .reach = Reach::control,
     .traits = trait_changes_catalog | trait_flushes_scripts,
     .family = Family::scripting,
     .tips = tip_request_all_nodes | tip_response_all_succeeded,
     .at_cluster_port = AtClusterPort::repeatable,
     .audit = Audit::name_only,
     .summary = "Removes all scripts.",
     .arguments = "[ASYNC | SYNC]",
     .run = script_flush},
    {.number = 1313,
     .name = "script|kill",
     .arity = 2,
     .flags = flag_noscript,
     .kind = CommandClass::read,
     .reach = Reach::control,
     .traits = trait_kills_scripts,
     .family = Family::scripting,
     .tips = tip_request_all_shards | tip_response_one_succeeded,
     .summary = "Stops the long scripts of all nodes, and undoes their changes.",
     .run = kill_script},
    {.number = 1314,
     .name = "script|load",
     .arity = 3,
     .flags = flag_noscript | flag_stale | flag_keeps_data,
     .kind = CommandClass::write,
     .reach = Reach::control,
     .family = Family::scripting,
     .tips = tip_request_all_nodes | tip_response_all_succeeded,
     .at_cluster_port = AtClusterPort::repeatable,
     .summary = "Keeps a script for EVALSHA, and answers its SHA-1.",
     .arguments = "script",
     .run = script_load},
    {.number = 1315,
     .name = "script|show",
     .arity = 3,
     .flags = flag_noscript,
     .kind = CommandClass::read,
     .reach = Reach::control,
     .family = Family::scripting,
     .summary = "The source of a script.",
     .arguments = "sha1",
     .run = script_show},
    help_of("script|help"),
};

constexpr CommandDefinition function_subcommands[] = {
    {.number = 1321,
     .name = "function|delete",
     .arity = 3,
     .flags = flag_write | flag_noscript,
     .reach = Reach::control,
     .traits = trait_changes_catalog,
     .family = Family::scripting,
     .tips = tip_request_all_shards | tip_response_all_succeeded,
     .at_cluster_port = AtClusterPort::removes_library,
     .audit = Audit::with_arguments,
     .summary = "Removes a library and its functions.",
     .arguments = "library",
     .run = function_delete},
    {.number = 1322,
     .name = "function|dump",
     .arity = 2,
     .flags = flag_noscript,
     .kind = CommandClass::read,
     .reach = Reach::control,
     .family = Family::scripting,
     .summary = "All libraries, as a payload for FUNCTION RESTORE.",
     .run = function_dump},
    {.number = 1323,
     .name = "function|flush",
     .arity = -2,
     .flags = flag_write | flag_noscript,
     .reach = Reach::control,
     .traits = trait_changes_catalog,
     .family = Family::scripting,
     .tips = tip_request_all_shards | tip_response_all_succeeded,
     .at_cluster_port = AtClusterPort::repeatable,
     .audit = Audit::name_only,
     .summary = "Removes all libraries.",
     .arguments = "[ASYNC | SYNC]",
     .run = function_flush},
    {.number = 1324,
     .name = "function|kill",
     .arity = 2,
     .flags = flag_noscript,
     .kind = CommandClass::read,
     .reach = Reach::control,
     .traits = trait_kills_functions,
     .family = Family::scripting,
     .tips = tip_request_all_shards | tip_response_one_succeeded,
     .summary = "Stops the long functions of all nodes, and undoes their changes.",
     .run = kill_script},
    {.number = 1325,
     .name = "function|list",
     .arity = -2,
     .flags = flag_noscript,
     .kind = CommandClass::read,
     .reach = Reach::control,
     .family = Family::scripting,
     .tips = tip_nondeterministic_output_order,
     .summary = "Libraries and their functions.",
     .arguments = "[LIBRARYNAME pattern] [WITHCODE]",
     .run = function_list},
    {.number = 1326,
     .name = "function|load",
     .arity = -3,
     .flags = flag_write | flag_denyoom | flag_noscript,
     .reach = Reach::control,
     .traits = trait_loads_library | trait_changes_catalog,
     .family = Family::scripting,
     .tips = tip_request_all_shards | tip_response_all_succeeded,
     .at_cluster_port = AtClusterPort::adds_library,
     .audit = Audit::name_only,
     .summary = "Adds a library, and answers its name.",
     .arguments = "[REPLACE] code",
     .run = function_load},
    {.number = 1327,
     .name = "function|restore",
     .arity = -3,
     .flags = flag_write | flag_denyoom | flag_noscript,
     .reach = Reach::control,
     .traits = trait_changes_catalog,
     .family = Family::scripting,
     .tips = tip_request_all_shards | tip_response_all_succeeded,
     .at_cluster_port = AtClusterPort::adds_libraries,
     .audit = Audit::name_only,
     .summary = "Adds the libraries of a payload, all or none.",
     .arguments = "payload [FLUSH | APPEND | REPLACE]",
     .run = function_restore},
    {.number = 1328,
     .name = "function|stats",
     .arity = 2,
     .flags = flag_noscript,
     .kind = CommandClass::read,
     .reach = Reach::control,
     .traits = trait_shows_function,
     .family = Family::scripting,
     .tips = tip_nondeterministic_output | tip_request_all_shards | tip_response_special,
     .summary = "The numbers of libraries and functions.",
     .run = function_stats},
    help_of("function|help"),
};

constexpr KeySpecification written_keys[] = {
    {.flags = key_rw | key_access | key_update, .begin = 2, .counted = true}};
constexpr KeySpecification read_keys[] = {
    {.flags = key_ro | key_access, .begin = 2, .counted = true}};

constexpr CommandDefinition script_definitions[] = {
    {.number = 1300,
     .name = "eval",
     .arity = -3,
     .flags = flag_noscript | flag_stale,
     .kind = CommandClass::write,
     .keys = written_keys,
     .reach = Reach::script,
     .traits = trait_names_source,
     .family = Family::scripting,
     .summary = "Runs a Lua script as one atomic step.",
     .arguments = "script numkeys [key ...] [argument ...]",
     .run = eval},
    {.number = 1301,
     .name = "evalsha",
     .arity = -3,
     .flags = flag_noscript | flag_stale,
     .kind = CommandClass::write,
     .keys = written_keys,
     .reach = Reach::script,
     .traits = trait_names_digest,
     .family = Family::scripting,
     .summary = "Runs a script that is named by its SHA-1.",
     .arguments = "sha1 numkeys [key ...] [argument ...]",
     .run = evalsha},
    {.number = 1302,
     .name = "eval_ro",
     .arity = -3,
     .flags = flag_readonly | flag_noscript | flag_stale,
     .kind = CommandClass::write,  // it keeps the script
     .keys = read_keys,
     .reach = Reach::script,
     .traits = trait_names_source,
     .family = Family::scripting,
     .summary = "Runs a script that only reads.",
     .arguments = "script numkeys [key ...] [argument ...]",
     .run = eval},
    {.number = 1303,
     .name = "evalsha_ro",
     .arity = -3,
     .flags = flag_readonly | flag_noscript | flag_stale,
     .keys = read_keys,
     .reach = Reach::script,
     .traits = trait_names_digest,
     .family = Family::scripting,
     .summary = "Runs a script that only reads, named by its SHA-1.",
     .arguments = "sha1 numkeys [key ...] [argument ...]",
     .run = evalsha},
    {.number = 1304,
     .name = "fcall",
     .arity = -3,
     .flags = flag_noscript | flag_stale,
     .kind = CommandClass::write,
     .keys = written_keys,
     .reach = Reach::script,
     .family = Family::scripting,
     .summary = "Calls a function of a library as one atomic step.",
     .arguments = "function numkeys [key ...] [argument ...]",
     .run = fcall},
    {.number = 1305,
     .name = "fcall_ro",
     .arity = -3,
     .flags = flag_readonly | flag_noscript | flag_stale,
     .keys = read_keys,
     .reach = Reach::script,
     .family = Family::scripting,
     .summary = "Calls a function that has the flag no-writes.",
     .arguments = "function numkeys [key ...] [argument ...]",
     .run = fcall},
    {.number = 1310,
     .name = "script",
     .arity = -2,
     .reach = Reach::control,
     .family = Family::scripting,
     .summary = "Manages scripts.",
     .subcommands = script_subcommands},
    {.number = 1320,
     .name = "function",
     .arity = -2,
     .reach = Reach::control,
     .family = Family::scripting,
     .summary = "Manages libraries of functions.",
     .subcommands = function_subcommands},
};

}  // namespace

std::span<const CommandDefinition> script_commands() { return script_definitions; }

bool is_read_only_script(const StateData& data, const CommandDefinition& command,
                         std::span<const std::string_view> args) {
  if (command.run != eval && command.run != evalsha && command.run != fcall) return false;
  if ((command.flags & flag_readonly) != 0) return true;
  std::optional<uint8_t> flags;
  if (command.run == eval) {
    flags = script::script_flags(args[0]).value_or(std::nullopt);
  } else if (command.run == evalsha) {
    if (const Script* kept = find_script(data, args[0])) flags = kept->flags;
  } else if (const auto* found = data.libraries.find_function(args[0])) {
    flags = (*data.libraries.find(found->library.view())->functions)[found->number].flags;
  }
  return (flags.value_or(0) & script::flag_no_writes) != 0;
}

bool is_script_served_as_read(const StateData& data, const CommandDefinition& command,
                              std::span<const std::string_view> args) {
  if (!is_read_only_script(data, command, args)) return false;
  if (command.run == fcall) return true;
  const Script* kept = command.run == eval
                           ? data.scripts.find(script::sha1_of_source(args[0]).text())
                           : find_script(data, args[0]);
  return kept != nullptr && !data.scripts.is_near_eviction(*kept, script_cache_rules(data));
}

}  // namespace coterie::state
