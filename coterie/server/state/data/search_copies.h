// A search across groups first finds a common moment, and then takes its time. Meanwhile each replica keeps its keys of that
// moment here (docs/decisions/0093-search.md). Nothing that an entry does or answers may depend on them.
#pragma once

#include <map>
#include <memory>

#include "coterie/server/state/keyspace/keyspace.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::state {

class SearchCopies {
 public:
  struct Copy {
    Index applied;
    int64_t now_ms = 0;
    std::shared_ptr<StoredValues> values;
    Keyspace keys;
    int64_t kept_at_ms = 0;
  };

  // A copy can be lost at any time. Its search then begins again.
  void keep(uint64_t search, Copy copy);
  const Copy* find(uint64_t search, Index applied) const;
  void drop(uint64_t search) { copies_.erase(search); }
  void drop_forgotten(int64_t now_ms);

 private:
  std::map<uint64_t, Copy> copies_;
};

}  // namespace coterie::state
