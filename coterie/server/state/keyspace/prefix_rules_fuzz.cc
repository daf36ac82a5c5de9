// Any bytes as prefix rules. Rules that are accepted give every key a slot, and survive another round.
#include "coterie/base/assert.h"
#include "coterie/server/state/keyspace/prefix_rules.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  const auto rules =
      state::decode_prefix_rules(Payload::copy_of({reinterpret_cast<const char*>(data), size}));
  if (rules == nullptr) return 0;
  const auto again = state::decode_prefix_rules(state::encode_prefix_rules(rules));
  COTERIE_ASSERT(again != nullptr);
  for (const std::string& prefix : rules->prefixes) {
    const std::string key = prefix + "key";
    const uint16_t slot = state::slot_under(rules.get(), key);
    COTERIE_ASSERT(slot == state::slot_under(again.get(), key));
    COTERIE_ASSERT(slot == state::key_slot(prefix) ||
                   (rules->partial && slot == state::key_slot(key)));
  }
  return 0;
}
