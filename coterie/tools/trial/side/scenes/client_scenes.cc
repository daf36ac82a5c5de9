// The scenes (play.h) about what a node does for its connections: timeouts, pauses, tracking and the forms of requests.
#include "coterie/tools/trial/side/scenes/scenes.h"

namespace coterie::trial {

const std::string_view client_scenes = R"text(
# idle clients
: found 3
A CONFIG SET timeout 1 => OK
B& BLPOP list 0
C SUBSCRIBE news => ["subscribe", "news", 1]
D MONITOR => OK
E& WAIT 3 2600
D! => * "WAIT" "3" "2600"
F PING => PONG
D! => * "PING"
A. 600 => nothing
F ECHO again => "again"
D! => * "ECHO" "again"
F. 950 => nothing
A. 1600 => closed
F. 1200 => closed
E! => 2
E. 900 => nothing
G RPUSH list x => 1
B! => ["list", "x"]
B PING => PONG
G PUBLISH news late => 1
C! => ["message", "news", "late"]
D! => * "RPUSH" "list" "x"
G CLIENT PAUSE 2500 WRITE => OK
G SET k 1 => OK
G PING => PONG

# pauses of a cluster
: found 3
A SET k 1 => OK
B@ ^i
C@ ^j
A CLIENT PAUSE -1 => (error) ERR timeout is negative
A CLIENT PAUSE 10 READ => (error) ERR CLIENT PAUSE mode must be WRITE or ALL
A CLIENT PAUSE 9223372036854775807 => (error) ERR timeout is out of range
G@ ^j
G& MULTI ; GET k ; INCR n
G! 3 => OK QUEUED QUEUED
A CLIENT PAUSE 5000 WRITE => OK
B& SET k 2
C GET k => "1"
C EVAL_RO "return redis.call('get', 'k')" 0 => "1"
C& MULTI ; GET k ; EXEC
C! 3 => OK QUEUED ["1"]
G& EXEC
D& PUBLISH news x
E& EVENTUAL SET e 1
F& BLPOP list 0.01
A INFO clients => *blocked_clients:<3..3>*paused_actions:write*
A CLIENT LIST => *addr=127.0.0.1:1002 *flags=b *
B. 100 => nothing
G. 0 => nothing
D. 0 => nothing
E. 0 => nothing
F. 0 => nothing
A CLIENT UNPAUSE => OK
B. 200 => OK
G. 200 => ["2", 1] | ["1", 1]
D. 200 => 0
E. 200 => !nothing && !(error)*
F. 200 => nil
A CLIENT PAUSE 600 => OK
B& PING
B. 400 => nothing
B. 400 => PONG
A CLIENT PAUSE 5000 ALL => OK
B& GET k
B. 100 => nothing
C CLIENT UNPAUSE => OK
B. 200 => "2"
A& MULTI ; CLIENT PAUSE 10 ; EXEC
A! 3 => OK QUEUED [(error) ERR a cluster cannot be paused or unpaused inside MULTI]

# a lone node
: found 1
A& SET k 1 ; CLIENT PAUSE 300 WRITE ; CLIENT PAUSE 50 WRITE
A! 3 => OK OK OK
B& INCR k
B. 180 => nothing
B. 150 => 2
A CLIENT PAUSE 9000 WRITE => OK
B& INCR k
A CLIENT UNPAUSE => OK
B. 50 => 3
A> "SET  \"two words\" 'x y'\r\n\r\nGET \"two words\"\n"
A! 2 => OK "x y"
A& CLIENT REPLY SKIP ; INCR k ; INCR k ; CLIENT REPLY OFF ; INCR k ; CLIENT REPLY SKIP ; PING ; PING ; CLIENT REPLY ON ; GET k
A! 3 => 5 OK "6"
A& MULTI ; HGETALL h ; HELLO 3 ; HGETALL h ; EXEC
A! 5 => OK QUEUED QUEUED QUEUED [[], {"server": "redis", *"proto": 3, "id": 1, "mode": "standalone", "role": "master", "modules": []}, {}]
A HELLO 2 SETNAME => (error) ERR Syntax error in HELLO option 'SETNAME'
A HELLO 2 SETNAME "a b" => (error) ERR Client names cannot contain *
A CLIENT SETNAME <n*1024> => OK
A CLIENT SETNAME <n*1025> => (error) ERR Client names cannot have more than 1024 bytes.
A NOSUCH <a*100> <b*100> c => (error) ERR unknown command 'NOSUCH', with args beginning with: '<a*100>' '<b*25>'*
A CLUSTER setslot 1 => (error) ERR unknown subcommand 'setslot'. Slots are moved with *
A SELECT 15 => OK
A SELECT -1 => (error) ERR DB index is out of range
A AUTH x => (error) ERR AUTH <password> called without any password configured *
A ONCE c 1 NOSUCH => (error) ERR unknown command 'NOSUCH'*
A ONCE c 1 INCR => (error) ERR wrong number of arguments for 'incr' command
A& MULTI ; PING ; ONERROR ROLLBACK ; DISCARD ; MULTI ; ONERROR ROLLBACK ; PING ; EXEC
A! 8 => OK QUEUED (error) ERR * OK OK QUEUED (error) ERR 'ping' cannot be rolled back* (error) EXECABORT *
A& MULTI ; EXEC x ; EXEC
A! 3 => OK (error) EXECABORT Transaction discarded because of: wrong number * (error) ERR EXEC without MULTI
B> "*2\r\n$4\r\nINCR\r\n$1\r\nk\r\n*1\r\n+PING\r\nPING\r\n"
B! 3 => 7 (error) ERR Protocol error: expected '$', got '+' closed
C> "POST / HTTP/1.1\r\nINCR k\r\n"
C! => closed
D@ 1
D CLIENT PAUSE 0 => OK
D& SAVE ; INCR k
D- ends
D! 3 => OK 8 closed
E& BLPOP list 0 ; INCR k
E- ends
E! => closed
F& RPUSH list x ; LLEN list ; QUIT ; INCR k
F! 4 => 1 1 OK closed
G GET k => "8"
G INFO stats => *total_connections_received:<7..7>*protocol_errors:<1..1>*
G SELECT 3 => OK
G& WATCH a b a ; CLIENT SETINFO LIB-VER 1.2 ; READONLY ; MULTI ; SET a 1 ; PING
G! 6 => OK OK OK OK QUEUED QUEUED
H& HELLO 3 ; SUBSCRIBE a ; PSUBSCRIBE a b ; SSUBSCRIBE a b c
H! 7 => {*} push["subscribe", "a", 1] push["psubscribe", "a", 2] push["psubscribe", "b", 3] push["ssubscribe", "a", 1] * "c", 3]
: wait 2000
A CLIENT LIST ID 7 7 99 => "id=7 addr=127.0.0.1:1007 laddr=node-1:7301 * age=2 idle=2 flags=xr db=3 * multi=2 watch=2 * cmd=ping *lib-ver=1.2*" && !*id=7*id=7*
A CLIENT LIST TYPE pubsub => "id=8 * flags=P db=0 sub=1 psub=2 ssub=3 multi=-1 watch=0 * resp=3 *"
A INFO clients stats => *connected_clients:<3..3>*pubsub_clients:<1..1>*watching_clients:<1..1>*total_watched_keys:<2..2>*
A INFO stats => *pubsub_channels:<1..1>*pubsub_patterns:<2..2>*pubsubshard_channels:<3..3>*
I PING => PONG
A CLIENT KILL MAXAGE 2 TYPE normal => 1
G! => closed
A CLIENT KILL LADDR node-1:7302 => 0
A CLIENT KILL LADDR node-1:7301 TYPE pubsub => 1
A CLIENT KILL USER nobody => (error) ERR No such user 'nobody'
A CLIENT KILL ID 0 => (error) ERR client-id should be greater than 0
A CLIENT KILL 127.0.0.1:1009 => OK
A CLIENT KILL 127.0.0.1:1009 => (error) ERR No such client
A INFO clients stats => *total_watched_keys:<0..0>*pubsub_patterns:<0..0>*
A CLIENT KILL ID 1 SKIPME no => 1
A! => closed

# unblocking and writes that wait
: found 3
A CLIENT ID => <a>
B@ ^i
A& BLPOP list 0
B CLIENT UNBLOCK ^a ERROR => 1
A! => (error) UNBLOCKED client unblocked via CLIENT UNBLOCK
B CLIENT UNBLOCK ^a => 0
B CLIENT UNBLOCK ^a SOON => (error) ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR
A& WAIT 3 0
B CLIENT UNBLOCK ^a => 1
A! => 2
A& WAITAOF 1 3 0
C& MULTI ; CLIENT UNBLOCK ^a ; EXEC
C! 3 => OK QUEUED [(error) ERR EXEC cannot wait until a client is unblocked*]
C CLIENT UNBLOCK ^a ERROR => 1
A! => (error) UNBLOCKED *
A WAIT 1 -1 => (error) ERR timeout is negative
A WAITAOF 2 0 0 => (error) ERR value is out of range, value must between 0 and 1
A& MULTI ; WAIT 5 0 ; WAITAOF 0 5 0 ; EXEC
A! 4 => OK QUEUED QUEUED [<0..2>, [<0..1>, <0..2>]]
A SELECT 4 => OK
A SET text x => OK
: cut ^h
A EVENTUAL INCRBY n 5 => !(error)*
A EVENTUAL INCR text => !(error)*
A WAITEVENTUAL 30 => [2, 0]
A WAITEVENTUAL -1 => (error) ERR timeout is negative
A COTERIE BACKLOG => ["commands", 2, "bytes", <20..400>, "oldest-ms", <1700000000000..1700000009000>, "waits-for", *, "failed", 0, "failures", []]
A INFO coterie => *eventual_commands:<2..2>*eventual_accepted:<2..2>*eventual_failed:<0..0>*
A& WAITEVENTUAL 0
C CLIENT UNBLOCK ^a => 1
A! => [2, 0]
A& WAITEVENTUAL 0
D& WAITEVENTUAL 0
D- leaves
: heal
A! => [0, 1]
A GET n => "5"
B? COTERIE BACKLOG => ["commands", 0, *"failures", [["id", *, "node", ^h, *"user", "default", "db", 4, "command", "incr", "key", "text", "error", "ERR value *"]]]

# questions to silent nodes
: found 3
: lead ^j
A@ ^h
B@ ^i
C@ ^j
D@ ^i
D CLIENT ID => <d>
E@ ^i
B& PSUBSCRIBE p* q* ; SUBSCRIBE a b ; SSUBSCRIBE s
B! 5 => * ["ssubscribe", "s", 1]
C& PSUBSCRIBE p* ; SUBSCRIBE b c ; SSUBSCRIBE s t
C! 5 => * ["ssubscribe", "t", 2]
F PSUBSCRIBE q* => ["psubscribe", "q*", 1]
A& PUBSUB NUMPAT ; PUBSUB CHANNELS ; PUBSUB SHARDCHANNELS ; PUBSUB NUMSUB c s b ; PUBSUB SHARDNUMSUB b s
A! 5 => 2 ["a", "b", "c"] ["s", "t"] ["c", 1, "s", 0, "b", 2] ["b", 0, "s", 2]
A& MULTI ; SET k 1 ; PUBSUB NUMSUB a ; ECHO x ; PUBSUB CHANNELS [bc] ; CLIENT KILL ID ^d ; EXEC
A! 7 => OK <QUEUED *5>[OK, ["a", 1], "x", ["b", "c"], (error) ERR inside MULTI this reaches only the clients of this node*]
A ACL SETUSER u on nopass => OK
: pause ^i
A PUBSUB NUMSUB a b => ["a", 1, "b", 2]
: unpause ^i
: settle
: pause ^i
A CLIENT KILL USER u => (error) ERR a node has not answered, and may still have clients of this user*
: unpause ^i
: settle
G PING => PONG
A CLIENT KILL TYPE normal => 1
D PING => PONG
A CLIENT KILL 127.0.0.1:1005 => OK
E! => closed
: crash ^i
: wait 100
A? CLIENT KILL ID ^d => 0
A? PUBSUB NUMSUB a b => ["a", 0, "b", 1]
A? PUBLISH a x => 0
A PUBLISH b x => 1

# the table of tracked keys
: found 3
A HELLO 3 => {*}
B@ ^i
A CLIENT TRACKING ON OPTIN OPTOUT => (error) ERR You can't specify both OPTIN mode and OPTOUT mode
A CLIENT TRACKING ON BCAST OPTOUT => (error) ERR OPTIN and OPTOUT are not compatible with BCAST
A CLIENT TRACKING ON OPTIN NOLOOP => OK
A CLIENT TRACKING ON OPTOUT => (error) ERR You can't switch OPTIN/OPTOUT mode *
A CLIENT TRACKING ON BCAST => (error) ERR You can't switch BCAST mode on/off *
A CLIENT CACHING NO => (error) ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.
A CLIENT CACHING YES => OK
A CLIENT TRACKINGINFO => {"flags": set("on", "optin", "caching-yes", "noloop"), "redirect": 0, "prefixes": []}
A& MULTI ; GET a ; GET b ; EXEC ; GET c
A! 5 => OK QUEUED QUEUED [nil, nil] nil
A INFO clients stats => *tracking_clients:<1..1>*tracking_total_keys:<2..2>*tracking_total_items:<2..2>*
A& CLIENT TRACKING OFF ; CLIENT TRACKING ON ; GET a ; GET b ; GET c ; GET a
A! 6 => OK OK nil nil nil nil
A CONFIG SET tracking-table-max-keys 2 => OK
A! => push["invalidate", ["b"]]
A. 20 => nothing
B FLUSHALL => OK
A! => push["invalidate", nil]
A& GET a ; SET a 1 ; GET b ; BLPOP list 0
A! 4 => nil OK push["invalidate", ["a"]] nil | nil OK nil push["invalidate", ["a"]] | nil push["invalidate", ["a"]] OK nil
B SET b 1 => OK
A! => push["invalidate", ["b"]]
B RPUSH list x => 1
A! => ["list", "x"]
A- leaves
B ACL SETUSER u on nopass ~own:* &* +@all => OK
C HELLO 3 AUTH u x => {*}
C CLIENT TRACKING ON BCAST PREFIX own:a PREFIX other => OK
C CLIENT TRACKING ON BCAST PREFIX own: => (error) ERR Prefix 'own:' overlaps with an existing prefix 'own:a'*
C CLIENT TRACKING ON BCAST PREFIX own:bb => OK
C CLIENT INFO => * flags=tB *redir=0 *
B MSET other 1 own:a1 1 own:a 1 own:b 1 own:bb 1 => OK
C! 2 => push["invalidate", ["own:a", "own:a1"]] push["invalidate", ["own:bb"]]
C CLIENT TRACKING OFF => OK
C CLIENT ID => <c>
D@ ^j
D& HELLO 3 ; CLIENT TRACKING ON REDIRECT ^c ; MGET other own:a own:b ; CLIENT GETREDIR
D! 4 => {*} OK ["1", "1", "1"] ^c
B DEL own:a => 1
C! => push["invalidate", ["own:a"]]
B DEL other => 1
C! => push["invalidate", nil]
: lead ^i
: cut ^h
B DEL own:b => 1
: wait 1200
: heal
C! => push["invalidate", *]
D GET own:b => nil
: cut ^j
D! => push["tracking-redir-broken", ^c] | closed

# long scripts and cursors
: found 1
A FT.CREATE i SCHEMA n NUMERIC SORTABLE => OK
A& HSET a n 1 ; HSET b n 2 ; HSET c n 3 ; ACL SETUSER u on nopass ~* +@all
A! 4 => 1 1 1 OK
A FT.AGGREGATE i * SORTBY 1 @n WITHCURSOR COUNT 1 => [[*["n", "1"]], <c>]
A FT.AGGREGATE i * SORTBY 1 @n WITHCURSOR COUNT 2 MAXIDLE 300 => [[*["n", "1"], ["n", "2"]], <d>]
A FT.AGGREGATE i * SORTBY 1 @n WITHCURSOR COUNT 1 MAXIDLE 300 => [[*["n", "1"]], <e>]
B AUTH u x => OK
B FT.CURSOR READ i ^c => (error) Cursor not found*
B FT.CURSOR DEL i ^c => (error) Cursor does not exist
C FT.CURSOR READ i ^c COUNT 0 => (error) *COUNT*
: wait 200
C FT.CURSOR READ i ^e => [[*["n", "2"]], ^e]
: wait 200
C FT.CURSOR READ i ^d => (error) Cursor not found*
C FT.CURSOR READ i ^e => [[*["n", "3"]], 0]
C FT.CURSOR DEL i ^e => (error) Cursor does not exist
C FT.CURSOR DEL i ^c => OK
C FT.CURSOR READ i ^c => (error) Cursor not found*
A FT.CONFIG SET DEFAULT_DIALECT 2 => OK
A& MULTI ; FT.CONFIG SET TIMEOUT 700 ; FT.CONFIG SET MINPREFIX 2 ; EXEC ; CONFIG GET search-default-dialect search-timeout
A! 5 => OK QUEUED QUEUED [OK, OK] ["search-default-dialect", "2", "search-timeout", "700"]
A FT.CONFIG GET * => [["DEFAULT_DIALECT", "2"], ["TIMEOUT", "700"], *["MINPREFIX", "1"], ["ON_TIMEOUT", "fail"]]
A FT.CONFIG SET ON_TIMEOUT 1 => (error) ERR ON_TIMEOUT is always fail
A FT.CONFIG SET NOSUCH 1 => (error) ERR Invalid option *
A CONFIG SET script-steps-at-once 100000 busy-reply-threshold 1 => OK
A FUNCTION LOAD "#!lua name=l\nredis.register_function('spin', function() while true do end end)" => "l"
A> "FCALL spin 1 k secret\r\n"
C GET k => (error) BUSY *FUNCTION KILL*
C ECHO x => "x"
C PING => (error) BUSY *
C FUNCTION STATS => ["running_script", ["name", "spin", "command", [*"spin", "1", "k", "secret"], *
B FUNCTION STATS => ["running_script", ["name", "spin", * && !*secret*
C& SCRIPT KILL ; FUNCTION KILL ; GET k
C! 3 => (error) BUSY * OK nil
A! => (error) *killed*

# a cursor that is read in portions
: flags all ceiling 1200000
: found 1
A FT.CREATE i SCHEMA n NUMERIC => OK
A& <HSET k^# n 1 ; *10>PING
A! 11 => <1 *10>PONG
A EVAL "for i = 0, 9 do redis.call('hset', 'k' .. i, 't', ARGV[1]) end" 0 <x*20000> => nil
A FT.AGGREGATE i * LOAD 2 @__key @t WITHCURSOR COUNT 1 => [[*"k0"*], <c>]
A& <FT.CURSOR READ i ^c ; *4>DEL k9
A! 5 => [[*"k1"*], ^c] [[*"k2"*], ^c] [[*"k3"*], ^c] [[*"k4"*], ^c] 1
A& <FT.CURSOR READ i ^c ; *3>FT.CURSOR READ i ^c
A! 4 => [[*"k5"*], ^c] [[*"k6"*], ^c] [[*"k7"*], ^c] [[*"k8"*], 0]
A FT.CURSOR READ i ^c => (error) Cursor not found*
A& <FT.AGGREGATE i * LOAD 1 @t WITHCURSOR COUNT 1 ; *9>PING
A! 10 => [[*(error) OOM the open cursors of this node are too many or too large* PONG
)text";

}  // namespace coterie::trial
