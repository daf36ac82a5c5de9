// Finds the known name nearest to a misspelt one: for messages about settings, flags, labs.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace coterie {

// The one of `names` that fewest slips make of `given` (a letter left out, added, wrong, or two
// swapped; case and the kind of dash do not count); of equals the first. Empty: none is near.
std::string closest_name(std::string_view given, std::span<const std::string> names);

// "; did you mean 'nodes'?", or nothing.
std::string did_you_mean(std::string_view given, std::span<const std::string> names);

}  // namespace coterie
