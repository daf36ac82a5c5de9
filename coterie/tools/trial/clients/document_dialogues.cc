// The dialogues (dialogue.h) about the forms of JSON paths, searches, vector sets and Bloom filters that the model
// does not know.
#include "coterie/tools/trial/clients/dialogue.h"

namespace coterie::trial {

const std::string_view document_dialogues = R"text(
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

# patterns in paths (data)
A JSON.SET ^:d $ '["abc","aXc","ac","a.c","Éa","12","a\nc","abab"]' => OK
B JSON.GET ^:d '$[?match(@, "a.c")]' => "["abc","aXc","a.c"]"
B JSON.GET ^:d '$[?match(@, "(ab){2,3}|[0-9]+")]' => "["12","abab"]"
B JSON.GET ^:d '$[?search(@, "a[b-d]?c")]' => "["abc","ac"]"
B JSON.GET ^:d '$[?search(@, "\\p{Lu}")]' => "["aXc","Éa"]"
B JSON.GET ^:d '$[?match(@, "a\\.c*")]' => "["a.c"]"
B JSON.GET ^:d '$[?(@ =~ "(?i)ax")]' => "["aXc"]"
B JSON.GET ^:d '$[?(@ =~ "\\d$")]' => "["12"]"
B DEL ^:d => 1

# selectors in paths (data)
A JSON.SET ^:d $ '{"a":[0,1,2,3,4],"b c":{"x":[{"n":1,"t":"u"},{"n":2.0},{"n":[2]}]},"k":2}' => OK
B JSON.GET ^:d $.a[::-2] => "[4,2,0]"
B JSON.GET ^:d $.a[-1,0,1:3] => "[4,0,1,2]"
B JSON.GET ^:d '$["b\u0020c"].x[?@.n == $.k || @.t]' => "[{"n":1,"t":"u"},{"n":2.0}]"
B JSON.GET ^:d '$..x[?!@.t && length(@.n) == 1].n' => "[[2]]"
B JSON.GET ^:d '$[?count(@.*) > 4][0]' => "[0]"
B JSON.GET ^:d '$..[?value(@.t) >= "u"].n' => "[1]"
B JSON.GET ^:d .a[1] .k => "{*".k":2*}"
B JSON.GET ^:d .none => (error) ERR *
B JSON.GET ^:d $.a[ => (error) ERR *
B DEL ^:d => 1

# forms of values (data)
A JSON.SET ^:d $ '{"s":"\u00e9\ud83d\ude00\t\"","n":[-0.0,1e3,9223372036854775807,1.5e-7],"o":{"a":1,"a":2}}' => OK
B JSON.GET ^:d => "{"s":"é😀\t\"","n":[-0.0,1000.0,9223372036854775807,1.5e-7],"o":{"a":2}}"
B JSON.STRLEN ^:d $.s => [8]
B JSON.TYPE ^:d $.n[*] => ["number", "number", "integer", "number"]
B JSON.RESP ^:d .o => [{, "a", 2]
B JSON.ARRINDEX ^:d $.n 1000.0 => [1]
A JSON.MERGE ^:d $ '{"s":null,"n":null,"o":{"b":{"c":null,"d":[1]}}}' => OK
A JSON.NUMMULTBY ^:d $..a 2.5 => "[5.0]"
A JSON.SET ^:d $.o '{"a":}' => (error) *
B JSON.GET ^:d => "{"o":{"a":5.0,"b":{"d":[1]}}}"
B DEL ^:d => 1

# expressions (data)
A HSET ^:1 t "Red,green" n -2.5 g 10,50 => 3
A FT.CREATE ^ PREFIX 1 ^: SCHEMA t TAG n NUMERIC g GEO => OK
B FT.AGGREGATE ^ * LOAD 1 @n APPLY "abs(@n) * 2 + floor(@n) - ceil(@n) / 4 + 7 % 4" AS a => [1, ["n", "-2.5", "a", "5.5"]]
B FT.AGGREGATE ^ * APPLY "sqrt(16) + log2(8) + log(exp(0))" AS a APPLY "case(@a > 7 || !(@a == 7), 1, 2)" AS b => [1, ["a", "7", "b", "2"]]
B FT.AGGREGATE ^ * LOAD 1 @t APPLY "format('%s-%s%%', substr(lower(@t), 1, 4), strlen(@t))" AS a => [1, ["t", "Red,green", "a", "ed,g-9%"]]
B FT.AGGREGATE ^ * LOAD 1 @t APPLY "startswith(@t, 'Red') + 10 * contains(@t, 'e') + to_number('100')" AS a => [1, ["t", "Red,green", "a", "131"]]
B FT.AGGREGATE ^ * LOAD 1 @t APPLY split(@t) AS p GROUPBY 1 @p REDUCE COUNT 0 AS c SORTBY 2 @p ASC => [2, ["p", "Red", "c", "1"], ["p", "green", "c", "1"]]
B FT.AGGREGATE ^ * LOAD 2 @g @none FILTER "!exists(@none)" APPLY "floor(geodistance(@g, 10, 51) / 1000)" AS km => [1, ["g", "10,50", "km", "111"]]
A FT.DROPINDEX ^ DD => OK

# times in expressions (data)
A HSET ^:1 n 1709251199 => 1
A FT.CREATE ^ PREFIX 1 ^: SCHEMA n NUMERIC SORTABLE => OK
B FT.AGGREGATE ^ * APPLY timefmt(@n) AS a => [1, [*"a", "2024-02-29T23:59:59Z"]]
B FT.AGGREGATE ^ * APPLY "timefmt(@n + 1, '%a %e %b %y %j %I%p')" AS a => [1, [*"a", "Fri  1 Mar 24 061 12AM"]]
B FT.AGGREGATE ^ * APPLY "parsetime('1999-12-31 23:59', '%Y-%m-%d %H:%M')" AS a => [1, ["a", "946684740"]]
B FT.AGGREGATE ^ * APPLY minute(@n) AS a APPLY hour(@n) AS b => [1, [*"a", "1709251140", "b", "1709247600"]]
B FT.AGGREGATE ^ * APPLY day(@n) AS a APPLY month(@n) AS b => [1, [*"a", "1709164800", "b", "1706745600"]]
B FT.AGGREGATE ^ * APPLY year(@n) AS a APPLY dayofweek(@n) AS b APPLY dayofmonth(@n) AS c => [1, ["n", "1709251199", "a", "2024", "b", "4", "c", "29"]]
B FT.AGGREGATE ^ * APPLY dayofyear(@n) AS a APPLY monthofyear(@n) AS b => [1, ["n", "1709251199", "a", "59", "b", "1"]]
A FT.DROPINDEX ^ DD => OK

# reducers (data)
A HSET ^:1 t a n 1 => 2
A HSET ^:2 t b n 3 => 2
A HSET ^:3 t b n 8 => 2
A FT.CREATE ^ PREFIX 1 ^: SCHEMA t TAG n NUMERIC => OK
B FT.AGGREGATE ^ * GROUPBY 0 REDUCE SUM 1 @n AS s REDUCE MIN 1 @n AS m REDUCE QUANTILE 2 @n 0.5 AS q => [1, ["s", "12", "m", "1", "q", "3"]]
B FT.AGGREGATE ^ * GROUPBY 0 REDUCE STDDEV 1 @n AS d APPLY "floor(@d * @d + 0.5)" AS d => [1, ["d", "13"]]
B FT.AGGREGATE ^ @t:{b} GROUPBY 0 REDUCE FIRST_VALUE 4 @n BY @n DESC AS f REDUCE TOLIST 1 @t AS l => [1, ["f", "8", "l", ["b"]]]
B FT.AGGREGATE ^ * LOAD 1 @__key SORTBY 2 @n DESC LIMIT 1 1 => [3, ["__key", "^:2", "n", "3"]]
A FT.DROPINDEX ^ DD => OK

# forms of queries (data)
A HSET ^:1 w "Crème brûlée with cream" v "sweet dish" t "a b" n 5 => 4
A HSET ^:2 w "cream of 龙茶" v "" t ac => 3
A HSET ^:3 w "ice with whipped cream" t b n -5 => 3
A FT.CREATE ^ PREFIX 1 ^: FOLDACCENTS SCHEMA w TEXT WEIGHT 2 v TEXT INDEXEMPTY t TAG SORTABLE n NUMERIC INDEXMISSING => OK
B FT.SEARCH ^ "creme BRULEE" NOCONTENT => [1, "^:1"]
B FT.SEARCH ^ "*pped | @v:(dish|none)" SORTBY t NOCONTENT DIALECT 2 => [2, "^:1", "^:3"]
B FT.SEARCH ^ 'ismissing(@n) @v:""' NOCONTENT DIALECT 2 => [1, "^:2"]
B FT.SEARCH ^ "@t:{a\\ b | ac*} -@n>=6" SORTBY t DESC NOCONTENT DIALECT 2 => [2, "^:2", "^:1"]
B FT.SEARCH ^ "cream ~ice" LIMIT 0 1 NOCONTENT DIALECT 2 => [3, "^:3"]
B FT.SEARCH ^ cream FILTER n -inf 0 NOCONTENT => [1, "^:3"]
B FT.SEARCH ^ whip VERBATIM NOCONTENT => [0]
B FT.SEARCH ^ whipped RETURN 1 w SUMMARIZE FIELDS 1 w FRAGS 1 LEN 2 => [1, "^:3", ["w", "with whipped... "]]
B FT.SEARCH ^ @none:x => (error) *
A FT.DROPINDEX ^ DD => OK

# scores (data)
A HSET ^:1 w "tea tea rice" v "\x01\x00" => 2
A HSET ^:2 w "tea with milk and sugar" v "\x05\x05" => 2
A HSET ^:3 w coffee v "\x04\x05" => 2
A FT.CREATE ^ PREFIX 1 ^: SCHEMA w TEXT v VECTOR FLAT 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2 => OK
B FT.SEARCH ^ tea WITHSCORES NOCONTENT => [2, "^:1", "0.598*", "^:2", "0.420*"]
B FT.SEARCH ^ "tea | (milk)=>{$weight: 5}" SCORER DISMAX WITHSCORES NOCONTENT DIALECT 2 => [2, "^:2", "5", "^:1", "2"]
B FT.SEARCH ^ "-rice=>[KNN 1 @v $v AS d]" PARAMS 2 v "\x00\x00" RETURN 1 d DIALECT 2 => [1, "^:3", ["d", "41"]]
B FT.HYBRID ^ SEARCH tea VSIM @v $v KNN 2 K 2 LOAD 1 @__key LIMIT 0 1 PARAMS 2 v "\x05\x05" => [*"^:2"*]
B FT.HYBRID ^ SEARCH tea VSIM @v $v COMBINE LINEAR 4 ALPHA 0.1 BETA 1 LOAD 1 @__key LIMIT 1 1 PARAMS 2 v "\x05\x05" => [*"^:3"*]
A FT.DROPINDEX ^ DD => OK

# an index that is altered (data)
A HSET ^:1 a x b 1 => 2
A HSET ^:2 a y b 2 => 2
A FT.CREATE ^ PREFIX 1 ^: SCHEMA a TAG => OK
A FT.ALTER ^ SCHEMA ADD b AS c NUMERIC => OK
B FT.SEARCH ^ "@c:[2 2]" NOCONTENT => [1, "^:2"]
B HSET ^:2 b z => 0
B RENAME ^:1 ^:3 => OK
A FT.ALIASUPDATE ^alias ^ => OK
A FT.SEARCH ^alias * NOCONTENT => [1, "^:3"]
A FT.ALIASDEL ^alias => OK
B FT.SEARCH ^alias * => (error) *
B FT._LIST => [*^*]
A FT.DROPINDEX ^ => OK
B DEL ^:2 ^:3 => 2

# attributes of vectors (data)
A VADD ^:v VALUES 2 1 0 a NOQUANT SETATTR '{"tags":["x"],"name":"tea","n":4}' => 1
A VADD ^:v VALUES 2 0 2 b NOQUANT SETATTR '{"name":"rice","n":true}' => 1
A VADD ^:v VALUES 3 0 2 1 c NOQUANT => (error) ERR *
B VSIM ^:v VALUES 2 1 1 FILTER '"x" in .tags and .n ** 2 % 5 == 1' => ["a"]
B VSIM ^:v ELE a FILTER '.name in ["rice"] and !(.n != 1)' WITHSCORES WITHATTRIBS => ["b", "0.5", "{"name":"rice","n":true}"]
B VSIM ^:v ELE a EPSILON 0.1 => ["a"]
B VEMB ^:v b => ["0", "2"]
B VGETATTR ^:v b => "{"name":"rice","n":true}"
A VSETATTR ^:v b "" => 1
A VGETATTR ^:v b => nil
A VCARD ^:v => 2
A VDIM ^:v => 2
A VISMEMBER ^:v c => 0
B DEL ^:v => 1

# a Bloom filter that grows (data)
A BF.INSERT ^:f CAPACITY 2 ERROR 0.0001 EXPANSION 3 ITEMS 1 => [1]
A BF.MADD ^:f 1 2 3 4 => [0, 1, 1, 1]
B BF.INFO ^:f CAPACITY => [8]
B BF.INFO ^:f FILTERS => [2]
B BF.MEXISTS ^:f 1 4 5 => [1, 1, 0]
A BF.INSERT ^:g CAPACITY 1 ERROR 0.0001 NONSCALING ITEMS 1 => [1]
A BF.ADD ^:g 2 => (error) *
B DEL ^:f ^:g => 2
)text";

}  // namespace coterie::trial
