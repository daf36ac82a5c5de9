// See log_check.h.
#include "coterie/tools/trial/cluster/log_check.h"

#include <algorithm>
#include <initializer_list>
#include <string_view>

#include <fmt/format.h>

namespace coterie::trial {

namespace {

bool damages_disks(const Plan& plan) {
  return plan.value_damage || plan.self_repair ||
         std::ranges::any_of(plan.faults, [](const PlannedFault& fault) {
           return fault.kind >= FaultKind::wipe && fault.kind <= FaultKind::fail_read;
         });
}

}  // namespace

std::optional<std::string> unexplained_complaint(const sim::LogLine& line, const Plan& plan) {
  if (line.level < world::LogLevel::warning) return {};
  const auto says_any = [&](std::initializer_list<std::string_view> phrases) {
    return std::ranges::any_of(phrases, [&](auto one) { return line.text.contains(one); });
  };
  // These files have two copies, because a loss of power can tear the one that is being written.
  // Only the first write of a history file has no second copy, and a founder makes it before the faults.
  const bool begins_late = plan.early || plan.changes_members() || line.text.starts_with("group ");
  const bool may_be_torn =
      says_any({"the other one is used", "the file identity", "the file state"}) ||
      (begins_late && says_any({"the history file"}));
  if (says_any({"which is a bug", "malformed ", "differ at index", "computes different results"}) ||
      (says_any({" is damaged", " are damaged", "cannot be read", "went back in time"}) &&
       !may_be_torn && !damages_disks(plan)))
    return fmt::format("no fault explains what node {} logs: {}", line.node, line.text);
  return {};
}

}  // namespace coterie::trial
