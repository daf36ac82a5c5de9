// See stock_modules.h.
#include "cli/stand_in/stock_modules.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/written_text.h"

namespace coterie::cli {

namespace {

struct KnownModule {
  std::string_view part_of_name;  // of its file
  std::string_view lacking = {};
};

constexpr KnownModule known_modules[] = {{"json"},
                                         {"search"},
                                         {"bloom"},
                                         {"vset"},
                                         {"valkeylua"},
                                         {"rediscompat"},
                                         {"redistimeseries", "time series"},
                                         {"redisgraph", "graphs"},
                                         {"redisgears", "triggers in JavaScript"},
                                         {"valkey_ldap", "logins through LDAP"}};

// The arguments that decide about results. The others tune the module.
struct ModuleArgument {
  std::string_view module, word, directive;
};

constexpr ModuleArgument module_arguments[] = {
    {"bloom", "error_rate", "bf-error-rate"},
    {"bloom", "initial_size", "bf-initial-size"},
    {"bloom", "bf_expansion_factor", "bf-expansion-factor"},
    {"search", "default_dialect", "search-default-dialect"},
    {"search", "timeout", "search-timeout"},
    {"search", "default_scorer", "search-default-scorer"},
    {"search", "bm25std_tanh_factor", "search-bm25std-tanh-factor"},
    {"search", "minstemlen", "search-min-stem-len"},
    {"search", "multi_text_slop", "search-multi-text-slop"},
    {"search", "extload", "search-ext-load"},
    {"search", "frisoini", "search-friso-ini"}};

}  // namespace

Result<StockModule> stock_module_of(const Directive& load) {
  const std::string file = in_lower_case(std::filesystem::path(load.words[0]).filename().string());
  const auto* known = std::ranges::find_if(
      known_modules, [&](const KnownModule& one) { return file.contains(one.part_of_name); });
  if (known == std::end(known_modules)) {
    return load.wrong(
        "is refused: no module can be loaded. JSON, search, Bloom filters and vector sets are "
        "built in");
  }
  StockModule found;
  if (!known->lacking.empty()) {
    found.warning = fmt::format("{}: the module is not loaded, and Coterie has no {}", load.place,
                                known->lacking);
  }
  for (size_t i = 1; i + 1 < load.words.size(); ++i) {
    for (const ModuleArgument& one : module_arguments) {
      if (one.module == known->part_of_name && one.word == in_lower_case(load.words[i]))
        found.directives.push_back({std::string(one.directive), {load.words[i + 1]}, load.place});
    }
  }
  return found;
}

}  // namespace coterie::cli
