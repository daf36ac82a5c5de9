// See long_scripts.h.
#include "coterie/server/state/scripting/long_scripts.h"

#include <algorithm>

#include <fmt/format.h>

namespace coterie::state {

void LongScripts::add(const std::shared_ptr<LongScript>& script) {
  drop_ended();
  script->since = now_;
  scripts_.push_back(script);
}

void LongScripts::drop_ended() {
  std::erase_if(scripts_, [](const auto& script) { return script.expired(); });
}

const LongScript* LongScripts::find_obstacle() {
  drop_ended();
  const auto found = std::ranges::find_if(
      scripts_, [](const auto& script) { return script.lock()->holds_up_others; });
  return found == scripts_.end() ? nullptr : found->lock().get();
}

const LongScript* LongScripts::running_function() const {
  for (const auto& known : scripts_) {
    const std::shared_ptr<LongScript> script = known.lock();
    if (script != nullptr && script->is_function() && !script->killed) return script.get();
  }
  return nullptr;
}

bool LongScripts::is_any_reading() const {
  return std::ranges::any_of(
      scripts_, [](const auto& script) { return !script.expired() && script.lock()->is_reading; });
}

Result<void> LongScripts::kill(bool functions) {
  drop_ended();
  if (scripts_.empty()) return fail(Fault::refused, std::string(not_busy_error));
  bool found = false, stopped = false;
  for (const auto& known : scripts_) {
    LongScript& script = *known.lock();
    if (script.is_function() != functions) continue;
    found = script.killed = true;
    stopped |= script.can_be_killed;
  }
  if (stopped) return {};
  return fail(Fault::refused,
              found ? "TRYAGAIN the script is about to end, or its leader has not answered"
                    : busy_error(!functions));
}

std::string busy_error(bool is_function) {
  return fmt::format("BUSY Redis is busy running a script. You can only call {} KILL or wait.",
                     is_function ? "FUNCTION" : "SCRIPT");
}

}  // namespace coterie::state
