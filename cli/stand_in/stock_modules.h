// The modules that the packages and images of Redis and Valkey load by themselves.
#pragma once

#include <string>

#include "cli/stand_in/redis_conf.h"

namespace coterie::cli {

struct StockModule {
  Directives directives;  // that its arguments stand for
  std::string warning;    // empty: Coterie has what it brings
};

// For a `loadmodule` with a path. Any other module is refused.
Result<StockModule> stock_module_of(const Directive& load);

}  // namespace coterie::cli
