// See prefix_rules.h.
#include "coterie/server/state/keyspace/prefix_rules.h"

#include <algorithm>
#include <utility>

#include "coterie/base/codec.h"
#include "coterie/server/state/format/slot_search.h"
#include "coterie/server/state/keyspace/keyspace.h"

namespace coterie::state {

namespace {

struct StoredPrefixRules {
  uint64_t version = 0;
  uint64_t scan_epoch = 0;
  std::vector<std::string> prefixes = {};
  std::string partial = {};  // empty: all rules are whole
  uint64_t low = 0;
  uint64_t high = 0;
  std::vector<uint16_t> edges = {};  // the slots that differ from the one before in `plain_slots`
};

bool holds_for(const PartialRule& rule, std::string_view key, uint16_t plain_slot) {
  const uint64_t place = RecordTraits::place({key});
  return place < rule.low || (place < rule.high && rule.plain_slots[plain_slot]);
}

}  // namespace

uint16_t PrefixRules::slot_of(std::string_view key, uint16_t plain_slot) const {
  const auto above = std::upper_bound(prefixes.begin(), prefixes.end(), key);
  if (above == prefixes.begin()) return plain_slot;
  const std::string& prefix = *std::prev(above);
  if (!key.starts_with(prefix) || has_hash_tag(key)) return plain_slot;
  if (partial && partial->prefix == prefix && !holds_for(*partial, key, plain_slot))
    return plain_slot;
  return key_slot(prefix);
}

bool is_valid_prefix(std::string_view prefix) {
  return !prefix.empty() && prefix.size() <= prefix_bytes_max &&
         prefix.find_first_of("{}") == prefix.npos;
}

bool are_valid_prefixes(const std::vector<std::string>& prefixes) {
  const auto clash = [](const std::string& a, const std::string& b) {
    return b < a || b.starts_with(a);
  };
  return prefixes.size() <= prefix_rules_max && std::ranges::all_of(prefixes, is_valid_prefix) &&
         std::adjacent_find(prefixes.begin(), prefixes.end(), clash) == prefixes.end();
}

Payload encode_prefix_rules(const SharedPrefixRules& rules) {
  if (rules == nullptr) return {};
  StoredPrefixRules stored{rules->version, rules->scan_epoch, rules->prefixes};
  if (const auto& partial = rules->partial) {
    stored.partial = partial->prefix;
    stored.low = partial->low;
    stored.high = partial->high;
    for (unsigned slot = next_slot_with(true, partial->plain_slots, 0); slot < slots;) {
      stored.edges.push_back(static_cast<uint16_t>(slot));
      slot = next_slot_with(!partial->plain_slots[slot], partial->plain_slots, slot);
    }
  }
  return to_wire(stored);
}

SharedPrefixRules decode_prefix_rules(const Payload& bytes) {
  if (bytes.empty()) return nullptr;
  auto stored = from_wire<StoredPrefixRules>(bytes);
  if (!stored || stored->version == 0 || !are_valid_prefixes(stored->prefixes)) return nullptr;
  PrefixRules rules{stored->version, stored->scan_epoch, std::move(stored->prefixes)};
  if (!stored->partial.empty()) {
    PartialRule partial{stored->partial, stored->low, stored->high};
    size_t passed = 0;
    for (uint16_t slot = 0; slot < slots; ++slot) {
      if (passed < stored->edges.size() && stored->edges[passed] == slot) ++passed;
      partial.plain_slots[slot] = passed % 2 == 1;
    }
    if (passed < stored->edges.size() || partial.low > partial.high ||
        partial.high > PartialRule::places ||
        std::ranges::count(rules.prefixes, partial.prefix) == 0)
      return nullptr;
    rules.partial = std::move(partial);
  }
  return std::make_shared<const PrefixRules>(std::move(rules));
}

}  // namespace coterie::state
