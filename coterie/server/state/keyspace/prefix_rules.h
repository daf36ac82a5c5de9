// A prefix rule gives all keys with a prefix the slot that they would have if the prefix were their hash
// tag. A key that has a real tag keeps the slot of that tag. The slot that a key has without any rule is its
// *plain* slot (format/slot.h).
//
// A rule comes and goes in steps, each of which moves a bounded number of keys
// (docs/decisions/0090-prefix-rules.md). So one of the rules may hold for only a part of its keys.
#pragma once

#include <bitset>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/payload.h"
#include "coterie/server/state/format/slot.h"

namespace coterie::state {

inline constexpr size_t prefix_rules_max = 256, prefix_bytes_max = 128;

// The rule holds for the keys whose place (RecordTraits) is below `low`, and for none from `high` on.
// Between the two it holds for the keys of `plain_slots`.
struct PartialRule {
  static constexpr uint64_t places = uint64_t{1} << 32;

  std::string prefix = {};
  uint64_t low = 0;
  uint64_t high = 0;
  std::bitset<slots> plain_slots = {};
};

struct PrefixRules {
  uint64_t version = 0;     // one more with each step
  uint64_t scan_epoch = 0;  // one more with each step that has moved keys (scan_cursor.h)
  std::vector<std::string> prefixes = {};   // ascending; none begins with another
  std::optional<PartialRule> partial = {};  // one of `prefixes`

  // REQUIRES: plain_slot == key_slot(key)
  uint16_t slot_of(std::string_view key, uint16_t plain_slot) const;
};
using SharedPrefixRules = std::shared_ptr<const PrefixRules>;  // null: there has never been a rule

inline uint16_t slot_under(const PrefixRules* rules, std::string_view key) {
  const uint16_t plain_slot = key_slot(key);
  return rules == nullptr ? plain_slot : rules->slot_of(key, plain_slot);
}
inline uint64_t version_of(const SharedPrefixRules& rules) {
  return rules == nullptr ? 0 : rules->version;
}

// Not empty, within the limit, and without braces, so that it could be a hash tag.
bool is_valid_prefix(std::string_view prefix);
// Whether they could be PrefixRules::prefixes.
bool are_valid_prefixes(const std::vector<std::string>& prefixes);

// The wire form (docs/formats/prefix-rules.md). That of null is empty.
Payload encode_prefix_rules(const SharedPrefixRules& rules);
SharedPrefixRules decode_prefix_rules(const Payload& bytes);  // null: empty or malformed

}  // namespace coterie::state
