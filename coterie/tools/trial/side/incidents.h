// What an operator meets, with the outcome that the manual promises. The stage's seed chooses the nodes, the
// sizes and the variant. Each REQUIRES a new stage.
#pragma once

#include "coterie/tools/trial/side/stage/stage.h"

namespace coterie::trial {

// disk_incidents.cc
// WAITAOF counts only copies that survive a loss of power, and only a clean stop keeps the replica.
void weaker_fsync_incident(Stage& stage);
// A node that is cut off keeps the writes of EVENTUAL through restarts and damage, and tells how many wait.
void backlog_incident(Stage& stage);
// One full disk stops no write. Those of a majority do, until there is room.
void full_disks_incident(Stage& stage);
// A state of many blocks, compressed or not, reaches a follower and survives a restart.
void large_state_incident(Stage& stage);

// file_incidents.cc
// Increments and stored values outlast restarts, a failed snapshot, a late sync, a transfer, a lost value and
// changes of keys.
void saved_data_incident(Stage& stage);
// A node returns after the loss of any of its files. A recovery leaves out one entry, and keeps the rest.
void lost_files_incident(Stage& stage);

// load_incidents.cc
// A kill stops a script that has not begun. Long work causes no election and no timeout, up to its limit.
void long_work_incident(Stage& stage);
// Data that outgrow the disks can be read and deleted, which makes room again.
void outgrown_disks_incident(Stage& stage);

// member_incidents.cc
// A replica with wrong data stops serving until it is replaced. Without a majority, both sides do.
void divergence_incident(Stage& stage);
// Changes that make no sense are refused, dry runs change nothing, and the others show in the list.
void members_incident(Stage& stage);
// A node does not go on with an old copy of its directory, another's directory, or the wrong flags.
void wrong_directory_incident(Stage& stage);
// A member that has lost its disk and founded a cluster stops serving at one claim, and yields to a majority.
void claim_incident(Stage& stage);
// The feature level rises when the last node knows the new one.
void upgrade_incident(Stage& stage);
// The figures of a sharded cluster follow its keys, and the loss of one node and of a majority.
void shard_figures_incident(Stage& stage);

// shard_incidents.cc
// Snapshots and points are one moment of the cluster, also while a coordinator hangs or a slot moves.
void shard_backups_incident(Stage& stage);
// Groups go on from old copies. Each slot stays with the group that has its newest keys.
void old_copies_incident(Stage& stage);
// A group is lost in the middle of a transaction. Only the locked keys wait, until it is given up.
void lost_group_incident(Stage& stage);

// twin_incident.cc
// A cluster that is sharded and rearranged answers as one server does: searches, quotas, users and names.
void unsharded_twin_incident(Stage& stage);

// value_incidents.cc
// A lone node refuses only what needs a damaged value, also if an acknowledged write has used it.
void lost_value_incident(Stage& stage);
// Writes that change more values than the disk has room for wait until the old copies are freed.
void scarce_room_incident(Stage& stage);

}  // namespace coterie::trial
