// Which commands a memory quota refuses (data/quotas.h). As with maxmemory, a command that may add
// data is refused while a quota of one of the keys that it adds to is exceeded. So the command that
// crosses a quota is carried out, but only within an allowance.
//
// The answers depend on the replicated state alone, and are format. Each function returns the error,
// or nothing. All REQUIRE: state.quotas
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "coterie/server/state/execution/command.h"

namespace coterie::state {

struct BudgetUse;
struct StateData;

// `allowance`: a transaction or script has begun, and may finish beyond the quota.
enum class QuotaMargin : uint8_t { none, allowance };

// It is `db`, unless the command names another one, as COPY may.
uint8_t database_added_to(const CommandDefinition& command, uint8_t db,
                          std::span<const std::string_view> args);

// Before a command is executed. REQUIRES: it holds no other command
std::string quota_refusal(const StateData& state, const CommandDefinition& command, uint8_t db,
                          std::span<const std::string_view> args, QuotaMargin margin);
// A command has found that it will add so many bytes to its keys.
std::string quota_refusal_of_growth(const StateData& state, const CommandDefinition& command,
                                    uint8_t db, std::span<const std::string_view> args,
                                    uint64_t bytes);

// Two parts of quota_refusal(), for a speculation whose state lacks the keys: RENAME and its like with a
// source of this size, and a SWAPDB that would change the use of the quotas by `growth`.
std::string quota_refusal_of_move(const StateData& state, const CommandDefinition& command,
                                  uint8_t db, std::span<const std::string_view> args,
                                  uint64_t source_bytes, QuotaMargin margin);
std::string quota_refusal_of_swap(const StateData& state, const BudgetUse& growth);

}  // namespace coterie::state
