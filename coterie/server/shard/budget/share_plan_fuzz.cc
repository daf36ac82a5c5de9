// Any bytes as the report of two groups on one node.
#include "coterie/server/shard/budget/share_plan.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  const auto report =
      state::decode_budget_report(Payload::copy_of({reinterpret_cast<const char*>(data), size}));
  if (!report) return 0;
  shard::UsagePoll usage_poll{.nodes = {{0, {GroupId(2), GroupId(3)}}}};
  usage_poll.groups[GroupId(2)] = {*report, true, true};
  usage_poll.groups[GroupId(3)] = {*report, size % 2 == 0, false};
  static_cast<void>(shard::plan_shares(usage_poll));
  static_cast<void>(shard::need_of_poll(*report));
  return 0;
}
