// What the operator must know about a restore that has succeeded: that it may not be of the chain or
// the moment that was meant, and which changes of users it undoes.
#pragma once

#include <string>
#include <vector>

#include "cli/transfer/backup_flags.h"
#include "coterie/operate/backup/undone_users.h"

namespace coterie::cli {

// For a restore of `chosen` that was given neither a chain nor a moment.
std::vector<std::string> warnings_about_chains(const StoredBackup& stored,
                                               const backup::Chain& chosen);

std::vector<std::string> warnings_about_users(const backup::UndoneUsers& undone);

}  // namespace coterie::cli
