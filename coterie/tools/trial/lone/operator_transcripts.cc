// The transcripts (transcripts.h) about what operators and their programs do to a state. The replies follow from the manual.
#include "coterie/tools/trial/lone/transcripts.h"

namespace coterie::trial::lone {

const std::string_view operator_transcripts = R"text(
# owners of an import
A ANEW => OK
A import step a 1 p1 0 2 INCR n => (error) IMPORTLOST *
A import begin a file RESUME => ["source", "file", "position", "", "failure", "", "failed", 0, "shared", 0, "keys", 0, *]
A import step a 1 p1 0 2 INCR n 3 3 SET k v => [0, ""]
A import step a 1 p9 0 2 INCR n => [0, ""]
A import begin a file RESTART => [*"position", "p1", *"shared", 0, "keys", 2, *]
A import step a 3 p3 0 2 INCR n => (error) IMPORTGAP the next step is 2
A import step a 2 p2 0 2 LPOP n 0 1 NONSENSE 0 2 INCR n 0 5 XIDMPRECORD s p i 1 => [2, "LPOP n: WRONGTYPE *"]
A import begin b file RESUME => [*"position", "p2", "failure", "LPOP n: *", "failed", 2, "shared", 0, *]
A import step a 3 p3 0 2 INCR n ; import end a => (error) IMPORTLOST * + (error) IMPORTLOST *
A import step b 1 p3 0 2 INCR n ; GET n => [2, "LPOP n: *"] + "3"
A LEADER skip-revisions 900000 => OK
A import begin c file RESTART => [*"position", "", "failure", "", "failed", 0, "shared", 0, *]
A import step c 1 p1 0 2 INCR n ; SET own 1 ; import step c 2 p2 0 2 INCR n => [0, ""] + OK + [0, ""]
A import status => [*"shared", 1, *]
A import step c 3 p3 0 1 FLUSHALL 0 2 INCR n ; import status => [0, ""] + [*"shared", 0, "keys", 1, *]
A import begin d other RESUME => ["source", "other", "position", "", *"shared", 1, *]
A import step d 1 p1 0 5 SET k v PX 10 0 5 SET gone v PX 10 => [0, ""]
A LATER 3599999 => OK
A GET k ; import step d 2 p2 0 2 PERSIST k ; GET k => nil + [0, ""] + "v"
A SHOW times => 0 0 3600099
A CONFIG SET notify-keyspace-events Ex => OK
A LATER 3599999 => OK
A import status => [*"position", "p2", *]
A LATER 1 => OK
A import step d 3 p3 0 2 INCR n => (error) IMPORTLOST * / expired gone
A import begin e other RESUME => [*"position", "", *]
A CONFIG SET maxmemory 1100 ; import step e 1 p1 0 2 DEL k 0 2 INCR n => OK + (error) OOM *
A import step e 1 p1 0 1 FLUSHALL 0 2 INCR n ; GET n => [0, ""] + "1"
A import end e ; import status => OK + ["source", "", "position", "", *]

# an import that is alone
A ANEW => OK
B BLPOP l 0 => with no reply
C XREAD BLOCK 0 STREAMS s 0 => with no reply
A import begin a file RESTART ALONE => ["source", "file", *] + B (error) READONLY an import *
A SET k v ; ONCE c 1 INCR n ; FENCE r 9 INCR n => (error) READONLY * + (error) READONLY * + (error) READONLY *
A EVAL "return redis.call('incr', 'n')" 0 => (error) READONLY *
A EVENTUAL 1 1 INCR n => OK
A CONFIG SET maxmemory-samples 9 ; FT.CREATE i PREFIX 1 h: SCHEMA f TAG => OK + OK
A LATER 9000000 => OK
A import step a 1 p1 0 2 INCR n 0 5 XADD s 1 f v => [0, ""] + C [["s", *]]
A change-users set u on nopass ~u:* +@all => OK
B AS u => OK
B import step a 2 p2 0 2 INCR u:1 0 2 INCR n => (error) NOPERM *
A import begin b file RESUME ; ONCE c 1 INCR n ; FENCE r 1 INCR n ; GET u:1 => [*"position", "p1", *] + 3 + 4 + nil

# a standby
A ANEW => OK
A change-users set u on nopass ~u:* +@all ; change-limits setlimits u RATE 5 ORDER GROUP => OK + OK
A change-limits setquota q 1000 PREFIX q: ; FT.CREATE i PREFIX 1 h: SCHEMA f TAG => OK + OK
A CONFIG SET maxmemory 1gb once-memory 5mb lfu-decay-time 7 prefer-zone east maxmemory-policy allkeys-lru => OK
A ONCE c 1 INCRBY n 5 ; FENCE r 9 INCR n => 5 + 6
A ANEW => OK
A change-users set old on nopass ~* +@all ; change-limits setlimits old RATE 1 ; FENCE mine 7 GET n => OK + OK + nil
B AS old => OK
A import begin a primary FOLLOW ; import begin a primary STOP x => (error) IMPORTLOST * + (error) IMPORTLOST *
A import begin a primary STANDBY => ["standby-owner", "a", "source", "primary", *]
A SET k v ; FLUSHALL ; FT.CREATE j SCHEMA f TAG => (error) READONLY this cluster is a standby* + (error) READONLY * + (error) READONLY *
A CONFIG SET maxmemory 2gb lfu-decay-time 2 ; change-users set v on ; change-limits delquota q => (error) READONLY * + (error) READONLY * + (error) READONLY *
A CONFIG SET maxmemory 2gb ; change-users reset label => OK + OK
A import begin b file RESTART ; import end => (error) READONLY * + (error) ERR this cluster is a standby*
A import step a 1 "100 7 1 " 0 2 standby-catalog @catalog 0 1 standby-names 0 2 standby-names @names 0 2 standby-revision 5000 => [0, ""]
A SHOW setting maxmemory once-memory lfu-decay-time prefer-zone maxmemory-policy => 2147483648, 268435456, 7, , allkeys-lru
A SHOW users => default on *, u on nopass ~u:* resetchannels +@all
A SHOW limits => u 0 5 * group
B GET k => (error) NOAUTH *
B AS u => OK
B import end a ; GET u:1 => (error) NOPERM * + nil
A import step a 2 "200 8 1 " 0 3 SET q:1 <65000> 0 3 SET q:2 v 0 4 HSET h:1 f x => [0, ""]
A FT.SEARCH i @f:{x} NOCONTENT => *1*"h:1"*
A CONFIG SET maxmemory 10000 => OK
A LATER 9000000 => OK
A import step a 3 "300 9 1 " 0 2 INCR n ; CONFIG SET maxmemory 0 => [0, ""] + OK
A import step a 4 "400 10 1 " 0 2 LPOP n ; import status => [1, *] + [*"position", "300 10 0 ", *]
A import begin switch-draining-1 primary STOP b => (error) IMPORTLOST *
A import begin switch-draining-1 primary STOP a => [*"position", "300 10 0 ", "failure", "", "failed", 0, *]
A EVENTUAL 1 1 INCR n => OK
A import begin switch-1 primary FOLLOW ; import step a 5 "" 0 2 INCR n => ["standby-owner", "switch-1", *] + (error) IMPORTLOST *
A EVENTUAL 1 2 INCR n => OK
A import begin c another STANDBY ; import end c ; GET n => [*"position", "", *] + OK + "2"
A ONCE c 1 INCRBY n 5 ; FENCE r 8 INCR n ; FENCE mine 1 INCR n => (error) ONCEEXPIRED * + (error) STALETOKEN * + 3
A SET q:3 v ; revisions n => (error) OOM *'q'* + [500*]

# writes from backlogs
A ANEW => OK
A EVENTUAL 5 1 INCR n ; LPOP n ; INCR n => OK
A EVENTUAL 5 2 LPOP n ; INCR n ; INCR n => OK
A SHOW mark 1 5 => 4 1
B SELECT 2 => OK
B EVENTUAL 5 1 INCR n ; FLUSHALL ; BLPOP l 0 => OK
A EVENTUAL 6 1 INCR n => OK
A EVENTUAL 5 4 INCR n => OK
A SHOW failures => 1-5-2 7 default lpop n@0 WRONGTYPE, 2-5-2 7 default flushall @2 ERR 'even, 2-5-3 7 default blpop l@2 ERR 'even
A CONFIG SET maxmemory 1 ; GET n => OK + "4"
A EVENTUAL 6 2 DEL n ; INCR n ; DEL n => (error) OOM *
A SHOW mark 1 6 => 2 1
A CONFIG SET maxmemory 0 ; change-users set u on nopass ~u:* +@all => OK + OK
C AS u => OK
C EVENTUAL 1 1 INCR u:1 ; INCR n => OK
A change-users delete u ; change-users set u on nopass ~* +@all => 1 + OK
C EVENTUAL 1 3 INCR u:1 => OK
A MGET n u:1 => [nil, "1"]
A REPEAT 6 EVENTUAL 1# 1 INCR n => OK
A SHOW mark 1 5 => 4 1
A EVENTUAL 17 1 INCR n => OK
A SHOW mark 1 5 => 0 1
A SHOW mark 1 6 => 2 1
A SHOW mark 2 5 => 3 2
A REPEAT 127 EVENTUAL 17 10# LPOP n => OK
A SHOW failures => 3-1-3 7 u incr u:1@0 *, 1-17-10127 7 default lpop n@0 WRONGTYPE

# drains, starts and pauses
A ANEW => OK
A change-drains drain aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa 2 30 ; change-drains drain aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa eu-1 0 => 0 + 0
A change-drains drain aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa 2 3600 ; change-drains undrain aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa 3 => 1 + 0
A SHOW drains => a 2 3600, a eu-1 0
A change-drains drain bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb 2 5 => 0
A SHOW drains => b 2 5
A change-drains undrain cccccccccccccccccccccccccccccccc 3 => 0
A SHOW drains => none
A REPEAT 64 change-drains drain cccccccccccccccccccccccccccccccc # 1 => 0
A change-drains drain cccccccccccccccccccccccccccccccc 65 1 ; change-drains drain cccccccccccccccccccccccccccccccc 1 2 => (error) ERR 64 nodes* + 1
A change-drains undrain cccccccccccccccccccccccccccccccc 1 => 1
A SHOW drains => c 10 1, *, c 9 1
A configure-at-start 1 maxmemory 1gb maxmemory-samples 7 lfu-decay-time 3 prefer-zone east => OK
A CONFIG SET maxmemory 2000000000 maxmemory-samples 8 => OK
A configure-at-start 1 maxmemory 1024mb lfu-decay-time 4 ; configure-at-start 2 => OK + OK
A SHOW setting maxmemory maxmemory-samples lfu-decay-time prefer-zone => 2000000000, 8, 4, 
A configure-at-start 2 maxmemory 1gb ; configure-at-start 1 => OK + OK
A CONFIG SET lfu-decay-time 5 maxmemory-samples 0 ; CONFIG SET lfu-decay-time 5 LFU-decay-time 6 => (error) ERR * + (error) ERR *duplicate parameter
A SHOW setting maxmemory lfu-decay-time => 0, 1
A change-pause 1 500 ; change-pause 1 100 ; SET k v ; GET k ; PUBLISH c m => OK + OK + (error) TRYAGAIN * + nil + 0
A EVENTUAL 1 1 INCR n => OK
A LATER 499 => OK
A ONCE c 1 INCR n ; FENCE r 9 INCR n => (error) TRYAGAIN * + (error) TRYAGAIN *
A LATER 1 => OK
A ONCE c 1 INCR n ; FENCE r 1 INCR n ; change-pause 2 9000 ; change-pause 0 0 ; INCR n => 2 + 3 + OK + OK + 4
A record-backup verified 1800000000200 ; record-backup taken 1800000000100 => OK + OK
A SHOW times => 200 200 30500
A record-backup taken 1900000000000 ; record-backup verified 1800000000100 ; ask-erasure ; ask-erasure => OK + OK + 1800000000500 + 1800000000501
A SHOW times => 500 200 30500

# users and their limits
A ANEW => OK
A change-users seed u "on nopass ~u:* +get" ; change-users seed v on => OK + OK
A change-users set w on nopass %R~r:* %W~w:* %R~b:* %W~b:* +@all -@set +sort "(~s:* +sadd)" => OK
B AS u => OK
C AS w => OK
C GET r:1 ; SET r:1 v ; SET w:1 v ; SET w:1 v GET ; INCR b:1 => nil + (error) NOPERM * + OK + (error) NOPERM * + 1
C SADD s:1 a ; SADD b:2 a ; SORT b:2 BY r:* ; FENCE r:1 1 GET r:1 ; ONCE c 1 GET x => 1 + (error) NOPERM * + (error) ERR BY option* + (error) NOPERM * + (error) NOPERM *
C MULTI INCR b:1 ; GET x => [2, (error) NOPERM ACLs rules changed*]
C ONCE c 1 INCR b:1 => 3
A ONCE c 1 INCR b:1 => 4
C BLPOP b:2 0 => with no reply
A change-users set w -blpop => OK + C (error) NOPERM *
A change-users set u +set "nonsense" ; change-users delete w default => (error) ERR * + (error) ERR *
A change-users load u "on nopass ~u:* +incr" default "off ~* +@all" => OK
B INCR u:1 ; GET u:1 => 1 + (error) NOPERM *
C GET r:1 => (error) NOPERM *
A GET k => (error) NOAUTH *
A change-users reset first => OK
A AS default => OK
A change-limits setlimits u CONNECTIONS 3 FROM 10.0.0.0/8 ORDER GROUP ; change-limits setlimits default RATE 9 => OK + OK
A change-limits setlimits u RATE 4 ; change-limits setlimits u RATE 1 ORDER NONE ; change-users reset first => OK + (error) ERR syntax* + OK
A SHOW limits => default 0 9 * strict, u 3 4 10.0.0.0/8 group
A change-users reset second ; change-limits setlimits u CONNECTIONS 0 ORDER STRICT => OK + OK
A SHOW limits => u 0 4 10.0.0.0/8 strict
A change-limits dellimits u ; change-limits dellimits u => 1 + 0
A CONFIG SET acl-pubsub-default allchannels ; change-users set v on "(+publish)" ; change-users set u +get => OK + OK + OK
A SHOW users => default on nopass ~* &* +@all, u on nopass ~u:* resetchannels -@all +incr +get, v on &* -@all (&* -@all +publish)

# subscribers of several nodes
A ANEW => OK
A count-subscribers begin 0 2 news 1 3 ne* 1 1 n?ws 2 5 news => 1
B count-subscribers begin 0 10 news 0 1 other 1 20 ne* => 3
A PUBLISH news m ; PUBLISH ne m ; SPUBLISH news m ; count-subscribers more 1 0 ne* 0 4 news ; PUBLISH news m => 36 + 23 + 5 + 1 + 35
A EVAL "local function ask(...) return redis.call('pubsub', ...) end return {ask('numsub', 'news', 'x'), ask('shardnumsub', 'news'), ask('numpat'), ask('channels', 'o*')}" 0 => [["news", 14, "x", 0], ["news", 5], 2, ["other"]]
A count-subscribers begin 0 1 news ; PUBLISH news m => 1 + 31
B BLPOP l 0 => with no reply
A LEADER close-session 3 => OK
A PUBLISH news m ; RPUSH l a => 1 + 1

# upgrades
A ANEW 11 => OK
A CONFIG SET maxmemory 1gb ; FUNCTION LOAD "#!lua name=a\nredis.register_function('f', function() return 1 end)" ; ONCE c 1 INCR n => OK + "a" + 1
A CONFIG SET erase-deleted-within 5 => (error) ERR *
A LEVEL 19 => OK
A ONCE c 1 DECR n => 1
A SHOW setting memory-credit json-delete-empty functions-forget-state => no, no, yes
A ANEW 4 => OK
A FENCE r 5 INCR n ; CONFIG SET maxmemory-samples 9 => 1 + OK
A LEVEL 19 => OK
A FENCE r 4 INCR n ; FENCE r 7 INCR n ; FENCE r 6 INCR n => (error) STALETOKEN * + 2 + (error) STALETOKEN *
A SHOW setting memory-credit json-delete-empty functions-forget-state script-steps-max maxmemory-samples => no, yes, no, 5000000000, 9

# a reset after a leap
A ANEW => OK
A SET old v PX 100000000 ; XGROUP CREATE s g 0 MKSTREAM ; XGROUP CREATE t g 0 MKSTREAM => OK + OK + OK
A LATER 86400000 => OK
A SET new v PX 10000 ; SET far v PX 90000000 ; record-backup verified 1900000000000 ; ONCE c 1 INCR n => OK + OK + OK + 1
B XREADGROUP GROUP g b BLOCK 9000 CLAIM 5000 STREAMS s > ; XREADGROUP GROUP g b BLOCK 200 CLAIM 5000 STREAMS t > => with no reply
C XREADGROUP GROUP g c BLOCK 9000 STREAMS s > => with no reply
A change-pause 1 100 ; ask-time-reset => OK + OK
A LATER -86399000 => OK
A LEADER reset-time 1 => OK
A PTTL old ; PTTL new ; PTTL far ; INCR n => 99999000 + 20000 + 176399000 + (error) TRYAGAIN *
A SHOW times => 1000 1000 1200
A LATER 199 => OK
A XADD s 1 f v => "1-0" + B offer
A LATER 1 => OK
A ONCE c 1 INCR n => B nil + 1
A LATER -5000 => OK
A LEADER reset-time 1 => OK
A PTTL new => 19800
A LATER 3605000 => OK
A ONCE c 1 INCR n => *(error) ONCEEXPIRED *
)text";

}  // namespace coterie::trial::lone
