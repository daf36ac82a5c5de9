// Keyspace notifications: what happens to a key is published on the channels
// __keyspace@DB__:KEY and __keyevent@DB__:EVENT, as far as the setting notify-keyspace-events asks
// for it. They are effects of applying an entry, so every node has all of them, in the same order.
//
// Source: Redis documentation, "Redis keyspace notifications".
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"

namespace coterie::state {

struct ApplyEffects;
struct Published;
struct StateData;
enum class ValueType : uint8_t;

// Bits of the setting. The last two choose the channels.
enum class EventClass : uint16_t {
  generic = 1 << 0,
  string = 1 << 1,
  list = 1 << 2,
  set = 1 << 3,
  hash = 1 << 4,
  sorted_set = 1 << 5,
  expired = 1 << 6,
  evicted = 1 << 7,
  stream = 1 << 8,
  of_modules = 1 << 9,
  new_key = 1 << 10,
  key_miss = 1 << 11,
  keyspace_channel = 1 << 12,
  keyevent_channel = 1 << 13,
};

EventClass event_class_of(ValueType type);
constexpr bool includes(int64_t classes, EventClass one) {
  return (classes & static_cast<int64_t>(one)) != 0;
}

// From letters, "KEA", to bits and back.
Result<int64_t> parse_event_classes(std::string_view letters);
std::string event_classes_text(int64_t classes);

// Appends a message for each channel that `classes` has chosen.
void publish_event(int64_t classes, std::string_view event, uint8_t db, std::string_view key,
                   std::vector<Published>& out);

// For a change that no command has made, such as an expiry: tells subscribers, and clients that
// track the key.
void announce_change(const StateData& state, ApplyEffects& effects, EventClass event_class,
                     std::string_view event, uint8_t db, std::string_view key);

}  // namespace coterie::state
