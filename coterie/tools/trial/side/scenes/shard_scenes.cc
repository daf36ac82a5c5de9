// The scenes (play.h) of sharded clusters. The tags b and c begin in group 2, and a and d in group 3. With one copy,
// these groups are on the nodes 1 and 2.
#include "coterie/tools/trial/side/scenes/scenes.h"

namespace coterie::trial {

const std::string_view shard_scenes = R"text(
# memory that groups share
: found 3
A COTERIE SHARD ADD 2 COPIES 2 RATE 0 => "{*
A? COTERIE SHARD LIST => *"settled":true*
B@ ^i
C@ ^j
A CONFIG SET maxmemory 400000 => OK
A SET {b}large <x*200000> => OK
B& <SETRANGE {a}^# 9999 x ; *29>SETRANGE {a}29 9999 x
B! 30 => <10000 *14>*(error) OOM command not allowed when used memory > 'maxmemory'.
A DBSIZE => <15..22>
C SET {c}1 x => (error) OOM *
C MSET {c}1 x {d}1 x => (error) OOM *
C RENAME {a}0 {c}0 => OK
A DEL {b}large => 1
B SET {a}new <x*100000> => OK
A FLUSHALL => OK
A& <EVAL "redis.call('setrange', KEYS[1], 9999, 'x') redis.call('setrange', '{b}' .. KEYS[1], 9999, 'x')" 1 {a}a^# ; *12>PING
B& <EVAL "redis.call('setrange', KEYS[1], 9999, 'x') redis.call('setrange', '{c}' .. KEYS[1], 9999, 'x')" 1 {d}b^# ; *12>PING
C& <SETRANGE {c}^# 9999 x ; SETRANGE {d}x 1 x ; *12>PING
A! 13 => *PONG
B! 13 => *PONG
C! 25 => *PONG
A DBSIZE => <33..48>
A FLUSHALL => OK
A CONFIG SET maxmemory-policy volatile-ttl => OK
B EVAL "for i = 1, 60 do redis.call('set', '{a}' .. i, ('x'):rep(4000), 'ex', 100) end" 1 {a} => nil
C EVAL "for i = 1, 30 do redis.call('set', '{b}' .. i, ('x'):rep(4000), 'ex', 900) end" 1 {b} => nil
: wait 1200
C EVAL "for i = 31, 60 do redis.call('set', '{b}' .. i, ('x'):rep(4000), 'ex', 900) end" 1 {b} => nil
A? DBSIZE => <80..100>
: wait 1200
A DBSIZE => <80..100>
A CLUSTER COUNTKEYSINSLOT 3300 => 60
A CONFIG SET maxmemory 0 => OK
B SET {a}large <x*300000> => OK
A COTERIE SETQUOTA t 100000 PREFIX t: => OK
A SET t:{b}large <x*50000> => OK
B& <SETRANGE t:{a}^# 4999 x ; *19>SETRANGE t:{a}19 4999 x
B! 20 => <5000 *8>*(error) OOM *the quota 't'*
C? COTERIE QUOTAS => [["name", "t", "prefix", "t:", "db", nil, "limit", 100000, "used", <100000..115000>, "status", "full"]]
A DEL t:{b}large => 1
B SET t:{a}new 1 => OK

# the ceiling of sharded nodes
: flags all ceiling 2000000
: found 3
A COTERIE SHARD ADD 2 COPIES 1 RATE 0 => "{*
A? COTERIE SHARD LIST => *"settled":true,*{"id":2,*"nodes":[1],*{"id":3,*"nodes":[2],*
B@ ^i
A& <SETRANGE {a}^# 99999 x ; *24>SETRANGE {a}24 99999 x
A! 25 => <100000 *15>*(error) OOM *memory ceiling*
A DBSIZE => <16..22>
B& <SETRANGE {b}^# 99999 x ; *13>SETRANGE {b}13 99999 x
B! 14 => <100000 *13>100000
B MSET {b}x 1 {a}x 1 => (error) OOM *memory ceiling*
B EVAL "redis.call('set', KEYS[1], 1) redis.call('set', KEYS[2], 1)" 2 {b}x {a}x => (error) OOM *
B EXISTS {b}x {a}x => 0
B MGET <{a}0 *3><{b}0 *3> => (error) ERR the reply is too large*
B MGET {a}0 {b}0 => ["*x", "*x"]
: wait 1200
A COTERIE SHARD REMOVE 3 => (error) ERR node 1 has no room: group 2 would hold about *
A COTERIE SHARD MOVE 3300 3 => (error) ERR node 2 has no room: group 3 *
A DEL <{a}^# *18>{a}18 => <16..19>
B& MULTI ; INCR {a}n ; SETBIT {b}0 400000000 1 ; APPEND {b}0 x ; EXEC
B! 5 => OK QUEUED QUEUED QUEUED [1, (error) OOM *, 100001]
: wait 1200
A COTERIE SHARD SET 3 COPIES 3 => "{*
A? COTERIE SHARD LIST => *"settled":true*
A& <SETRANGE {d}^# 99999 x ; *11>SETRANGE {d}11 99999 x
A! 12 => 100000 *(error) OOM *memory ceiling*
A DBSIZE => <17..25>
A FLUSHALL => OK
C& BLPOP {a}<k*50000> {b}<k*50000> 0
: wait 100
A BLPOP {a}<k*50000> {b}<k*50000> 0.01 => (error) OOM too many large requests are waiting*
A RPUSH {b}<k*50000> job => 1
C! => ["{b}*", "job"]
A BLPOP {a}<k*50000> {b}<k*50000> 0.01 => nil

# an import into shards
: found 3
A COTERIE IMPORT BEGIN me redis RESTART => [*]
A COTERIE SHARD ADD 2 => (error) ERR an import is under way*
A COTERIE IMPORT END me => OK
A COTERIE SHARD ADD 2 RATE 0 => "{*
A? COTERIE SHARD LIST => *"settled":true*
B@ ^i
A CONFIG SET maxmemory 9000000 => OK
A COTERIE IMPORT BEGIN me redis RESTART => [*"shared", 0, "keys", 0, *"limit-bytes", 9000000, *]
A COTERIE IMPORT STEP me 1 one 0 5 SET {a}small 1 PX 5 0 5 SET {a}large <v*5000> PX 5 0 5 SET {b}gone 1 PX 5 3 2 INCR {b}n => [0, ""]
B COTERIE IMPORT STEP me 1 one 3 2 INCR {b}n => [0, ""]
B COTERIE IMPORT STEP me 3 three => (error) IMPORTGAP the next step is 2
A COTERIE SHARD ADD 1 => "{*
A? COTERIE SHARD LIST => *"settled":true*
B EXISTS {a}small {a}large {b}gone => 0
B COTERIE IMPORT BEGIN next redis RESUME => ["source", "redis", "position", "one", *"shared", 0, "keys", 1, *"used-bytes", <5000..9000>, *]
A COTERIE IMPORT STEP me 2 two => (error) IMPORTLOST *
B COTERIE IMPORT STEP next 1 two 0 2 INCR {a}small 0 3 RENAME {a}small {b}small 0 2 PERSIST {b}small 0 3 RENAME {a}large {b}large 0 2 PERSIST {b}large => [0, ""]
A& GET {b}small ; STRLEN {b}large ; SELECT 3 ; GET {b}n ; SELECT 0
A! 5 => "2" 5000 OK "1" OK
B COTERIE IMPORT STEP next 2 three 0 3 RENAME {a}none {b}back 0 2 INCR {a}n => [1, "RENAME {a}none: ERR no such key"]
A COTERIE IMPORT STATUS => [*"position", "three", "failure", "RENAME *", "failed", 1, "shared", 0, *]
A INCR {b}own => 1
B COTERIE IMPORT STATUS => [*"shared", 1, *]
B COTERIE IMPORT STEP next 3 four 0 1 FLUSHALL 0 5 MSET {a}n 1 {b}n 2 0 5 SET {b}gone 1 PX 5 => [1, *]
A MGET {a}n {b}n => ["1", "2"]
B COTERIE IMPORT STATUS => [*"shared", 0, "keys", 3, *]
A RENAME {a}n {b}own => OK
: wait 50
B COTERIE IMPORT STATUS => [*"shared", 1, *]
A COTERIE IMPORT END next => OK
: wait 1000
A COTERIE IMPORT BEGIN last redis RESTART ALONE => [*"position", "", *"failed", 0, *"keys", 2, *]
B& INCR {b}n ; MSET {a}n 7 {b}n 7 ; RENAME {b}n {a}n ; FLUSHALL ; GET {b}n
B! 5 => <(error) READONLY an import* *4>(error) LOADING *
A COTERIE IMPORT END => OK
B MSET {a}n 7 {b}n 7 => OK

# a group that is down
: found 3
: lead 3
A@ 3
A COTERIE SHARD ADD 2 COPIES 1 RATE 0 REPLACEAFTER 0 => "{*
A? COTERIE SHARD LIST => *"settled":true,*{"id":2,*"nodes":[1],*{"id":3,*"nodes":[2],*
A& MSET {a}k 1 {b}k 2 ; ONCE me 1 INCR {b}n ; WAIT 1 50 ; WAITAOF 1 0 50 ; ACL SETUSER u on nopass ~* +@all
A! 5 => OK 1 0 [1, 0] OK
S@ 2
S SUBSCRIBE news => ["subscribe", "news", 1]
T@ 1
T PSUBSCRIBE n* => ["psubscribe", "n*", 1]
A EVAL "return redis.call('publish', 'news', 'm')" 1 {b} => 2
T! => ["pmessage", "n*", "news", "m"]
A VIEW OPEN PREFIX { TTL 60000 => ["id", "<v>", *]
A SET {a}k 3 => OK
A VIEW GET ^v {a}k 0 => ["0", [["key", "{a}k", *"value", "1"]]]
A VIEW GET ^v {b}k 0 => ["0", [["key", "{b}k", *"value", "2"]]]
A VIEW SCAN ^v 0 => ["1/0", [*"{b}k"*]] && !*{a}k*
A VIEW SCAN ^v 1/0 => ["0", [["key", "{a}k", *"value", "1"]]]
A VIEW SCAN ^v 2/0 => (error) ERR invalid cursor*
A VIEW CLOSE ^v => 1
A COTERIE BACKUP SNAPSHOT WITHOUT 1 => (error) ERR group 1 is no data group*
B@ 3
B COTERIE BACKUP SNAPSHOT => [*]
: crash 2
: wait 3500
A? EVAL "return redis.call('publish', 'news', 'm')" 1 {b} => 1
A ONCE me 1 FCALL coterie_no_such_function 0 => 1
A ONCE me 2 FCALL coterie_no_such_function 0 => (error) ONCEEXPIRED *
A ONCE me 3 INCR {b}n => 2
C@ 3
C& MSET {a}k 9 {b}k 9
D@ 1
D& ACL SETUSER u -get
E@ 1
E& COTERIE READONLY MAXSTALE 5000 TIMEOUT 100 ; GET {b}k ; GET {a}k ; MGET {a}k {b}k
E! 4 => OK "2" (error) STALE *group 3* (error) STALE *group 3*
A INCR {b}k => 3
B? COTERIE BACKUP NEXT => (error) TRYAGAIN node 2 does not send its frozen copy of group 3*
B COTERIE BACKUP NEXT => (error) ERR this connection reads no backup*
B COTERIE BACKUP GROUPLOG 3 1 1 => (error) TRYAGAIN group 3 has no leader
C! => (error) CLUSTERDOWN not executed: *group 3*
D! => OK
A COTERIE SHARD LIST => *"problems":["node 2 is down, and has replicas of group 3","group 3 has no majority*
: start 2
A? GET {a}k => "3"
A ONCE me 4 INCR {a}n => 1
A ONCE me 2 INCR {a}n => (error) ONCEEXPIRED *
D& AUTH u x ; EVAL "return redis.call('get', KEYS[1])" 1 {a}k
D! 2 => OK (error) ERR The user executing the script can't run this command*
A EVAL "return redis.call('incr', KEYS[1])" 1 {b}n => 3
: wait 500
: crash 2
: crash 3
: crash 1
: start 1
A@ 1
A? GET {b}k => "3"
A EVAL "return redis.call('incr', KEYS[1]) + 0" 1 {b}n => 4
A ONCE me 3 INCR {b}n => 2

# what sharded nodes count
: found 3
A COTERIE SHARD ADD 2 COPIES 2 RATE 0 => "{*
A? COTERIE SHARD LIST => *"settled":true*
A ACL SETUSER u on nopass ~{a}* ~{b}u +@all => OK
A CONFIG RESETSTAT => OK
M MONITOR => OK
A MSET {a}1 x {b}1 y => OK
M! => *"MSET" "{a}1" "x" "{b}1" "y" | *"mset" "{a}1" "x" "{b}1" "y"
A MGET {a}1 {b}1 {c}none => ["x", "y", nil]
M! => *"{a}1" "{b}1" "{c}none"
M- leaves
A& MULTI ; INCR {a}n ; GET {b}1 ; GET {d}none ; EXEC ; INCR {b}1 ; STRLEN {a}1
A! 7 => OK QUEUED QUEUED QUEUED [1, "y", nil] (error) * 1
A EVAL "redis.call('lpush', KEYS[1], 1) redis.call('lpush', '{b}l', 1)" 1 {a}l => nil
A INFO commandstats => *cmdstat_eval:calls=1,* && *cmdstat_lpush:calls=2,* && *cmdstat_mset:calls=1,* && *cmdstat_mget:calls=1,* && *cmdstat_exec:calls=1,* && *cmdstat_get:calls=2,* && *cmdstat_incr:calls=2,*failed_calls=1*
A INFO stats => *keyspace_hits:4*keyspace_misses:2*
B& AUTH u x ; EVAL "redis.call('get', '{a}1') redis.call('get', '{b}1')" 0 ; EVAL "redis.call('get', '{b}1')" 1 {b}u
B! 3 => OK (error) * (error) *
A ACL LOG => [["count", 2, "reason", "key", "context", "lua", "object", "{b}1", "username", "u", *]]
A CONFIG SET slowlog-log-slower-than 0 => OK
A MSET {a}2 x {b}2 y => OK
A SLOWLOG GET 1 => [[*"{a}2", "x", "{b}2", "y"], *]]
A APPEND {b}2 z => 2
A SLOWLOG GET 1 => [[*"{b}2", "z"], *]]
A MSETEX 2 {a}3 x {b}3 y PX 10 => 1
A? INFO stats => *expired_keys:2*
A WAIT 1 0 => 1
A WAIT 2 50 => 1
A COTERIE SHARD SET 2 COPIES 3 => "{*
A COTERIE SHARD SET 3 COPIES 3 => "{*
A? COTERIE SHARD LIST => *"settled":true*
A& MSET {a}1 x {b}1 y ; WAIT 2 0 ; WAITAOF 1 2 0
A! 3 => OK 2 [1, 2]
: crash ^i
: settle
A? MSET {a}1 x {b}1 y => OK
A WAIT 2 50 => 1
A& WAITAOF 0 2 0
A. 300 => nothing
: start ^i
A! => [1, 2]

# an operator of shards
: flags 1 zone east
: flags 2 zone west
: flags 3 zone west
: found 3
A@ 1
A COTERIE SHARD REBALANCE => (error) ERR the cluster is not sharded*
A COTERIE SHARD ADD 1 PINNEDONLY yes => (error) ERR a group for pinned tags needs another*
A COTERIE SHARD ADD 1 COPIES 3 ZONES west => (error) ERR group 2 needs 3 nodes in west, but only 2 can hold it (node 1: in none of its zones)*
A COTERIE SHARD ADD 1 COPIES 2 ZONES west RATE 0 => "{"changed":true,*{"id":2,"added":true,*"nodes":[2,3]}*
A COTERIE SHARD REMOVE 2 => (error) ERR group 2 is the last one*
A COTERIE SHARD ADD TOTAL 2 => *{"id":2,*"nodes":[3,2]},{"id":3,"added":true,*"nodes":[2,3]}*
A COTERIE SHARD ADD TOTAL 2 => "{"changed":false,*
A? COTERIE SHARD LIST => *"settled":true,*{"id":2,*"leader":3,"copies":2,"zones":["west"],*{"id":3,*"leader":2,"copies":2,"zones":["west"],*
A COTERIE SHARD MOVE 5 1 => (error) ERR group 1 is the control group*
A COTERIE SHARD MOVE 5 9 => (error) ERR there is no group 9*
A COTERIE SHARD PREFIX ADD job: DRYRUN => "{"changed":true,"dry_run":true,*
A COTERIE SHARD PREFIX DROP job: => "{"changed":false,*
A COTERIE SHARD PREFIX ADD job: => "{"changed":true,*
A COTERIE SHARD PREFIX ADD job:1 => (error) ERR 'job:1' and the rule for 'job:' have keys in common*
A COTERIE SHARD PREFIX ADD jo => (error) ERR 'jo' and the rule for 'job:' have keys in common*
A COTERIE SHARD PIN job: 3 => "{*
A COTERIE SHARD PREFIX DROP job: => (error) ERR 'job:' is pinned*
A COTERIE SHARD REMOVE 3 => (error) ERR the tag 'job:' is pinned to group 3*
A COTERIE SHARD MOVE 0-16383 2 => (error) ERR slot * stays in group 3*
A? COTERIE SHARD LIST => *"settled":true*
A MSET <{b}^# x *20>{b}large <x*60000> job:1 x => OK
A COTERIE SHARD MOVE 3300 3 RATE 10kb => "{*
: wait 2200
A COTERIE SHARD LIST => *"settled":false,*"moves":[{"from":2,"to":3,"slots":"3300",*
A COTERIE SHARD MOVE 3300 2 RATE 0 => "{*
A? COTERIE SHARD LIST => *"settled":true,*{"id":2,*"keys":21,*{"id":3,*"keys":1,*
A COTERIE SHARD SET 2 COPIES 1 ZONES east => "{*
A? COTERIE SHARD LIST => *"settled":true,*{"id":2,*"nodes":[1],"members":[1],"leader":1,*
B@ 2
B? INFO sharding => *group2:leader=1,here=0,*group3:leader=<2..3>,here=1,*
A COTERIE MEMBER REMOVE 3 => (error) *node 3 cannot be removed: group 3 needs 2 nodes in west*
A COTERIE SHARD SET 3 ZONES east,west => "{*
A COTERIE MEMBER REMOVE 3 => (error) TRYAGAIN node 3 still holds replicas of group 3*
A? COTERIE SHARD LIST => *"settled":true,*{"id":3,*"members":[1,2],*"vacated":[3],*
B MGET {b}0 job:1 => ["x", "x"]
A COTERIE SHARD REBALANCE => "{*
A? COTERIE SHARD LIST => *"settled":true,*"vacated":[],*

# many names before and after sharding
: flags all ceiling 1000000
: found 3
A& <FENCE res:^# 9 EXISTS k ; *1499>FENCE other 9 EXISTS k
A! 1500 => <0 *1499>0
A& <ONCE c 1^# INCR {a}n ; *299>ONCE c 2000 INCR {a}n
A! 300 => *300
A COTERIE SHARD ADD 2 COPIES 2 RATE 0 => "{*
A? COTERIE SHARD LIST => *"settled":true*
A& <FENCE {b}^# 9 EXISTS k ; *1499>FENCE {b} 9 EXISTS k
A! 1500 => <0 *1499>0
A COTERIE SHARD REMOVE 2 => "{*
A? COTERIE SHARD LIST => *"settled":true*
A& FENCE other 8 INCR k ; FENCE res:0 8 INCR k ; <FENCE res:1^#1 8 INCR k ; *49><FENCE {b}1^#7 8 INCR k ; *49><FENCE {b}^# 8 INCR k ; *100>EXISTS k
A! 201 => *STALETOKEN* 0
A FENCE res:7 9 INCR k => 1
A& <ONCE c 1^# INCR {a}n ; *299>GET {a}n
A! 300 => *"300"
)text";

}  // namespace coterie::trial
