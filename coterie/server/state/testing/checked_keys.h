// For tests only. In a program that includes this header, every command that is executed must touch
// only keys that keys_of_request names, or the program ends with a message:
//
// - a key that it changes must be checked for writing;
// - a key that it only looks up must be checked for reading.
//
// The exceptions are those of Redis, and are listed below. Commands that name no keys (KEYS, SCAN,
// RANDOMKEY, FLUSHDB, SWAPDB) are not limited by key patterns at all. That a command does not give
// away the data of a key that it may only write is tested in execution/permission_test.cc.
#pragma once

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <string_view>

#include "coterie/server/state/execution/execution.h"
#include "coterie/server/state/execution/key_witness.h"
#include "coterie/server/state/execution/request_keys.h"

namespace coterie::state {

// They tell about a key, but not what it holds: any pattern that matches is enough.
inline constexpr std::string_view commands_of_metadata[] = {
    "exists", "type",      "touch",        "strlen",          "llen",
    "scard",  "sismember", "hlen",         "hexists",         "hstrlen",
    "zcard",  "xlen",      "memory|usage", "object|encoding", "object|refcount"};
// They change bookkeeping that belongs to reading: a cached count, an encoding, a consumer group.
inline constexpr std::string_view commands_that_write_to_read[] = {"pfcount", "pfdebug",
                                                                   "xreadgroup"};

inline bool was_checked(const CommandDefinition& command, std::span<const std::string_view> args,
                        std::string_view key, KeyTouch touch) {
  if (command.has(trait_of_indexes)) return true;  // by their prefixes
  const RequestKeys checked = keys_of_request(command, args);
  if (touch == KeyTouch::looked_up && checked.lookups != RequestKeys::Lookups::none) return true;
  const auto is_enough = [&](acl::Access access) {
    if (touch == KeyTouch::looked_up)
      return access != acl::Access::none || std::ranges::count(commands_of_metadata, command.name);
    return acl::grants(access, acl::Access::write) ||
           std::ranges::count(commands_that_write_to_read, command.name);
  };
  for (const ArgumentRun& run : checked.keys) {
    for (size_t i = 0; i < run.count; ++i) {
      if (args[run.first + i * run.step] == key && is_enough(run.needed)) return true;
    }
  }
  return false;
}

inline void require_checked_key(const Execution& x, std::string_view key, KeyTouch touch) {
  constexpr size_t arguments_max = 256;  // the search would make tests of huge commands slow
  if (x.argc() > arguments_max || was_checked(x.command(), x.args(), key, touch)) return;
  const auto print = [](std::string_view word) {
    std::fprintf(stderr, " '%.*s'", static_cast<int>(std::min<size_t>(word.size(), 60)),
                 word.data());
  };
  std::fputs("access control has not checked the key", stderr);
  print(key);
  std::fputs(touch == KeyTouch::changed ? ", which is changed by" : ", which is read by", stderr);
  print(x.command().name);
  std::ranges::for_each(x.args(), print);
  std::fputs("\n", stderr);
  std::abort();
}

inline const bool keys_are_witnessed = (key_witness = require_checked_key, true);

}  // namespace coterie::state
