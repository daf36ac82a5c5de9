// What a start does with a journal that it finds. The node writes the records into their segments, and then
// removes the journal. All records are written, even if they seem to be there: after a killed process or a failed
// sync, what can be read need not be on the disk.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/journal/journal_format.h"

namespace coterie::journal {

struct Redo {
  std::map<std::string, std::vector<Patch>, std::less<>> patches;  // by file, in order
  // Not empty: acknowledged writes may be lost, and nobody knows of which logs. The patches then also
  // mark every replica as damaged.
  std::string damage;
};

// Call this before the first turn. It changes no file. None: the directory has no file of a journal.
// Fault::invalid: another format. Fault::io: the journal cannot be read at all.
Result<std::optional<Redo>> read_journal(world::Disk& disk);

// Writes the patches and removes the journal. No log may write until then. It may be repeated after a failure or a crash.
void carry_out(world::Disk& disk, const Redo& redo, world::Disk::Done done);

}  // namespace coterie::journal
