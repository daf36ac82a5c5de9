// What imports from files and from servers have in common: deciding whether a full copy may be
// written, writing it, and ending the import.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "coterie/operate/import/spool.h"
#include "coterie/operate/import/survey.h"
#include "coterie/operate/import/target.h"

namespace coterie::importer {

struct FullCopy {
  MappedFile file;
  Survey survey;
};

void add_to_report(std::span<const FullCopy> copies, Report& report);

// A run that names neither --merge nor --replace keeps the --merge of the import that it continues.
void inherit_merge(const TargetStatus& status, const std::string& source, Options& options);

// Whether this run may continue from the position in `status`.
bool can_resume(const TargetStatus& status, const std::string& source, const Options& options);

// Whether this run's --replace is a decision about what the target holds now. An interrupted import is
// run again with the flags that it had, perhaps by a supervisor, and that decides nothing.
bool replace_is_new(const TargetStatus& status, const std::string& source, const Options& options);

// What is known of a full copy and its source.
struct Origin {
  std::string name;
  size_t primaries = 0;      // 0: it is a file
  bool may_shrink = false;   // the import has seen a command that may have removed most keys
  bool may_replace = false;  // replace_is_new(), and this run has not written yet
  bool is_later = false;     // this run has begun or resumed an import before
  bool is_stranger = false;  // another server seems to have taken the source's address
};

// Begins the import of a full copy, and removes what it is to replace. False: nothing has been
// written, because of Options::dry_run or of the refusals that are now in the report.
// REQUIRES: add_to_report() was called
Result<bool> begin_full_copy(const Origin& origin, Target& target, const Options& options,
                             Report& report);

// Adds the items from `offset` on to the target, and advances it behind each.
Result<void> write_full_copy(const FullCopy& copy, uint64_t& offset, Target& target,
                             const Options& options);

Result<void> finish_import(Target& target, Report& report);

}  // namespace coterie::importer
