// Turns a restored state into the data directory of a new cluster's first node. The cluster has a new
// identity and this node as its only member, so it never mixes with the one that was backed up. Other
// nodes begin empty, and are taken in as after the loss of a disk.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "coterie/base/ids.h"
#include "coterie/base/result.h"
#include "coterie/server/log/keyring.h"
#include "coterie/server/state/state.h"

namespace coterie::backup {

// `restored` without what belonged to the old cluster's nodes and their clients, and with a revision
// above all that it or an earlier restore can have used (server/state/data/revision_skip.h).
// Fault::invalid: `now` is no plausible time.
Result<state::State> for_new_cluster(const state::State& restored, WallTime now);

// From claim() until fill() or finish() has succeeded, no node starts in the directory, whatever ends this process
// (store::unfinished_restore_file).
class NewDirectory {
 public:
  // Fault::refused: it holds something other than an unfinished restore. Changes nothing.
  static Result<void> check(const std::string& path);
  // Creates and locks it, and removes the files of an unfinished restore.
  static Result<NewDirectory> claim(const std::string& path);
  NewDirectory(NewDirectory&&) noexcept;
  ~NewDirectory();

  // Before fill() or finish(): a data group's replica, as the only member of its group.
  Result<void> add_group(GroupId group, ClusterId identity, const state::State& state, NodeId node,
                         const std::shared_ptr<const store::Keyring>& keys,
                         const std::function<void(uint64_t)>& progress);
  // In place of fill(), for a node that gets the control group from another.
  Result<void> finish();
  // Returns the new cluster's identity, which descends from `ancestor`. The files are encrypted if `keys` has a current key. After a
  // failure they are removed. `progress` is told the bytes written. Once.
  Result<ClusterId> fill(ClusterId ancestor, const state::State& state, NodeId node,
                         const std::shared_ptr<const store::Keyring>& keys,
                         const std::function<void(uint64_t)>& progress);

 private:
  struct Impl;
  explicit NewDirectory(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace coterie::backup
