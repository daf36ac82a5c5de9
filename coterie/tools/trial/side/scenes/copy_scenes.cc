// The scenes (play.h) about exports, and a Redis that follows.
#include "coterie/tools/trial/side/scenes/scenes.h"

namespace coterie::trial {

const std::string_view copy_scenes = R"text(
# a Redis follows
: found 3
A& SET a 1 ; SELECT 5 ; SET b 2 PXAT 1800000000000 ; ACL SETUSER u on nopass %R~* &* +@all -coterie|backup
A! 4 => OK OK OK OK
A COTERIE FOLLOWERS WAIT 100 => (error) TRYAGAIN no Redis follows this node*
A COTERIE FOLLOWERS WAIT 0 => (error) ERR WAIT takes a number of milliseconds from 1 to 86400000
F PSYNC ? -1 => (error) ERR PSYNC is only for a Redis from 7.0 on *
F& AUTH u x ; REPLCONF listening-port 6379 ; REPLCONF capa eof capa psync2 ; PSYNC ? -1
F! 4 => OK OK OK (error) NOPERM a follower holds all data*
A ACL SETUSER u +coterie|backup => OK
F& REPLCONF ip-address redis-6.2 ; PSYNC ? -1
F! 2 => OK (error) ERR 'redis-6.2' cannot follow*
F REPLCONF ip-address redis-7.4 => OK
F& PSYNC ? -1
F= => FULLRESYNC
A COTERIE FOLLOWERS => [["address", "127.0.0.1:6379", "target", "redis-7.4", "state", "starting", "resumed", 0, "lag_ms", nil, "losses", []]]
F= => file REDIS0012 0:a 5:b@1800000000000
A SET b 3 => OK
A& COTERIE FOLLOWERS WAIT 5000
A. 200 => nothing
F= => [SELECT 5][SET b 3]*
F= 100 => nothing
A. 0 => OK
A& SET c 3 ; DEL b
A! 2 => OK 1
F= => *[SET c 3]*
F= 150 => nothing | *b]*
A COTERIE FOLLOWERS => [[*"state", "following", "resumed", 0, "lag_ms", <0..400>, "losses", []]]
A COTERIE FOLLOWERS WAIT 300 => (error) TRYAGAIN 127.0.0.1:6379 has not caught up yet
A& SET c 4 ; COTERIE FOLLOWERS WAIT 5000
F- leaves
A! 2 => OK (error) TRYAGAIN a follower has left*
F@ ^i
F& AUTH u x ; REPLCONF listening-port 6379 ip-address redis-7.4 capa eof capa psync2
F! 2 => OK OK
F& PSYNC ^p
F= => CONTINUE
F= => *[SET c 4]* && !*[SET a*
B@ ^i
B COTERIE FOLLOWERS => [[*"resumed", 1, *]]
A SET d 5 => OK
F= refuses => *[SET d 5]*
F= refuses => [SELECT 5][SET d 5]
F= => closed
: told ^i => *follower 127.0.0.1:6379 closed: it has refused a command*
F@ ^j
F& AUTH u x ; REPLCONF listening-port 6379 ip-address redis-7.4 capa eof capa psync2
F! 2 => OK OK
F& PSYNC ^p
F= => FULLRESYNC
F= => file REDIS0012 0:a 5:c 5:d
A ACL SETUSER u resetchannels => OK
F= => closed

# followers of other versions
: found 1
A& SET large <x*200000> ; FUNCTION LOAD "#!lua name=l\nredis.register_function('f', function() return 1 end)" ; JSON.SET j $ 1
A! 3 => OK "l" OK
F@ 1 from 10.0.0.9
F REPLCONF listening-port 1 version 9.0.0 capa eof capa psync2 => OK
F& PSYNC ? -1
F! 2 => (error) NOMASTERLINK valkey-9.0.0 cannot hold all data* closed
A COTERIE FOLLOWERS => [["address", "10.0.0.9:1", *"state", "refused", *"losses", ["*JSON*"]]]
A COTERIE FOLLOWERS WAIT 100 => (error) TRYAGAIN 10.0.0.9:1 is refused*
: told 1 => follower 10.0.0.9:1 is refused (JSON*
F@ 1 from 10.0.0.9
F REPLCONF listening-port 1 version 9.0.0 ip-address accept-loss capa eof capa psync2 => OK
F& PSYNC ? -1
F= => FULLRESYNC
F= => file VALKEY080 0:j 0:large library
A SET k 1 => OK
F= => *[SET k 1]*
A COTERIE FOLLOWERS => [["address", "10.0.0.9:1", "target", "valkey-9.0.0", *"losses", ["*JSON*"]]]
: told 1 => follower 10.0.0.9:1, taken for valkey-9.0.0, cannot hold all data: * && !*hold all data*hold all data*
A& COTERIE FOLLOWERS WAIT 1000
B SET k 2 => OK
F= => *[SET k 2]*
F= 100 => nothing
A! => (error) INCOMPLETE 10.0.0.9:1 has caught up, but valkey-9.0.0 cannot hold all data*
A INFO replication => *connected_slaves:1*slave0:ip=10.0.0.9,port=1,state=online,offset=*,lag=0*
A ROLE => ["master", *, [["10.0.0.9", "1", *]]]
A CLIENT LIST TYPE replica => *flags=S*
A& SET k 3 ; WAIT 1 0
F= => *[SET k 3]*
F= 100 => nothing
A! 2 => OK 1
A DEL j => 1
F@ 1
F REPLCONF listening-port 2 capa eof capa psync2 capa rdb-channel-repl => OK
F& PSYNC ^p
F= => FULLRESYNC
F= => file REDIS0012 0:k 0:large library
G& REPLCONF listening-port 3 ip-address redis-7 capa eof capa psync2 ; PSYNC ? -1
H& REPLCONF listening-port 4 capa eof capa psync2 ; PSYNC ? -1
I& REPLCONF listening-port 5 capa eof capa psync2 ; PSYNC ? -1
J& REPLCONF listening-port 6 capa eof capa psync2 ; PSYNC ? -1
J! 2 => OK (error) NOMASTERLINK this node has 4 followers already*
A COTERIE FOLLOWERS => [["address", "127.0.0.1:2", "target", "redis-8.0", *], ["address", "redis-7:3", "target", "redis-7.0", *]]
H& REPLCONF ACK 999999
H< => *FULLRESYNC*
H! => closed
: told 1 => *follower 127.0.0.1:4 closed: it has acknowledged more than it was sent*
A CONFIG SET timeout 1 => OK
G< => *FULLRESYNC*
G. 55000 => nothing
G. 6000 => closed
: told 1 => *follower redis-7:3 closed: it has been silent for a minute*

# exports
: found 3
A& SET a 1 ; SET large <x*200000> ; SELECT 5 ; SET b 2 PXAT 1800000000000 ; FUNCTION LOAD "#!lua name=l\nredis.register_function('f', function() end)"
A! 5 => OK OK OK OK "l"
A ACL SETUSER u on nopass ~* +@all -dump => OK
B@ ^i
B SYNC => (error) ERR Coterie replicates through Raft*
B REPLCONF rdb-only 1 => OK
B SYNC => (error) ERR Coterie replicates through Raft*
B REPLCONF rdb-for nobody => (error) ERR rdb-for takes *
B REPLCONF nosuch 1 => (error) ERR Coterie replicates through Raft*
B REPLCONF capa eof rdb-for redis-7.0 => OK
B- stalls
B& SYNC
A SET later 1 => OK
C@ ^i
C& REPLCONF capa eof rdb-only 1 ; SYNC
C! 3 => OK (error) TRYAGAIN this node is already sending an RDB file* closed
C@ ^i
C REPLCONF capa eof rdb-only 1 rdb-filter-only functions => OK
C& SYNC
C= => file REDIS00* library && !*:a *
B- reads
B= => file REDIS0010 0:a 0:large 5:b@1800000000000 library
B! => closed
B@ ^j
B& AUTH u x ; REPLCONF capa eof rdb-only 1 ; SYNC
B! 4 => OK OK (error) NOPERM an RDB file holds all data* closed
A COTERIE SHARD ADD 2 => !(error)*
A? COTERIE SHARD LIST => "{"sharded":true,*"settled":true,*
B@ ^j
B REPLCONF capa eof rdb-only 1 rdb-for redis-7.2 => OK
B& SYNC
B= => file REDIS0011 0:a 0:large 5:b@1800000000000 5:later library
F& REPLCONF listening-port 1 capa eof capa psync2 ; PSYNC ? -1
F! 2 => OK (error) NOMASTERLINK *

# copies of values on disk
: flags all tiering yes
: found 1
A& SET a <a*150000> ; SET b <b*150000> ; SET c <c*150000>
A! 3 => OK OK OK
A? INFO tiering => *tiering_stored_values:<3..3>*
: wait 200
B REPLCONF capa eof rdb-only 1 rdb-for redis-7.2 => OK
B& SYNC
B= => file REDIS0011 0:a 0:b 0:c
B! => closed
F REPLCONF listening-port 1 capa eof capa psync2 => OK
F& PSYNC ? -1
F= => FULLRESYNC
F= => file REDIS0010 0:a 0:b 0:c
A SET d <d*1000> => OK
F= => *[SET d <d*54>]*
C REPLCONF capa eof rdb-only 1 => OK
C- stalls
C& SYNC
: wait 14000
D& REPLCONF capa eof rdb-only 1 ; SYNC
D! 3 => OK (error) TRYAGAIN this node is already sending * closed
: wait 2000
E REPLCONF capa eof rdb-only 1 => OK
E& SYNC
E= => file * 0:a 0:b 0:c 0:d
C! => closed

# an unfinished import
: found 3
A COTERIE IMPORT BEGIN 1 source RESTART ALONE => !(error)*
A COTERIE IMPORT STEP 1 1 position 0 3 SET foo 1 => !(error)*
B@ ^i
B GET foo => (error) LOADING *import*
B INFO persistence => *loading:1*
B CLUSTER COUNTKEYSINSLOT 12182 => (error) LOADING *import*
B& MULTI ; ECHO x ; EXEC
B! 3 => OK QUEUED ["x"]
B EVENTUAL SET k 1 => (error) *import*
B COTERIE IMPORT READ => OK
B& GET foo ; CLUSTER COUNTKEYSINSLOT 12182 ; RESET ; GET foo
B! 4 => "1" 1 RESET (error) LOADING *
C& REPLCONF capa eof rdb-only 1 ; SYNC
C! 3 => OK (error) LOADING *import* closed
F& REPLCONF listening-port 1 capa eof capa psync2 ; PSYNC ? -1
F! 2 => OK (error) LOADING *import*
A COTERIE IMPORT END => !(error)*
B GET foo => "1"

# a Redis follows one group
: found 3
A COTERIE SHARD ADD 1 COPIES 2 RATE 0 => !(error)*
A? COTERIE SHARD LIST => "{"sharded":true,*"settled":true,*"members":[<a>,<b>]*
A SET a 1 => OK
A EVAL "return 6 - ARGV[1] - ARGV[2]" 0 ^a ^b => <c>
F@ ^c
F& REPLCONF listening-port 1 capa eof capa psync2 ; PSYNC ? -1
F! 2 => OK (error) NOMASTERLINK this node does not hold group 2: follow one of the nodes ^a, ^b
: wait 200
F@ ^a
F REPLCONF listening-port 1 capa eof capa psync2 => OK
F& PSYNC ? -1
F= => FULLRESYNC
F= => file REDIS0010 0:a
A SET b 2 => OK
F= => *[SET b 2]*
F@ ^b
A SET c 3 => OK
F REPLCONF listening-port 1 capa eof capa psync2 => OK
F& PSYNC ^p
F= => CONTINUE
F= => *[SET c 3]* && !*[SET b 2]*
)text";

}  // namespace coterie::trial
