// The functions of APPLY and FILTER (docs/develop/search.md). They have the same results on every machine.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/server/state/search/query/row.h"

namespace coterie::state::search {

struct Function {
  using Operands = std::span<const Datum* const>;

  static const Function* named(std::string_view name);  // in any case. nullptr: there is none

  std::string_view name;
  size_t operands_least = 1, operands_most = 1;
  Result<Datum> (*call)(Operands operands) = nullptr;  // nullptr for case(), which Expression knows
};

}  // namespace coterie::state::search
