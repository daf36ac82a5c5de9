// See missing_commands.h.
#include "coterie/server/state/acl/missing_commands.h"

#include <algorithm>

namespace coterie::state::acl {

namespace {

constexpr std::string_view missing_commands[] = {
    // clang-format off
    "acl|delrole", "acl|digest", "acl|getrole", "acl|roles", "acl|setrole", "arcount", "ardel",
    "ardelrange", "arget", "argetrange", "argrep", "arinfo", "arinsert", "arlastitems", "arlen",
    "armget", "armset", "arnext", "arop", "arring", "arscan", "arseek", "arset", "backup|abort",
    "backup|cleanup", "backup|help", "backup|list", "backup|seal", "backup|start", "backup|status",
    "bitconvert", "bitrangeintarray", "bitroarop", "bless|clear", "bless|get", "bless|scan",
    "bless|set", "blmovem", "bzmove", "client|import-source", "clusterscan", "cluster|addslots",
    "cluster|addslotsrange", "cluster|bumpepoch", "cluster|cancelslotmigrations",
    "cluster|count-failure-reports", "cluster|delslots", "cluster|delslotsrange",
    "cluster|flushslot", "cluster|flushslots", "cluster|forget", "cluster|getslotmigrations",
    "cluster|links", "cluster|meet", "cluster|migrateslots", "cluster|migration",
    "cluster|replicate", "cluster|reset", "cluster|saveconfig", "cluster|set-config-epoch",
    "cluster|setslot", "cluster|slot-stats", "cluster|syncslots", "commandlog|get",
    "commandlog|help", "commandlog|len", "commandlog|reset", "config|info", "himport|discard",
    "himport|discardall", "himport|prepare", "himport|set", "lmovem", "pfselftest", "phdel",
    "phget", "phgetall", "phmget", "phmset", "phpathcount", "phpathdel", "phpathexists",
    "phpathscan", "phprefixes", "phscan", "phset", "saddex", "script|debug", "sdiffcard", "sexpire",
    "sexpireat", "sexpiretime", "spersist", "spexpire", "spexpireat", "spexpiretime", "spttl",
    "sttl", "sunioncard", "trimslots", "zmove", "zmovemember",
    // clang-format on
};

// Modules have dozens of commands each, and gain more with every version.
constexpr std::string_view module_prefixes[] = {
    "_ft.", "bf.", "cf.", "cms.", "ft.", "search.", "tdigest.", "timeseries.", "topk.", "ts."};

constexpr std::string_view missing_categories[] = {"array",  "bloom",   "cms",        "cuckoo",
                                                   "search", "tdigest", "timeseries", "topk"};

}  // namespace

CommandShape shape_of_missing_command(std::string_view name) {
  const bool is_subcommand = name.find('|') != name.npos;
  for (const std::string_view missing : missing_commands) {
    if (missing == name) return is_subcommand ? CommandShape::subcommand : CommandShape::plain;
    if (missing.substr(0, missing.find('|')) == name) return CommandShape::with_subcommands;
  }
  const auto begins_name = [&](std::string_view prefix) {
    return name.size() > prefix.size() && name.starts_with(prefix);
  };
  if (!std::ranges::any_of(module_prefixes, begins_name)) return CommandShape::unknown;
  return is_subcommand ? CommandShape::subcommand : CommandShape::plain;
}

bool is_missing_category(std::string_view name) {
  return std::ranges::count(missing_categories, name) > 0;
}

}  // namespace coterie::state::acl
