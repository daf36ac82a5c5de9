// A restore to an earlier moment would take the users back too, and so bring back logins and permissions that
// were revoked. This reads what the rest of the backup knows of the users, and carries it into the restored state.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "coterie/operate/backup/replay.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::backup {

enum class UsersFrom : uint8_t {
  both,    // a user keeps only what it has both at the restored moment and at the end of the backup
  latest,  // the users at the end of the backup
  restored,  // those of the restored moment
};

struct ChangedUser {
  std::string name;
  std::string change;  // after the restored moment, as in "was deleted"
};

class LaterUsers {
 public:
  // Reads the last chain of the cluster, and of each related one that was backed up later. That needs the memory
  // for a snapshot, so it comes before the replay. `ends`: all chains of the place, from read_chain_ends().
  // `chosen`: from chains_for(). All arguments outlive it.
  LaterUsers(object_store::ObjectStore& store, const std::vector<Chain>& ends,
             const std::vector<const Chain*>& chosen, const Reading& reading);

  // Changes the users and their networks in `data`, which is the state or the control group of `replayed`.
  // Returns the users that were changed later. Fault::refused: nobody would be left to manage the users. Once.
  Result<std::vector<ChangedUser>> carry_into(state::StateData& data, const Replayed& replayed,
                                              UsersFrom choice);
  // Why there may be further changes, after carry_into(). Empty: there are none.
  const std::string& problem() const { return problem_; }

 private:
  struct Known {
    ClusterId cluster;
    int64_t until_ms = 0;
    state::StateData state = {};  // only its users, their limits and its settings
  };

  Result<void> read_chain(const Chain& chain);
  Result<void> follow_log(Chain chain, const LogPosition& after, const state::StateData& from);
  void note(const Chain& chain, const Result<void>& read);

  object_store::ObjectStore& store_;
  const std::vector<const Chain*>& chosen_;
  const Reading& reading_;
  std::vector<Known> known_;
  std::string problem_;
};

}  // namespace coterie::backup
