// Which requests of the sweep of growth may take more work on more data. A request is given as its form,
// such as "lindex @key 1".
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace coterie::costs {

// By the time complexities in the documentation of Redis' commands, https://redis.io/docs/latest/commands/.
bool grows_in_redis(std::string_view family, const std::string& request);

// It grows in Coterie alone, and docs/internals/costs.md says so.
struct Shortfall {
  std::string_view setting;         // those of "plain" hold in all settings
  const char *families, *requests;  // regular expressions
};
std::span<const Shortfall> shortfalls();
const Shortfall* known_shortfall(std::string_view setting, std::string_view family,
                                 const std::string& request);

// The setting in which some request for this command must succeed. Empty: the sweep has none.
std::string_view must_succeed_in(std::string_view command);

}  // namespace coterie::costs
