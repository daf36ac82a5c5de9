// See script_ending.h.
#include "coterie/server/state/scripting/script_ending.h"

#include <algorithm>
#include <string>

#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

std::optional<ScriptEnding> ScriptEnding::decode(const CommandView& command) {
  uint64_t id = 0, steps = 0, position = 0;
  if (command.argc() != 4 || !parse_unsigned(command.arg(0), id) ||
      !parse_unsigned(command.arg(1), steps) || !parse_unsigned(command.arg(2), position))
    return std::nullopt;
  return ScriptEnding{SessionId(id), steps, position, command.arg(3) == "1"};
}

void ScriptEnding::encode_with(const SetAsideRequest& request, PayloadBuilder& body) const {
  const std::string id = std::to_string(session.value), steps = std::to_string(steps_max);
  const std::string position = std::to_string(stopped);
  const std::string_view args[] = {id, steps, position, killed ? "1" : "0"};
  PayloadBuilder command;
  encode_command(command, script_ending_number, 0, args);
  encode_section_header(body, {.session = SessionId(0), .count = 1}, command.size());
  body.append(command.view());
  encode_section_header(body, {.session = session, .first_number = request.number, .count = 1},
                        request.command.size());
  body.append(request.command.view());
}

auto ScriptTerms::grant(uint64_t budget, uint64_t at_once) -> Grant {
  const uint64_t position = ++tally().begun;
  if (!ending_) {
    const bool sets_aside = may_set_aside_ && at_once < budget;
    return {.steps = sets_aside ? at_once : budget, .sets_aside = sets_aside};
  }
  if (position == ending_->stopped)
    return {.steps = ending_->steps_max, .stopped = true, .killed = ending_->killed};
  const bool was_tried = ending_->stopped == 0 || position <= ending_->stopped;
  return {.steps = std::min(budget, was_tried ? ending_->steps_max : at_once)};
}

void ScriptTerms::note(const Grant& grant, uint64_t steps, bool ran_out) {
  ScriptTally& so_far = tally();
  so_far.most_steps = std::max(so_far.most_steps, steps);
  if (ran_out && so_far.first_overrun == 0) so_far.first_overrun = so_far.begun;
  is_set_aside_ = ran_out && grant.sets_aside;
}

}  // namespace coterie::state
