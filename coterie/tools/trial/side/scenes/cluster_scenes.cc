// The scenes (play.h) about how nodes appear to the clients of Sentinel and Redis Cluster, and about failovers and drains.
#include "coterie/tools/trial/side/scenes/scenes.h"

namespace coterie::trial {

const std::string_view cluster_scenes = R"text(
# sentinels and failovers
: flags all personality sentinel
: found 3
: lead 1
: wait 600
A@ 1
B@ 2
A ROLE => ["master", <1..99>, [["node-2", "7302", "<x>"], ["node-3", "7303", "<x>"]]]
B ROLE => ["slave", "node-1", 7301, "connected", <1..99>]
A INFO replication => *role:master*connected_slaves:2*slave0:ip=node-2,port=7302,state=online*slave1:ip=node-3,*no-failover*
B INFO replication => *role:slave*master_host:node-1*master_port:7301*master_link_status:up*connected_slaves:0*
B HELLO 2 => [*"mode", "standalone", "role", "replica", *]
B CLUSTER INFO => (error) ERR This instance has cluster support disabled
S@ 3
S SENTINEL GET-MASTER-ADDR-BY-NAME mymaster => ["node-1", "7301"]
S INFO server => *redis_mode:sentinel*tcp_port:7303*
B INFO server => *redis_mode:standalone*
S SENTINEL MASTERS => [["name", "mymaster", "ip", "node-1", "port", "7301", *"flags", "master", *"num-slaves", "2", "num-other-sentinels", "2", "quorum", "2"]]
S SENTINEL REPLICAS mymaster => [["name", "node-2:7302", *"flags", "slave", *"master-link-status", "ok", "master-host", "node-1", *], ["name", "node-3:7303", *]]
S SENTINEL SENTINELS mymaster => [[*"ip", "node-1", *"sentinel"], [*"ip", "node-2", *"sentinel"]]
S SENTINEL CKQUORUM mymaster => OK 3 usable Sentinels*
S PSUBSCRIBE * => ["psubscribe", "*", 1]
C@ 3
C CLIENT MAINT_NOTIFICATIONS ON => (error) ERR maintenance notifications need RESP3*
C& HELLO 3 ; CLIENT MAINT_NOTIFICATIONS ON MOVING-ENDPOINT-TYPE nosuch ; CLIENT MAINT_NOTIFICATIONS ON
C! 3 => {*} (error) ERR syntax error OK
D@ 3
D& HELLO 3 ; CLIENT MAINT_NOTIFICATIONS ON ; CLIENT MAINT_NOTIFICATIONS OFF
D! 3 => {*} OK OK
A FAILOVER TO node-2 7303 => (error) ERR FAILOVER target HOST and PORT is not a replica.
A FAILOVER TO node-2 7302 FORCE => (error) ERR FAILOVER with force option requires both *
A FAILOVER TIMEOUT 0 => (error) ERR FAILOVER timeout must be greater than 0
A FAILOVER TO node-2 => (error) ERR syntax error
B FAILOVER TO node-2 7302 TIMEOUT 100 FORCE => OK
C! 2 => push["FAILING_OVER", <x>, 2, "["1"]"] push["FAILED_OVER", <y>, "["1"]"]
S. 300 => nothing
S! => ["pmessage", "*", "+switch-master", "mymaster node-1 7301 node-2 7302"]
S! => ["pmessage", "*", "+slave", "slave node-1:7301 node-1 7301 @ mymaster node-2 7302"]
D. 0 => nothing
A ROLE => ["slave", "node-2", 7302, "connected", <x>]
: crash 3
B? ROLE => ["master", <x>, [["node-1", "7301", "<x>"]]]
B SENTINEL REPLICAS mymaster => [[*"flags", "slave", *], [*"flags", "s_down,slave,disconnected", *"master-link-status", "err", *]]
B SENTINEL CKQUORUM mymaster => OK 2 usable Sentinels*
B FAILOVER TO node-3 7303 => (error) ERR FAILOVER target replica is not online.
B SENTINEL FAILOVER mymaster => OK
B? SENTINEL GET-MASTER-ADDR-BY-NAME mymaster => ["node-1", "7301"]
C@ 2
C& HELLO 3 ; CLIENT MAINT_NOTIFICATIONS ON
C! 2 => {*} OK
: crash 1
: wait 1000
C! => push["FAILING_OVER", *]
C& QUIT
C! 3 => push["FAILED_OVER", *] OK closed
B& SENTINEL GET-MASTER-ADDR-BY-NAME mymaster
B. 300 => nothing
B! => nil
B? SENTINEL CKQUORUM mymaster => (error) NOQUORUM 1 usable Sentinels. A majority is 2
B ROLE => ["slave", *"connect", <x>]
B FAILOVER => (error) ERR FAILOVER requires connected replicas.

# a cluster of one shard
: flags all personality cluster
: flags 3 personality single
: found 3
: lead 1
A@ 1
B@ 2
C@ 3
A CLUSTER MYID => "<a>"
B CLUSTER MYID => "<b>"
B CLUSTER MYSHARDID => "00000000*"
C CLUSTER MYID => (error) ERR This instance has cluster support disabled
C SENTINEL MYID => (error) ERR unknown command 'SENTINEL'*
C CLIENT MAINT_NOTIFICATIONS OFF => (error) ERR unknown subcommand *
C ROLE => ["master", <x>, []]
B ASKING => OK
B INFO cluster server => *redis_mode:cluster*cluster_enabled:1*
B CLUSTER SLOTS => [[0, 16383, ["node-1", 7301, "^a", []], ["node-2", 7302, "^b", []], ["node-3", 7303, "<c>", []]]]
B CLUSTER NODES => "^a node-1:7301@7579 master - 0 0 <e> connected 0-16383*^b node-2:7302@7579 myself,slave ^a 0 0 <x> connected*^c node-3:7303@7579 slave ^a *"
B CLUSTER INFO => "cluster_state:ok*slots_ok:16384*slots_fail:0*known_nodes:3*cluster_size:1*current_epoch:^e*"
B CLUSTER REPLICAS ^a => ["^b node-2:* connected", "^c node-3:* connected"]
B CLUSTER REPLICAS ^c => (error) ERR The specified node is not a master
A CLUSTER FAILOVER => (error) ERR You should send CLUSTER FAILOVER to a replica
B CLUSTER FAILOVER FORCE => (error) ERR CLUSTER FAILOVER takes no options*
B CLUSTER FAILOVER => OK
: wait 100
: settle
A& MSET {foo}1 1 {foo}2 1 bar 1 ; CLUSTER COUNTKEYSINSLOT 12182 ; CLUSTER GETKEYSINSLOT 12182 1 ; CLUSTER GETKEYSINSLOT 5061 0
A! 4 => OK 2 ["{foo}<1..2>"] []
A COTERIE TRANSFER 3 => (error) ERR this node does not lead*
A COTERIE TRANSFER 0 => (error) ERR a node is a number from 1 on
A LOLWUT => "(1)---[2]---(3)*"
: crash 3
A? CLUSTER SLOTS => [[0, 16383, ["node-2", 7302, "^b", []], ["node-1", 7301, "^a", []]]]
A CLUSTER SHARDS => [["slots", [0, 16383], "nodes", [["id", "^b", "port", 7302, "ip", "node-2", *"master", *"online"], [*"replica", *"online"], ["id", "^c", *"fail"]]]]
A CLUSTER NODES => *^c node-3:7303@7579 slave,fail ^b 0 0 <x> disconnected*
B? COTERIE MEMBER LIST => [*"leader", 2, "majority", 2, *[["node", 1, "role", "voter", "votes", 1, "state", "up", *"leader", *"state", "down", *"node-3:7303"]]]
B COTERIE MEMBER ADD 4 => (error) ERR wrong number of arguments*
B COTERIE MEMBER ADD 4 node-4:7579 READREPLICA WITNESS => (error) ERR syntax error
B COTERIE MEMBER REMOVE 3 DRYRUN => !(error)*
B? COTERIE STATUS => "{"id":2,*"role":"leader","leader":2,*"resp":"node-2:7302",*"keys":3,*"members":[{"id":1,*"connected":true,*{"id":3,*"connected":false,*
: crash 2
: wait 1000
A CLUSTER SLOTS => (error) CLUSTERDOWN The cluster is down
A CLUSTER INFO => "cluster_state:fail*slots_ok:0*slots_fail:16384*"

# the cluster port
: flags all cluster-port yes
: found 3
A COTERIE SHARD ADD 2 COPIES 3 RATE 0 => !(error)*
A? COTERIE SHARD LIST => "{"sharded":true,*"settled":true,*"groups":[{"id":2,"slots":"0-8191","slot_count":8192,*"nodes":[<a>,*{"id":3,*"nodes":[<b>,*
A MSET bar 1 foo 2 {foo}2 3 => OK
P@ ^a port cluster
Q@ ^b port cluster
: wait 2200
P CLUSTER SLOTS => [[0, 8191, ["node-^a", 740^a, "<c>", []]], [8192, 16383, ["node-^b", 740^b, "<d>", []]]]
P CLUSTER NODES => *^c node-^a:740^a@7579 myself,master - 0 0 <x> connected 0-8191* && *^d node-^b:740^b@7579 master - 0 0 <x> connected 8192-16383*
P CLUSTER INFO => "cluster_state:ok*known_nodes:3*cluster_size:2*"
P CLUSTER MYSHARDID => "^c"
P CLUSTER FAILOVER => (error) ERR You should send CLUSTER FAILOVER to a replica
P HELLO 2 => [*"mode", "cluster", "role", "master", *]
A CLUSTER SLOTS => [[0, 16383, *]]
P GET bar => "1"
P GET foo => (error) MOVED 12182 node-^b:740^b
Q ONCE c 1 INCR bar => (error) MOVED 5061 node-^a:740^a
P MGET foo a => (error) MOVED 12182 node-^b:740^b
P MGET foo bar => ["2", "1"]
P& MULTI ; GET foo ; EXEC ; WATCH bar ; GET foo ; UNWATCH ; CLIENT REPLY SKIP ; INCR foo
P! 6 => OK QUEUED ["2"] OK "2" OK
P DBSIZE => 1
Q DBSIZE => 2
Q GET foo => "3"
P KEYS * => ["bar"]
P SWAPDB 0 1 => (error) ERR SWAPDB is not allowed in cluster mode*
A& MULTI ; CLUSTER COUNTKEYSINSLOT 12182 ; OBJECT IDLETIME {foo}2 ; GET bar ; CLUSTER GETKEYSINSLOT 5061 5 ; OBJECT IDLETIME none ; EXEC
A! 7 => OK <QUEUED *5>[2, <2..4>, "1", ["bar"], nil]
A OBJECT IDLETIME {foo}2 => <2..4>
A COTERIE DRAIN ^b GRACE 100 => OK
A? COTERIE DRAINS => "{"drained":["^b"],"nodes":[{"id":^b,*"voters":3,"voters_left":2,"majority_left":true,"groups_without_majority":[],"groups_led":[]}"
: wait 200
Q CLUSTER SLOTS => !*node-^b*
Q GET foo => "3"
Q DBSIZE => 0
Q? GET foo => (error) MOVED 12182 node-* && !*node-^b*

# the shares of the cluster port
: flags all cluster-port yes
: found 3
A COTERIE SHARD ADD 2 COPIES 3 RATE 0 => !(error)*
A? COTERIE SHARD LIST => "{"sharded":true,*"settled":true,*"groups":[{"id":2,"slots":"0-8191","slot_count":8192,*"nodes":[<a>,*{"id":3,*"nodes":[<b>,*
A CONFIG SET notify-keyspace-events Eh => OK
P@ ^a port cluster
Q@ ^b port cluster
R@ ^a port cluster
S@ ^b port cluster
: wait 2200
P FT.CREATE teas SCHEMA name TAG => OK
Q FT.CREATE teas SCHEMA name TAG => OK
Q FT.CREATE teas SCHEMA name TAG => (error) Index already exists
R SUBSCRIBE __keyevent@0__:hset => ["subscribe", *, 1]
S SUBSCRIBE __keyevent@0__:hset => ["subscribe", *, 1]
P PUBSUB NUMSUB __keyevent@0__:hset => [*, 1]
A PUBSUB NUMSUB __keyevent@0__:hset => [*, 2]
A HSET bar name green => 1
A HSET foo name green => 1
R! => ["message", *, "bar"]
S! => ["message", *, "foo"]
P FT.SEARCH teas * LIMIT 0 0 => [2]
P? INFO keyspace => *db0:keys=1,*
P& MULTI ; DBSIZE ; FT.SEARCH teas * LIMIT 0 0 ; EXEC
P! 4 => OK QUEUED QUEUED [1, [2]]
P FLUSHDB => OK
P FT.SEARCH teas * NOCONTENT => [1, "foo"]
R. 200 => nothing
S. 200 => nothing
Q FLUSHDB => OK
A FT._LIST => []

# drains
: flags all personality sentinel
: flags 1 zone east
: flags 2 zone west
: flags 3 zone west
: found 3
: lead 2
A@ 2
A COTERIE DRAIN north => (error) ERR no node is known to be in zone north: the zones are east, west
A COTERIE DRAIN 4 => (error) ERR node 4 is not a member
A COTERIE DRAIN 1 GRACE -1 => (error) ERR GRACE takes 0 to *
B@ 1
B& HELLO 3 ; CLIENT MAINT_NOTIFICATIONS ON ; GET k
B! 3 => {*} OK nil
C@ 1
C& HELLO 3 ; CLIENT MAINT_NOTIFICATIONS ON MOVING-ENDPOINT-TYPE none ; GET k
C! 3 => {*} OK nil
D@ 1
D& HELLO 3 ; CLIENT MAINT_NOTIFICATIONS ON ; WATCH k ; GET k
D! 4 => {*} OK OK nil
E@ 1
E& BLPOP list 0
F@ 1
F& CLIENT NO-EVICT ON ; GET k
F! 2 => OK nil
G@ 1
G PING => PONG
H@ 1
H& HELLO 3 ; CLIENT MAINT_NOTIFICATIONS ON ; SELECT 1 ; GET k
H! 4 => {*} OK OK nil
A COTERIE DRAIN east GRACE 4 => OK
B! => push["MOVING", <x>, 3, "node-2:7302"]
C! => push["MOVING", ^x, 3, nil]
A COTERIE DRAIN west => (error) ERR draining west would leave no voter to lead the cluster
I@ 1
I GET k => nil
A? COTERIE DRAINS => "{"drained":["east"],"nodes":[{"id":1,"zone":"east","reachable":true,"old_clients":5,"new_clients":1}],"leader":2,*"voters_left":2,*true}"
G INFO coterie => *zone:east*draining:1*site1:zone=east,draining=1,*site2:zone=west,draining=0,*
A ROLE => ["master", <x>, [["node-3", *]]]
A SENTINEL CKQUORUM mymaster => OK 3 usable *
E. 1500 => nothing
E! 2 => (error) UNBLOCKED this node is draining* closed
B. 200 => closed
H. 200 => closed
D. 500 => nothing
D. 1000 => closed
F GET k => nil
G PING => PONG
A COTERIE UNDRAIN east => 1
A COTERIE UNDRAIN east => 0
A COTERIE DRAINS => "{"drained":[],"nodes":[],"leader":2,"voters":3,*

# hot keys and prefixes of shards
: found 3
A COTERIE SHARD PREFIX ADD job:* => (error) ERR a prefix is not a pattern*
A COTERIE SHARD MOVE 7-6 2 => (error) ERR the last slot is a number from 7 to 16383, not '6'
A COTERIE SHARD SET 2 => (error) ERR nothing to set*
A COTERIE SHARD ADD RATE 1023 => (error) ERR the rate is in bytes a second, from 1kb on*
A COTERIE SHARD PIN {} 2 => (error) ERR a hash tag is what stands between the braces*
A COTERIE SHARD ADD TOTAL 3 DRYRUN => !(error)*
A COTERIE SHARD LIST => "{"sharded":false,*"control":{"id":1,"slot_count":16384,*"groups":[],*
B@ ^i
A& <SINTERSTORE q:a:1 q:a:2 ; *25>SINTERSTORE {t}:1 {t}:2
A! 26 => <0 *25>0
A COTERIE PREFIXES => "[]"
B& <SINTERSTORE q:a:1 q:a:2 ; *25>SINTERSTORE q:a:1 q:a:1
B! 26 => <0 *25>0
A COTERIE PREFIXES => "[{"prefix":"q:a:","transactions":50,"share":0.980}]"
A COTERIE SHARD PREFIX ADD q: => !(error)*
A COTERIE PREFIXES => "[]"
A COTERIE SHARD ADD 2 COPIES 1 REPLACEAFTER 77 RATE 9mb => !(error)*
A? COTERIE SHARD LIST => *"settled":true,*"copies":1,*"prefixes":[{"prefix":"q:","slot":<s>,"group":<x>,"state":"active"}],*"rate":9437184,"replace_after":77,*
A CLUSTER KEYSLOT q:a:1 => ^s
A MSET foo <x*1000> bar <x*100> => OK
A HOTKEYS START METRICS 1 NET SLOTS 3 12182 5062 5061 => OK
: wait 1200
A GET foo => "<x*1000>"
B GET foo => "<x*1000>"
B GET bar => "<x*100>"
C@ ^j
C GETSET bar y => "<x*100>"
C GET a => nil
: wait 100
A HOTKEYS GET => [[*"selected-slots", [[5061, 5062], [12182]], *"net-bytes-all-commands-selected-slots", 2332, *"by-net-bytes", ["foo", 2062, "bar", 270]]]
A COTERIE SHARD PIN {foo} 2 => !(error)*
A? COTERIE SHARD LIST => *"settled":true,*{"id":2,"slots":"*12182*","slot_count":<8191..8194>,*"moves":[],*"pins":[{"tag":"foo","slot":12182,"group":2}]*
A COTERIE SHARD UNPIN foo => !(error)*
A COTERIE SHARD SET 3 COPIES 2 => !(error)*
A? COTERIE SHARD LIST => *"settled":true,*{"id":2,*"copies":1,*{"id":3,*"members":[<x>,<y>],"leader":<1..3>,"copies":2,*"pins":[],*
)text";

}  // namespace coterie::trial
