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

# texts (data)
A HSET ^:1 w "Green teas with rice" t cheap,Japan n 6 => 3
A HSET ^:2 w "Smoked black tea" t China n 9 => 3
A FT.CREATE ^ PREFIX 1 ^: SCHEMA w TEXT t TAG n NUMERIC SORTABLE => OK
A HSET ^:3 w "Green pearls" t China n 14 => 3
B FT.SEARCH ^ tea SORTBY n NOCONTENT => [2, "^:1", "^:2"]
B FT.SEARCH ^ "gre* -@t:{japan}" RETURN 1 n => [1, "^:3", ["n", "14"]]
B FT.SEARCH ^ "%smoke% | @n:[(9 +inf]" SORTBY n DESC LIMIT 1 1 NOCONTENT DIALECT 2 => [2, "^:2"]
B FT.SEARCH ^ '"black tea"' RETURN 1 w HIGHLIGHT TAGS < > => [1, "^:2", ["w", "Smoked <black> <tea>"]]
B FT.SEARCH ^ "@t:{$t}" PARAMS 2 t japan NOCONTENT DIALECT 2 => [1, "^:1"]
B FT.TAGVALS ^ t => ["cheap", "china", "japan"]
B? FT.INFO ^ => [*num_docs, 3, *]
A FT.DROPINDEX ^ DD => OK
B EXISTS ^:1 ^:2 ^:3 => 0

# aggregations (data)
A FT.CREATE ^ PREFIX 1 ^: SCHEMA t TAG n NUMERIC => OK
A HSET ^:1 t a n 1 => 2
A HSET ^:2 t b n 4 => 2
A HSET ^:3 t b n 6 => 2
B FT.AGGREGATE ^ * GROUPBY 1 @t REDUCE AVG 1 @n AS m FILTER @m>2 => [1, ["t", "b", "m", "5"]]
B FT.AGGREGATE ^ * GROUPBY 0 REDUCE MAX 1 @n AS m REDUCE COUNT_DISTINCT 1 @t AS c => [1, ["m", "6", "c", "2"]]
B FT.AGGREGATE ^ "@n:[4 4]" LOAD 1 @t APPLY upper(@t) AS u => [1, ["t", "b", "u", "B"]]
B FT.AGGREGATE ^ * SORTBY 2 @n DESC WITHCURSOR COUNT 2 => [[*, ["n", "6"], ["n", "4"]], *]
A FT.ALIASADD ^alias ^ => OK
A DEL ^:1 ^:2 => 2
B FT.SEARCH ^alias * NOCONTENT => [1, "^:3"]
A FT.DROPINDEX ^ => OK
B DEL ^:3 => 1

# an index that is dropped while it is built (data)
A HSET ^:1 t a => 1
A HSET ^:2 t b => 1
A MULTI => OK
A FT.CREATE ^ PREFIX 1 ^: SCHEMA t TAG => QUEUED
A FT.SEARCH ^ @t:{b} NOCONTENT => QUEUED
A FT.DROPINDEX ^ DD => QUEUED
A EXEC => [OK, [1, "^:2"], OK]
B EXISTS ^:1 ^:2 => 0

# documents in an index (data)
A FT.CREATE ^ PREFIX 1 ^: ON JSON SCHEMA $.at AS at GEO $.v AS v VECTOR FLAT 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2 => OK
A JSON.SET ^:1 $ '{"at":"10,50","v":[3,0]}' => OK
A JSON.SET ^:2 $ '{"at":"11,50","v":[1,2]}' => OK
B FT.SEARCH ^ "@at:[11 50.01 5 km]" NOCONTENT => [1, "^:2"]
B FT.SEARCH ^ "*=>[KNN 1 @v $v AS d]" PARAMS 2 v "\x03\x01" RETURN 1 d DIALECT 2 => [1, "^:1", ["d", "1"]]
A JSON.SET ^:2 $.v[0] 3 => OK
B FT.SEARCH ^ "@v:[VECTOR_RANGE 1 $v]" PARAMS 2 v "\x03\x03" NOCONTENT DIALECT 2 => [1, "^:2"]
A FT.DROPINDEX ^ => OK
B DEL ^:1 ^:2 => 2

# vector sets (data)
A VADD ^:v VALUES 2 3 0 smoked SETATTR '{"price":9}' => 1
A VADD ^:v VALUES 2 1 2 rice SETATTR '{"price":6}' => 1
A VADD ^:v VALUES 2 0 3 pearls => 1
B VSIM ^:v ELE pearls FILTER ".price < 10" => ["rice", "smoked"]
B VSETATTR ^:v rice '{"price":12}' => 1
B RENAME ^:v ^:w => OK
A VSIM ^:w VALUES 2 0 1 FILTER ".price > 10 or .price == 9" COUNT 1 => ["rice"]
A VREM ^:w rice => 1
A VRANGE ^:w - + => ["pearls", "smoked"]
A DEL ^:w => 1

# Bloom filters (data)
A BF.MADD ^:f 1 2 3 1 => [1, 1, 1, 0]
A BF.RESERVE ^:f 0.001 100 => (error) ERR *
B COPY ^:f ^:g => 1
B BF.MEXISTS ^:g 1 3 4 => [1, 1, 0]
B BF.CARD ^:g => 3
B DEL ^:f ^:g => 2
)text";

}  // namespace coterie::trial
