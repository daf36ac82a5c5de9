// See selection.h.
#include "coterie/operate/undo/selection.h"

namespace coterie::undo {

bool Selection::has(std::string_view key) const {
  return (is_one_key ? key == prefix : key.starts_with(prefix)) && key != restore_notes_key &&
         !key.starts_with("coterie:staged-round:") && !key.contains(unfinished_value_mark);
}

void Selection::visit(const state::StateData& state,
                      const std::function<void(const state::Record&)>& visit) const {
  const state::Keyspace& keys = state.keyspace;
  if (is_one_key) {
    const state::Record* record = keys.find(db, state::KeyPlace(prefix), INT64_MIN);
    if (record != nullptr && has(prefix)) visit(*record);
    return;
  }
  for (uint16_t slot = 0; slot < state::slots; slot = keys.next_used_slot(db, slot)) {
    keys.visit_slot(db, slot, 0, [&](const state::Record& record) {
      if (has(record.key())) visit(record);
      return true;
    });
  }
}

}  // namespace coterie::undo
