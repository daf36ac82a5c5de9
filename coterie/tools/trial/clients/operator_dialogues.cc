// The dialogues (dialogue.h) about what operators and their tools ask of a node: statistics, users, parameters.
#include "coterie/tools/trial/clients/dialogue.h"

namespace coterie::trial {

const std::string_view operator_dialogues = R"text(
# flags and mistakes of a client
A CLIENT NO-EVICT ON => OK
A CLIENT NO-TOUCH ON => OK
A CLIENT INFO => "* flags=eT *"
A CLIENT NO-TOUCH maybe => (error) ERR syntax error
A CLIENT LIST TYPE nosuch => (error) ERR Unknown client type 'nosuch'
A CLIENT KILL TYPE nosuch => (error) ERR Unknown client type 'nosuch'
A CLIENT PAUSE soon => (error) ERR timeout is not an integer or out of range
A CLIENT SETINFO nosuch x => (error) ERR Unrecognized option 'nosuch'
A CLIENT CACHING YES => (error) ERR CLIENT CACHING can be called only *
A CLIENT TRACKING ON PREFIX a => (error) ERR PREFIX option requires BCAST mode to be enabled
A CLIENT TRACKING ON BCAST PREFIX ab PREFIX a => (error) ERR Prefix 'ab' overlaps *

# clients by their type (calm)
A CLIENT SETNAME ^ => OK
A SUBSCRIBE ^ => ["subscribe", "^", 1]
B CLIENT LIST TYPE pubsub => "*name=^ *sub=1 *"
B CLIENT KILL TYPE normal ADDR nobody:1 => 0
A UNSUBSCRIBE => ["unsubscribe", "^", 0]

# what a node has measured
A ECHO ^ => "^"
A INFO commandstats => "*cmdstat_echo:calls=*"
A NOSUCH => (error) ERR unknown command *
A INFO errorstats => "*errorstat_ERR:count=*"
A LATENCY HISTOGRAM echo => ["echo", ["calls", *"histogram_usec", [*]]]
A LATENCY HISTORY nosuch => []
A LATENCY RESET nosuch => 0
A SLOWLOG GET -2 => (error) ERR count should be greater than or equal to -1
A MEMORY STATS => [*"keys.count", *]
A INFO memory persistence => "# Memory*maxmemory_policy:*# Persistence*loading:0*"
A INFO replication => "# Replication*role:master*"

# rules of users
A ACL SETUSER ^ on >a >b <a %W~^:w %RW~^:b &^ -@all +@hash -hdel +client|id => OK
A ACL GETUSER ^ => [*"passwords", ["3e23e8160039594a33894f6564e1b1348bbd7a0088d42c4acb73eeaed59c009d"], *"%W~^:w ~^:b", *"&^", *]
A ACL USERS => [*"^"*]
A ACL DRYRUN ^ HGET ^:w f => "*key*"
A ACL DRYRUN ^ HSET ^:w f v => OK
A ACL DRYRUN ^ HDEL ^:b f => "*'hdel'*"
A ACL DRYRUN ^ CLIENT LIST => "*'client|list'*"
A ACL SETUSER ^ <a => (error) ERR Error in ACL SETUSER *does not exist
A ACL SETUSER ^ (+get => (error) ERR Unmatched parenthesis *
A ACL SETUSER ^ reset => OK
A ACL GETUSER ^ => ["flags", ["off"*"passwords", [], "commands", "-@all", "keys", "", *]
A ACL DELUSER ^ => 1
A ACL DELUSER default => (error) ERR The 'default' user cannot be removed

# a script of a restricted user (data)
A ACL SETUSER ^ on nopass ~^:own +eval +get +multi +exec +publish +sort &^own => OK
B AUTH ^ any => OK
B EVAL "return redis.call('get', ARGV[1])" 0 ^:other => (error) *key*
B EVAL "return redis.call('set', KEYS[1], 1)" 1 ^:own => (error) *run this command*
B EVAL "return redis.call('publish', ARGV[1], 1)" 0 ^other => (error) *channel*
B EVAL "return redis.acl_check_cmd('del', KEYS[1])" 1 ^:own => nil
B SORT ^:own BY ^:* => (error) *denied*
B MULTI => OK
B GET ^:other => (error) NOPERM *
B EXEC => (error) EXECABORT Transaction discarded because of previous errors.
A ACL DELUSER ^ => 1

# a denial in the log (calm)
A ACL SETUSER ^ on nopass +acl|log => OK
B AUTH ^ any => OK
B GET ^ => (error) NOPERM *
B ACL LOG 128 => [*"reason", "command", "context", "toplevel", "object", "get", "username", "^", *]
B MGET ^:a ^:b ^:c => (error) NOPERM *
B ACL LOG 128 => [*"object", "mget", "username", "^", *]
A ACL DELUSER ^ => 1

# commands of a node in a transaction
A MULTI => OK
A CLIENT SETNAME ^ => QUEUED
A CLIENT GETNAME => QUEUED
A CONFIG GET databases => QUEUED
A CLUSTER KEYSLOT foo => QUEUED
A PUBSUB NUMSUB ^ => QUEUED
A PUBLISH ^ x => QUEUED
A WATCH ^ => (error) ERR WATCH inside MULTI is not allowed
A DISCARD => OK
A MULTI => OK
A CLIENT SETNAME ^ => QUEUED
A CLIENT GETNAME => QUEUED
A CONFIG GET databases => QUEUED
A PUBLISH ^ x => QUEUED
A EXEC => [OK, "^", ["databases", "16"], 0]

# keys in commands
A COMMAND GETKEYS XREAD COUNT 1 STREAMS a b 0 0 => ["a", "b"]
A COMMAND GETKEYS ZUNIONSTORE d 2 a b WEIGHTS 1 2 => ["d", "a", "b"]
A COMMAND GETKEYS SORT a BY x STORE d => ["a", "d"]
A COMMAND GETKEYS GEORADIUS a 0 0 1 m STORE d => ["a", "d"]
A COMMAND GETKEYS PING x => (error) ERR The command has no key arguments
A COMMAND GETKEYS GET => (error) ERR Invalid number of arguments specified for command
A COMMAND LIST FILTERBY ACLCAT hyperloglog => [*"pfmerge"*]
A COMMAND INFO client|id => [["client|id", 2, *]]

# the primary of a sentinel
A SENTINEL GET-MASTER-ADDR-BY-NAME mymaster => ["*", "*"] | nil
A SENTINEL MASTER mymaster => ["name", "mymaster", *"flags", "*master*]
A SENTINEL MASTER nosuch => (error) ERR No such master with that name
A CLUSTER COUNTKEYSINSLOT 16384 => (error) ERR Invalid slot
A CLUSTER REPLICAS nosuch => (error) ERR Unknown node nosuch
A CLUSTER MYID => ^^
A CLUSTER NODES => "*^^ *myself*"

# parameters in other forms
A CONFIG SET latency-tracking-info-percentiles "50 99.5" => OK
A CONFIG GET latency-tracking-info-percentiles => ["latency-tracking-info-percentiles", "50 99.5"]
A CONFIG SET latency-tracking-info-percentiles 101 => (error) ERR CONFIG SET failed *
A CONFIG SET notify-keyspace-events Q => (error) ERR CONFIG SET failed *
A CONFIG SET slowlog-max-len 5 slowlog-max-len 6 => (error) ERR *uplicate*
A CONFIG SET databases 4 => (error) ERR CONFIG SET failed *
A FT.CONFIG GET DEFAULT_DIALECT => [[*DEFAULT_DIALECT*, "1"]]
)text";

}  // namespace coterie::trial
