// The scenes (play.h) about what a connection keeps between its commands, and what it does a second time.
#include "coterie/tools/trial/side/scenes/scenes.h"

namespace coterie::trial {

const std::string_view pipeline_scenes = R"text(
# commands that are taken back
: flags all output-bytes 60000 window-bytes 10000 free-output-bytes 1000
: found 3
: lead ^i
A& ACL SETUSER u on nopass ~a ~n +@all ; SELECT 3 ; MSET a 1 b 2
A! 3 => OK OK OK
B& AUTH u x ; SELECT 3 ; GET a
B! 3 => OK OK "1"
C& SELECT 3 ; GET b
C! 2 => OK "2"
D SELECT 3 => OK
E PING => PONG
: cut ^h
: wait 900
B& GET a ; GET b ; ECHO x ; STRLEN a
C& INCRBY n 5 ; GET n ; ECHO y ; DECR n ; APPEND n 0
D& RPUSH l x ; MULTI ; RPUSH l y ; ECHO z ; LRANGE l 0 -1 ; EXEC
E& MULTI ; SET e <e*70000>
E! 3 => OK QUEUED closed
: heal
B! 4 => "1" (error) NOPERM * "x" 1
C! 5 => 5 "5" "y" 4 2
D! 6 => 1 OK QUEUED QUEUED QUEUED [2, "z", ["x", "y"]]
A& GET n ; LLEN l
A! 2 => "40" 2

# what a connection forgets
: flags all output-bytes 12000
: found 1
A& WATCH k ; MULTI ; DISCARD ; SET k 1 ; MULTI ; GET k ; EXEC
A! 7 => OK OK OK OK OK QUEUED ["1"]
A& WATCH k ; SET k 2 ; MULTI ; EXEC ; MULTI ; INCR k ; EXEC
A! 7 => OK OK OK nil OK QUEUED [3]
A& WATCH k ; MULTI ; EXEC x ; INCR k ; MULTI ; EXEC
A! 6 => OK OK (error) EXECABORT * 4 OK []
A& WATCH k ; INCR k ; WATCH k ; MULTI ; WATCH k ; EXEC
A! 6 => OK 5 OK OK (error) ERR WATCH inside MULTI is not allowed nil
A& WATCH k ; SELECT 2 ; SET k 1 ; MULTI ; EXEC ; SELECT 0 ; WATCH k ; SELECT 2 ; WATCH k ; INCR k ; MULTI ; EXEC
A! 12 => OK OK OK OK [] OK OK OK OK 2 OK nil
A& MULTI ; SELECT 99 ; GET k ; SELECT 0 ; GET k ; EXEC ; GET k
A! 7 => OK <QUEUED *4>[(error) ERR DB index is out of range, "2", OK, "5"] "5"
A& MULTI ; ONERROR ROLLBACK ; DISCARD ; MULTI ; GET ; DISCARD ; MULTI ; PING ; EXEC
A! 9 => OK QUEUED OK OK (error) * OK OK QUEUED [PONG]
A& HELLO 3 SETNAME me ; WATCH k ; CLIENT NO-EVICT ON ; CLIENT NO-TOUCH ON ; READONLY ; COTERIE ORDER GROUP ; SSUBSCRIBE s ; CLIENT INFO
A! 8 => {*} OK OK OK OK OK push[*] * name=me * flags=eTPr * watch=1 *
A& CLIENT REPLY OFF ; RESET ; CLIENT INFO ; COTERIE ORDER ; SPUBLISH s x
A! 4 => RESET * name= * flags=N * ssub=0 * watch=0 * "strict" 0
B WATCH <b^# *19>b => OK
C WATCH <c^# *7>c => OK
D WATCH <d^# *21>d => (error) OOM the clients of this node watch too many keys*
D& MULTI ; SET d 1 ; EXEC
D! 3 => OK QUEUED (error) EXECABORT *
B- leaves
D& WATCH <d^# *21>d ; MULTI ; SET d 1 ; EXEC
D! 4 => OK OK QUEUED [OK]
A COMMAND GETKEYSANDFLAGS BITFIELD k GET u8 0 => [["k", [RO, access]]]
A COMMAND GETKEYSANDFLAGS BITFIELD k GET u8 0 INCRBY u8 0 1 => [["k", [RW, access, update]]]
A COMMAND GETKEYS SPUBLISH s x => (error) ERR The command has no key arguments
A COMMAND GETKEYS GET => (error) ERR Invalid number of arguments specified for command
A COMMAND LIST FILTERBY ACLCAT hyperloglog => [*"pfadd"*] && !*"get"*
A COMMAND INFO client|id client|nosuch => [["client|id", 2, *], nil]

# subscribers that publish, and come back
: found 3
: lead ^j
A& HELLO 3 ; SUBSCRIBE a b
A! 3 => {*} push[*1] push[*2]
A PUBLISH a 1 => 1
A! => push["message", "a", "1"]
A EVAL "redis.call('publish', 'a', 2) redis.call('publish', 'b', 3) redis.call('publish', 'a', 4) return 7" 0 => 7
A! 3 => push["message", "a", "2"] push["message", "b", "3"] push["message", "a", "4"]
A& MULTI ; PUBLISH b 5 ; PUBLISH a 6 ; EXEC
A! 6 => OK QUEUED QUEUED [1, 1] push["message", "b", "5"] push["message", "a", "6"]
B& SUBSCRIBE a ; PSUBSCRIBE a* ; SSUBSCRIBE a
B! 3 => [*1] [*2] [*1]
C@ ^j
C& PUBLISH a 7 ; SPUBLISH a 8 ; PUBLISH ab 9
C! 3 => 3 1 1
B! 4 => ["message", "a", "7"] ["pmessage", "a*", "a", "7"] ["smessage", "a", "8"] ["pmessage", "a*", "ab", "9"]
A! => push["message", "a", "7"]
: cut ^h
C? PUBLISH none x => 0
: wait 6000
A UNSUBSCRIBE b => push["unsubscribe", "b", 1]
A SUBSCRIBE c => push["subscribe", "c", 2]
C PUBLISH b x => 0
: heal
C? PUBLISH c x => 1
C& PUBLISH b x ; PUBLISH a x ; SPUBLISH a x
C! 3 => 0 3 1
: crash ^h
: start ^h
: settle
C? PUBLISH a x => 0
A@ ^h
A SUBSCRIBE b => ["subscribe", "b", 1]
C& PUBLISH b x ; PUBLISH c x
C! 2 => 1 0
D@ ^j
C& PUBSUB NUMSUB b ; CLIENT LIST TYPE pubsub
D& PUBSUB NUMSUB a b
C! 2 => ["b", 1] "id=* sub=1 *"
D! => ["a", 0, "b", 1]
C& MULTI ; <PUBSUB NUMSUB n^# ; *1025>EXEC
C! 1026 => OK <QUEUED *1024>QUEUED
C! => [["n0", 0], *["n1023", 0], (error) ERR a transaction can ask the other nodes at most *]

# a Redis follows again and again
: found 3
A SET a 1 => OK
F REPLCONF listening-port 1 capa eof capa psync2 => OK
F& PSYNC ? -1
F= => FULLRESYNC
F= => file REDIS0010 0:a
A SET b 2 => OK
F= => *[SET b 2]*
F@ ^i
A& DEL a ; SET c 3
A! 2 => 1 OK
F REPLCONF listening-port 1 capa eof capa psync2 => OK
F& PSYNC ^p
F= => CONTINUE
F@ ^j
F REPLCONF listening-port 1 capa eof capa psync2 => OK
F& PSYNC ^p
F= => CONTINUE
F= => *[UNLINK a]* && *[SET c 3]* && !*[SET b 2]*
A SET d 4 => OK
F= => *[SET d 4]* && !*[SET c 3]*
: wait 1500
F@ ^h
A SET e 5 => OK
F REPLCONF listening-port 1 capa eof capa psync2 => OK
F& PSYNC ^p
F= => CONTINUE
F= => *[SET e 5]* && !*[SET d 4]*
A& SET g <x*300> ; FLUSHDB ; SELECT 2 ; SET f 6
A! 4 => OK OK OK OK
F= => *[FLUSHDB ASYNC]*

# prefixes that are proposed
: found 1
A& <SINTERSTORE a:x:1 a:x:2 ; *20>PING
A! 21 => <0 *20>PONG
: wait 1000
A& <SINTERSTORE a:x:1 a:x:2 ; *30>PING
A! 31 => <0 *30>PONG
: wait 1000
A& <SINTERSTORE b.y-1 b.y-2 ; *30>PING
A! 31 => <0 *30>PONG
: wait 1000
A& <SINTERSTORE b.y-1 b.y-2 ; *30>PING
A! 31 => <0 *30>PONG
A COTERIE PREFIXES => "[{"prefix":"b.y-","transactions":60,"share":0.545},{"prefix":"a:x:","transactions":50,"share":0.455}]"
: wait 1000
A& <SINTERSTORE a:1 a:2 ; *30>PING
A! 31 => <0 *30>PONG
: wait 1000
A& <SINTERSTORE a:1 a:2 ; *20>PING
A! 21 => <0 *20>PONG
A COTERIE PREFIXES => "[{"prefix":"a:","transactions":100,"share":0.625},{"prefix":"b.y-","transactions":60,"share":0.375}]"
A& CONFIG RESETSTAT ; COTERIE PREFIXES
A! 2 => OK "[]"
)text";

}  // namespace coterie::trial
