// The transcripts (transcripts.h) about polygons, strings in pages, long fractions, and searches with little memory.
#include "coterie/tools/trial/lone/transcripts.h"

namespace coterie::trial::lone {

const std::string_view rare_transcripts = R"text(
# polygons (data)
A GEOADD g 10.5 50.5 low 12.5 50.5 right 10.5 52.8 high 12 52 notch 9.9 51 west 13.1 50.5 east 11 49.9 south 10.5 53.1 north => 8
A GEOSEARCHSTORE in g BYPOLYGON 6 10 50 13 50 13 51 11 51 11 53 10 53 => 3
A ZMSCORE in low right high notch => ["*", "*", "*", nil]
A GEOSEARCH g BYPOLYGON 6 10 50 13 50 13 51 11 51 11 53 10 53 ASC => ["low", "right", "high"]
A GEOSEARCH g BYPOLYGON 3 10 50 14 50 10 54 DESC COUNT 1 => ["north"]
A GEOSEARCH g BYPOLYGON 3 14 50.1 14 54 10.1 54 => []
A GEOSEARCH g BYPOLYGON 3 13.3 50 13.3 53 10.2 53 ASC => ["notch", "high", "east"]
A GEOSEARCH g BYPOLYGON 3 0 50.4 20 50.4 10 50.7 ASC => ["low", "right", "east"]
A GEOSEARCH g BYPOLYGON 3 10.4 40 10.6 40 10.5 70 DESC => ["north", "high", "low"]
A GEOSEARCH g BYPOLYGON 2 10 50 13 50 1 1 => (error) ERR GEOSEARCH BYPOLYGON must have at least 3 vertices
A GEOSEARCH g BYPOLYGON 4 10 50 13 50 13 51 => (error) ERR GEOSEARCH BYPOLYGON must have at least 3 vertices
A GEOSEARCH g BYPOLYGON 3 10 50 13 50 13 91 => (error) ERR invalid longitude,latitude pair *

# strings in pages (data)
A SETBIT s 300000000 1 => 0
A SETRANGE s 32638 abcd => 37500001
A SETRANGE s 65279 z => 37500001
A GETRANGE s 32637 32642 => "\x00abcd\x00"
A COPY s t => 1
A SETRANGE s 32639 "\x00\x00" => 37500001
A APPEND t "end\x00" => 37500005
A GETRANGE s 32638 32641 => "a\x00\x00d"
A GETRANGE t 32638 32641 => "abcd"
A GETRANGE t -6 -1 => "\x00\x80end\x00"
A GETRANGE t 65278 65280 => "\x00z\x00"
A BITCOUNT t 32000 66000 => 18
A BITPOS t 1 32642 => 522233
A BITFIELD s SET u16 261112 65535 GET u8 261120 => [0, 255]
A STRLEN s => 37500001

# a large hash with deadlines (data)
A EVAL "for i = 10, 29 do redis.call('hset', 'h', i, ('x'):rep(60000)) end" 0 => nil
A HPEXPIRE h 50 FIELDS 2 10 11 => [1, 1]
A HPEXPIRE h 90000 FIELDS 1 12 => [1]
A EVAL "local all = redis.call('hkeys', 'h') table.sort(all) return table.concat(all)" 0 => "1011121314151617181920212223242526272829"
A LATER 60 => OK
A EVAL "return {#redis.call('hgetall', 'h'), #redis.call('hvals', 'h')[18]}" 0 => [36, 60000]
A EVAL "return redis.call('restore', 'c', 0, redis.call('dump', 'h'))" 0 => OK
A HPTTL c FIELDS 3 11 12 13 => [-2, 89940, -1]
A HLEN c => 18

# long fractions (data)
A INCRBYFLOAT f 0.000000000000000014 => "0.00000000000000001"
A INCRBYFLOAT f 0.000000000000000006 => "0.00000000000000002"
A INCRBYFLOAT f 0.0000000000000000004 => "0.00000000000000002"
A INCRBYFLOAT g -0.000000000000000996 => "-0.000000000000001"
A HINCRBYFLOAT h f 0.000000000000000009 => "0.00000000000000001"

# searches with little memory (data)
A FT.CREATE i SCHEMA n NUMERIC w TEXT => OK
A EVAL "for i = 10, 29 do redis.call('hset', 'k' .. i, 'n', i, 'w', 'tea', 't', i .. ('x'):rep(20000)) end" 0 => nil
A LEADER memory-ceiling 1200000 => OK
A FT.SEARCH i tea LIMIT 0 20 => (error) OOM the results need more than the 300000 bytes of working memory *
A FT.SEARCH i tea SORTBY n LIMIT 18 1 RETURN 1 t => [20, "k28", ["t", "28xx*
A FT.SEARCH i tea LIMIT 0 20 NOCONTENT => [20, "k10", *"k29"]
A FT.AGGREGATE i * LOAD 1 @t => (error) OOM the results need more *
A FT.AGGREGATE i * LOAD 1 @t GROUPBY 1 @t => (error) OOM the results need more *
A FT.AGGREGATE i * LOAD 1 @t GROUPBY 0 REDUCE TOLIST 1 @t => (error) OOM the results need more *
A FT.AGGREGATE i * LOAD 1 @t GROUPBY 0 REDUCE COUNT_DISTINCT 1 @t => (error) OOM the results need more *
A FT.AGGREGATE i * LOAD 1 @t SORTBY 1 @n MAX 20 GROUPBY 0 REDUCE COUNT 0 => (error) OOM the results need more *
A FT.AGGREGATE i * LOAD 1 @t SORTBY 2 @n DESC MAX 2 GROUPBY 0 REDUCE SUM 1 @n AS s => [1, ["s", "57"]]
A FT.AGGREGATE i * LOAD 1 @t APPLY strlen(@t) AS l GROUPBY 1 @l REDUCE COUNT 0 AS c => [1, ["l", "20002", "c", "20"]]
A FT.AGGREGATE i * LOAD 2 @n @t WITHCURSOR COUNT 5 _PAGES => [*, "k10", [*"10xx*
A FT.AGGREGATE i * LOAD 1 @n WITHCURSOR COUNT 2 MAXIDLE 7 _PAGES _FROM k26 => [7, [*, ["n", "27"], ["n", "28"]], [*, ["n", "29"]]]
)text";

}  // namespace coterie::trial::lone
