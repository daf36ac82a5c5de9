// See losses.h.
#include "coterie/base/text/losses.h"

#include <fmt/format.h>

#include "coterie/base/text/readable.h"

namespace coterie {

void Finding::add(std::string_view name, uint64_t db) {
  ++count;
  if (examples.size() >= examples_max) return;
  examples.push_back(fmt::format("'{}'", readable(name, 80)));
  if (db != 0) examples.back() += fmt::format(" in database {}", db);
}

void Finding::add(const Finding& other) {
  count += other.count;
  for (const std::string& example : other.examples) {
    if (examples.size() < examples_max) examples.push_back(example);
  }
}

std::string describe(const Findings::value_type& finding) {
  const auto& [what, found] = finding;
  if (found.examples.empty()) return fmt::format("{}: {}", what, found.count);
  return fmt::format("{}: {} ({}{})", what, found.count, fmt::join(found.examples, ", "),
                     found.count > found.examples.size() ? ", ..." : "");
}

std::string refusal_of_loss(std::string_view why) {
  return fmt::format("{}. To accept that, add {}", why, accept_loss_flag);
}

}  // namespace coterie
