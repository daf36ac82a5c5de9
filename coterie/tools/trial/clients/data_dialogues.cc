// The dialogues (dialogue.h) about commands on data that the generated commands leave out, or that the model does
// not judge. With shards, the keys of a dialogue are usually in several groups.
#include "coterie/tools/trial/clients/dialogue.h"

namespace coterie::trial {

const std::string_view data_dialogues = R"text(
# a stream's next entry (data)
B XADD {^}s 1-1 f old => "1-1"
A& XREAD BLOCK 0 STREAMS {^}s {^}t $ $ => [["{^}s", [["2-1", ["f", "new"]]]]]
B. {^}s => waiter
C& EVAL "return redis.call('del', unpack(KEYS))" 3 {^}t ^:a ^:b => 0
B XLEN {^}s => 1
B XADD {^}s 2-1 f new => "2-1"

# a consumer that waits (data)
B XGROUP CREATE ^:s g $ MKSTREAM => OK
A& XREADGROUP GROUP g c BLOCK 0 STREAMS ^:s > => [["^:s", [["1-1", ["f", "v"]]]]]
B. ^:s => waiter
B XADD ^:s 1-1 f v => "1-1"
B? XPENDING ^:s g => [1, "1-1", "1-1", [["c", "1"]]]
B XACKDEL ^:s g IDS 2 1-1 9-9 => [1, -1]
B XLEN ^:s => 0
B DEL ^:s => 1

# a move that waits (data)
A& BLMOVE ^:from ^:to LEFT RIGHT 0 => "x"
B SET ^:other 1 => OK
B RPUSH ^:from x y => 2
B? LRANGE ^:to 0 -1 => ["x"]
B LRANGE ^:from 0 -1 => ["y"]
B DEL ^:from ^:to ^:other => 3

# pops from several keys (data)
A& BZMPOP 0 3 ^:a ^:b ^:c MAX COUNT 2 => ["^:c", [["z", "3"], ["y", "2"]]]
B ZADD ^:c 1 x 2 y 3 z => 3
B? ZRANGE ^:c 0 -1 => ["x"]
B RPUSH ^:e 1 2 3 => 3
B BLMPOP 0 2 ^:d ^:e RIGHT COUNT 5 => ["^:e", ["3", "2", "1"]]
B DEL ^:c ^:e => 1

# keys that are filled in other ways (data)
B ZADD {^}z 1 x => 1
A& BZPOPMIN {^}a 0 => ["{^}a", "x", "1"]
C& BLPOP {^}b 0 => ["{^}b", "x"]
D& BZPOPMAX {^}c 0 => ["{^}c", "x", "1"]
B. {^}a => waiter
B ZUNIONSTORE {^}a 1 {^}z => 1
B SORT {^}z ALPHA STORE {^}b => 1
B RENAME {^}z {^}c => OK

# conditions on strings (data)
A SET ^:a one IFEQ none => nil
A MSETEX 2 ^:a one ^:b two NX PX 100000 => 1
A MSETEX 2 ^:c one ^:b two NX => 0
B SET ^:a three IFEQ one GET => "one"
B DIGEST ^:a => ^^
A DELEX ^:a IFDNE ^^ => 0
A DELEX ^:a IFDEQ ^^ => 1
A DELEX ^:b IFNE one => 1
B EXISTS ^:a ^:b ^:c => 0

# commands across keys (data)
A MSET ^:a "\x0f" ^:b "\x3c" ^:w1 2 ^:w2 1 => OK
B BITOP DIFF ^:c ^:b ^:a => 1
B GET ^:c => "0"
B RPUSH ^:l 1 2 => 2
A SORT ^:l BY ^:w* GET # GET ^:w* STORE ^:c => 4
A LRANGE ^:c 0 -1 => ["2", "1", "1", "2"]
A COPY ^:c ^:a REPLACE => 1
A RENAMENX ^:a ^:b => 0
B TYPE ^:a => list
B DEL ^:a ^:b ^:c ^:l ^:w1 ^:w2 => 6

# all or nothing (data)
A SET ^:text x => OK
A MULTI => OK
A ONERROR ROLLBACK => *
A SET ^:a 1 => QUEUED
A INCR ^:text => QUEUED
A EXEC => (error) EXECABORT *
B EXISTS ^:a => 0
B MULTI => OK
B SET ^:a 1 => QUEUED
B INCR ^:text => QUEUED
B DEL ^:a ^:text => QUEUED
B EXEC => [OK, (error) ERR value is not an integer*, 2]

# dumps (data)
A JSON.SET ^:a $ '{"a":[1,2.5,"x"],"b":{"c":null}}' => OK
A DUMP ^:a => ^^
B RESTORE ^:a 0 ^^ => (error) BUSYKEY *
B RESTORE ^:b 100000 ^^ => OK
A JSON.GET ^:b => "{"a":[1,2.5,"x"],"b":{"c":null}}"
A JSON.MGET ^:a ^:c ^:b $.a[?(@>1)] => ["[2.5]", nil, "[2.5]"]
A JSON.MSET ^:a $.b.c 1 ^:b $..c 2 => OK
B JSON.MGET ^:a ^:b $.b => ["[{"c":1}]", "[{"c":2}]"]
B DEL ^:a ^:b => 2

# a view (data)
A SET ^:a 1 PX 200 => OK
A HSET ^:b f old => 1
A VIEW OPEN PREFIX ^: TTL 4000 => ^^
A~ GET ^:a => "1"
B HSET ^:b f new g new => 1
B? GET ^:a => nil
A VIEW GET ^^ ^:a 0 => ["0", [["key", "^:a", *"value", "1"*]]]
A VIEW GET ^^ ^:b 0 => ["0", [["key", "^:b", *"old"]]]
A VIEW CLOSE ^^ => 1
B VIEW GET ^^ ^:b 0 => (error) NOVIEW *
B DEL ^:b => 1

# libraries of scripts (data)
A EVAL "return cjson.encode(cjson.decode(ARGV[1]))" 0 '{"a":[1,"x",true]}' => "{"a":[1,"x",true]}"
A EVAL_RO "return {cmsgpack.unpack(cmsgpack.pack({1, -300, 'x'}, 70000))}" 0 => [[1, -300, "x"], 70000]
A EVAL_RO "return {struct.unpack('>Hs', struct.pack('>Hs', 258, 'x'))}" 0 => [258, "x", 5]
A EVAL_RO "return {bit.bxor(12, 10), bit.tohex(255), 2.9, false}" 0 => [6, "000000ff", 2, nil]
A EVAL_RO "return redis.sha1hex('')" 0 => "da39a3ee5e6b4b0d3255bfef95601890afd80709"
A EVAL_RO "return redis.pcall('set', KEYS[1], 1)" 1 ^:a => (error) ERR Write commands are not allowed *
A EVAL "undeclared = 1" 0 => (error) *readonly table*
A EVAL "return redis.error_reply('OWN text')" 0 => (error) OWN text
A EVAL "redis.setresp(3) return redis.call('hgetall', KEYS[1]).map ~= nil" 1 ^:a => 1

# a loaded script (data) (calm)
A SCRIPT LOAD "return {redis.call('incr', KEYS[1]), redis.call('incrby', ARGV[1], 2), '^'}" => ^^
B SCRIPT EXISTS ^^ => [1]
B EVALSHA ^^ 1 ^:a ^:b => [1, 2, "^"]
C EVALSHA ^^ 1 ^:b ^:a => [3, 3, "^"]
C DEL ^:a ^:b => 2

# functions (data) (calm)
A FUNCTION LOAD "#!lua name=^\nredis.register_function('^f', function(k) return #k end)" => "^"
B FUNCTION LOAD "#!lua name=^\nredis.register_function('^g', function() end)" => (error) *already exists
B FUNCTION LOAD REPLACE "#!lua name=^\nreturn (" => (error) ERR Error compiling *
B FCALL ^f 2 ^:a ^:b => 2
B FCALL_RO ^f 0 => (error) ERR Can not execute a script with write flag *
B FUNCTION LIST LIBRARYNAME ^ => [["library_name", "^", *"name", "^f", *]]
A FUNCTION DELETE ^ => OK
B FCALL ^f 1 ^:a => (error) ERR Function not found

# released and trimmed entries (data)
A XADD ^:s 1-1 f a => "1-1"
A XADD ^:s 2-1 f b => "2-1"
A XADD ^:s 3-1 f c => "3-1"
A XGROUP CREATE ^:s g 0 => OK
A XGROUP CREATE ^:s h 0 => OK
B XREADGROUP GROUP g c COUNT 2 STREAMS ^:s > => [["^:s", [["1-1", ["f", "a"]], ["2-1", ["f", "b"]]]]]
B XREADGROUP GROUP h c COUNT 2 STREAMS ^:s > => [["^:s", [["1-1", ["f", "a"]], ["2-1", ["f", "b"]]]]]
B XACK ^:s g 1-1 => 1
B XACK ^:s h 1-1 2-1 => 2
A XTRIM ^:s MAXLEN 0 ACKED => 1
A XRANGE ^:s - + => [["2-1", ["f", "b"]], ["3-1", ["f", "c"]]]
A XDELEX ^:s ACKED IDS 2 2-1 7-7 => [2, 2]
A XTRIM ^:s MINID 3 DELREF => 1
B XPENDING ^:s g => [0, nil, nil, nil]
B XREADGROUP GROUP g c STREAMS ^:s 0 => [["^:s", []]]
B DEL ^:s => 1

# a stream in a dump (data)
A XADD ^:s 1-1 f a g b => "1-1"
A XADD ^:s 2-5 f c g d => "2-5"
A XADD ^:s 3-0 other e => "3-0"
A XGROUP CREATE ^:s g 0 => OK
A XGROUP CREATECONSUMER ^:s g idle => 1
A XREADGROUP GROUP g c COUNT 2 STREAMS ^:s > => [["^:s", [["1-1", ["f", "a", "g", "b"]], ["2-5", ["f", "c", "g", "d"]]]]]
A XCLAIM ^:s g d 0 2-5 RETRYCOUNT 7 JUSTID => ["2-5"]
A XDEL ^:s 1-1 => 1
A DUMP ^:s => ^^
B RESTORE ^:t 0 ^^ => OK
B XRANGE ^:t - + => [["2-5", ["f", "c", "g", "d"]], ["3-0", ["other", "e"]]]
B XPENDING ^:t g - + 10 => [["1-1", "c", *, 1], ["2-5", "d", *, 7]]
B XINFO GROUPS ^:t => [["name", "g", "consumers", 3, "pending", 2, "last-delivered-id", "2-5", "entries-read", 2, "lag", 1]]
B XADD ^:t 3-0 f x => (error) ERR The ID specified in XADD is equal or smaller than the target stream top item
B XREADGROUP GROUP g c STREAMS ^:t > => [["^:t", [["3-0", ["other", "e"]]]]]
B DEL ^:s ^:t => 2

# messages that are sent twice (data)
A XADD ^:s IDMP p 1 * f a => ^^
B XADD ^:s IDMP p 1 * f b => "^^"
B XADD ^:s IDMPAUTO q * f c => ^^
A COPY ^:s ^:t => 1
A XADD ^:t IDMPAUTO q * f c => "^^"
A XLEN ^:t => 2
B DEL ^:s ^:t => 2

# hashes in a dump (data)
A HSET ^:h a 1 b two c -70000 d 4294967296 => 4
A HPEXPIREAT ^:h 4102444800000 FIELDS 2 b d => [1, 1]
A DUMP ^:h => ^^
B RESTORE ^:g 4102444801000 ^^ ABSTTL => OK
B HMGET ^:g a b c d => ["1", "two", "-70000", "4294967296"]
B HPEXPIRETIME ^:g FIELDS 3 a b d => [-1, 4102444800000, 4102444800000]
B PEXPIRETIME ^:g => 4102444801000
B HGETEX ^:g PERSIST FIELDS 1 b => ["two"]
B HSETEX ^:g FXX KEEPTTL FIELDS 1 d new => 1
B HSETEX ^:g FNX FIELDS 2 e 1 a 2 => 0
B HGETDEL ^:g FIELDS 2 a e => ["1", nil]
B HPEXPIRETIME ^:g FIELDS 3 a b d => [-2, -1, 4102444800000]
B DEL ^:g ^:h => 2

# collections in a dump (data)
A ZADD ^:z -inf a 0.1 b 300 c 1e20 d => 4
A DUMP ^:z => ^^
B RESTORE ^:c 0 ^^ => OK
B ZRANGE ^:c (-inf 300 BYSCORE WITHSCORES => ["b", "0.1", "c", "300"]
A SADD ^:s 70000 -2 5000000000 => 3
A DUMP ^:s => ^^
B RESTORE ^:c 0 ^^ REPLACE => OK
B SMEMBERS ^:c => ["-2", "70000", "5000000000"]
A RPUSH ^:l aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa 007 -129 4096 "" => 5
A DUMP ^:l => ^^
B RESTORE ^:c 0 ^^ REPLACE => OK
B LRANGE ^:c 0 -1 => ["aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", "007", "-129", "4096", ""]
B RESTORE ^:d 0 "\x00\x01x\x09\x00\x01\x01\x01\x01\x01\x01\x01\x01" => (error) ERR DUMP payload version or checksum are wrong
B DEL ^:c ^:d ^:l ^:s ^:z => 4

# bits (data)
A BITFIELD ^:b SET u8 0 250 INCRBY u8 0 10 OVERFLOW SAT INCRBY i8 #1 200 OVERFLOW FAIL INCRBY u4 16 16 => [0, 4, 127, nil]
B BITFIELD_RO ^:b GET i16 0 GET u3 5 => [1151, 4]
B SETBIT ^:b 600000 1 => 0
A BITPOS ^:b 1 16 -1 BIT => 600000
A BITCOUNT ^:b 1 -1 => 8
A SET ^:c "\x05" => OK
A BITOP XOR ^:d ^:b ^:c => 75001
B BITCOUNT ^:d => 9
B BITOP ONE ^:d ^:b ^:c ^:c => 75001
B STRLEN ^:d => 75001
B GETBIT ^:d 600000 => 1
B DEL ^:b ^:c ^:d => 3

# counting and comparing (data)
A PFADD ^:p a b c d => 1
A PFADD ^:q c d e => 1
B PFCOUNT ^:p ^:q => 5
B PFMERGE ^:r ^:p ^:q => OK
A PFADD ^:r a e => 0
A PFCOUNT ^:r => 5
A MSET ^:a ohmytext ^:b mynewtext => OK
B LCS ^:a ^:b IDX MINMATCHLEN 3 WITHMATCHLEN => ["matches", [[[4, 7], [5, 8], 4]], "len", 6]
B PFADD ^:a x => (error) WRONGTYPE Key is not a valid HyperLogLog string value.
B SET ^:a 10.5 => OK
B INCRBYFLOAT ^:a -1.25e2 => "-114.5"
B DEL ^:a ^:b ^:p ^:q ^:r => 5

# places (data)
A GEOADD ^:g 13.361389 38.115556 palermo 15.087269 37.502669 catania 179.9 0 east -179.9 0 west => 4
B GEODIST ^:g palermo catania km => "166.2742"
B GEOHASH ^:g palermo nowhere => ["sqc8b49rny0", nil]
B GEOSEARCH ^:g FROMLONLAT 15 37 BYRADIUS 200 km DESC WITHDIST => [["palermo", "190.4424"], ["catania", "56.4413"]]
B GEOSEARCH ^:g FROMMEMBER east BYBOX 60 10 km ASC => ["east", "west"]
A GEOSEARCHSTORE ^:h ^:g FROMLONLAT 15 37 BYBOX 400 400 km ASC COUNT 1 => 1
A GEORADIUSBYMEMBER ^:g palermo 100 mi => ["palermo"]
A GEOADD ^:g XX CH 13 38 palermo 1 1 new => 1
A GEOADD ^:g 0 86 pole => (error) ERR invalid longitude,latitude pair 0.000000,86.000000
B ZRANGE ^:h 0 -1 WITHSCORES => ["catania", "3479447370796909"]
B DEL ^:g ^:h => 2

# sorting by fields (data)
A SADD ^:s a b c => 3
A HSET ^:a w 3 n first => 2
A HSET ^:b w -1.5 => 1
B SORT_RO ^:s BY ^:*->w DESC LIMIT 0 3 GET ^:*->n GET # => ["first", "a", nil, "c", nil, "b"]
B SORT ^:s ALPHA DESC LIMIT 1 5 => ["b", "a"]
B SORT ^:s => (error) ERR One or more scores can't be converted into double
B DEL ^:a ^:b ^:s => 3

# encodings (data)
A SADD ^:s 1 2 => 2
A OBJECT ENCODING ^:s => "intset"
A ZADD ^:z 1 a => 1
A OBJECT ENCODING ^:z => "listpack"
A ZADD ^:z 2 aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa => 1
B OBJECT ENCODING ^:z => "skiplist"
A HSET ^:h f 1 g 2 => 2
B OBJECT ENCODING ^:h => "listpack"
B HSCAN ^:h 0 MATCH [e-f] NOVALUES => ["0", ["f"]]
B OBJECT REFCOUNT ^:none => nil
B TOUCH ^:s ^:z ^:none => 2
B UNLINK ^:h ^:s ^:z => 3

# other databases (data)
A SET ^:a 1 PXAT 4102444800000 => OK
A COPY ^:a ^:b DB 9 => 1
A MOVE ^:a 9 => 1
B SELECT 9 => OK
B MGET ^:a ^:b => ["1", "1"]
B PEXPIRETIME ^:b => 4102444800000
A SET ^:b 2 => OK
B MOVE ^:b 0 => 0
B DEL ^:a ^:b => 2
A DEL ^:a ^:b => 1

# scripts that ask the server (data)
A EVAL "return {redis.call('ping'), redis.call('echo', 'x'), #redis.call('time')}" 0 => [PONG, "x", 2]
A EVAL "return redis.call('pubsub', 'numsub', ARGV[1])" 0 ^ => ["^", 0]
A EVAL "return redis.call('blpop', KEYS[1], 0)" 1 ^:a => nil
A EVAL "return redis.pcall('multi')" 0 => (error) ERR This Redis command is not allowed from script*
A EVAL "return redis.acl_check_cmd('get', KEYS[1])" 1 ^:a => 1
A EVAL "return redis.status_reply('FINE')" 0 => FINE
A EVAL "#!lua flags=no-writes\nreturn redis.call('del', KEYS[1])" 1 ^:a => (error) ERR Write commands are not allowed *
B HELLO 3 => {*}
B EVAL "return {{double = 1.5}, {map = {a = true}}, {set = {b = true}}}" 0 => [1.5, {"a": *}, set("b")]
B EVAL "redis.call('zadd', KEYS[1], 2.5, 'm') redis.setresp(3) return redis.call('zpopmin', KEYS[1])" 1 ^:z => ["m", 2.5]

# a script that fails halfway (data)
A SET ^:a 1 => OK
A EVAL "redis.call('incr', KEYS[1]) redis.call('lpush', KEYS[1], 1)" 1 ^:a => (error) WRONGTYPE *
B GET ^:a => "2"
B EVAL "local ok = pcall(redis.call, 'hget', KEYS[1], 'f') return {ok, redis.call('del', KEYS[1])}" 1 ^:a => [nil, 1]

# a library with flags (data) (calm)
A FUNCTION LOAD "#!lua name=^\nredis.register_function{function_name='^f', callback=function(k, a) return a[1] end, flags={'no-writes'}}" => "^"
B FCALL_RO ^f 0 x => "x"
B FUNCTION STATS => ["running_script", *"libraries_count", *]
B FUNCTION LIST WITHCODE LIBRARYNAME ^ => [[*"flags", [no-writes]*"library_code", "#!lua name=^*"]]
A FUNCTION DELETE ^ => OK
A FUNCTION DELETE ^ => (error) ERR Library not found

# scanning a view (data)
A RPUSH {^}:l a b c => 3
A ZADD {^}:z 1 m => 1
A VIEW OPEN PREFIX {^}: TTL 4000 => ^^
B LSET {^}:l 1 new => OK
B DEL {^}:z => 1
B VIEW INFO ^^ => [*"{^}:"*]
B VIEW GET ^^ {^}:l 0 => ["0", [[*"+0", "a", "+1", "b", "+2", "c"]]]
B VIEW GET ^^ {^}:z 0 => ["0", [[*"+m", "1"]]]
B VIEW RENEW ^^ TTL 5000 => OK
A~ VIEW CLOSE ^^ => 1
B DEL {^}:l => 1
)text";

}  // namespace coterie::trial
