// Prints the requests of wide_requests.h for test_hard_limit.py, as lines of words with tabs between them. A line
// that begins with "#family" is followed by the requests that make its data, and one with "#form" by those of that form.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/server/state/all_commands.h"
#include "tests/limits/wide_requests.h"

int main() {
  using namespace coterie::state;
  const auto print = [](const std::vector<wide::Words>& requests) {
    for (const wide::Words& request : requests) fmt::print("{}\n", fmt::join(request, "\t"));
  };
  const std::vector<const CommandDefinition*> commands = wide::swept_commands();
  for (const wide::Family& family : wide::families()) {
    fmt::print("#family\t{}\n", family.name);
    print(wide::requests_to_fill(family));
    for (const CommandDefinition* command : commands) {
      if (!wide::works_on(command_table().outer_of(*command), family)) continue;
      for (const wide::Words& form : wide::forms_of(*command)) {
        fmt::print("#form\t{}\t{}\t{}\n", command->name,
                   command->kind == CommandClass::read ? "reads" : "writes",
                   wide::always_fails(*command) ? "fails" : "works");
        print(wide::requests_of(form, family));
      }
    }
  }
}
