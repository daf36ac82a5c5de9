// See execute.h.
#include "coterie/course/lab_runner/execute.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/text/written_text.h"

namespace coterie::lab {

namespace {

// The name as the lab has it.
Result<std::string> break_named(const Lab& lab, const std::string& name) {
  if (name.empty()) return name;
  const std::string wanted = in_lower_case(without_blanks(name));
  std::string names;
  for (const Break& one : lab.breaks) {
    if (one.name == wanted) return one.name;
    names += (names.empty() ? "" : ", ") + one.name;
  }
  return fail(Fault::invalid, fmt::format("{} has no mistake named '{}'; its mistakes are: {}",
                                          lab.name, name, names));
}

}  // namespace

Result<Setup> make_setup(const Lab& lab, const Request& request) {
  Setup setup = standard_setup(lab);
  for (const std::string& assignment : request.settings)
    COTERIE_CHECK(setup.settings.set(assignment));
  if (lab.refuse != nullptr) {
    if (std::string why = lab.refuse(setup.settings); !why.empty())
      return fail(Fault::invalid, std::move(why));
  }
  if (request.runs != 0) {
    if (request.runs < lab.runs_least || request.runs > lab.runs_most) {
      return fail(Fault::invalid, fmt::format("{} takes from {} to {} runs, not {}", lab.name,
                                              lab.runs_least, lab.runs_most, request.runs));
    }
    setup.runs = request.runs;
  }
  COTERIE_TRY(broken, break_named(lab, request.broken));
  if (request.real && !lab.real) {
    return fail(Fault::invalid,
                fmt::format("{} has nothing to measure on this machine: omit --real", lab.name));
  }
  setup.broken = std::move(broken);
  setup.seed = request.seed;
  setup.real = request.real;
  return setup;
}

Outcome execute(const Lab& lab, const Setup& setup) {
  Outcome outcome = lab.run(setup);
  COTERIE_ASSERT(outcome.answers.size() == lab.questions.size());
  COTERIE_ASSERT(!outcome.plots.empty() && !outcome.finding.empty());
  return outcome;
}

std::string command_of(const Lab& lab, const Setup& setup) {
  std::string command = fmt::format("coterie lab run {}{}", lab.name, setup.settings.flags());
  if (setup.seed != 1) command += fmt::format(" --seed {}", setup.seed);
  if (setup.runs != lab.runs) command += fmt::format(" --runs {}", setup.runs);
  if (!setup.broken.empty()) command += fmt::format(" --break {}", setup.broken);
  if (setup.real) command += " --real";
  return command;
}

}  // namespace coterie::lab
