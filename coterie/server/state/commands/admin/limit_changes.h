// The internal command by which COTERIE changes quotas (data/quotas.h) and the limits of users
// (data/user_limits.h). Its arguments are those of COTERIE: setquota, delquota, setlimits or
// dellimits, in any case, and what follows that word.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "coterie/base/reply.h"

namespace coterie::state {

struct StateData;

inline constexpr uint16_t change_limits_number = 15;

// REQUIRES: args.size() >= 2
void change_limits(StateData& state, std::span<const std::string_view> args, ReplyBuilder& reply);

}  // namespace coterie::state
