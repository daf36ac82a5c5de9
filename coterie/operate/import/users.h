// Compares the users of both sides, and creates the missing ones (docs/operate/migration.md).
// No user of the target is ever changed, so nobody is locked out. No text holds a password or its hash.
#pragma once

#include <vector>

#include "coterie/operate/import/source.h"
#include "coterie/operate/import/target.h"

namespace coterie::importer {

// With Options::copy_users and `may_write`, they are created. A side that does not show its users is a
// mismatch without a name. Errors are those of Target::ask().
Result<std::vector<Mismatch>> compare_users(Primary& source, Target& target, const Options& options,
                                            bool may_write);

}  // namespace coterie::importer
