// The scenes (play.h) about the flags and files with which nodes start.
#include "coterie/tools/trial/side/scenes/scenes.h"

namespace coterie::trial {

const std::string_view start_scenes = R"text(
# passwords of nodes
: flags all protected-mode yes protections yes
: flags 1 requirepass first audit yes
: flags 2 requirepass first
: found 3
A@ 1 from 10.0.0.1
A PING => (error) NOAUTH *
A AUTH firs => (error) WRONGPASS *
A AUTH firstfirst => (error) WRONGPASS *
A AUTH other first => (error) WRONGPASS *
A AUTH first => OK
A ACL LIST => ["user default on ~* &* +@all"]
A RESET => RESET
A> "*11\r\n"
A! 2 => (error) ERR Protocol error: unauthenticated multibulk length closed
A@ 1
A& AUTH default first ; EXISTS <k *11>k ; COTERIE BACKUP PROTECTION
A! 3 => OK 0 66
B@ 3 from 10.0.0.1
B! 2 => (error) DENIED * closed
B@ 3 from [::1]
B? COTERIE STATUS => *{"id":1,*"protection":{"login":true,"audit_log":true}*{"id":3,*"protection":{"login":false,"audit_log":false}*
: wait 500
: told 1 => *node 2 is less protected than other nodes: it lacks an audit log. Restart it with --audit-log, like the others; node 3 * a password and an audit log. *
B ACL SETUSER u on >secret +ping => OK
C@ 3 from 10.0.0.1
C PING => (error) NOAUTH *
C AUTH default x => (error) WRONGPASS *
C AUTH u secret => OK
B ACL SETUSER default >own => OK
: wait 1200
D@ 2
D AUTH first => (error) WRONGPASS *
D AUTH own => OK
: crash 2
: start 2
: settle
D@ 2
D AUTH own => OK
D SAVE => OK
: crash 2
: flags 2 requirepass second
: start 2
: settle
D@ 2
D AUTH second => OK
D@ 3
D AUTH own => (error) WRONGPASS *
D AUTH second => OK
: told 2 => *requirepass has changed*
D& ACL SETUSER default off ; COTERIE SETLIMITS default CONNECTIONS 9
D! 2 => OK OK
: crash 3
: flags 3 reset-default-user today
: start 3
: settle
D@ 3
D? COTERIE LIMITS => []
D ACL SETUSER default -del => OK
D SAVE => OK
: crash 3
: start 3
: settle
: wait 200
D@ 3
D DEL k => (error) NOPERM *

# files of users
: flags all aclfile users.acl
: file 1 "# ours\nuser a on >a ~* +@all\n\nuser b on >b +get\r\nuser c on >c\n"
: file 2 "user c on >c\nuser b on >b +get\nuser a on >a ~* +@all"
: file 3 "user c on >c\nuser b on >b +get\nuser a on >a ~* +@all"
: found 3
: wait 1200
A@ 1
A AUTH a a => OK
A ACL USERS => ["a", "b", "c", "default"]
A& ACL SETUSER a +@all &news ; ACL SETUSER d on >d
A! 2 => OK OK
: crash 2
: file 2 "user b on >new +get\nuser a on >a ~* +@all\nuser e on >e"
: start 2
B@ 2
B& AUTH b b
: settle
B! => (error) WRONGPASS * | (error) LOADING *
A? ACL USERS => ["a", "b", "d", "default", "e"]
A ACL GETUSER a => [*"channels", "&news", *]
B AUTH b new => OK
: told 2 => *the cluster's users differ from users.acl*
A ACL SETUSER e off => OK
C@ 3
C& GET k ; SAVE
C! 2 => nil OK
: crash 3
: file 3 "user b on >new +get\nuser a on >a ~* +@all\nuser e on >e"
: start 3
: settle
: wait 200
A ACL GETUSER e => ["flags", ["off"], *]
: file 1 "user a on\nuser a off\nuser b shop:*\nuser c secret\nusr d\nuser e +nosuch"
A ACL LOAD => (error) ERR users.acl:2: Duplicate user 'a' found. users.acl:3: *as ~shop:*. users.acl:4: Syntax error in rule 1: *:5: should start *:6: *'+nosuch'* && !*secret*
: file 1 "user default on"
A ACL LOAD => (error) ERR users.acl: the user 'default' is on, but no password would log it in*
A ACL SETUSER default -del => OK
: file 1 "user a on >a ~* +@all\nuser f on nopass %RW~* (~x +get)"
A ACL LOAD => OK
B! => closed
A ACL LIST => ["user a on #<x> ~* resetchannels +@all", "user default on nopass ~* &* +@all", "user f on nopass %RW~* resetchannels -@all (~x resetchannels -@all +get)"]
A ACL SETUSER g on => OK
A ACL SAVE => OK
: told 1 => *saved user a on #^x ~* resetchannels +@all*user default on nopass *user f *user g on resetchannels -@all*
: crash 1
: file 1 "user a on >a ~* +@all\nuser f on nopass %RW~* (~x +get)"
: start 1
: settle
A@ 3
A? ACL USERS => ["a", "default", "f"]

# a node that has missed a change of users
: found 3
: lead ^i
A@ ^i
A& ACL SETUSER u on >old ~* +@all ; SET k 1
A! 2 => OK OK
: wait 200
: crash ^h
A ACL SETUSER u <old >new => OK
A ACL SETUSER v on >v => OK
: start ^h
B& AUTH u old
C& AUTH v v
B! => (error) WRONGPASS * | (error) LOADING *
C! => OK | (error) LOADING *
: settle
B AUTH u new => OK
B COTERIE READONLY MAXSTALE 300 TIMEOUT 100 => OK
B GET k => "1"
A COTERIE READTOKEN => "<t>"
D COTERIE READONLY AFTER ^tx => (error) BADTOKEN this is no read token*
D COTERIE READONLY AFTER <0*32>-<0*16> => (error) BADTOKEN the read token is from another cluster*
D COTERIE READONLY MAXSTALE => (error) ERR syntax error
S SUBSCRIBE news => ["subscribe", "news", 1]
T& HELLO 3 ; CLIENT TRACKING ON ; GET k
T! 3 => {*} OK "1"
: cut ^h
A SET k 2 => OK
A COTERIE READTOKEN => "<t>"
D COTERIE READONLY AFTER ^t TIMEOUT 100 => OK
D& GET k ; GET k
D. 50 => nothing
D. 300 => (error) STALE not executed: after 100 ms, node ^h has not applied the writes of the read token*
D. 5 => (error) STALE *
D COTERIE READTOKEN => "^t"
: wait 200
B GET k => (error) STALE not executed: after 100 ms, node ^h cannot prove that it is at most 300 ms behind*
B READONLY => OK
B GET k => "1"
T! => push["invalidate", nil]
A? PUBLISH news x => 0
A ACL SETUSER u off => OK
E& AUTH u new
E! => OK
E& SET k 3
: heal
E! => (error) * | closed
A GET k => "2"
A? PUBLISH news x => 1

# a file that may be out of date
: found 3
: lead 1
: crash 3
A@ 1
A ACL SETUSER u on >cluster +@all => OK
: wait 1200
: flags 3 aclfile users.acl aclfile-edited yes
: file 3 "user v on >file +@all"
: start 3
: wait 1500
B@ 3
B AUTH u cluster => (error) LOADING not executed: *--users-from*
B& SELECT 1 ; PING
B! 2 => (error) LOADING * closed
A ACL USERS => ["default", "u"]
: crash 3
: flags 3 aclfile-replaces yes
: start 3
: settle
B@ 3
B? AUTH v file => OK
A ACL USERS => ["default", "v"]

# a witness
: flags 3 witness yes
: flags all temporary yes
: found 3
A@ 1
W@ 3
W GET k => (error) *witness*
W SUBSCRIBE news => (error) *witness*
W CLIENT PAUSE 10 => (error) *witness*
W PING => PONG
W ROLE => ["slave", *]
A CLUSTER SLOTS => [[0, 16383, *]] && !*node-3*
A COTERIE MEMBER LIST => *["node", 3, "role", "witness", "votes", 1, *
A SAVE => (error) ERR this node's data end with it*
A BGSAVE => (error) ERR this node's data end with it*
A CONFIG GET appendonly => ["appendonly", "no"]
A CONFIG SET save "60 1" => (error) *data end with it*

# a stand-in that Sentinel has replaced
: flags all temporary yes
: found 1
A SET k 1 => OK
B& MULTI ; INCR k
B! 2 => OK QUEUED
C& MULTI ; SLAVEOF 10.0.0.2 6379 ; EXEC
C! 3 => OK QUEUED [(error) ERR this stand-in was told to follow 10.0.0.2 6379*]
A INCR k => (error) READONLY *
A EVAL "return 1" 0 => (error) READONLY *
A GET k => (error) MASTERDOWN *
B EXEC => (error) EXECABORT *
C PUBLISH hello 1 => 0
C ROLE => ["slave", "10.0.0.2", 6379, "connect", *]
C INFO replication => *role:slave*slave_priority:0*
C REPLICAOF "a b" 1 => (error) ERR Invalid master host
C REPLICAOF a 65536 => (error) ERR Invalid master port
C REPLICAOF NO ONE => OK
A INCR k => 2
A CONFIG SET requirepass secret => OK
D GET k => (error) NOAUTH *
D AUTH secret => OK
A ACL SETUSER default >own => OK
A CONFIG SET requirepass later => OK
D AUTH own => (error) WRONGPASS *
D AUTH later => OK

# an old feature level
: flags all feature-level 18
: found 3
A CLIENT PAUSE 10 => (error) TRYAGAIN a cluster can be paused when all nodes run this version*
A CLIENT UNPAUSE => OK
A CONFIG SET feature-level-max 17 => (error) *at least 18*
)text";

}  // namespace coterie::trial
