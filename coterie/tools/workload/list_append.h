// The list-append workload: transactions that append unique items to lists and read whole lists,
// for checker/list_append/list_append.h. They are sent in all the forms that a transaction can have:
// MULTI, WATCH with reads and MULTI, scripts with declared and undeclared keys, ONCE around a script,
// single commands, and pipelines of single commands.
//
//   ListAppend lists({});                                  // one for all clients of a run
//   std::unique_ptr<Script> client = lists.script(options);
//   ...                                                    // when all clients have ended:
//   std::unique_ptr<Script> reader = lists.closing_reads(options);
//
// A list that has had its share of appends is retired, and a new key takes its place. Some time later
// it is read once more and deleted, so the data stay bounded however long the run is. The keys have
// no hash tag, and so spread over all groups.
#pragma once

#include <cstdint>
#include <memory>

#include "coterie/tools/checker/history.h"
#include "coterie/tools/workload/script.h"

namespace coterie::workload {

struct ListAppendOptions {
  uint32_t lists = 8;           // in use at a time; fewer: more contention
  uint32_t appends_max = 24;    // to one list
  uint32_t padded_bytes = 600;  // of the items of every fourth list, which so grows above 4 KiB
  uint32_t retired_max = 256;   // lists that wait for their last read
};

class ListPool;

// Its scripts share state: call only one of them at a time. They may outlive it.
class ListAppend {
 public:
  // REQUIRES: lists > 0, appends_max > 0
  explicit ListAppend(const ListAppendOptions& options);

  // Of the options, `kind`, `keys` and `value_bytes` do not count. Whoever performs the steps must
  // send Step::ahead and fill in Answer::ahead. Items come into the history without their padding.
  std::unique_ptr<Script> script(const ScriptOptions& options) const;
  // Reads every list that has not had its last read. REQUIRES: the other scripts have ended
  std::unique_ptr<Script> closing_reads(const ScriptOptions& options) const;

 private:
  std::shared_ptr<ListPool> pool_;
};

// Whether the operation is one of this workload, in a history that has others too.
bool is_list_append(const checker::Operation& operation);

}  // namespace coterie::workload
