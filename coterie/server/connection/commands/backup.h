// COTERIE BACKUP, through which `coterie backup` reads a snapshot and the log (docs/formats/backup.md).
#pragma once

#include "coterie/server/connection/clients/local_command.h"

namespace coterie::server {

Outcome run_coterie_backup(LocalCall& call);

// Backups and exports ask before they store its data in plaintext.
bool encrypts_its_disk(Services& services);

}  // namespace coterie::server
