// For a subcommand whose first word chooses what it does, such as `coterie certs renew`.
#pragma once

#include <initializer_list>

#include "cli/common/flags.h"
#include "coterie/base/result.h"

namespace coterie::cli {

struct NamedVerb {
  const char* name;
  int (*run)(Arguments);  // gets the words behind the verb
};

// Returns the verb's exit code. It prints `usage` for --help, and also if there is no verb.
// Fault::invalid: the verb is unknown, and nothing was printed.
Result<int> run_named_verb(Arguments arguments, std::initializer_list<NamedVerb> verbs,
                           const char* usage);

}  // namespace coterie::cli
