// See library_commands.h.
#include "coterie/server/state/scripting/library_commands.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/script/characters.h"
#include "coterie/server/script/shebang.h"
#include "coterie/server/state/rdb/rdb.h"
#include "coterie/server/state/scripting/function_stats.h"
#include "coterie/server/state/scripting/loading.h"
#include "coterie/server/state/text/glob.h"

namespace coterie::state {

namespace {

constexpr uint8_t rdb_library = 245;  // stands before each source in a payload

uint64_t library_room_bytes(const Execution& x) {
  return std::min(Libraries::bytes_max, script_bytes_max(x.state()) / 2);
}

void refuse_arguments(Execution& x, std::string_view subcommand) {
  x.reply().error(fmt::format(
      "ERR unknown subcommand or wrong number of arguments for '{}'. Try FUNCTION HELP.",
      subcommand));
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
    if (!x.predates(Old::memory_limits) && is_too_long_source(in)) {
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

}  // namespace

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

}  // namespace coterie::state
