// A NameSender makes the pieces that merge one group's tables of ONCE and FENCE into another's
// (requests/name_records.h). Like a SlotSender it works in iterations: each freezes the tables, and sends what
// has been added since the iteration before.
//
// It sends whole tables, because most records are fingerprints, which do not tell their slot.
#pragma once

#include <cstddef>
#include <cstdint>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/diff/tree_changes.h"
#include "coterie/server/state/edits/edit_writer.h"
#include "coterie/server/state/requests/name_records.h"

namespace coterie::state {

class NameSender {
 public:
  void begin_iteration(const StateData& source);  // REQUIRES: iteration_ended()
  // The next piece, after about `work_max` of work (work_budget.h). It may be empty, and one large reply
  // can make it larger. REQUIRES: work_max > 0
  Payload next(size_t work_max);
  bool iteration_ended() const { return part_ == Part::end; }
  uint64_t iteration_work() const { return iteration_work_; }

 private:
  enum class Part : uint8_t { clients, retired, named, fences, families, shared_family, end };
  struct Tables {
    OnceTable once;
    FenceTable fences;
  };

  // These return false when `work` has no more room.
  bool add_part(NameRecords& records, EditWriter& work);
  bool add_client(const OnceClient* old, const OnceClient& now, NameRecords& records,
                  EditWriter& work);
  void add_family(const FenceFamily& family, NameRecords& records, EditWriter& work) const;

  Tables before_, after_;
  int64_t steady_ms_ = 0;
  Part part_ = Part::end;
  TreePosition at_, reply_at_;
  uint64_t iteration_work_ = 0;
};

// False: the piece is malformed, and nothing has changed.
bool merge_names(StateData& into, const Payload& piece);
void merge_all_names(StateData& into, const StateData& from);

}  // namespace coterie::state
