// The dialogues (dialogue.h) about what a node answers itself or by asking the others: connections, users,
// subscriptions, tracking, and the description of the cluster.
#include "coterie/tools/trial/clients/dialogue.h"

namespace coterie::trial {

const std::string_view connection_dialogues = R"text(
# names
A CLIENT SETNAME ^ => OK
A CLIENT GETNAME => "^"
A CLIENT SETINFO LIB-NAME ^lib => OK
A CLIENT SETNAME "two words" => (error) ERR Client names cannot contain *
A SELECT 5 => OK
A CLIENT INFO => "id=* name=^ * db=5 *lib-name=^lib *"
A CLIENT LIST => "*name=^ *"

# clients of other nodes (calm)
A CLIENT SETNAME ^ => OK
A CLIENT ID => ^^
B CLIENT LIST => "*id=^^ *name=^ *"
B CLIENT LIST ID ^^ => "id=^^ *name=^ *"
B CLIENT KILL ID ^^ => 1
A? PING => closed
B CLIENT KILL ID ^^ => 0

# questions about nobody
A CLIENT KILL ADDR nobody:1 => 0
A CLIENT UNBLOCK 999999999 => 0
A PUBSUB NUMSUB ^ ^other => ["^", 0, "^other", 0]
A PUBSUB CHANNELS ^* => []
A PUBSUB SHARDNUMSUB ^ => ["^", 0]
A PUBSUB NUMPAT => *
A ECHO ^ => "^"

# unblocking
A CLIENT ID => ^^
A& BLPOP ^:list 0 => nil
B. ^:list => waiter
B? CLIENT UNBLOCK ^^ => 1
A PING => PONG

# a client that leaves while it waits
A& BLPOP ^:list 0 => nil
B. ^:list => waiter
A-
B. ^:list => nobody

# a timeout (calm)
A BLPOP ^:a ^:b 0.02 => nil
A XREAD BLOCK 20 STREAMS ^:a $ => nil

# reset
A HELLO 3 SETNAME ^ => {*"proto": 3*}
A SELECT 5 => OK
A CLIENT TRACKING ON => OK
A MULTI => OK
A GET ^ => QUEUED
A RESET => RESET
A CLIENT GETREDIR => -1
A CLIENT INFO => "* db=0 *multi=-1 *resp=2*"
A EXEC => (error) ERR EXEC without MULTI

# protocols
A HELLO 4 => (error) NOPROTO *
A HGETALL ^ => []
A HELLO 3 => {"server": *}
A HGETALL ^ => {}
A SMEMBERS ^ => set()
A HELLO 2 => ["server", *]
A SMEMBERS ^ => []
A QUIT => OK

# wrong commands
A GET => (error) ERR wrong number of arguments for 'get' command
A NOSUCH ^ => (error) ERR unknown command 'NOSUCH'*
A CLIENT NOSUCH => (error) ERR unknown subcommand 'NOSUCH'*
A SELECT 16 => (error) ERR DB index is out of range
A DISCARD => (error) ERR DISCARD without MULTI
A PING ^ => "^"

# descriptions of commands
A COMMAND GETKEYS MSET a 1 b 2 => ["a", "b"]
A COMMAND GETKEYS EVAL "return 1" 2 a b c => ["a", "b"]
A COMMAND GETKEYSANDFLAGS RENAME a b => [["a", *RW*], ["b", *OW*]]
A COMMAND INFO get nosuch => [["get", 2, *readonly*, 1, 1, 1, *], nil]
A COMMAND LIST FILTERBY PATTERN hstr* => ["hstrlen"]
A COMMAND DOCS get => ["get", ["summary", *]]
A ACL CAT hyperloglog => [*"pfadd"*]

# the cluster
A CLUSTER KEYSLOT foo => 12182
A CLUSTER KEYSLOT {foo}bar => 12182
A CLUSTER SLOTS => [[0, 16383, [*]]]
A CLUSTER SHARDS => [["slots", [0, 16383], "nodes", [*]]]
A CLUSTER NODES => "*myself*"
A CLUSTER INFO => "cluster_state:*"
A SENTINEL GET-MASTER-ADDR-BY-NAME nosuch => nil
A ROLE => ["master", *]

# the server
A CONFIG GET maxmemory-polic? => ["maxmemory-policy", *]
A CONFIG GET nosuch => []
A CONFIG SET nosuch 1 => (error) ERR Unknown option *
A CONFIG SET maxmemory-policy nosuch => (error) ERR CONFIG SET failed *
A INFO clients => "# Clients*connected_clients:*"
A SLOWLOG GET 0 => []
A ACL WHOAMI => "default"
A SCRIPT EXISTS ^ => [0]
A FUNCTION LIST LIBRARYNAME ^ => []

# parameters of a node
A CONFIG SET client-output-buffer-limit "pubsub 32mb 8mb 60" slowlog-max-len 77 => OK
A CONFIG GET client-output-buffer-limit => [*, "*pubsub 33554432 *"]
A CONFIG SET slowlog-max-len 5 maxclients many => (error) ERR CONFIG SET failed *
A CONFIG GET slowlog-max-len => ["slowlog-max-len", "77"]

# a monitor
A MONITOR => OK
B DEL ^ => 0
A~ RESET => RESET
B DEL ^ => 0
A ECHO ^ => "^"

# messages
A SUBSCRIBE ^ => ["subscribe", "^", 1]
B PUBLISH ^ one => *
B PUBLISH ^other two => 0
B PUBLISH ^ three => *
A! => ["message", "^", "one"]["message", "^", "three"]
A GET ^ => (error) ERR Can't execute 'get'*
A UNSUBSCRIBE ^ => ["unsubscribe", "^", 0]
A PING => PONG

# patterns and shard channels
A HELLO 3 => {*}
A PSUBSCRIBE ^?x* => push["psubscribe", "^?x*", 1]
A SSUBSCRIBE ^ => push["ssubscribe", "^", 1]
A GET ^ => nil
B PUBLISH ^ lost => 0
B PUBLISH ^axe one => *
A! => push["pmessage", "^?x*", "^axe", "one"]
B SPUBLISH ^ two => *
A! => push["smessage", "^", "two"]
A PUNSUBSCRIBE => push["punsubscribe", "^?x*", 0]
A SUNSUBSCRIBE ^ => push["sunsubscribe", "^", 0]

# counts of subscribers (calm)
A SUBSCRIBE ^ => ["subscribe", "^", 1]
C PSUBSCRIBE ^* => ["psubscribe", "^*", 1]
B PUBSUB NUMSUB ^ => ["^", 1]
B PUBSUB CHANNELS ^* => ["^"]
B PUBLISH ^ one => 2
A UNSUBSCRIBE => ["unsubscribe", "^", 0]
B PUBLISH ^ two => 1
C QUIT => OK
C-
B? PUBLISH ^ three => 0

# leaving what was never joined
A SUNSUBSCRIBE ^ => ["sunsubscribe", "^", 0]
A UNSUBSCRIBE => ["unsubscribe", nil, 0]
A PSUBSCRIBE ^* => ["psubscribe", "^*", 1]
A PING => ["pong", ""]
A RESET => RESET

# a message after a change of users
A SUBSCRIBE ^ => ["subscribe", "^", 1]
B ACL SETUSER ^ on => OK
B PUBLISH ^ one => *
A! => ["message", "^", "one"]
B ACL DELUSER ^ => 1

# logins
A ACL SETUSER ^ on >secret ~^:* +get +acl|whoami +ping => OK
B AUTH ^ wrong => (error) WRONGPASS *
B AUTH ^ secret => OK
B ACL WHOAMI => "^"
B GET ^:own => nil
B GET other => (error) NOPERM *key*
B DEL ^:own => (error) NOPERM *'del'*
A ACL DRYRUN ^ GET ^:own => OK
A ACL DRYRUN ^ DEL ^:own => "*'del'*"
A ACL GETUSER ^ => ["flags", ["on"*"keys", "~^:*", *]
A ACL DELUSER ^ nosuch => 1
B? PING => closed

# a revoked channel
A ACL SETUSER ^ on nopass &^* +@all => OK
B HELLO 3 AUTH ^ any => {*}
B SUBSCRIBE other => (error) NOPERM *channel*
B SUBSCRIBE ^ => push["subscribe", "^", 1]
A ACL SETUSER ^ resetchannels => OK
B? PING => closed
A ACL DELUSER ^ => 1

# selectors
A ACL SETUSER ^ on nopass %R~^:r +@read "(~^:w +del)" => OK
A ACL SETUSER ^ +nosuch => (error) ERR Error in ACL SETUSER *
B AUTH ^ any => OK
B EXISTS ^:r => 0
B DEL ^:w => 0
B DEL ^:r => (error) NOPERM *
B EXISTS ^:r ^:w => (error) NOPERM *
A ACL DELUSER ^ => 1

# killing a user (calm)
A ACL SETUSER ^ on nopass +ping => OK
B AUTH ^ any => OK
C AUTH ^ any => OK
A ACL SETUSER ^ off => OK
D AUTH ^ any => (error) WRONGPASS *
A CLIENT KILL USER ^ => 2
C-
B? PING => closed
A ACL DELUSER ^ => 1

# an unchanged watch
A WATCH ^:a ^:b => OK
A MULTI => OK
A DEL ^:a ^:b => QUEUED
A EXEC => [0] | (error) EXECABORT *

# a watch before reads
A WATCH ^:a => OK
A MULTI => OK
A EXISTS ^:a => QUEUED
A EXEC => [0] | (error) EXECABORT *

# a refused transaction
A MULTI => OK
A MULTI => (error) ERR MULTI calls can not be nested
A GET => (error) ERR wrong number *
A ECHO ^ => QUEUED
A EXEC => (error) EXECABORT *
A MULTI => OK
A SELECT 5 => QUEUED
A DISCARD => OK
A CLIENT INFO => "* db=0 *"

# a changed watch (data)
A WATCH ^:a ^:b => OK
B SET ^:b 1 => OK
A MULTI => OK
A SET ^:a 1 => QUEUED
A EXEC => nil
A WATCH ^:b => OK
B DEL ^:a ^:b => 1
A UNWATCH => OK
A MULTI => OK
A SELECT 5 => QUEUED
A ECHO ^ => QUEUED
A EXISTS ^:b => QUEUED
A EXEC => [OK, "^", 0]
A CLIENT INFO => "* db=5 *"

# tracking (data)
A HELLO 3 => {*}
A CLIENT TRACKING ON => OK
A MGET ^:a ^:b => [nil, nil]
B SET ^:b 1 PX 100000 => OK
A! => push["invalidate", ["^:b"]]
A GET ^:b => "1"
B PEXPIRE ^:b 1 => 1
A! => push["invalidate", ["^:b"]]
A CLIENT TRACKING OFF => OK
A CLIENT TRACKINGINFO => {"flags": *"off"*}

# tracking by choice (data)
A HELLO 3 => {*}
A CLIENT TRACKING ON OPTIN => OK
A GET {^}:a => nil
A CLIENT CACHING YES => OK
A GET {^}:b => nil
A GET {^}:c => nil
B MSET {^}:a 1 {^}:c 1 {^}:b 1 => OK
A! => push["invalidate", ["{^}:b"]]
B DEL {^}:a {^}:b {^}:c => 3

# tracking with exceptions (data)
A HELLO 3 => {*}
A CLIENT TRACKING ON OPTOUT NOLOOP => OK
A CLIENT CACHING NO => OK
A GET {^}:a => nil
A MGET {^}:b {^}:c => [nil, nil]
A SET {^}:b 1 => OK
B MSET {^}:a 1 {^}:c 1 => OK
A! => push["invalidate", ["{^}:c"]]
B DEL {^}:a {^}:b {^}:c => 3

# tracking of prefixes (data)
A HELLO 3 => {*}
A CLIENT TRACKING ON BCAST PREFIX ^:a PREFIX ^:b => OK
B SET ^:c 1 => OK
B SET ^:a1 1 => OK
A! => push["invalidate", ["^:a1"]]
B RENAME ^:c ^:b => OK
A! => push["invalidate", ["^:b"]]
B DEL ^:a1 ^:b => 2

# tracking for another client (data)
A CLIENT ID => ^^
A SUBSCRIBE __redis__:invalidate => ["subscribe", "__redis__:invalidate", 1]
B HELLO 3 => {*}
B CLIENT TRACKING ON REDIRECT ^^ => OK | (error) ERR The client ID you want redirect to does not exist
B MGET ^:a ^:b ^:c ^:d => [nil, nil, nil, nil]
C SET ^:a 1 => OK
A! => ["message", "__redis__:invalidate", ["^:a"]]
C SET ^:b 1 => OK
A! => ["message", "__redis__:invalidate", ["^:b"]]
C SET ^:c 1 => OK
A! => ["message", "__redis__:invalidate", ["^:c"]]
C DEL ^:a ^:b ^:c => 3

# tracking for a client that leaves (data) (calm)
A CLIENT ID => ^^
B HELLO 3 => {*}
B CLIENT TRACKING ON REDIRECT ^^ => OK
A QUIT => OK
A-
B GET ^:a => nil
C SET ^:a 1 PX 1000 => OK
B! => push["tracking-redir-broken", ^^]*

# keyspace events (data)
A CONFIG SET notify-keyspace-events KEA => OK
B PSUBSCRIBE __keyspace@0__:^:* => ["psubscribe", *, 1]
A RPUSH ^:a x => 1
B! => ["pmessage", *, "__keyspace@0__:^:a", "rpush"]
A PEXPIRE ^:a 20 => 1
B! => ["pmessage", *, "expire"]["pmessage", *, "__keyspace@0__:^:a", "expired"]

# reading one's own write (data)
A SET ^:a 1 => OK
A COTERIE READTOKEN => ^^
B COTERIE READONLY AFTER ^^ => OK
B GET ^:a => "1"
B READWRITE => OK
A DEL ^:a => 1
B GET ^:a => nil

# keys of a slot (data)
A SET {foo}^ 1 => OK
B? CLUSTER GETKEYSINSLOT 12182 1000 => [*"{foo}^"*]
B MEMORY USAGE {foo}^ => *
B OBJECT ENCODING {foo}^ => "int"
A DEL {foo}^ => 1
)text";

}  // namespace coterie::trial
