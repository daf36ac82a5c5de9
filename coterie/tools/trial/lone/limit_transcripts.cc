// The transcripts (transcripts.h) about limits that are reached. The replies follow from the manual. Most values have
// 65,000 bytes and count for about 70,000, so that the limits lie well between two counts of keys.
#include "coterie/tools/trial/lone/transcripts.h"

namespace coterie::trial::lone {

const std::string_view limit_transcripts = R"text(
# a ceiling
A ANEW => OK
A LEADER memory-ceiling 1070000 => OK
A REPEAT 12 SET k# <65000> => OK
A SHOW memory => ok, 267500
A MSET k13 <65000> k14 <65000> k15 <65000> ; SETRANGE big 400000 x ; SETBIT big 3200000 1 => OK + (error) OOM *working memory* + (error) OOM *working memory*
A SHOW memory => nearly full, 267500
A EVAL "for i = 1, 6 do redis.call('copy', 'k1', 'c' .. i) end" 0 ; EXISTS c1 => (error) OOM *undone) + 0
A MULTI SET a <65000> ; SET b <65000> ; SET c <65000> ; SET d <65000> ; SET e <65000> ; SET f <65000> ; DEL b c d e => [OK, OK, OK, OK, OK, (error) OOM *, 4]
A SHOW memory => full, 267500
A MULTI DEL a ; INCR n => (error) EXECABORT *OOM *
A ONCE c 1 INCR n ; ONCE c 2 DEL a ; ONCE c 1 INCR n => (error) OOM * + 1 + 1
A CONFIG SET maxmemory 500000 ; INCR n ; ONCE c 1 INCR n => OK + (error) OOM *'maxmemory'* + 1
A LEADER memory-ceiling 400000 => OK
A ONCE c 3 DEL k1 ; FENCE r 1 DEL k1 ; FLUSHALL ; INCR n => (error) OOM * + (error) OOM * + OK + 1

# working memory
A ANEW => OK
A LEADER memory-ceiling 400000 => OK
A RPUSH l <65000> <65000> ; SET s <65000> => 2 + OK
A LPOP l 2 ; LLEN l ; MGET s s => (error) ERR the reply is too large*Nothing was changed* + 2 + (error) ERR the reply is too large*
A MULTI GET s ; GETDEL s ; EXISTS s => ["x*", (error) ERR the reply is too large*, 1]
A MULTI ONERROR ROLLBACK ; ONCE c 1 INCR n ; FENCE r 9 INCR n ; CONFIG SET lfu-decay-time 9 ; change-users set u on ; LPOP s => (error) EXECABORT *command 5 failed: WRONGTYPE *
A ONCE c 1 INCRBY n 5 ; FENCE r 1 INCR n ; change-users delete u => 5 + 6 + 0
A SHOW setting lfu-decay-time => 1
A EVAL "redis.call('incr', 'n') for i = 1, 999 do redis.call('publish', 'c', 'm') end" 0 ; GET n => (error) OOM too many messages* + "6"
B BLPOP <30000> 0 => with no reply
C BLPOP <30001> 0 ; BLPOP small 0 => (error) OOM too many large requests*
A GET s ; INCR n => "x*"
A INCR n => 7
A LEADER memory-ceiling 120000000 => OK
A INCR n => 8
A SHOW memory => ok, 10000000

# policies of eviction
A ANEW => OK
A USAGE => OK
A CONFIG SET maxmemory 220000 maxmemory-policy allkeys-lru notify-keyspace-events Ee ; MSET a <65000> b <65000> c <65000> => OK + OK
A EVICT => not due
A LATER 1000 => OK
A STRLEN a ; SET d <65000> ; TTL b => 65000 + OK + -1
A EVICT => * / evicted b | * / evicted c
A DEL b c ; SET b <65000> => 1 + OK
A LATER 1000 => OK
A STRLEN b ; SET c <65000> ; SET e <65000> => 65000 + OK + OK
A EVICT => * / evicted a, evicted d
A CONFIG SET maxmemory-policy allkeys-lfu lfu-log-factor 0 ; FLUSHALL ; MSET a <65000> b <65000> c <65000> d <65000> => OK + OK + OK
A REPEAT 4 STRLEN a ; STRLEN b => *
A LATER 1000 => OK
A STRLEN c ; STRLEN c ; STRLEN d => *
A EVICT => * / evicted d
A LATER 600000 => OK
A SET d <65000> ; STRLEN a ; STRLEN b => *
A EVICT => * / evicted c
A CONFIG SET maxmemory-policy volatile-ttl ; EXPIRE a 300 ; EXPIRE b 100 ; MOVE b 3 ; SET c <65000> EX 200 => OK + 1 + 1 + 1 + OK
A EVICT => * / evicted@3 b
A LEADER evict d => OK
A MSET e <65000> f <65000> g <65000> => OK
A EVICT => * / evicted c, evicted a
A INCR n => (error) OOM *
A EVICT => not due
A CONFIG SET maxmemory-policy noeviction => OK
A LEADER evict d => OK
A DBSIZE => 4

# a cache that is overrun
A ANEW => OK
A LEADER memory-ceiling 400000 => OK
A CONFIG SET maxmemory 300000 maxmemory-policy allkeys-random ; FEED CREATE feed PREFIX f: => OK + "*"
A REPEAT 7 SET k# <65000> => OK
A SET k8 v => with no reply
A EVICT => with no reply
A DBSIZE ; CONFIG SET maxmemory 1100 => 5 + OK
A EVICT => with no reply
A KEYS * ; INCR n => ["feed"] + (error) OOM *

# limits with tiering
A ANEW => OK
A LEADER memory-ceiling 400000 => OK
A LEADER set-tiering 1 => OK
A REPEAT 10 SET k# <65000> => OK
A SHOW memory => ok, 100000
A MGET k1 k2 k3 k4 ; EXISTS k1 k2 k3 k4 ; COPY k1 c => (error) OOM the values of these keys* + 4 + 1
A CONFIG SET maxmemory 600000 ; INCR n ; CONFIG SET maxmemory 800000 ; INCR n => OK + (error) OOM *'maxmemory'* + OK + 1
A SHOW memory => nearly full, 100000
A CONFIG SET maxmemory 9000000 ; SETRANGE big 90000 x ; SET <410000> v ; INCR n => OK + 90001 + OK + (error) OOM *ceiling*
A EXPIRE <410000> 100 ; CONFIG SET maxmemory-policy volatile-lru => 1 + OK
A EVICT => with no reply
A DBSIZE ; INCR n => 13 + 2

# quotas
A ANEW => OK
A MSET a:1 <65000> a:b:1 <65000> x <65000> ; RPUSH a:l e ; SADD a:s e => OK + 1 + 1
A change-limits setquota a 100000 PREFIX a: STEP 1 => OK
A change-limits setquota b 900000 PREFIX a:b: STEP 1 ; change-limits setquota c 1 PREFIX a: => OK + (error) ERR the quota 'a' covers the same keys*
A SHOW quotas => a counting, b counting
A REPEAT 9 DEL a:1 a:b:1 ; COPY x y REPLACE ; RENAME y a:1 ; COPY x a:b:1 => *
A REPEAT 9 DEL y => 0
A SHOW quotas => a 13*k of 100000, b 6*k of 900000
A SET a:b:2 v ; RENAME x a:2 ; RENAME a:1 a:2 ; LMOVE a:l l LEFT LEFT ; LMOVE l a:l LEFT LEFT => (error) OOM *'a'* + (error) OOM *'a'* + OK + "e" + (error) OOM *
A SMOVE a:s s e ; SMOVE s a:s e ; SUNIONSTORE t a:s ; ONCE c 1 INCR a:n => 1 + (error) OOM * + 0 + (error) OOM *
A MULTI DEL a:2 ; FENCE r 1 INCR a:n => (error) EXECABORT *'a'*
A DEL a:2 ; ONCE c 1 INCR a:n ; SETRANGE a:3 120000 x ; SET a:3 <170000> => 1 + 1 + (error) OOM the command needs more* + (error) OOM the command needs more*
A EVAL "for i = 1, 3 do redis.call('copy', 'x', 'a:c' .. i) end" 0 ; EXISTS a:c1 => (error) OOM *undone) + 0
A MULTI SET a:2 <65000> ; SET a:3 <65000> ; SET a:4 v ; DEL a:2 a:3 => [OK, OK, (error) OOM *, 2]
A change-limits setquota d 100000 DB 1 ; SWAPDB 0 1 ; MOVE x 1 ; MOVE a:b:1 1 ; COPY a:n n DB 1 ; MOVE a:n 1 => OK + (error) OOM *'d'* + 1 + 1 + (error) OOM *'d'* + (error) OOM *'d'*
A change-limits delquota a ; change-limits delquota a ; change-limits setquota b 5 PREFIX a:b: DB 2 ; SWAPDB 1 2 => 1 + 0 + OK + (error) OOM *'b'*
A SWAPDB 1 3 ; SET a:b:2 v => OK + OK
A SHOW quotas => d 0k of 100000, b 0k of 5

# a budget for rewrites
A ANEW => OK
A MSET a <65000> b <65000> ; PFADD p a ; PFDEBUG TODENSE p => OK + 1 + 1
A XADD s 1 f <65000> ; XADD s 2 f <65000> ; XADD s 3 f <65000> ; XADD s 4 f v => *"4-0"
A LEADER limit-rewrites 70000 => OK
A APPEND a x ; APPEND a x ; APPEND b x ; ONCE c 1 APPEND b x ; PFCOUNT p ; PFCOUNT p p ; EXPIRE b 100 ; SET b <65000> => 65001 + 65002 + (error) DISKFULL * + (error) DISKFULL * + (error) DISKFULL * + 1 + 1 + OK
A LEADER limit-rewrites 70000 => OK
A MULTI APPEND a x ; APPEND b x => (error) DISKFULL *
A LEADER limit-rewrites 70000 => OK
A EVAL "redis.call('append', 'a', 'x') redis.call('append', 'b', 'x')" 0 ; STRLEN a => (error) OOM neither the disk* + 65002
A LEADER limit-rewrites 70000 => OK
A XDEL s 1 2 ; XDEL s 2 ; XTRIM s MAXLEN 2 ; XTRIM s MAXLEN ~ 2 => (error) DISKFULL * + 1 + (error) DISKFULL * + 1
A REPEAT 20 RPUSH l <65000> ; HSET h # <65000> => 20 + 1
A LEADER limit-rewrites 250000 => OK
A LREM l 0 x ; LREM l -3 x ; HDEL h 1 2 3 ; LSET l 1 x ; HDEL h 1 ; LSET l 2 x => (error) DISKFULL * + (error) DISKFULL * + (error) DISKFULL * + OK + 1 + (error) DISKFULL *
A LEADER limit-rewrites 250000 => OK
A LPUSH l x ; RPUSH l x ; HSET h 2 x ; DEL l h => 21 + 22 + (error) DISKFULL * + 2
A LEADER memory-ceiling 400000 => OK
A LEADER set-tiering 1 => OK
A LEADER limit-rewrites 1000 => OK
A SET c <130000> ; SET d <130000> ; SET e <130000> ; DEL c => OK + OK + (error) DISKFULL * + 1

# long reads of scripts
A ANEW => OK
A CONFIG SET script-steps-at-once 10000 script-steps-max 90000 ; change-users set u on nopass ~u:* +@all => OK + OK
A FUNCTION LOAD "#!lua name=a\nredis.register_function{function_name = 'f', flags = {'no-writes'}, callback = function(keys, args) for i = 1, args[1] do end return redis.call('pttl', 'k') end}" => "a"
A SELECT 2 => OK
A SET k v PX 5000 => OK
A BEGIN FCALL_RO f 0 20000 => OK
A DEL k => 1
A KILL script => BUSY *
A FINISH => 5000
A BEGIN FCALL_RO f 0 20000 => OK
A BEGIN EVAL_RO "for i = 1, 20000 do end return 7" 0 => OK
A KILL function => OK
A FINISH => (error) ERR Script killed* + 7
A BEGIN FCALL_RO f 0 200000 => OK
A FINISH => (error) ERR *budget of 90000 steps*
A KILL function => NOTBUSY *
B AS u => OK
B BEGIN FCALL_RO f 0 20000 => OK
B FINISH => (error) ERR The user executing the script can't access*

# a full cache of scripts
A ANEW => OK
A LEADER memory-ceiling 400000 => OK
A EVAL "return 1" 0 ; EVAL "return 2" 0 ; SCRIPT LOAD "return 3" => 1 + 2 + "09d3822de862f46d784e6a36848b4f0736dda47a"
A REPEAT 500 EVAL "return 0 -- a comment that makes this script a little longer than the others #" 0 ; EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0 => 0 + 1
A SCRIPT EXISTS 7f923f79fe76194c868d7e1d0820de36700eb649 09d3822de862f46d784e6a36848b4f0736dda47a => [0, 1]
)text";

}  // namespace coterie::trial::lone
