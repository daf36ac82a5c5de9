// The scenes (play.h) about nodes that join and leave.
#include "coterie/tools/trial/side/scenes/scenes.h"

namespace coterie::trial {

const std::string_view member_scenes = R"text(
# a leader that is removed, and whose id is used again
: found 3
A SET k 1 => OK
: crash ^i
: crash ^j
: wait 3000
A COTERIE MEMBER ADD 4 node-4:7579 => (error) CLUSTERDOWN not executed: no majority*
: start ^i
: start ^j
: lead ^h
A COTERIE MEMBER REMOVE ^h DRYRUN => 1
A COTERIE MEMBER LIST => *"version", 0, "leader", ^h, *
A COTERIE MEMBER REMOVE ^h => 1
A. 5000 => closed
B@ ^i
B? SET k 2 => OK
B COTERIE MEMBER LIST => *"majority", 2, * && !*"node", ^h, *
: start ^h
A@ ^h
A GET k => (error) CLUSTERDOWN *was removed* | closed
: wait 2500
B COTERIE MEMBER ADD ^h node-^h:7579 => 1
: crash ^h
: start ^h
: wait 1200
B COTERIE MEMBER LIST => *["node", ^h, "role", "learner", "votes", 0, "state", "awaited", *
: wipe ^h
: start ^h
B? COTERIE MEMBER LIST => *["node", ^h, "role", "<r>", "votes", 1, "state", "up", *
: crash ^j
A@ ^h
A? SET k 3 GET => "2" | "3"
B? COTERIE MEMBER REMOVE ^j => 1 | 0
B? COTERIE MEMBER REMOVE ^h => 1 | 0
B COTERIE MEMBER REMOVE ^i => (error) ERR node ^i is the last voter*
: crash ^h
: crash ^i
: start ^i
B@ ^i
B? GET k => "3"

# a node that grows into a cluster
: found 1
A SET k 1 => OK
A COTERIE MEMBER ADD 4 node-4:7579 WITNESS => (error) ERR a witness needs two voters with data*
A COTERIE MEMBER ADD 4 node-4:7579 => 1
A COTERIE MEMBER LIST => *"majority", 1, *["node", 4, "role", "learner", "votes", 0, "state", "awaited", *
A SET k 2 => OK
A SAVE => OK
: crash 1
: start 1
: start 4
A@ 1
A? COTERIE MEMBER LIST => *"majority", 2, *["node", 4, "role", "<r>", "votes", 1, "state", "up", *
B@ 4
B? GET k => "2"
B? COTERIE MEMBER REMOVE 1 => 1 | 0
A. 5000 => closed
B? SET k 3 GET => "2" | "3"
B COTERIE MEMBER LIST => *"leader", 4, "majority", 1, *
)text";

}  // namespace coterie::trial
