// See effects.h.
#include "coterie/server/state/requests/effects.h"

namespace coterie::state {

void ApplyEffects::clear() {
  replies.clear();
  published.clear();
  opened.clear();
  closed.clear();
  unblocked.clear();
  users_changed = false;
  set_aside.clear();
  ending_for = {};
}

}  // namespace coterie::state
