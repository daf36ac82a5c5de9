// The scenes (play.h) about what operators ask of a node: statistics, parameters and maintenance.
#include "coterie/tools/trial/side/scenes/scenes.h"

namespace coterie::trial {

const std::string_view operator_scenes = R"text(
# hot keys
: flags all command-us 50
: found 3
A HOTKEYS GET => nil
A HOTKEYS STOP => nil
A HOTKEYS START COUNT 1 => (error) ERR METRICS parameter is required
A HOTKEYS START METRICS 2 CPU => (error) ERR METRICS count does not match *
A HOTKEYS START METRICS 2 NET NET => (error) ERR METRICS NET defined more than once!
A HOTKEYS START METRICS 1 CPU COUNT 65 => (error) ERR COUNT must be between 1 and 64
A HOTKEYS START METRICS 1 CPU SLOTS 1 1 => (error) ERR SLOTS parameter cannot be used in non-cluster mode
A HOTKEYS START METRICS 2 CPU NET COUNT 2 => OK
B@ ^i
B HOTKEYS START METRICS 1 CPU => (error) ERR hotkey tracking session already in progress
B HOTKEYS RESET => (error) ERR hotkey tracking session in progress*
A SET a <x*100> => OK
B GET a => "<x*100>"
B MGET b c => [nil, nil]
B INCR b => 1
B& INCR b ; INCR b ; INCR b
B! 3 => 2 3 4
B INFO hotkeys => *hotkeys-tracking-active:1*
B HOTKEYS STOP => OK
A GET a => "<x*100>"
A HOTKEYS GET => [["tracking-active", 0, "sample-ratio", 1, "selected-slots", [[0, 16383]], *"net-bytes-all-commands-all-slots", 399, *]]
A HOTKEYS GET => [[*"total-net-bytes", 399, "by-cpu-time-us", ["b", 225, "a", 100], "by-net-bytes", ["a", 261, "b", 119]]]
A HOTKEYS RESET => OK
B HOTKEYS GET => nil
A HOTKEYS START METRICS 1 NET DURATION 1 SAMPLE 2 => OK
A& <GET c ; *59>GET c
A! 60 => <nil *59>nil
A HOTKEYS GET => [["tracking-active", 1, "sample-ratio", 2, *"net-bytes-all-commands-all-slots", 1380, *"total-net-bytes", <150..1230>, "by-net-bytes", ["c", <x>]]]
: wait 1100
B GET d => nil
B HOTKEYS GET => [["tracking-active", 0, *"collection-duration-ms", 1000, *"by-net-bytes", ["c", ^x]]]
A HOTKEYS START METRICS 1 NET COUNT 1 => OK
A& GET a ; EXISTS <k^# *4200>k ; GET a ; HOTKEYS GET
A! 4 => "<x*100>" 0 "<x*100>" [[*"by-net-bytes", ["a", 256]]]

# slow commands
: flags all command-us 3000
: found 1
A CLIENT SETNAME me => OK
A SLOWLOG LEN => 0
A LATENCY DOCTOR => "Spikes are not recorded*"
A CONFIG SET slowlog-log-slower-than 3001 => OK
A ECHO x => "x"
A SLOWLOG LEN => 0
A CONFIG SET slowlog-log-slower-than 3000 slowlog-max-len 3 => OK
A SET k <x*129> => OK
A SLOWLOG GET 1 => [[1, <1700000000..1700000099>, <3000..9000>, ["SET", "k", "<x*128>... (1 more bytes)"], "127.0.0.1:1001", "me"]]
A del <k *30>k => 1
A slowlog get 1 => [[3, *["del", <"k", *30>"k"], *]]
A DEL <k *31>k => 0
A SLOWLOG GET 1 => [[5, *["DEL", <"k", *30>"... (2 more arguments)"], *]]
A HELLO 2 AUTH default secret SETNAME me => [*]
A SLOWLOG GET -1 => [[7, *["HELLO", "2", "AUTH", "(redacted)", "(redacted)", "SETNAME", "me"], *], [6, *["SLOWLOG", "GET", "1"], *], [5, *"me"]]
A CONFIG SET slowlog-log-slower-than -1 slowlog-max-len 2 => OK
A SLOWLOG LEN => 2
A SLOWLOG RESET => OK
A SLOWLOG GET => []
A CONFIG SET latency-monitor-threshold 3 => OK
A ECHO x => "x"
: wait 1000
A ECHO x => "x"
A ECHO x => "x"
A LATENCY LATEST => [["command", <x>, 3, 3], ["fast-command", <t>, 3, 3]]
A LATENCY HISTORY fast-command => [[<x>, 3], [^t, 3]] | [[<x>, 3], [<x>, 3], [^t, 3]]
A LATENCY GRAPH fast-command => "fast-command - high 3 ms, low 3 ms (all time high 3 ms)* s ago      3 ms <#*50>*"
A LATENCY GRAPH nosuch => (error) ERR No samples available for event 'nosuch'
A CONFIG SET latency-monitor-threshold 4 => OK
A LATENCY RESET fast-command nosuch => 1
A ECHO x => "x"
A LATENCY DOCTOR => "command - high 3 ms*SLOWLOG GET names them*" && !*fast-command*
A LATENCY RESET => 1
A CONFIG RESETSTAT => OK
A& ECHO x ; ECHO y ; ECHO ; CLIENT ID ; SET k x ; INCR k ; GET k ; GET none ; GET none ; LPUSH k x ; MULTI ; INCR k ; SELECT 99 ; EXEC
A! 14 => "x" "y" (error) * 1 OK (error) * "x" nil nil (error) WRONGTYPE * OK QUEUED QUEUED [(error) *, (error) *]
A INFO commandstats => *echo:calls=2,usec=6000,usec_per_call=3000.00,rejected_calls=1,failed_calls=0*exec:calls=1,*incr:calls=2,*failed_calls=2* && !*slowlog*
A INFO errorstats => *errorstat_ERR:count=<4..4>*errorstat_WRONGTYPE:count=<1..1>*
A INFO stats => *total_connections_received:0*total_commands_processed:<17..17>*keyspace_hits:<1..1>*keyspace_misses:<2..2>*total_error_replies:<5..5>*
A LATENCY HISTOGRAM client echo nosuch => ["client|id", ["calls", 1, "histogram_usec", [4194, 1]], "echo", ["calls", 2, "histogram_usec", [4194, 2]]]
A INFO latencystats => *latency_percentiles_usec_echo:p50=<3000..3200>.*,p99=<3000..3200>.*,p99.9=*
A& CONFIG SET latency-tracking no ; CONFIG RESETSTAT ; ECHO x ; LATENCY HISTOGRAM
A! 4 => OK OK "x" []
A INFO stats => *total_net_input_bytes:<25..25>*total_net_output_bytes:<16..21>*
A EVAL "redis.pcall('incr', 'k') redis.pcall('decr', 'k') return 1" 0 => 1
A EVAL "return redis.error_reply('MINE x')" 0 => (error) MINE x
A INFO errorstats => *errorstat_ERR:count=<2..2>*errorstat_MINE:count=<1..1>*
A& <EVAL "return redis.error_reply(ARGV[1] .. ' x')" 0 E^# ; *130>INFO errorstats
A! 131 => *errorstat_E129:count=<1..1>*errorstat_ERR:count=<6..6>*
A CONFIG SET request-rate-per-address 100 => OK
B@ 1 from 10.0.0.1
B PING => PONG
B& PING
B. 150 => nothing
B. 100 => PONG

# monitors
: found 3
A ACL SETUSER u on nopass ~own:* &own +monitor +ping => OK
M MONITOR => OK
N& AUTH u secret ; MONITOR
N! 2 => OK OK
M! => * [0 127.0.0.1:1014] "AUTH" "(redacted)" "(redacted)"
A& select 3 ; config get hz
A! 2 => OK [*]
M! => 17000000<x> [3 127.0.0.1:1001] "select" "3"
A SET own:a "a\"\\\n\x01\xfe" => OK
M! => * [3 127.0.0.1:1001] "SET" "own:a" "a\"\\\n\x01\xfe"
N! => * "SET" "own:a" *
A MGET own:a other => [*]
M! => * "MGET" "own:a" "other"
A EVAL "return redis.call('del', 'own:a')" 0 => 1
M! 2 => * [3 127.0.0.1:1001] "EVAL" * [3 lua] "DEL" "own:a"
N! => * [3 lua] "DEL" "own:a"
B@ ^i
B GET k => nil
B& MULTI ; INCR k ; EXEC ; PUBLISH other x ; PUBLISH own x
B! 5 => OK QUEUED [1] 0 0
M! 5 => * [0 node:^i] "multi" * [0 node:^i] "incr" "k" * [0 node:^i] "exec" * "other" "x" * "publish" "own" "x"
N! => * "publish" "own" "x"
M GET k => (error) ERR Replica can't interact with the keyspace
A CLIENT LIST => *addr=127.0.0.1:1013 * flags=O *
B ACL SETUSER u -monitor => OK
N! => closed
M RESET => RESET
A DEL k => 0
M GET k => "1"

# parameters
: flags all config-file yes
: found 3
B@ ^i
A CONFIG SET maxmemory 1gb timeout 70 hash-max-ziplist-entries 5 LUA-TIME-LIMIT 9 => OK
A CONFIG GET MaxMemory timeout *-max-*-entries => ["MaxMemory", "1073741824", "hash-max-listpack-entries", "5", "hash-max-ziplist-entries", "5", *"timeout", "70", *]
B? CONFIG GET maxmemory timeout => ["maxmemory", "1073741824", "timeout", "0"]
A CONFIG REWRITE => OK
: told ^h => maxmemory 1073741824; busy-reply-threshold 9; timeout 70; hash-max-listpack-entries 5;*
A CONFIG SET timeout 5 maxmemory lots => (error) ERR CONFIG SET failed (possibly related to argument 'maxmemory')*
A CONFIG SET timeout 5 hz => (error) ERR syntax error | (error) ERR wrong number *
A CONFIG SET timeout -1 => (error) ERR CONFIG SET failed *
A CONFIG SET lua-time-limit 1 busy-reply-threshold 1 => (error) *duplicate parameter
A CONFIG SET tls-port 1 => (error) *can't set immutable config
A CONFIG SET appendonly no => (error) *can't set immutable config
A CONFIG SET appendonly yes port 7379 databases 16 => OK
A CONFIG GET timeout *port => ["port", "7379", "timeout", "70", "tls-port", "0"]
A& MULTI ; CONFIG SET maxmemory 2gb ; CONFIG SET timeout 80 ; CONFIG SET maxmemory 3gb timeout 90 ; EXEC ; CONFIG GET maxmemory timeout
A! 6 => OK <QUEUED *3>[OK, OK, (error) *by separate commands] ["maxmemory", "2147483648", "timeout", "80"]
A CONFIG SET save "60 1 300" => (error) *Invalid save parameters
A CONFIG SET save "60 -1" => (error) *Invalid save parameters
A CONFIG SET save "60 0" maxmemory-clients 100% reported-redis-version 8.255.0 => OK
A CONFIG GET save maxmemory-clients => ["maxmemory-clients", "100%", "save", "60 0"]
A HELLO => ["server", "redis", "version", "8.255.0", *]
A CONFIG SET maxmemory-clients 101% => (error) *less or equal to 100
A CONFIG SET reported-redis-version 8.256.0 => (error) *three numbers*
A CONFIG SET reported-redis-version 8.2 => (error) *three numbers*
A CONFIG SET client-output-buffer-limit "normal 0 1mb 60" => (error) *soft limits have no effect*
A CONFIG SET client-output-buffer-limit "normal 1mb 0" => (error) *Wrong number of arguments*
A CONFIG SET client-output-buffer-limit "master 1mb 0 0" => (error) *Invalid client class*
A CONFIG SET client-output-buffer-limit "normal 2mb 0 0 replica 1 0 0 pubsub 0 0 0" maxmemory-clients 3mb => OK
A CONFIG GET client-o* maxmemory-c* => [*, "normal 2097152 0 0 slave 0 0 0 pubsub 67108864 0 0", "maxmemory-clients", "3145728"]
A CONFIG SET eventual-backlog-max 0 => OK
A EVENTUAL SET k 1 => (error) *
A& SET k 1 ; SET t 1 EX 100 ; SELECT 15 ; SET k 1 ; INFO keyspace
A! 5 => OK OK OK OK "# Keyspace*db0:keys=2,expires=1,*db15:keys=1,expires=0,*"
: wait 2000
B TOUCH t => 1
A OBJECT IDLETIME k => <2..3>
A& CLIENT NO-TOUCH ON ; GET k ; OBJECT IDLETIME k ; CLIENT NO-TOUCH OFF ; GET k ; OBJECT IDLETIME k ; OBJECT IDLETIME t ; OBJECT FREQ k
A! 8 => OK "1" <2..3> OK "1" <0..1> nil (error) ERR An LFU maxmemory policy is not selected*
A CONFIG SET maxmemory-policy allkeys-lfu => OK
A& MULTI ; OBJECT FREQ k ; OBJECT IDLETIME k ; EXEC
A! 4 => OK QUEUED QUEUED [<1..9>, (error) ERR An LFU maxmemory policy is selected*]
A INFO memory => *maxmemory:2147483648*maxmemory_human:2.00G*maxmemory_policy:allkeys-lfu*memory_level:ok*memory_pressure:none*
A MEMORY STATS => [*"keys.count", 3, *]
A MEMORY DOCTOR => *Nothing stands out*
A MEMORY PURGE => OK
A INFO => "# Server*uptime_in_seconds:<2..9>*# Clients*# Errorstats*# Keyspace*# Coterie*node:^h*ready:1*members:3*" && !*# Commandstats*
A CONFIG SET maxmemory 1 maxmemory-policy noeviction => OK
A& MULTI ; GET k ; SET k 2 ; EXEC
A! 4 => OK QUEUED (error) OOM * (error) EXECABORT *

# maintenance
: flags all debug yes
: found 1
A& SET k 1 ; BGSAVE ; BGSAVE ; BGSAVE SCHEDULE
A! 4 => OK Background saving started (error) ERR Background save already in progress Background saving scheduled
A BGSAVE NOW => (error) ERR syntax error
: wait 2000
A& SET k 2 ; SAVE ; INFO persistence
A! 3 => OK OK *loading:0*rdb_changes_since_last_save:0*rdb_bgsave_in_progress:0*rdb_last_save_time:<t>*rdb_last_bgsave_status:ok*
A LASTSAVE => ^t && <1700000002..1700000009>
A BGREWRITEAOF => Background append only file rewriting started
A COTERIE BACKUP RECORD TAKEN 1700000001000 => OK
A COTERIE BACKUP RECORD TAKEN 5000 => OK
A COTERIE BACKUP RECORD VERIFIED 7000 => OK
A COTERIE BACKUP RECORD TAKEN 0 => (error) ERR value is not an integer or out of range
A INFO persistence => *backup_last_time:<1700000001..1700000001>*backup_last_verified_time:<7..7>*
A COTERIE BACKUP RECORD VERIFIED 1800000000000 => OK
A INFO persistence => *backup_last_time:<1700000002..1700000009>*backup_last_verified_time:<1700000002..1700000009>*
A COTERIE BACKUP GROUPLOG 2 1 1 => (error) ERR this connection reads no backup*
A COTERIE BACKUP LOG -1 => (error) ERR syntax error
A COTERIE BACKUP PROTECTION => 0
A COTERIE ERASE => OK
A INFO persistence => *erase_in_progress:0*erase_last_time:<1700000002..1700000019>*erase_overdue:0*
A DEBUG PROTOCOL map => [0, 0, 1, 1, 2, 0]
A DEBUG ERROR "MINE x" => (error) MINE x
A DEBUG SLEEP 0.25 => OK
A DEBUG SLEEP 60.001 => (error) ERR DEBUG SLEEP takes 0 to 60 seconds
A DEBUG SLEEP => (error) ERR unknown subcommand or wrong number of arguments for 'SLEEP'. Try DEBUG HELP.
B@ 1 from 10.0.0.1
B DEBUG HELP => (error) ERR DEBUG command not allowed*
A SLOWLOG HELP => [SLOWLOG <subcommand> *, GET [<count>],     The newest *,     microseconds *, LEN, *, HELP,     Print this help.]
A COMMAND HELP => [COMMAND *, (no subcommand),     All commands *, COUNT, *]
A MODULE LIST => [["name", *, "ver", <x>, "path", "", "args", []]*]
A REPLICAOF NO ONE => OK
A REPLICAOF no 1 => (error) ERR Coterie replicates through Raft*
A CONFIG REWRITE => (error) ERR The server is running without a config file
A COMMAND INFO mset => [["mset", -3, [write, denyoom], 1, -1, 2, [@write, @string, @slow], ["request_policy:multi_shard", "response_policy:all_succeeded"], *]]
A COMMAND INFO mset => *[["flags", [OW, update], "begin_search", ["type", "index", "spec", ["index", 1]], *"range", "spec", ["lastkey", -1, "keystep", 2, "limit", 0]]]], []]]
A COMMAND INFO eval => [["eval", -3, [*no_mandatory_keys, movablekeys], 0, 0, 0, *"keynum", "spec", ["keynumidx", 0, "firstkey", 1, "keystep", 1]]]], []]]
A COMMAND INFO xread => *["type", "keyword", "spec", ["keyword", "STREAMS", "startfrom", 1]], *["lastkey", -1, "keystep", 1, "limit", 2]*
A COMMAND DOCS del => ["del", [*"group", "generic", "arguments", [["name", "key", "type", "key", "flags", [multiple]]]]]
A COMMAND DOCS hello => *"type", "block", "flags", [optional], *["name", "clientname", "type", "string", "token", "SETNAME", "flags", [optional]], ["name", "WHOLECLUSTER", "type", "pure-token", "token", "WHOLECLUSTER", "flags", [optional]]]]]]]
A COMMAND DOCS bgsave shutdown => *"type", "pure-token", "token", "SCHEDULE", "flags", [optional]]*"type", "oneof", "flags", [optional], *"NOSAVE"*"SAVE"*
A COMMAND GETKEYS ONCE c 1 MSET a 1 b 2 => ["a", "b"]
A COMMAND LIST FILTERBY MODULE x => []
A COMMAND LIST FILTERBY PATTERN slowlog|?e* => ["slowlog|get", "slowlog|len", "slowlog|reset", "slowlog|help"]
A EVAL "redis.log(redis.LOG_WARNING, 'hello')" 0 => nil
A SET v <v*3000> => OK
A GET v => "<v>"
A& MGET <v none *120>v ; PING
A! 2 => [<"^v", nil, *120>"^v"] PONG
A? INFO stats => *instantaneous_ops_per_sec:<1..300>*instantaneous_input_kbps:<0..99>.*instantaneous_output_kbps:<150..15000>.*
A? INFO stats => *instantaneous_output_kbps:<0..99>.*
A SHUTDOWN SAVE NOSAVE => (error) ERR syntax error
A SHUTDOWN ABORT => (error) ERR No shutdown in progress.
A& SET k 3 ; SHUTDOWN NOSAVE NOW
A! 2 => OK closed
B SHUTDOWN => closed
: told 1 => slept 250 ms; script: hello; client 127.0.0.1:1001 has sent SHUTDOWN; stops at once; client 10.0.0.1:1002 has sent SHUTDOWN; stops;*
)text";

}  // namespace coterie::trial
