// See jobs.h.
#include "coterie/server/state/data/jobs.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

// The problem stays until the new holder reports, so that a job which fails everywhere never looks well.
void claim_job(JobRecord& record, NodeId node, int64_t now_ms) {
  const bool is_challenged = record.challenged_ms > 0 && record.challenged_ms <= now_ms;
  if (!record.is_held || record.node == node ||
      (is_challenged && now_ms - record.challenged_ms >= JobRecord::answer_ms_max)) {
    record = {node, true, 0, record.problem};
  } else if (!is_challenged) {
    record.challenged_ms = now_ms;
  }
}

}  // namespace

std::string JobRecord::text() const {
  return node ? fmt::format("{} {:d} {} {}", node.value, is_held, challenged_ms, problem) : "";
}

JobRecord JobRecord::parse(std::string_view text) {
  int64_t numbers[3] = {};
  if (!take_numbers(text, numbers)) return {};
  return {NodeId(static_cast<uint64_t>(numbers[0])), numbers[1] == 1, numbers[2],
          std::string(text)};
}

void change_job(StateData& state, std::span<const std::string_view> args, ReplyBuilder& reply) {
  const auto* kind = std::ranges::find(job_kinds, args[0], &JobKind::name);
  const int64_t number = parse_integer(args[2]).value_or(0);
  if (kind == std::end(job_kinds) || number <= 0) return reply.error(errors::syntax);
  const NodeId node(static_cast<uint64_t>(number));
  JobRecord record = JobRecord::parse(state.settings.*kind->record);
  if (args[1] == job_change::claim) {
    claim_job(record, node, state.now_ms);
  } else if (record.node == node && args[1] == job_change::forget) {
    record = {};
  } else if (record.node == node && record.is_held) {
    record = {node, args[1] == job_change::report, 0,
              std::string(args[3].substr(0, JobRecord::problem_bytes_max))};
  }
  state.settings.*kind->record = record.text();
  reply.simple("OK");
}

}  // namespace coterie::state
