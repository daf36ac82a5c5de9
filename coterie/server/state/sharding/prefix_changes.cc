// See prefix_changes.h.
#include "coterie/server/state/sharding/prefix_changes.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/base/text/readable.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/format/snapshot_format.h"
#include "coterie/server/state/keyspace/rehash.h"
#include "coterie/server/state/sharding/admission.h"
#include "coterie/server/state/sharding/slot_import.h"
#include "coterie/server/state/text/errors.h"

namespace coterie::state {

namespace {

constexpr CommandDefinition prefix_definitions[] = {
    {.number = change_prefixes_number,
     .name = "change-prefixes",
     .arity = 3,
     .flags = flag_write | flag_refused_in_multi,
     .kind = CommandClass::internal,
     .family = Family::internal,
     .summary = "Adds a prefix to those that are hashed like tags, or drops one.",
     .arguments = "add | drop prefix"},
};

struct StoredPrefixes {
  std::vector<std::string> wanted = {};
  Payload rules = {};
};

Payload stored_prefixes(const StateData& state) {
  if (state.wanted_prefixes == nullptr && state.keyspace.prefix_rules() == nullptr) return {};
  return to_wire(
      StoredPrefixes{wanted_prefixes(state), encode_prefix_rules(state.keyspace.prefix_rules())});
}

void set_wanted_prefixes(StateData& state, std::vector<std::string> wanted) {
  state.wanted_prefixes = wanted.empty()
                              ? nullptr
                              : std::make_shared<const std::vector<std::string>>(std::move(wanted));
}

// So whatever follows the map follows the rules too.
void raise_version_of_map(StateData& state) {
  if (shard_map(state) == nullptr) return;
  ShardMap map = *shard_map(state);
  ++map.version;
  shard_for_write(state).map = std::make_shared<const ShardMap>(std::move(map));
}

}  // namespace

std::span<const CommandDefinition> prefix_commands() { return prefix_definitions; }

const std::vector<std::string>& wanted_prefixes(const StateData& state) {
  static const std::vector<std::string> none;
  return state.wanted_prefixes != nullptr ? *state.wanted_prefixes : none;
}

Result<std::vector<std::string>> prefixes_after(const StateData& state, bool adds,
                                                std::string_view prefix) {
  const auto refuse = [](std::string why) { return fail(Fault::refused, std::move(why)); };
  if (!is_valid_prefix(prefix)) return refuse("malformed prefix");
  std::vector<std::string> wanted = wanted_prefixes(state);
  const auto at = std::lower_bound(wanted.begin(), wanted.end(), prefix);
  if (adds == (at != wanted.end() && *at == prefix)) return wanted;
  if (!adds) {
    const ShardMap* map = shard_map(state);
    if (map != nullptr && std::ranges::count(map->pins, *at, &Pin::tag) > 0) {
      return refuse(fmt::format(
          "'{}' is pinned, and without the rule its keys would go to all groups: unpin it first",
          readable(prefix)));
    }
    wanted.erase(at);
    return wanted;
  }
  for (const std::string& other : wanted) {
    if (!other.starts_with(prefix) && !prefix.starts_with(other)) continue;
    return refuse(
        fmt::format("'{}' and the rule for '{}' have keys in common: drop that rule first",
                    readable(prefix), readable(other)));
  }
  if (wanted.size() >= prefix_rules_max)
    return refuse(fmt::format("a cluster has {} prefix rules at most", prefix_rules_max));
  wanted.emplace(at, prefix);
  return wanted;
}

void change_prefixes(StateData& state, std::span<const std::string_view> args,
                     ReplyBuilder& reply) {
  if (args[0] != "add" && args[0] != "drop") return reply.error(errors::syntax);
  Result<std::vector<std::string>> wanted = prefixes_after(state, args[0] == "add", args[1]);
  if (!wanted) return reply.error("ERR " + wanted.error().message);
  if (*wanted == wanted_prefixes(state)) return reply.integer(0);
  set_wanted_prefixes(state, *std::move(wanted));
  raise_version_of_map(state);
  reply.integer(1);
}

// Rules go before others come, because a new one may overlap with one that is being dropped.
std::vector<PrefixWork> prefix_work(const StateData& control) {
  static const PrefixRules none;
  const SharedPrefixRules& shared = control.keyspace.prefix_rules();
  const PrefixRules& rules = shared != nullptr ? *shared : none;
  const std::vector<std::string>& wanted = wanted_prefixes(control);
  std::vector<PrefixWork> work;
  if (rules.partial)
    work.push_back(
        {rules.partial->prefix, std::ranges::binary_search(wanted, rules.partial->prefix)});
  for (const std::string& prefix : rules.prefixes) {
    const bool is_partial = rules.partial && rules.partial->prefix == prefix;
    if (!is_partial && !std::ranges::binary_search(wanted, prefix)) work.push_back({prefix, false});
  }
  for (const std::string& prefix : wanted) {
    if (!std::ranges::binary_search(rules.prefixes, prefix)) work.push_back({prefix, true});
  }
  return work;
}

void apply_rehash(StateData& state, const RehashStep& step) {
  Rehash rehash{decode_prefix_rules(step.rules), step.prefix, slot_set_of(step.from), step.low,
                step.high};
  if (rehash.rules == nullptr) return;
  // A group that was recovered from an old copy has missed steps, so any of its keys may be out of place.
  if (rehash.rules->version != version_of(state.keyspace.prefix_rules()) + 1)
    rehash = Rehash{.rules = rehash.rules, .from = SlotSet().set()};
  state.keyspace.rehash(rehash, state.shard->owned);
  raise_version_of_map(state);
  // News of their next changes would come from another group, and could overtake that of a read here.
  if (rehash.from.any() && state.activity != nullptr)
    state.activity->list(KeyAccess::Kind::all_changed);
  if (step.import == 0) return;
  adopt_keys(state, step.import);
  note_arrival(state, step.creations);
}

void write_prefixes(const StateData& state, snapshot::FrameWriter& frame) {
  const Payload bytes = stored_prefixes(state);
  if (bytes.empty()) return;
  frame.begin(snapshot::FrameKind::prefixes);
  frame.put_bytes(bytes.view());
  frame.end();
}

bool read_prefixes(StateData& state, snapshot::FrameReader& in) {
  auto stored = from_wire<StoredPrefixes>(Payload::copy_of(in.get_bytes()));
  if (!stored || !are_valid_prefixes(stored->wanted) || state.keyspace.memory_bytes() > 0)
    return false;
  set_wanted_prefixes(state, std::move(stored->wanted));
  state.keyspace.set_prefix_rules(decode_prefix_rules(stored->rules));
  return stored->rules.empty() || state.keyspace.prefix_rules() != nullptr;
}

void add_prefixes_to(Digest& digest, const StateData& state) {
  if (const Payload bytes = stored_prefixes(state); !bytes.empty()) digest.add(bytes.view());
}

}  // namespace coterie::state
