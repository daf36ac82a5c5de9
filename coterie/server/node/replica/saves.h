// The snapshots that clients ask for (SAVE, BGSAVE), and what INFO says about snapshots. A request
// is met by any durable snapshot that holds all that was applied when it came: one made for it, one
// that was due anyway, one from the leader, or the last one if nothing has happened since. It is
// answered once the scrubber has then found that the node can start from its files.
#pragma once

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/server/node/messages/gateway.h"

namespace coterie::node {

class Scrubber;

class Saves {
 public:
  // `saved`: the revision of the state that the node begins with. `scrubber` outlives it.
  Saves(Revision saved, Scrubber& scrubber, Now now) : scrubber_(scrubber), saved_(saved) {
    status_.last = now.wall;
  }

  void submit(Ticket ticket, Index applied);
  // No answer is wanted any more, but the snapshot is.
  bool cancel(Ticket ticket) { return requests_.erase(ticket) + checked_.erase(ticket) > 0; }
  bool wanted() const { return wanted_.has_value(); }

  // A snapshot of this replica's own. When it cannot be written, all requests get the error.
  void begun(Revision revision, Now now);
  void ended(const Result<void>& written, Now now);
  // One from the leader.
  void installed(Revision revision, Now now);
  // The revision has jumped by `count` although nothing has changed.
  void skipped(uint64_t count) {
    saved_.value += count;
    saving_.value += count;
  }
  // Answers the requests that the durable snapshot at `snapshot` meets.
  void answer_up_to(Index snapshot, Now now);

  SaveStatus status(Revision revision, bool making, Now now) const;
  std::vector<std::pair<Ticket, Response>> take_answers() { return std::exchange(answers_, {}); }

 private:
  Scrubber& scrubber_;
  std::map<Ticket, Index> requests_;
  std::map<Ticket, uint64_t> checked_;  // these have their snapshot, and await that result
  std::optional<uint64_t> check_;       // likewise for `wanted_`
  std::optional<Index> wanted_;         // the highest that was asked for
  std::vector<std::pair<Ticket, Response>> answers_;
  SaveStatus status_;
  Revision saved_, saving_;
  Instant begun_;
};

}  // namespace coterie::node
