// See key_events.h.
#include "coterie/server/state/data/key_events.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::state {

namespace {

struct Letter {
  constexpr Letter(char name, EventClass one) : letter(name), classes(static_cast<int64_t>(one)) {}
  constexpr Letter(char name, int64_t several) : letter(name), classes(several) {}
  char letter;
  int64_t classes;
};

constexpr int64_t usual_classes = static_cast<int64_t>(EventClass::new_key) - 1;

// In the order in which they are printed.
constexpr Letter class_letters[] = {
    {'A', usual_classes},
    {'g', EventClass::generic},
    {'$', EventClass::string},
    {'l', EventClass::list},
    {'s', EventClass::set},
    {'h', EventClass::hash},
    {'z', EventClass::sorted_set},
    {'x', EventClass::expired},
    {'e', EventClass::evicted},
    {'t', EventClass::stream},
    {'d', EventClass::of_modules},
    {'n', EventClass::new_key},
    {'K', EventClass::keyspace_channel},
    {'E', EventClass::keyevent_channel},
    {'m', EventClass::key_miss},
};

}  // namespace

EventClass event_class_of(ValueType type) {
  static constexpr EventClass by_type[] = {
      EventClass::string,     EventClass::list,      EventClass::hash,   EventClass::set,
      EventClass::sorted_set, EventClass::stream,    EventClass::string, EventClass::of_modules,
      EventClass::of_modules, EventClass::of_modules};
  static_assert(std::size(by_type) >= value_classes);
  return by_type[static_cast<size_t>(type) - 1];
}

Result<int64_t> parse_event_classes(std::string_view letters) {
  int64_t classes = 0;
  for (const char letter : letters) {
    const Letter* found = std::ranges::find(class_letters, letter, &Letter::letter);
    if (found == std::end(class_letters))
      return fail(Fault::invalid, "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.");
    classes |= found->classes;
  }
  return classes;
}

std::string event_classes_text(int64_t classes) {
  std::string letters;
  for (const Letter& one : class_letters) {
    if ((classes & one.classes) != one.classes) continue;
    letters += one.letter;
    classes &= ~one.classes;
  }
  return letters;
}

void publish_event(int64_t classes, std::string_view event, uint8_t db, std::string_view key,
                   std::vector<Published>& out) {
  const auto publish = [&](std::string_view kind, std::string_view name, std::string_view message) {
    Published& published = out.emplace_back();
    published.channel = Payload::copy_of(fmt::format("__{}@{}__:{}", kind, db, name));
    published.message = Payload::copy_of(message);
  };
  if (includes(classes, EventClass::keyspace_channel)) publish("keyspace", key, event);
  if (includes(classes, EventClass::keyevent_channel)) publish("keyevent", event, key);
}

void announce_change(const StateData& state, ApplyEffects& effects, EventClass event_class,
                     std::string_view event, uint8_t db, std::string_view key) {
  if (state.activity != nullptr) state.activity->changed_unasked(key, event_class);
  const int64_t classes = state.settings.notify_keyspace_events;
  if (includes(classes, event_class)) publish_event(classes, event, db, key, effects.published);
}

}  // namespace coterie::state
