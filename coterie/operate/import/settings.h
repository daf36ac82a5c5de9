// Compares the settings on which an application may depend, and copies those that are safe to copy
// (docs/operate/migration.md). No setting that holds a secret is asked for.
#pragma once

#include <vector>

#include "coterie/operate/import/source.h"
#include "coterie/operate/import/target.h"

namespace coterie::importer {

// With Options::copy_settings and `may_write`, they are copied. A side that does not show its settings
// is a mismatch without a name. Errors are those of Target::ask().
Result<std::vector<Mismatch>> compare_settings(Primary& source, Target& target,
                                               const Options& options, bool may_write);

}  // namespace coterie::importer
