// The circuit breaker and the writes that merge, on simulated clusters with crashes and partitions.
// Each run executes the shipped Lua, and a model judges it. See docs/internals/testing/recipes.md.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

namespace coterie::trial {

struct RecipeRun {
  std::string failure;                     // empty: the run has passed
  std::map<std::string, uint64_t> events;  // how often each fault and each notable case occurred
  uint64_t digest = 0;                     // the same seed gives the same
};

// Is called with each Lua source before it is used, and may change it to plant a bug.
using EditLua = std::function<void(std::string&)>;

RecipeRun run_breaker(uint64_t seed, const EditLua& edit);
RecipeRun run_versioned_value(uint64_t seed, const EditLua& edit);
RecipeRun run_add_wins_set(uint64_t seed, const EditLua& edit);

}  // namespace coterie::trial
