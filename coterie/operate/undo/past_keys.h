// Reads the selected keys out of a backup: as they were at the moment to go back to, and as a mistake has left
// them. It holds one group in memory at a time, and of that only the keys that it needs (backup/key_filter.h).
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coterie/operate/backup/standby_moment.h"
#include "coterie/operate/undo/fingerprint.h"
#include "coterie/operate/undo/history.h"

namespace coterie::undo {

struct PastQuestion {
  Selection selection;
  backup::Moment at = {};
  std::optional<backup::Moment> until = {};  // the end of the mistake, which begins after `at`
  // With `until`: only these changes are the mistake. A key then goes back to just before the first of them.
  CauseFilter causes = {};
  // So much of a snapshot is kept in any case, since omitting keys doubles the time. Only tests choose less.
  uint64_t unfiltered_bytes = 256u << 20;
};

struct PastKey {
  state::SharedRecord record = {};  // to go back to; none: the key was absent
  // What the mistake has left. None: it has not touched the key, or the question has no `until`.
  std::optional<Fingerprint> left = {};
  bool is_mixed = false;  // another change lies between two of the mistake
};

struct PastKeys {
  std::map<std::string, PastKey, std::less<>> keys;
  std::set<std::string, std::less<>> feeds;            // whose streams are not among the keys
  std::shared_ptr<state::StoredValues> stored_values;  // of the records; may be null
  backup::PartHeader snapshot;
  int64_t at_ms = 0;  // as Replayed::until_ms
  std::optional<backup::StandbyMoment> standby;
  bool has_omitted_keys = false;  // that were not selected
};

// It reads one chain if that has both moments, and otherwise two. Errors as those of backup::chains_for()
// and backup::replay(). Fault::invalid also: `until` is before `at`, or `causes` would need two chains.
Result<PastKeys> read_past_keys(object_store::ObjectStore& store,
                                const std::vector<backup::Chain>& chains,
                                const PastQuestion& question, const backup::Reading& reading);

}  // namespace coterie::undo
