// The operations that have a budget in budgets.tsv, and how their costs are counted.
#pragma once

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "tests/costs/metered_cluster.h"

namespace coterie::costs {

inline constexpr std::array<std::string_view, 6> count_names = {"round trips", "syncs",   "sent",
                                                                "read",        "written", "memory"};
using Counts = std::array<double, count_names.size()>;  // from the third on, bytes

struct Measured {
  std::string operation;
  Counts counts = {};
  std::string error = {};  // that a client got
};

struct Setting {
  std::string_view name;
  Shape shape;
};
inline constexpr Setting settings[] = {
    {"plain", {}}, {"sharded", {.groups = 4}}, {"tiered", {.tiered = true}}};

std::vector<Measured> measure_operations(const Setting& setting);

}  // namespace coterie::costs
