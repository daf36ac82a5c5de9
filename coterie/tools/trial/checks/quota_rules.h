// What a trial asks of memory quotas (docs/secure/quotas.md). The rules are stated here a second time, from
// the documentation, and use nothing of server/state/execution/quota_checks.h. Each function says which
// rule is broken, if any.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/resp/value.h"
#include "coterie/server/state/state.h"
#include "coterie/tools/workload/model.h"

namespace coterie::trial {

// Compares what each quota is said to use with a walk over all keys. `at_rest`: nobody has written
// for a while, so all keys must have been counted.
std::optional<std::string> miscounted_quota(const state::State& state, bool at_rest);

// What each quota is said to use.
std::vector<uint64_t> quota_use(const state::State& state);

// A command that holds no other one has just been executed.
struct QuotaCase {
  const workload::model::Command& command;
  const resp::Value& reply;
  const std::vector<uint64_t>& use_before;
  bool may_add_data = false;   // as COMMAND says: denyoom
  bool has_allowance = false;  // it is in a transaction, or in a script that has written
};
std::optional<std::string> broken_quota(const state::State& state, const QuotaCase& executed);

}  // namespace coterie::trial
