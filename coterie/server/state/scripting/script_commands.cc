// EVAL, FCALL and their variants, SCRIPT and FUNCTION. Sources are kept as scripts.h says, and run
// as script_host.h says.
#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/script/characters.h"
#include "coterie/server/script/sha1.h"
#include "coterie/server/script/shebang.h"
#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/rdb/rdb.h"
#include "coterie/server/state/scripting/function_stats.h"
#include "coterie/server/state/scripting/long_scripts.h"
#include "coterie/server/state/scripting/script_host.h"
#include "coterie/server/state/scripting/script_info.h"
#include "coterie/server/state/text/glob.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

constexpr std::string_view no_script = "NOSCRIPT No matching script. Please use EVAL.";
constexpr uint8_t rdb_library = 245;  // stands before each source in a payload

// Calls load(uint64_t& steps_left) -> Result with the budget for compiling. An error is answered.
template <class Load>
auto within_budget(Execution& x, uint64_t steps, const Load& load) {
  ScriptBudget& budget = x.executor()->script_budget();
  const uint64_t granted = budget.next(steps, x.feature_level());
  uint64_t steps_left = granted;
  auto loaded = load(steps_left);
  budget.note(granted - steps_left, !loaded && loaded.error().fault == Fault::timed_out);
  if (!loaded) x.reply().error(loaded.error().message);
  return loaded;
}

// With its keys and arguments. None: the error has been answered.
std::optional<script::Invocation> invocation_of(Execution& x, std::string_view complaint) {
  const auto keys = integer_arg(x, 1, complaint);
  if (!keys) return std::nullopt;
  const auto rest = x.args().subspan(2);
  if (*keys < 0 || *keys > std::ssize(rest)) {
    x.reply().error(*keys < 0 ? "ERR Number of keys can't be negative"
                              : "ERR Number of keys can't be greater than number of args");
    return std::nullopt;
  }
  script::Invocation invocation;
  invocation.keys = rest.first(static_cast<size_t>(*keys));
  invocation.arguments = rest.subspan(invocation.keys.size());
  return invocation;
}

bool is_flush_mode(script::Words args) {
  return args.empty() ||
         (args.size() == 1 && (same_word(args[0], "sync") || same_word(args[0], "async")));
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

uint64_t library_room_bytes(const Execution& x) {
  return std::min(Libraries::bytes_max, script_bytes_max(x.state()) / 2);
}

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

void refuse_arguments(Execution& x, std::string_view subcommand) {
  x.reply().error(fmt::format(
      "ERR unknown subcommand or wrong number of arguments for '{}'. Try FUNCTION HELP.",
      subcommand));
}

void function_load(Execution& x) {
  for (const std::string_view option : x.args().first(x.argc() - 1)) {
    if (!same_word(option, "replace"))
      return x.reply().error(fmt::format("ERR Unknown option given: {}", option));
  }
  const std::string_view source = x.args().back();
  const auto name = script::library_name(source);
  if (!name) return x.reply().error(name.error().message);
  Libraries changed = x.state().libraries;
  if (changed.erase(*name) && x.argc() == 1)
    return x.reply().error(fmt::format("ERR Library '{}' already exists", *name));
  const auto add = [&](uint64_t& steps_left) -> Result<void> {
    COTERIE_TRY(library, Library::load(source, steps_left, x.feature_level()));
    return changed.add(library, library_room_bytes(x));
  };
  if (!within_budget(x, script::Limits::load_steps_max, add)) return;
  x.executor()->libraries() = std::move(changed);
  x.reply().bulk(*name);
}

void function_delete(Execution& x) {
  if (!x.executor()->libraries().erase(x.arg(0))) return x.reply().error("ERR Library not found");
  x.reply().simple("OK");
}

void function_flush(Execution& x) {
  if (x.argc() > 1) return refuse_arguments(x, "flush");
  if (!is_flush_mode(x.args()))
    return x.reply().error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  x.executor()->libraries() = {};
  script::forget_images();
  x.reply().simple("OK");
}

void describe(const script::Function& function, ReplyBuilder& reply) {
  reply.map(3);
  reply.bulk("name");
  reply.bulk(function.name);
  reply.bulk("description");
  function.description ? reply.bulk(*function.description) : reply.null();
  reply.bulk("flags");
  reply.set(static_cast<size_t>(std::popcount(function.flags)));
  for (const std::string_view flag : script::flag_names) {
    if ((function.flags & script::flag_named(flag)) != 0) reply.simple(flag);
  }
}

void describe(const Library& library, bool with_code, ReplyBuilder& reply) {
  reply.map(with_code ? 4 : 3);
  reply.bulk("library_name");
  reply.bulk(library.name.view());
  reply.bulk("engine");
  reply.bulk("LUA");
  reply.bulk("functions");
  reply.array(library.functions->size());
  for (const script::Function& function : *library.functions) describe(function, reply);
  if (!with_code) return;
  reply.bulk("library_code");
  reply.bulk(library.source.view());
}

void function_list(Execution& x) {
  bool with_code = false;
  std::optional<std::string> pattern;
  for (size_t i = 0; i < x.argc(); ++i) {
    if (!with_code && same_word(x.arg(i), "withcode")) {
      with_code = true;
    } else if (!pattern && same_word(x.arg(i), "libraryname")) {
      if (++i == x.argc()) return x.reply().error("ERR library name argument was not given");
      pattern = script::lower_case(x.arg(i));
    } else {
      return x.reply().error(fmt::format("ERR Unknown argument {}", x.arg(i)));
    }
  }
  std::vector<const Library*> listed;
  for (uint64_t rank = 0; rank < x.state().libraries.size(); ++rank) {
    const Library& library = x.state().libraries.at(rank);
    if (!pattern || glob_matches(*pattern, script::lower_case(library.name.view())))
      listed.push_back(&library);
  }
  x.reply().array(listed.size());
  for (const Library* library : listed) describe(*library, with_code, x.reply());
}

void function_stats(Execution& x) { reply_function_stats(x.reply(), x.state().libraries); }

void function_dump(Execution& x) {
  rdb::Writer out;
  for (uint64_t rank = 0; rank < x.state().libraries.size(); ++rank) {
    out.byte(rdb_library);
    out.string(x.state().libraries.at(rank).source.view());
  }
  x.reply().bulk(out.take_payload(rdb::version_of_redis_7_0));
}

// Tells without expanding it, which could take a hundred times the memory of the payload.
bool is_too_long_source(rdb::Reader in) {
  constexpr uint8_t compressed = 0xc3;
  if (in.byte() != compressed) return false;
  in.length();
  return in.length() > script::Limits::source_bytes_max;
}

Result<Libraries> libraries_in(const Execution& x, std::string_view payload, uint64_t& steps_left) {
  const auto body = rdb::body_of(payload, x.feature_level());
  if (!body) return fail(Fault::invalid, "ERR DUMP payload version or checksum are wrong");
  Libraries libraries;
  for (rdb::Reader in(*body); in.remaining() > 0;) {
    if (in.byte() != rdb_library) return fail(Fault::invalid, "ERR given type is not a function");
    if (x.has(Feature::memory_limits) && is_too_long_source(in)) {
      return fail(Fault::invalid, fmt::format("ERR a library of the payload has more than {} bytes",
                                              script::Limits::source_bytes_max));
    }
    const std::string source = in.string();
    if (!in.ok()) return fail(Fault::invalid, "ERR Failed loading library payload");
    COTERIE_TRY(library, Library::load(source, steps_left, x.feature_level()));
    COTERIE_CHECK(libraries.add(library, library_room_bytes(x)));
  }
  return libraries;
}

void function_restore(Execution& x) {
  if (x.argc() > 2) return refuse_arguments(x, "restore");
  const std::string policy = x.argc() == 2 ? script::lower_case(x.arg(1)) : "append";
  if (policy != "append" && policy != "replace" && policy != "flush") {
    return x.reply().error(
        "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  }
  Libraries changed = policy == "flush" ? Libraries() : x.state().libraries;
  const auto add_all = [&](uint64_t& steps_left) -> Result<void> {
    COTERIE_TRY(given, libraries_in(x, x.arg(0), steps_left));
    for (uint64_t rank = 0; policy == "replace" && rank < given.size(); ++rank)
      changed.erase(given.at(rank).name.view());
    for (uint64_t rank = 0; rank < given.size(); ++rank)
      COTERIE_CHECK(changed.add(given.at(rank), library_room_bytes(x)));
    return {};
  };
  const auto steps =
      script::Limits::load_steps_max + static_cast<uint64_t>(x.settings().script_steps_max);
  if (!within_budget(x, steps, add_all)) return;
  x.executor()->libraries() = std::move(changed);
  x.reply().simple("OK");
}

constexpr CommandDefinition script_subcommands[] = {
    {.number = 1311,
     .name = "script|exists",
     .arity = -3,
     .flags = flag_noscript,
     .kind = CommandClass::read,
     .feature_level = 4,
     .reach = Reach::control,
     .group = "scripting",
     .tips = tip_request_all_shards | tip_response_agg_logical_and,
     .summary = "Whether the scripts with these digests are there.",
     .arguments = "sha1 [sha1 ...]",
     .run = script_exists},
    {.number = 1312,
     .name = "script|flush",
     .arity = -2,
     .flags = flag_noscript | flag_keeps_data,
     .kind = CommandClass::write,
     .feature_level = 4,
     .reach = Reach::control,
     .traits = trait_changes_catalog | trait_flushes_scripts,
     .group = "scripting",
     .tips = tip_request_all_nodes | tip_response_all_succeeded,
     .audit = Audit::name_only,
     .summary = "Removes all scripts.",
     .arguments = "[ASYNC | SYNC]",
     .run = script_flush},
    {.number = 1313,
     .name = "script|kill",
     .arity = 2,
     .flags = flag_noscript,
     .kind = CommandClass::read,
     .feature_level = 4,
     .reach = Reach::control,
     .traits = trait_kills_scripts,
     .group = "scripting",
     .tips = tip_request_all_shards | tip_response_one_succeeded,
     .summary = "Stops the long scripts of all nodes, and undoes their changes.",
     .run = kill_script},
    {.number = 1314,
     .name = "script|load",
     .arity = 3,
     .flags = flag_noscript | flag_stale | flag_keeps_data,
     .kind = CommandClass::write,
     .feature_level = 4,
     .reach = Reach::control,
     .group = "scripting",
     .tips = tip_request_all_nodes | tip_response_all_succeeded,
     .summary = "Keeps a script for EVALSHA, and answers its SHA-1.",
     .arguments = "script",
     .run = script_load},
    {.number = 1315,
     .name = "script|show",
     .arity = 3,
     .flags = flag_noscript,
     .kind = CommandClass::read,
     .feature_level = 5,
     .reach = Reach::control,
     .group = "scripting",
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
     .feature_level = 4,
     .reach = Reach::control,
     .traits = trait_changes_catalog,
     .group = "scripting",
     .tips = tip_request_all_shards | tip_response_all_succeeded,
     .audit = Audit::with_arguments,
     .summary = "Removes a library and its functions.",
     .arguments = "library",
     .run = function_delete},
    {.number = 1322,
     .name = "function|dump",
     .arity = 2,
     .flags = flag_noscript,
     .kind = CommandClass::read,
     .feature_level = 4,
     .reach = Reach::control,
     .group = "scripting",
     .summary = "All libraries, as a payload for FUNCTION RESTORE.",
     .run = function_dump},
    {.number = 1323,
     .name = "function|flush",
     .arity = -2,
     .flags = flag_write | flag_noscript,
     .feature_level = 4,
     .reach = Reach::control,
     .traits = trait_changes_catalog,
     .group = "scripting",
     .tips = tip_request_all_shards | tip_response_all_succeeded,
     .audit = Audit::name_only,
     .summary = "Removes all libraries.",
     .arguments = "[ASYNC | SYNC]",
     .run = function_flush},
    {.number = 1324,
     .name = "function|kill",
     .arity = 2,
     .flags = flag_noscript,
     .kind = CommandClass::read,
     .feature_level = 4,
     .reach = Reach::control,
     .traits = trait_kills_functions,
     .group = "scripting",
     .tips = tip_request_all_shards | tip_response_one_succeeded,
     .summary = "Stops the long functions of all nodes, and undoes their changes.",
     .run = kill_script},
    {.number = 1325,
     .name = "function|list",
     .arity = -2,
     .flags = flag_noscript,
     .kind = CommandClass::read,
     .feature_level = 4,
     .reach = Reach::control,
     .group = "scripting",
     .tips = tip_nondeterministic_output_order,
     .summary = "Libraries and their functions.",
     .arguments = "[LIBRARYNAME pattern] [WITHCODE]",
     .run = function_list},
    {.number = 1326,
     .name = "function|load",
     .arity = -3,
     .flags = flag_write | flag_denyoom | flag_noscript,
     .feature_level = 4,
     .reach = Reach::control,
     .traits = trait_loads_library | trait_changes_catalog,
     .group = "scripting",
     .tips = tip_request_all_shards | tip_response_all_succeeded,
     .audit = Audit::name_only,
     .summary = "Adds a library, and answers its name.",
     .arguments = "[REPLACE] code",
     .run = function_load},
    {.number = 1327,
     .name = "function|restore",
     .arity = -3,
     .flags = flag_write | flag_denyoom | flag_noscript,
     .feature_level = 4,
     .reach = Reach::control,
     .traits = trait_changes_catalog,
     .group = "scripting",
     .tips = tip_request_all_shards | tip_response_all_succeeded,
     .audit = Audit::name_only,
     .summary = "Adds the libraries of a payload, all or none.",
     .arguments = "payload [FLUSH | APPEND | REPLACE]",
     .run = function_restore},
    {.number = 1328,
     .name = "function|stats",
     .arity = 2,
     .flags = flag_noscript,
     .kind = CommandClass::read,
     .feature_level = 4,
     .reach = Reach::control,
     .traits = trait_shows_function,
     .group = "scripting",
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
     .feature_level = 4,
     .keys = written_keys,
     .reach = Reach::script,
     .traits = trait_names_source,
     .group = "scripting",
     .summary = "Runs a Lua script as one atomic step.",
     .arguments = "script numkeys [key ...] [argument ...]",
     .run = eval},
    {.number = 1301,
     .name = "evalsha",
     .arity = -3,
     .flags = flag_noscript | flag_stale,
     .kind = CommandClass::write,
     .feature_level = 4,
     .keys = written_keys,
     .reach = Reach::script,
     .traits = trait_names_digest,
     .group = "scripting",
     .summary = "Runs a script that is named by its SHA-1.",
     .arguments = "sha1 numkeys [key ...] [argument ...]",
     .run = evalsha},
    {.number = 1302,
     .name = "eval_ro",
     .arity = -3,
     .flags = flag_readonly | flag_noscript | flag_stale,
     .kind = CommandClass::write,  // it keeps the script
     .feature_level = 4,
     .keys = read_keys,
     .reach = Reach::script,
     .traits = trait_names_source,
     .group = "scripting",
     .summary = "Runs a script that only reads.",
     .arguments = "script numkeys [key ...] [argument ...]",
     .run = eval},
    {.number = 1303,
     .name = "evalsha_ro",
     .arity = -3,
     .flags = flag_readonly | flag_noscript | flag_stale,
     .feature_level = 4,
     .keys = read_keys,
     .reach = Reach::script,
     .traits = trait_names_digest,
     .group = "scripting",
     .summary = "Runs a script that only reads, named by its SHA-1.",
     .arguments = "sha1 numkeys [key ...] [argument ...]",
     .run = evalsha},
    {.number = 1304,
     .name = "fcall",
     .arity = -3,
     .flags = flag_noscript | flag_stale,
     .kind = CommandClass::write,
     .feature_level = 4,
     .keys = written_keys,
     .reach = Reach::script,
     .group = "scripting",
     .summary = "Calls a function of a library as one atomic step.",
     .arguments = "function numkeys [key ...] [argument ...]",
     .run = fcall},
    {.number = 1305,
     .name = "fcall_ro",
     .arity = -3,
     .flags = flag_readonly | flag_noscript | flag_stale,
     .feature_level = 4,
     .keys = read_keys,
     .reach = Reach::script,
     .group = "scripting",
     .summary = "Calls a function that has the flag no-writes.",
     .arguments = "function numkeys [key ...] [argument ...]",
     .run = fcall},
    {.number = 1310,
     .name = "script",
     .arity = -2,
     .feature_level = 4,
     .reach = Reach::control,
     .group = "scripting",
     .summary = "Manages scripts.",
     .subcommands = script_subcommands},
    {.number = 1320,
     .name = "function",
     .arity = -2,
     .feature_level = 4,
     .reach = Reach::control,
     .group = "scripting",
     .summary = "Manages libraries of functions.",
     .subcommands = function_subcommands},
};

}  // namespace

std::span<const CommandDefinition> script_commands() { return script_definitions; }

bool is_read_only_script(const State& state, const CommandDefinition& command,
                         std::span<const std::string_view> args) {
  if (command.run != eval && command.run != evalsha && command.run != fcall) return false;
  if ((command.flags & flag_readonly) != 0) return true;
  const StateData& data = state.data();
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

bool is_script_served_as_read(const State& state, const CommandDefinition& command,
                              std::span<const std::string_view> args) {
  const StateData& data = state.data();
  if (!data.has(Feature::read_only_requests) || !is_read_only_script(state, command, args))
    return false;
  if (command.run == fcall) return true;
  const Script* kept = command.run == eval
                           ? data.scripts.find(script::sha1_of_source(args[0]).text())
                           : find_script(data, args[0]);
  return kept != nullptr && !data.scripts.is_near_eviction(*kept, script_cache_rules(data));
}

}  // namespace coterie::state
