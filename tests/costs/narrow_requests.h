// Data of every type in any size, and requests that name as little of them as a command can.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "tests/costs/metered_cluster.h"
#include "tests/limits/synopsis.h"

namespace coterie::costs {

// In a form, @key is the key that grows, @small is one of its type that does not, and @new is absent.
struct Family {
  std::string_view name;
  std::string_view groups;  // of the commands that work on it
  // The element "1" lies in the middle of the others.
  Pipeline (*fill)(const std::string& key, int elements);
  bool has_many_keys = false;  // it is their number that grows
};

const std::vector<Family>& families();
bool works_on(const state::CommandDefinition& command, const Family& family);
std::vector<Words> narrow_forms_of(const state::CommandDefinition& command);

}  // namespace coterie::costs
