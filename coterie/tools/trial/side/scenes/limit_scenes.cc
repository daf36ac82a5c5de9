// The scenes (play.h) about the limits of tenants, and the budgets of input and output.
#include "coterie/tools/trial/side/scenes/scenes.h"

namespace coterie::trial {

const std::string_view limit_scenes = R"text(
# limits of addresses
: flags all clients 6 audit yes
: found 1
A CONFIG SET maxclients-per-address 2 allow-clients "127.0.0.1 10.0.0.0/30 fd00::/16" => OK
B@ 1 from 10.0.0.4
B! 2 => (error) DENIED the address 10.0.0.4 is not in this node's allow-clients list closed
: told 1 => *refusal  allow-clients; refused 10.0.0.4:1002 because of allow-clients; *
B@ 1 from [fd00::1]
C@ 1 from [fd00::2]
D@ 1 from [fd00::3]
D! 2 => (error) ERR max number of clients reached for the address fd00::3: maxclients-per-address is 2 closed
D@ 1 from [fd00:0:0:1::3]
D PING => PONG
C- leaves
E@ 1 from [fd00::4]
E PING => PONG
F PING => PONG
G! => (error) ERR max number of clients reached for the address 127.0.0.1*
G@ 1 from 10.0.0.3
G PING => PONG
H@ 1 from 10.0.0.2
H! 2 => (error) ERR max number of clients reached closed
A INFO stats limits => *rejected_connections:<4..4>*refused_by_allow_list:<1..1>*refused_by_connection_limit:<2..2>*tracked_addresses:<4..4>*
A CONFIG SET request-rate-per-address 10 => OK
B& <PING ; *14>PING
B! 10 => <PONG *9>PONG
E& PING
D& PING
D. 0 => PONG
A INFO limits => *rate_limit_waits:<2..2>*throttled_clients:<2..2>*
B. 30 => nothing
B. 60 => PONG
E. 60 => nothing
E. 60 => PONG
B- leaves
G> "<PING\r\n*40>"
G! 10 => <PONG *9>PONG
G. 50 => nothing
A CONFIG SET request-rate-per-address 0 failed-login-rate-per-address 1 => OK
G. 5 => PONG
G! 29 => <PONG *28>PONG
G& <AUTH u wrong ; *10>AUTH u wrong
G! 10 => (error) WRONGPASS * && !*nothing
G- leaves
G@ 1 from 10.0.0.3
G& MULTI ; AUTH u wrong ; EXEC ; AUTH u wrong
G! 3 => OK QUEUED [(error) TRYAGAIN too many logins from this address have failed]
G. 700 => nothing
G. 400 => (error) WRONGPASS *
A INFO stats limits => *acl_access_denied_auth:<11..11>*login_waits:<2..2>*
D- leaves
E- leaves
A? INFO limits => *tracked_addresses:<2..2>*

# limits of users
: found 3
A ACL SETUSER u on nopass ~* +@all => OK
A COTERIE SETLIMITS default FROM 10.0.0.0/8 => (error) ERR FROM would lock out this connection*
A COTERIE SETLIMITS u CONNECTIONS 2 ORDER GROUP => OK
B AUTH u x => OK
C AUTH u x => OK
C AUTH u x => OK
D AUTH u x => (error) ERR max number of clients reached for the user 'u': it may have 2 on each node
D ACL WHOAMI => "default"
E@ ^i from 10.1.2.3
E AUTH u x => OK
A COTERIE LIMITS => [["user", "u", "connections", 2, "rate", 0, "from", "", "connected", 2, "order", "group"]]
B& COTERIE ORDER ; COTERIE ORDER STRICT ; COTERIE ORDER ; COTERIE ORDER DEFAULT ; COTERIE ORDER
B! 5 => "group" OK "strict" OK "group"
A COTERIE ORDER => "strict"
C- leaves
D AUTH u x => OK
A COTERIE SETLIMITS u FROM 127.0.0.0/8 RATE 20 => OK
E! => closed
E@ ^i from 10.1.2.3
E AUTH u x => (error) DENIED the user 'u' may not connect from the address 10.1.2.3
B& <PING ; *10>PING
B! 10 => <PONG *9>PONG
D& PING
B. 0 => nothing
B. 40 => PONG
D. 20 => nothing
D. 60 => PONG
A SET large <x*90000> => OK
: wait 500
B GET large => "<x*90000>"
B& PING
B. 500 => nothing
A COTERIE DELLIMITS u => 1
B. 30 => PONG
A COTERIE DELLIMITS u => 0
A COTERIE LIMITS => []
A COTERIE SETLIMITS default CONNECTIONS 1 => OK
F PING => (error) ERR max number of clients reached for the user 'default'*
F! => closed
F@ ^h
F AUTH u x => OK
A COTERIE SETQUOTA b 1000 PREFIX l => OK
A COTERIE SETQUOTA a 5000 DB 3 => OK
A? COTERIE QUOTAS => [["name", "a", "prefix", "", "db", 3, "limit", 5000, "used", 0, "status", "ok"], [*"l", "db", nil, "limit", 1000, "used", <90000..120000>, *"full"]]
A INFO limits => *quota_a:limit=5000,used=0,status=ok*quota_b:limit=1000,used=<90000..120000>,status=full*
A COTERIE DELQUOTA b => 1
A COTERIE DELQUOTA b => 0

# limits of one client
: flags all watched 3 watched-bytes 20 transaction-bytes 300 transaction-memory 1000 subscription-bytes 800 subscribed-names-bytes 1900
: flags all blocked-input-bytes 500 unanswered-bytes 100 commands-resumed 2 pending-bytes 2000
: found 1
A WATCH a b a c => OK
A WATCH c => OK
A WATCH d => (error) ERR too many watched keys: at most 3 of 20 bytes together
A& MULTI ; SET a 1 ; EXEC
A! 3 => OK QUEUED (error) EXECABORT Transaction discarded because WATCH could not be answered.
A& WATCH <k*10> ; WATCH <l*10> ; WATCH m ; UNWATCH ; WATCH <k*20> ; MULTI ; SET a <x*200> ; EXEC
A! 8 => OK OK (error) ERR too many watched keys* OK OK OK QUEUED [OK]
A& MULTI ; SET b <x*200> ; SET c <x*200> ; SET d 1 ; EXEC ; EXISTS b c d
A! 6 => OK QUEUED (error) ERR transaction is too large* QUEUED (error) EXECABORT * 0
A& MULTI ; ECHO <x*600> ; ECHO <x*600> ; DISCARD
A! 4 => OK QUEUED (error) ERR transaction is too large* OK
B& SUBSCRIBE <a*10> <b*10> <c*12> d ; UNSUBSCRIBE <a*10> ; PSUBSCRIBE <a*10>
B! 6 => * 1] * 2] * 3] (error) ERR too many subscriptions: their names, * 800 bytes ["unsubscribe", *, 2] ["psubscribe", *, 3]
C SUBSCRIBE <e*500> => ["subscribe", *, 1]
D SUBSCRIBE <f*500> => ["subscribe", *, 1]
E SUBSCRIBE <g*540> => (error) ERR too many subscriptions on this node*
E SUBSCRIBE <f*500> => ["subscribe", *, 1]
C- leaves
F SUBSCRIBE <g*500> => ["subscribe", *, 1]
G& BLPOP list 0 ; ECHO <x*400>
G. 0 => nothing
G& ECHO <x*400>
G! => closed
A CLIENT PAUSE 100 WRITE => OK
H& <SET h xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx ; INCR n ; *5>GET n
I& SET i <x*3000> ; STRLEN i
J& SET j <x*3000> ; STRLEN j
K& SET k <x*3000> ; STRLEN k
H! 11 => OK 1 OK 2 OK 3 OK 4 OK 5 "5"
I! 2 => OK 3000
J! 2 => OK 3000
K! 2 => OK 3000
A CONFIG SET client-output-buffer-limit "normal 5000 0 0 pubsub 2000 0 0" => OK
A MGET i j => (error) ERR the reply has 6022 bytes, and at most 5000 are sent*
F- stalls
A PUBLISH <g*500> one => 1
A PUBLISH <g*500> <x*800> => 1
F. 20 => nothing
A PUBLISH <g*500> <x*1000> => 1
F! => closed
I- stalls
I& GET i
I& GETRANGE j 0 1899
I- reads
I! 2 => "<x*3000>" "<x*1900>"
I- stalls
I& GET i
I& GET i ; GET j
I! => closed
A INFO stats => *client_query_buffer_limit_disconnections:<1..1>*client_output_buffer_limit_disconnections:<3..3>*times_overloaded:<1..9>*
: told 1 => *1007 closed: it has sent 844 bytes behind a command*1006 closed: it has not read *messages and replies*1009 closed: it has not read *

# the budget of input
: flags all input-bytes 20000 free-input-bytes 1000
: found 1
A> "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$12000\r\n<a*9000>"
B> "*3\r\n$3\r\nSET\r\n$1\r\nb\r\n$12000\r\n<b*9000>"
E INFO stats => *incomplete_requests_bytes:<18000..18100>*times_input_full:<0..0>*
C> "*3\r\n$3\r\nSET\r\n$1\r\nc\r\n$12000\r\n<c*9000>"
D& SET d <d*12000>
E SET e <e*500> => OK
E INFO stats => *incomplete_requests_bytes:<20001..26000>*times_input_full:<1..1>*
B> "<b*3000>\r\n"
B. 1500 => nothing
D. 0 => nothing
A! 2 => (error) * closed
B. 100 => OK
D. 100 => OK
C. 2500 => nothing
C> "<c*3000>\r\n"
C! => OK
E MGET a b c d => [nil, "<b*12000>", "<c*12000>", "<d*12000>"]
E INFO stats => *client_query_buffer_limit_disconnections:<1..1>*incomplete_requests_bytes:<0..0>*
F> "*3\r\n$3\r\nSET\r\n$1\r\nf\r\n$40000\r\n<f*15000>"
F- leaves
E SET g <g*40000> => OK
E INFO stats => *incomplete_requests_bytes:<0..0>*

# the budget of output
: flags all output-bytes 60000 window-bytes 10000 free-output-bytes 1000 held-input-bytes 2000
: found 3
A MSET a <a*4000> b <b*4000> => OK
B- stalls
B& GET a
B> "<GET a\r\nGET b\r\n*20>INCR n\r\n"
: wait 200
A GET n => nil
A CLIENT LIST => *addr=127.0.0.1:1002 * omem=<4000..70000> *
B- reads
B! 42 => "<a*4000>" "<a*4000>" "<b*4000>" *"<a*4000>" "<b*4000>" 1
C> "<INCR m\r\nGET a\r\n*30>"
D> "<GET b\r\n*30>PING\r\n"
C! 60 => 1 "a* 29 "<a*4000>" 30 "<a*4000>"
D! 31 => *"<b*4000>" PONG
A INFO stats => *evicted_clients:<0..0>*
B- stalls
B& GET a
B> "<GET a\r\n*60>"
B. 1500 => nothing
B. 3000 => closed
A GET b => "<b*4000>"
A INFO stats => *evicted_clients:<1..1>*
A CONFIG SET maxmemory-clients 20000 => OK
E& CLIENT NO-EVICT ON ; MULTI ; SET e 1 ; SET e <e*9000>
E! 4 => OK OK QUEUED QUEUED
F& MULTI ; SET f <f*3000>
F! 2 => OK QUEUED
G& MULTI ; SET g <g*6000>
G! 2 => OK QUEUED
H& MULTI ; SET h <h*4000>
H! 2 => OK QUEUED
G! => closed
E EXEC => [OK, OK]
F EXEC => [OK]
A CONFIG SET maxmemory 1000000 maxmemory-clients 1% => OK
H. 20 => nothing
F& MULTI ; SET f <f*7000>
F! 3 => *closed
H EXEC => [OK]
A INFO stats => *evicted_clients:<3..3>*
)text";

}  // namespace coterie::trial
