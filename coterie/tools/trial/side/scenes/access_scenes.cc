// The scenes (play.h) about users, their rules and their logins.
#include "coterie/tools/trial/side/scenes/scenes.h"

namespace coterie::trial {

const std::string_view access_scenes = R"text(
# the rules of users
: found 1
A ACL SETUSER u on nopass +get +@list -lpop +config|get +select|3 -@dangerous %R~a %W~a %r~b &c &c skip-sanitize-payload => OK
A ACL LIST => ["user default on nopass ~* &* +@all", "user u on nopass skip-sanitize-payload ~a %R~b resetchannels &c -@all +get +@list -lpop +config|get +select|3 -@dangerous"]
A ACL DRYRUN u SELECT 3 => OK
A ACL DRYRUN u SELECT 4 => "*'select'*"
A ACL DRYRUN u CONFIG GET x => "*'config|get'*"
A ACL DRYRUN u RPUSH b x => "*'b' key"
A ACL DRYRUN u GET ab => "*'ab' key"
A ACL DRYRUN u GET => (error) ERR wrong number of arguments for 'get' command
A ACL DRYRUN u NOSUCH => (error) ERR Command 'NOSUCH' not found
A ACL DRYRUN v GET a => (error) ERR User 'v' not found
A ACL SETUSER u +GETDEL -GET -config resetkeys allchannels >p >p (+set ~s* &d) "(%R~*" "+get)" => OK
A ACL GETUSER u => [*["on", "skip*"], "passwords", ["<p>"], "commands", "-@all +@list -lpop +select|3 -@dangerous +getdel -get -config", "keys", "", "channels", "&*", *]
A ACL GETUSER u => [*"selectors", [["commands", "-@all +set", "keys", "~s*", "channels", "&d"], ["commands", "-@all +get", "keys", "%R~*", "channels", ""]]]
A ACL DRYRUN u SET s 1 GET => OK
A ACL DRYRUN u SET t 1 => "*'t' key"
A ACL SETUSER u !^p clearselectors nocommands -get +set allkeys => OK
A ACL GETUSER u => [*"passwords", [], "commands", "-@all +set", "keys", "~*", "channels", "&*", "selectors", []]
B AUTH u p => (error) WRONGPASS *
A ACL SETUSER u #^p => OK
B AUTH u p => OK
A ACL SETUSER u ~a => (error) ERR Error in ACL SETUSER modifier '~a': Adding a pattern after the * pattern (or the 'allkeys' flag)*
A ACL SETUSER u off &a => (error) ERR Error in ACL SETUSER modifier '&a': Adding a pattern after *'allchannels'*
B AUTH u p => OK
A ACL SETUSER v #<A*64> => (error) *exactly 64 characters*
A ACL SETUSER v #<a*63> => (error) *exactly 64 characters*
A ACL SETUSER v %X~a => (error) *'%X~a': Syntax error
A ACL SETUSER v "~a b" => (error) *Syntax error
A ACL SETUSER v +config|get|x => (error) *Allowing first-arg of a subcommand is not supported
A ACL SETUSER v -select|3 => (error) *Unknown command or category name in ACL
A ACL SETUSER v +@nosuch => (error) *Unknown command or category name in ACL
A ACL SETUSER v (on) => (error) *Syntax error
A ACL SETUSER v "(~a'b)" => (error) *cannot contain quotes*
A ACL SETUSER v ~<a*513> => (error) *at most 512 bytes
A ACL SETUSER v <(+get) *65> => (error) *at most 64 selectors
A ACL SETUSER "v w" => (error) ERR Usernames can't contain spaces or null characters
A ACL USERS => ["default", "u"]
A ACL SETUSER v ~<a*512> <(+get) *64> +pfselftest +ts.add +@topk +cluster|meet +commandlog => OK
A ACL SETUSER v +ts. => (error) *Unknown command or category name in ACL
A ACL SETUSER v reset on nopass +@all ~a?c ~[x-z]*9 ~p* %RW~* resetkeys ~a?c ~[x-z]*9 ~p* &n* => OK
A& ACL DRYRUN v MGET abc y19 p pq ; ACL DRYRUN v GET ac ; ACL DRYRUN v GET y91 ; ACL DRYRUN v PSUBSCRIBE n* ; ACL DRYRUN v PSUBSCRIBE n1
A! 5 => OK "*'ac' key" "*'y91' key" OK "*'n1' channel"
A CONFIG SET acl-pubsub-default allchannels => OK
A& ACL SETUSER t (+get) ; ACL SETUSER v ~k ; ACL SETUSER u reset ; ACL LIST
A! 4 => OK OK OK [*, "user t off &* -@all (&* -@all +get)", "user u off sanitize-payload &* -@all", "user v * ~k resetchannels &n* +@all"]
A& MULTI ; ACL SETUSER w on ; ACL SETUSER x +nosuch ; ACL DELUSER t u t ; EXEC ; ACL USERS
A! 6 => OK <QUEUED *3>[OK, (error) *, 2] ["default", "v", "w"]
A ACL GENPASS 65 => "<x>"
A ACL GENPASS 65 => !"^x"
A EVAL "return #ARGV[1]" 0 ^x => 17
A ACL GENPASS 4097 => (error) ERR ACL GENPASS argument must be *
A ACL CAT => ["keyspace", "read", "write", *]
A ACL CAT nosuch => (error) ERR Unknown category 'nosuch'
A ACL SAVE => (error) ERR This Redis instance is not configured to use an ACL file*

# denials
: flags all audit yes tokens yes
: found 1
A ACL SETUSER u on >secret ~own &own +@all -del => OK
: told 1 => acl|setuser 0; answer 0 +O;*
B AUTH u wrong => (error) WRONGPASS *
B AUTH token-of-u x => (error) WRONGPASS *
B AUTH u token-of-v => (error) WRONGPASS another's token
B AUTH u token-of-u => OK
: told 1 => auth 0; login password u (WRONGPASS); *login token u (WRONGPASS); *auth 0; login token u (); answer 0 +O;*
B& DEL own ; GET other ; PUBLISH other x ; DEL own
B! 4 => (error) NOPERM *'del'* (error) NOPERM *key* (error) NOPERM *channel* (error) NOPERM *'del'*
: told 1 => denied u (command) del ; * && *denied u (key) get other; * && *denied u (channel) publish other; *
B& MULTI ; DEL own ; SET own unrecordable ; GET own ; DISCARD
B! 5 => OK (error) NOPERM * (error) ERR the audit log is full QUEUED OK
B SET own unrecordable => (error) ERR the audit log is full
B EVAL "redis.call('incr', 'own') return redis.pcall('get', 'other')" 0 => (error) *key*
: told 1 => *queued get; *answer 3 -E; eval 3; script incr; denied u (key) get other; answer 3 -E;*
A ACL LOG 2 => [["count", 1, "reason", "key", "context", "lua", "object", "other", "username", "u", *1002 *], ["count", 1, *"context", "multi", "object", "del", *]]
A ACL LOG => [*["count", 2, "reason", "command", "context", "toplevel", "object", "del", *"entry-id", 2, *"username", "(redacted)", *] && *["count", 2, "reason", "auth", *
A INFO stats => *denied_auth:<3..3>*denied_cmd:<3..3>*denied_key:<2..2>*denied_channel:<1..1>*audit_records_written:7*audit_records_lost:2*
A CONFIG SET acllog-max-len 1 => OK
B GET third => (error) NOPERM *
A ACL LOG => [["count", 1, "reason", "key", "context", "toplevel", "object", "third", *]] && !*"del"*
A& ACL LOG RESET ; ACL LOG
A! 2 => OK []
B& MULTI ; AUTH u token-of-u ; CLIENT ID ; INCR own
B! 4 => OK QUEUED QUEUED QUEUED
A ACL SETUSER u -client|id => OK
B EXEC => [(error) ERR a token cannot be sent inside MULTI, (error) NOPERM *, 2]
B RESET => RESET
B ACL WHOAMI => "default"
: told 1 => *released u; *
C@ 1 certificate u
C ACL WHOAMI => "u"
C- leaves
: told 1 => login certificate u (); *left u;*
A CONFIG SET notify-keyspace-events KEA => OK
A ACL SETUSER u allchannels => OK
B& AUTH u secret ; PSUBSCRIBE __key*
B! 2 => OK ["psubscribe", *]
A MSET other 1 own 1 => OK
B! 2 => [*"__keyspace@0__:own", "set"] [*"__keyevent@0__:set", "own"]
A ACL SETUSER v on nopass +@all => OK
D& HELLO 3 ; SUBSCRIBE news ; AUTH v x ; ACL WHOAMI
D! 4 => {*} push[*] (error) NOPERM that user may not have this connection's subscriptions* "default"
E& AUTH v x ; COTERIE BACKUP SNAPSHOT ; COTERIE FOLLOWERS ; ACL DELUSER v ; PING
E! 5 => OK (error) NOPERM a backup holds all data* (error) NOPERM the list names keys* 1 closed
F& AUTH u secret ; BLPOP own2 0
F! 2 => OK (error) NOPERM *
A& ACL SETUSER u off ; ACL SETUSER default off
A! 2 => OK OK
C@ 1 certificate u
C GET own => (error) NOAUTH *
C HELLO 3 => (error) NOAUTH HELLO must be called *
C AUTH default x => (error) WRONGPASS *
: told 1 => *login certificate u (the certi); *denied  (not logged in) get ; *
A PING => PONG
)text";

}  // namespace coterie::trial
