// The dump of a stand-in, as SAVE, BGSAVE, LASTSAVE, SHUTDOWN and INFO see it. Other nodes have only their
// snapshots. The server implements it (server/serve/dump_writer.h).
#pragma once

#include <functional>
#include <optional>

#include "coterie/base/result.h"
#include "coterie/server/node/messages/status.h"

namespace coterie::server {

class Dumps {
 public:
  using Done = std::function<void(const Result<void>&)>;

  // The error says why this node writes no dump.
  virtual Result<void> check() const = 0;
  // Writes a dump with all that the node has applied, after the one that is under way. `done` may be
  // empty. It is called in a later turn.
  virtual void save(Done done) = 0;
  // Without the counts of the node's own files.
  virtual node::SaveStatus status() const = 0;
  // For a node that is about to stop. `wanted`: by SHUTDOWN SAVE or NOSAVE; none: the save points decide.
  // Returns whether it writes a dump first.
  virtual bool plan_last_save(std::optional<bool> wanted) = 0;

 protected:
  ~Dumps() = default;
};

}  // namespace coterie::server
