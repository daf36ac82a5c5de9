// Whether the server that answers at the source's address still has the data set of the earlier copy.
// The address alone does not say so, because another server may have been started there.
#pragma once

#include <set>
#include <string>

#include "coterie/operate/import/source.h"
#include "coterie/operate/import/target.h"

namespace coterie::importer {

class Lineage {
 public:
  // For a source whose data the target holds, and for the replication ids in a stored position.
  void remember(const Source& source);
  void remember_position(const std::string& position);

  // A process that is remembered qualifies, and so does a replica that has taken its place. A restart
  // may change all ids, so any other server qualifies if it has at least half of a sample of the
  // target's keys.
  Result<bool> includes(Source& source, Target& target) const;

 private:
  std::set<std::string> ids_;
};

}  // namespace coterie::importer
