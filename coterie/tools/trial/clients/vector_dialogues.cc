// The dialogues (dialogue.h) about vectors in indexes, hybrid searches, vector sets and Bloom filters.
#include "coterie/tools/trial/clients/dialogue.h"

namespace coterie::trial {

const std::string_view vector_dialogues = R"text(
# types of vectors (tour)
A FT.CREATE ^ ON JSON PREFIX 1 ^ SCHEMA $.v AS h VECTOR FLAT 6 TYPE FLOAT16 DIM 2 DISTANCE_METRIC L2 $.v AS b VECTOR HNSW 6 TYPE BFLOAT16 DIM 2 DISTANCE_METRIC IP $.v AS d VECTOR SVS-VAMANA 8 TYPE FLOAT64 DIM 2 DISTANCE_METRIC COSINE COMPRESSION LVQ8 $.u AS u VECTOR FLAT 6 TYPE UINT8 DIM 2 DISTANCE_METRIC L2 $.m[*] AS m VECTOR FLAT 6 TYPE INT8 DIM 1 DISTANCE_METRIC L2 $.n AS n NUMERIC => OK
A JSON.SET ^1 $ '{"v":[-3,4],"u":[200,0.6],"m":[[9],[-200],[20]],"n":3}' => OK
A JSON.SET ^2 $ '{"v":[2051,0.5],"u":[300,-5],"m":[[4]],"n":1}' => OK
A JSON.SET ^3 $ '{"v":[0,0],"n":2}' => OK
A JSON.SET ^4 $ '{"v":[1,2,3]}' => OK
B FT.SEARCH ^ "*=>[KNN 5 @h $v]" PARAMS 2 v "\x00\xbc\x00\x38" RETURN 1 __h_score DIALECT 2 => [3, "^3", ["__h_score", "1.25"], "^1", ["__h_score", "16.25"], "^2", ["__h_score", "4214809"]]
B FT.SEARCH ^ "*=>[KNN 5 @b $v AS s]" PARAMS 2 v "\x80\x3f\x00\xc0" RETURN 1 s DIALECT 2 => [3, "^2", ["s", "-2046"], "^3", ["s", "1"], "^1", ["s", "12"]]
B FT.SEARCH ^ "*=>[KNN $k @d $v EF_RUNTIME 5]=>{$YIELD_DISTANCE_AS: s}" PARAMS 4 k 3 v "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x40" RETURN 1 s DIALECT 2 => [3, "^1", ["s", "0.20000000298"], "^2", ["s", "0.999756217003"], "^3", ["s", "1"]]
B FT.SEARCH ^ "*=>[KNN 5 @u $v AS s]" PARAMS 2 v "\xfa\x00" RETURN 1 s DIALECT 2 => [2, "^2", ["s", "25"], "^1", ["s", "2501"]]
B FT.SEARCH ^ "*=>[KNN 5 @m $v AS s]" PARAMS 2 v "\x0a" RETURN 1 s DIALECT 2 => [2, "^1", ["s", "1"], "^2", ["s", "36"]]
B FT.SEARCH ^ "@m:[VECTOR_RANGE 1 $v]=>{$YIELD_DISTANCE_AS: s}" PARAMS 2 v "\x81" RETURN 1 s DIALECT 2 => [1, "^1", ["s", "1"]]
B FT.SEARCH ^ "*=>[KNN 2 @h $v AS s]" PARAMS 2 v "\x00\x00\x00\x00" SORTBY n DESC LIMIT 0 1 NOCONTENT DIALECT 2 => [2, "^1"]
B FT.SEARCH ^ "*=>[KNN 2 @h $v AS s]" PARAMS 2 v "\x00\x00\x00\x00" SORTBY s DESC NOCONTENT DIALECT 2 => [2, "^1", "^3"]
B FT.SEARCH ^ "@n:[2 2]=>[KNN 2 @h $v AS s]" PARAMS 2 v "\x00\x3c\x00\x00" DIALECT 2 => [1, "^3", ["s", "1", "$", "{"v":[0,0],"n":2}"]]
B FT.AGGREGATE ^ "*=>[KNN 2 @h $v AS s]" PARAMS 2 v "\x00\x00\x00\x00" GROUPBY 0 REDUCE SUM 1 @s AS s DIALECT 2 => [1, ["s", "25"]]
B FT.SEARCH ^ "*=>[KNN 1 @h $v]" PARAMS 2 v "\x00\x00" DIALECT 2 => (error) ERR wrong vector at offset 15 near ']': it has 2 bytes, and 'h' needs 2 *
B FT.SEARCH ^ "*=>[KNN 1 @h $v]" PARAMS 2 v "\x00\x00\x00\x7c" DIALECT 2 => (error) ERR wrong vector at offset 15 near ']': it has 4 bytes, and 'h' needs 2 *
A FT.DROPINDEX ^ DD => OK
B DEL ^4 => 1

# vectors that an index cannot hold (tour)
A FT.CREATE ^ PREFIX 1 ^ SCHEMA t TAG v VECTOR FLAT 6 TYPE FLOAT16 DIM 1 DISTANCE_METRIC L2 => OK
A HSET ^1 t old => 1
A HSET ^2 t other => 1
A HSET ^1 t new v "\x00\x7c" => 1 | (error) OOM the index '^' cannot hold this key, because the field 'v' has a number *
B FT.SEARCH ^ "-@t:{other}" RETURN 1 t => [1, "^1", ["t", "old"]] | (error) ERR the index '^' cannot hold the key '^1', because the field 'v' has a number *
A EVAL "return redis.call('hset', KEYS[1], 't', 'new', 'v', ARGV[1])" 4 ^1 ^2 ^3 ^4 "\x00\x7c" => 0 | 1 | (error) OOM the index '^' cannot hold this key, because the field 'v' has a number *
B FT.SEARCH ^ "-@t:{other}" RETURN 1 t => [1, "^1", ["t", "old"]] | (error) ERR the index '^' cannot hold the key '^1', because the field 'v' has a number *
A HSET ^1 t good v "\x00\x3c" => 0 | 1
B FT.SEARCH ^ "@t:{good}" NOCONTENT => [1, "^1"]
A FT.DROPINDEX ^ DD => OK

# hybrid searches (tour)
A FT.CREATE ^ PREFIX 1 ^ SCHEMA w TEXT t TAG v VECTOR FLAT 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2 v AS c VECTOR FLAT 6 TYPE INT8 DIM 2 DISTANCE_METRIC COSINE => OK
A HSET ^1 w "tea tea tea" t a v "\x04\x00" => 3
A HSET ^2 w "tea tea" t b v "\x01\x01" => 3
A HSET ^3 w "tea" t a v "\x00\x03" => 3
A HSET ^4 w "rice" t a v "\x01\x00" => 3
B FT.HYBRID ^ SEARCH tea SCORER DISMAX VSIM @v $v PARAMS 2 v "\x01\x00" => [total_results, 4, results, [["__key", "^1", "__score", "0.032266458496"], ["__key", "^2", "__score", "0.0322580645161"], ["__key", "^3", "__score", "0.031498015873"], ["__key", "^4", "__score", "0.016393442623"]], warnings, [], execution_time, *]
B FT.HYBRID ^ SEARCH tea SCORER DISMAX VSIM @v $v KNN 4 K 1 EF_RUNTIME 9 COMBINE RRF 4 CONSTANT 1 WINDOW 2 PARAMS 2 v "\x01\x00" => [total_results, 3, results, [["__key", "^1", "__score", "0.5"], ["__key", "^4", "__score", "0.5"], ["__key", "^2", "__score", "0.333333333333"]], warnings, [], execution_time, *]
B FT.HYBRID ^ SEARCH none VSIM @v $v COMBINE RRF 4 CONSTANT 0 WINDOW 2 PARAMS 2 v "\x01\x00" => [total_results, 2, results, [["__key", "^4", "__score", "1"], ["__key", "^2", "__score", "0.5"]], warnings, [], execution_time, *]
B FT.HYBRID ^ SEARCH tea SCORER DISMAX YIELD_SCORE_AS x VSIM @v $v RANGE 2 RADIUS 1 YIELD_SCORE_AS y COMBINE LINEAR 6 ALPHA 2 BETA 10 YIELD_SCORE_AS z LOAD 1 @t PARAMS 2 v "\x01\x00" => [total_results, 4, results, [["t", "a", "y", "1", "z", "10"], ["z", "9", "t", "b", "x", "2", "y", "0.5"], ["z", "6", "t", "a", "x", "3"], ["z", "2", "t", "a", "x", "1"]], warnings, [], execution_time, *]
B FT.HYBRID ^ SEARCH "@t:{b}" VSIM @c "\x02\x00" FILTER "@t:{a} -rice" COMBINE LINEAR 0 => [total_results, 3, results, [["__key", "^1", "__score", "0.7"], ["__key", "^3", "__score", "0.35"], ["__key", "^2", "__score", "0"]], warnings, [], execution_time, *]
B FT.HYBRID ^ SEARCH tea SCORER DISMAX VSIM @v $v KNN 4 K 1 YIELD_SCORE_AS y FILTER 3 "@t:{b}" POLICY ADHOC COMBINE LINEAR 0 FILTER "@__score > 0.5" SORTBY 2 @__score ASC PARAMS 2 v "\x01\x00" => [total_results, 2, results, [["__key", "^1", "__score", "0.9"], ["__key", "^2", "__score", "0.95", "y", "0.5"]], warnings, [], execution_time, *]
B FT.HYBRID ^ SEARCH tea VSIM @v $v KNN 2 K 1 GROUPBY 1 @t REDUCE COUNT 0 AS n PARAMS 2 v "\x01\x00" => [total_results, 2, results, [["t", "a", "n", "3"], ["t", "b", "n", "1"]], warnings, [], execution_time, *]
B FT.HYBRID ^ SEARCH tea VSIM @v $v RANGE 2 EPSILON 1 PARAMS 2 v "\x01\x00" => (error) ERR RANGE needs a RADIUS
B FT.HYBRID ^ SEARCH tea VSIM @v $v COMBINE RRF 2 ALPHA 1 PARAMS 2 v "\x01\x00" => (error) ERR the option 'ALPHA' is not supported here
B FT.HYBRID ^ SEARCH tea VSIM @v $v WITHCURSOR PARAMS 2 v "\x01\x00" => (error) ERR the option 'WITHCURSOR' is not supported here
B FT.HYBRID ^ SEARCH tea VSIM @t $v PARAMS 2 v "\x01\x00" => (error) Syntax error at offset 1 near the end: 't' is a TAG field
A FT.DROPINDEX ^ DD => OK

# quantized vectors (tour)
A VADD ^q VALUES 3 127 -63.6 0.4 a SETATTR '{"n":1}' EF 10 M 16 CAS => 1
A VADD ^q FP32 "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x80\x3f" b Q8 => 1
A VADD ^b VALUES 3 2 -5 0.5 a BIN => 1
A VADD ^b VALUES 3 -1 -1 0 b BIN => 1
A VADD ^f VALUES 2 0 -2.5 a NOQUANT => 1
B VEMB ^q a => ["127", "-64", "0"]
B VEMB ^q b RAW => [int8, "*", "1", "1"]
B VEMB ^b b => ["-1", "-1", "-1"]
B VEMB ^b a RAW => [bin, "*", "1.73205*"]
B VEMB ^f a RAW => [f32, "*", "2.5"]
B EVAL_RO "return {redis.call('vemb', KEYS[1], 'a', 'raw')[2]:byte(1, -1)}" 1 ^q => [127, 192, 0]
B EVAL_RO "return {redis.call('vemb', KEYS[1], 'a', 'raw')[2]:byte(1, -1)}" 1 ^b => [5, 0, 0, 0, 0, 0, 0, 0]
B EVAL_RO "return {redis.call('vemb', KEYS[1], 'a', 'raw')[2]:byte(1, -1)}" 1 ^f => [0, 0, 0, 0, 0, 0, 128, 191]
B VSIM ^b VALUES 3 9 -0.1 0.1 WITHSCORES => ["a", "1", "b", "0.333333*"]
B VINFO ^q => [quant-type, int8, hnsw-m, 16, vector-dim, 3, projection-input-dim, 0, size, 2, max-level, 0, attributes-count, 1, vset-uid, 0, hnsw-max-node-uid, 2]
A VADD ^q VALUES 3 0 1 0 a => 0
B VGETATTR ^q a => "{"n":1}"
B VSIM ^q VALUES 3 0 1 0 WITHATTRIBS => ["a", "{"n":1}", "b", nil]
A VSETATTR ^q b '{}' => 1
A VSETATTR ^q c '{}' => 0
A VREM ^q a => 1
B VINFO ^q => [*size, 1, max-level, 0, attributes-count, 1, *]
B VEMB ^q b => ["0", "0", "1"]
B VLINKS ^q b => [[]]
B VLINKS ^q a => nil
B VRANDMEMBER ^q -2 => ["b", "b"]
A VADD ^q VALUES 3 1 1 1 c NOQUANT => (error) ERR asked quantization mismatch with existing vector set
A VADD ^q VALUES 3 1 1 1 c REDUCE => (error) ERR the option 'REDUCE' is not supported here
A VADD ^q FP32 12345 c => (error) ERR invalid vector specification: it has 1 to 32768 finite numbers of four bytes
B VSIM ^q ELE a => (error) ERR element not found in set
B VSIM ^q VALUES 2 1 1 => (error) ERR Vector dimension mismatch - got 2 but set has 3
A VREM ^q b => 1
B EXISTS ^q => 0
B VSIM ^q ELE a WITHSCORES => []
B VDIM ^q => (error) ERR key does not exist
B VINFO ^q => nil
A SET ^q text => OK
B VCARD ^q => (error) WRONGTYPE Operation against a key holding the wrong kind of value
B DEL ^q ^b ^f => 3

# ranges and filters of vector sets (tour)
A VADD ^ VALUES 2 1 0 a NOQUANT SETATTR '{"n":1,"s":"tea","l":[1,"x"],"b":false,"z":null,"my-n":5}' => 1
A VADD ^ VALUES 2 1 1 ab NOQUANT SETATTR '{"n":"2","s":"","l":[],"b":true,"z":0,"o":{}}' => 1
A VADD ^ VALUES 2 0 1 b NOQUANT SETATTR '{"n":3,"s":"green tea","l":["1"]}' => 1
A VADD ^ VALUES 2 -1 0 c NOQUANT => 1
B VRANGE ^ [a [b => ["a", "ab", "b"]
B VRANGE ^ (a (b => ["ab"]
B VRANGE ^ (ab + 1 => ["b"]
B VRANGE ^ - + 0 => []
B VRANGE ^ [b (a => []
B VRANGE ^ - [ab -1 => ["a", "ab"]
B VRANGE ^ a b => (error) ERR invalid range: a bound is -, +, [name or (name
B VSIM ^ ELE a WITHSCORES COUNT 3 EF 5 TRUTH NOTHREAD => ["a", "1", "ab", "0.853553*", "b", "0.5"]
B VSIM ^ ELE a EPSILON 0.5 => ["a", "ab", "b"]
B VSIM ^ ELE a EPSILON 0.49 => ["a", "ab"]
B VSIM ^ ELE c COUNT 1 FILTER ".n >= 2 && .n <= 2" => ["ab"]
B VSIM ^ ELE a FILTER ".n == '1' || .n - 1 == 2" => ["a", "b"]
B VSIM ^ ELE a FILTER "'tea' in .s" => ["a", "b"]
B VSIM ^ ELE a FILTER "1 in .l" => ["a", "b"]
B VSIM ^ ELE a FILTER ".n in [2, 3.0, 'x']" => ["ab", "b"]
B VSIM ^ ELE a FILTER "not .b" => ["a"]
B VSIM ^ ELE a FILTER ".z == null" => ["a"]
B VSIM ^ ELE a FILTER ".s" => ["a", "b"]
B VSIM ^ ELE a FILTER ".l and .b == 1" => ["ab"]
B VSIM ^ ELE a FILTER ".my-n == 5 or .n == 3" => ["a"]
B VSIM ^ ELE a FILTER ".o or 1" => []
B VSIM ^ ELE a FILTER ".n ==" => (error) ERR Syntax error at offset 5 near the end: expected a number, a text in *
B VSIM ^ ELE a COUNT 0 => (error) ERR COUNT takes a whole number from 1 to 9223372036854775807, not '0'
B DEL ^ => 1

# vector sets and Bloom filters in RESP3 (tour)
A HELLO 3 => {*}
A VADD ^ VALUES 1 2 a SETATTR '{}' => true
A VADD ^ VALUES 1 -2 b => true
A VSIM ^ ELE a WITHSCORES => {"a": 1, "b": 0}
A VSIM ^ ELE a WITHATTRIBS WITHSCORES => {"a": [1, "{}"], "b": [0, nil]}
A VISMEMBER ^ b => true
A BF.MADD ^f 1 1 => [true, false]
A BF.INFO ^f => {Capacity: 100, Size: *, Number of filters: 1, Number of items inserted: 1, Expansion rate: 2}
A DEL ^ ^f => 2

# options of Bloom filters (tour)
A BF.RESERVE ^f 1e-9 2 EXPANSION 4 => OK
A BF.RESERVE ^g 1e-9 2 NONSCALING => OK
A BF.INSERT ^f NOCREATE CAPACITY 50 ITEMS a b a => [1, 1, 0]
A BF.MADD ^g a b c a => [1, 1, (error) ERR non scaling filter is full, 0]
B BF.INFO ^f FILTERS => [1]
A BF.ADD ^f c => 1
A BF.ADD ^f a => 0
B BF.INFO ^f => [Capacity, 10, Size, *, Number of filters, 2, Number of items inserted, 3, Expansion rate, 4]
B BF.INFO ^g EXPANSION => [nil]
B BF.INFO ^g ITEMS => [2]
B BF.MEXISTS ^g a b c => [1, 1, 0]
B BF.EXISTS ^none a => 0
B BF.CARD ^none => 0
B BF.INFO ^none => (error) ERR not found
B BF.INFO ^f ITEMS SIZE => (error) ERR the option 'SIZE' is not supported here
A BF.INSERT ^none NOCREATE ITEMS a => (error) ERR not found
A BF.INSERT ^none CAPACITY 5 ITEMS => (error) ERR BF.INSERT needs ITEMS, and at least one item
A BF.RESERVE ^none 1 5 => (error) ERR the error rate takes a number from 1e-15 to 0.999, not '1'
A BF.RESERVE ^none 0.1 0 => (error) ERR the capacity takes a whole number from 1 to 4294967296, not '0'
A BF.RESERVE ^none 0.1 5 EXPANSION 2 NONSCALING => (error) Nonscaling filters cannot expand
A BF.RESERVE ^f 0.1 5 => (error) ERR item exists
A BF.INSERT ^h ERROR 0.5 CAPACITY 9000 ITEMS a => [1]
A BF.INSERT ^i ERROR 1e-9 CAPACITY 9000 ITEMS a => [1]
B EVAL_RO "return redis.call('bf.info', KEYS[2], 'size')[1] > 9 * redis.call('bf.info', KEYS[1], 'size')[1]" 2 ^h ^i => 1
A HSET ^j f v => 1
A BF.ADD ^j a => (error) WRONGTYPE Operation against a key holding the wrong kind of value
A BF.EXISTS ^j a => (error) WRONGTYPE Operation against a key holding the wrong kind of value
B DEL ^f ^g ^h ^i ^j ^none => 5
)text";

}  // namespace coterie::trial
