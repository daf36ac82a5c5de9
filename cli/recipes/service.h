// What the actions of `coterie service` share. See docs/recipes/registry.md.
#pragma once

#include <span>
#include <string>

#include "cli/common/flags.h"
#include "coterie/client/recipes/registry.h"

namespace coterie::cli {

int run_service_instance(Arguments arguments);
int watch_service(Arguments arguments);

// {"address": ..., "weight": ..., "zone": ..., "metadata": {...}}, with `more` after the last member.
std::string instance_as_json(const recipes::Instance& instance, std::string_view more = {});

}  // namespace coterie::cli
