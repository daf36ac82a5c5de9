// The dialogues (dialogue.h) about the expressions, groups and steps of FT.AGGREGATE.
#include "coterie/tools/trial/clients/dialogue.h"

namespace coterie::trial {

const std::string_view aggregation_dialogues = R"text(
# operators in expressions (tour)
A FT.CREATE ^ PREFIX 1 ^ SCHEMA t TAG => OK
A HSET ^1 t b s 12 e "" => 3
B FT.AGGREGATE ^ * APPLY "10 - 3 - 2" AS a APPLY "2 + 3 * 4 ** 2 / 8" AS b APPLY "2 ** 3 ** 2" AS c APPLY "-7 % 4" AS d APPLY "1e-2 + .5" AS e APPLY "1 / 3" AS f APPLY "1 / 0" AS g => [1, ["a", "5", "b", "8", "c", "512", "d", "-3", "e", "0.51", "f", "0.333333333333", "g", "nan"]]
B FT.AGGREGATE ^ * APPLY "format('%s%s%s%s%s%s', 1 < 2, 2 < 2, 2 <= 2, 3 <= 2, 2 > 2, 3 > 2)" AS a APPLY "format('%s%s%s%s', 2 >= 2, 1 >= 2, 1 != 1, 1 == 1)" AS b => [1, ["a", "101001", "b", "1001"]]
B FT.AGGREGATE ^ * APPLY "format('%s%s%s%s%s', 1 || 0 && 0, 0 || 0, 1 && 0, !1 == 2, !0 && 0)" AS a APPLY "format('%s%s%s%s', 'a' < 'b', '10' < '9', '10' < 9, 'a' == 1)" AS b => [1, ["a", "10010", "b", "1100"]]
B FT.AGGREGATE ^ * LOAD 3 s e none APPLY "@s + @e + 1" AS a APPLY "format('%s%s%s%s%s', @none == NULL, @s == NULL, @s != NULL, !@e, @none + 1)" AS b => [1, ["s", "12", "e", "", "a", "13", "b", "1011(null)"]]
B FT.AGGREGATE ^ * APPLY "case(@t == 'b', 'it\\'s', @t + 1)" AS a APPLY "case('', 1, 2)" AS b APPLY "-(1 + 2)" => [1, ["t", "b", "a", "it's", "b", "2", "-(1 + 2)", "-3"]]
B FT.AGGREGATE ^ * APPLY "@t + 1" AS a => (error) ERR an expression needs a number instead of 'b'
B FT.AGGREGATE ^ * APPLY "@s" AS a => (error) Property 's' not loaded nor in pipeline
B FT.AGGREGATE ^ * APPLY "1 2" AS a => (error) Syntax error at offset 2 near '2': expected an operator
B FT.AGGREGATE ^ * APPLY "abs(1, 2)" AS a => (error) Syntax error at offset 9 near the end: abs() cannot take 2 arguments
B FT.AGGREGATE ^ * APPLY "substr('a', 1)" AS a => (error) Syntax error at offset 14 near the end: substr() cannot take 2 arguments
B FT.AGGREGATE ^ * APPLY "sin(1)" AS a => (error) Syntax error at offset 0 near 'sin(1)': the function 'sin' is not supported
A FT.DROPINDEX ^ DD => OK

# functions in expressions (tour)
A FT.CREATE ^ PREFIX 1 ^ SCHEMA t TAG => OK
A HSET ^1 t b => 1
B FT.AGGREGATE ^ * APPLY ceil(1.2) AS a APPLY floor(1.8) AS b APPLY log2(10) AS c APPLY log2(0.25) AS d APPLY log(10) AS e APPLY exp(2) AS f APPLY sqrt(2) AS g APPLY "abs('x')" AS h APPLY "ABS('')" AS i => [1, ["a", "2", "b", "1", "c", "3.32192809489", "d", "-2", "e", "2.30258509299", "f", "7.38905609893", "g", "1.41421356237", "h", "nan", "i", "0"]]
B FT.AGGREGATE ^ * APPLY "upper('éaz{я')" AS a APPLY "lower('ÉAZ[Я')" AS b APPLY "upper('az{`')" AS c APPLY "lower('AZ[@')" AS d APPLY "strlen('é')" AS e APPLY lower(1) AS f => [1, ["a", "ÉAZ{Я", "b", "éaz[я", "c", "AZ{`", "d", "az[@", "e", "2", "f", nil]]
B FT.AGGREGATE ^ * APPLY "format('%s %s %s %s %s', contains('aaaaa', 'aa'), contains('ab', ''), contains('ab', 'c'), startswith('ab', 'b'), startswith('ab', 'ab'))" AS a => [1, ["a", "2 3 0 0 1"]]
B FT.AGGREGATE ^ * APPLY "format('%s/%s/%s/%s/%s/%s', substr('abcde', -2, 5), substr('abcde', 1, -1), substr('abcde', 4, 1), substr('abcde', 5, 1), substr('abcde', -6, 2), substr('abcde', -1, 1))" AS a => [1, ["a", "de/bcd/e///e"]]
B FT.AGGREGATE ^ * APPLY "split(' a , b,,c ')" AS a APPLY "split('-a-;b c:--', ';:', '-')" AS b APPLY "strlen(to_str(1.25))" AS c APPLY "to_number('1e2')" AS d => [1, ["a", ["a", "b", "c"], "b", ["a", "b c"], "c", "4", "d", "100"]]
B FT.AGGREGATE ^ * APPLY "geodistance('10,50', '11, 50')" AS a APPLY "geodistance(10, 50, '10,51')" AS b APPLY "geodistance(10, 50, 10, 91)" AS c APPLY "geodistance(10, 50, 10)" AS d => [1, ["a", "71494.35", "b", "111226.3", "c", "nan", "d", "nan"]]
B FT.AGGREGATE ^ * LOAD 1 none APPLY strlen(@none) AS a APPLY to_number(@none) AS b APPLY "contains('a', @none)" AS c => [1, ["a", nil, "b", nil, "c", nil]]
B FT.AGGREGATE ^ * APPLY strlen(1) AS a => (error) ERR a function needs a text instead of a number or a list: use to_str()
B FT.AGGREGATE ^ * APPLY "to_number('x')" AS a => (error) ERR to_number() needs a number instead of 'x'
B FT.AGGREGATE ^ * APPLY "format('%s %s', 1)" AS a => (error) ERR format() takes a value for each %s, and knows only %s and %%
B FT.AGGREGATE ^ * APPLY "format('%d', 1)" AS a => (error) ERR format() takes a value for each %s, and knows only %s and %%
A FT.DROPINDEX ^ DD => OK

# the calendar (tour)
A FT.CREATE ^ PREFIX 1 ^ SCHEMA t TAG => OK
A HSET ^1 t b => 1
B FT.AGGREGATE ^ * APPLY "timefmt(1609679109, '%A %B %u %w %U %W %V %G %j %s')" AS a APPLY "timefmt(1609679109, '%c|%D|%x|%R|%r|%X|%h|%z %Z %% %q %')" AS b => [1, ["a", "Sunday January 7 0 01 00 53 2020 003 1609679109", "b", "Sun Jan  3 13:05:09 2021|01/03/21|01/03/21|13:05|01:05:09 PM|13:05:09|Jan|+0000 GMT % %q %"]]
B FT.AGGREGATE ^ * APPLY "timefmt(1735560000, '%a %F %U %W %V %G %I %p')" AS a APPLY "timefmt(1672531200, '%a %F %U %W %V %G')" AS b APPLY "timefmt(1704067200, '%a %F %U %W %V %G')" AS c => [1, ["a", "Mon 2024-12-30 52 53 01 2025 12 PM", "b", "Sun 2023-01-01 01 00 52 2022", "c", "Mon 2024-01-01 00 01 01 2024"]]
B FT.AGGREGATE ^ * APPLY "timefmt(1600250399, '%A %B %d %r')" AS a APPLY timefmt(-1) AS b APPLY timefmt(253402300799) AS c APPLY timefmt(253402300800) AS d APPLY "strlen(timefmt(0, '%n%t'))" AS e => [1, ["a", "Wednesday September 16 09:59:59 AM", "b", "1969-12-31T23:59:59Z", "c", "9999-12-31T23:59:59Z", "d", nil, "e", "2"]]
B FT.AGGREGATE ^ * APPLY "parsetime('Sun, 3 january 21  1:05:09 pm', '%a, %e %B %y %r')" AS a APPLY "parsetime('69 Dec 12 AM', '%y %b %I %p')" AS b APPLY "parsetime('68 12 PM', '%y %I %p')" AS c => [1, ["a", "1609679109", "b", "-2678400", "c", "3092644800"]]
B FT.AGGREGATE ^ * APPLY "parsetime('2021-01-03T13:05:09-01:30', '%FT%T%z')" AS a APPLY "parsetime('1970 +0230', '%Y %z')" AS b APPLY "parsetime('1970 Z', '%Y %z')" AS c APPLY "parsetime('2020 366', '%Y %j')" AS d => [1, ["a", "1609684509", "b", "-9000", "c", "0", "d", "1609372800"]]
B FT.AGGREGATE ^ * APPLY "parsetime('1609679109%', '%s%%')" AS a APPLY "parsetime('19710203', '%Y%m%d')" AS b APPLY "parsetime('2020-13', '%Y-%m')" AS c APPLY "parsetime('2020-00', '%Y-%m')" AS d APPLY "parsetime('24', '%H')" AS e APPLY "parsetime('2020/1', '%Y-%m')" AS f => [1, ["a", "1609679109", "b", "34387200", "c", nil, "d", nil, "e", nil, "f", nil]]
B FT.AGGREGATE ^ * APPLY year(0) AS a APPLY year(-1) AS b APPLY dayofweek(259200) AS c APPLY dayofyear(1735689599) AS d APPLY month(1735689599) AS e => [1, ["a", "1970", "b", nil, "c", "0", "d", "365", "e", "1733011200"]]
B FT.AGGREGATE ^ * APPLY "timefmt(0, 1)" AS a => (error) ERR the format of timefmt() is a text of up to 1,024 bytes
A FT.DROPINDEX ^ DD => OK

# groups (tour)
A FT.CREATE ^ PREFIX 1 ^ SCHEMA t TAG SORTABLE n NUMERIC u TAG => OK
A HSET ^1 t A n -5000.5 u x,y => 3
A HSET ^2 t a n 8192 u y => 3
A HSET ^3 t a n 1 u y => 3
A HSET ^4 t b n -2 u z => 3
A HSET ^5 t b n -7 => 2
A HSET ^6 t c u x => 2
A HSET ^7 n 1e20 => 1
A HSET ^8 n 0.25 => 1
A HSET ^9 n -1e20 => 1
B FT.AGGREGATE ^ * GROUPBY 1 @t REDUCE SUM 1 @n AS s REDUCE AVG 1 @n AS a REDUCE MIN 1 @n AS l REDUCE MAX 1 @n AS h REDUCE COUNT 0 AS c => [4, ["t", "a", "s", "3192.5", "a", "1064.16666667", "l", "-5000.5", "h", "8192", "c", "3"], ["t", "b", "s", "-9", "a", "-4.5", "l", "-7", "h", "-2", "c", "2"], ["t", "c", "s", "nan", "a", "nan", "l", "inf", "h", "-inf", "c", "1"], ["t", nil, "s", "0.25", "a", "0.0833333333333", "l", "-1e+20", "h", "1e+20", "c", "3"]]
B FT.AGGREGATE ^ * SORTBY 1 @n MAX 5 GROUPBY 1 @t REDUCE SUM 1 @n AS s REDUCE MAX 1 @n AS h REDUCE FIRST_VALUE 1 @n AS f => [3, ["t", "a", "s", "-5000.5", "h", "-5000.5", "f", "-5000.5"], ["t", "b", "s", "-9", "h", "-2", "f", "-7"], ["t", nil, "s", "-1e+20", "h", "0.25", "f", "-1e+20"]]
B FT.AGGREGATE ^ "@n:[-10 10]" GROUPBY 0 REDUCE STDDEV 1 @n AS d REDUCE QUANTILE 2 @n 0 AS a REDUCE QUANTILE 2 @n 0.5 AS b REDUCE QUANTILE 3 @n 0.51 9 AS c REDUCE QUANTILE 2 @n 1 AS e => [1, ["d", "3.60771742242", "a", "-7", "b", "-2", "c", "0.25", "e", "1"]]
B FT.AGGREGATE ^ "@t:{c} | @u:{z}" DIALECT 2 GROUPBY 1 @t REDUCE STDDEV 1 @n AS d REDUCE QUANTILE 2 @n 0.5 => [2, ["t", "b", "d", "0", "__generated_aliasquantilen,0.5", "-2"], ["t", "c", "d", "0", "__generated_aliasquantilen,0.5", "nan"]]
B FT.AGGREGATE ^ * LOAD 1 @__key GROUPBY 0 REDUCE FIRST_VALUE 1 @__key AS a REDUCE FIRST_VALUE 3 @__key BY @n AS b REDUCE FIRST_VALUE 4 @__key BY @t DESC AS c REDUCE FIRST_VALUE 4 @n BY @t ASC AS d => [1, ["a", "^1", "b", "^9", "c", "^6", "d", "-5000.5"]]
B FT.AGGREGATE ^ * APPLY split(@u) AS p GROUPBY 0 REDUCE TOLIST 1 @p AS l REDUCE COUNT_DISTINCT 1 @u AS d REDUCE COUNT_DISTINCTISH 1 @p => [1, ["l", ["x", "y", "z"], "d", "4", "__generated_aliascount_distinctishp", "3"]]
B FT.AGGREGATE ^ @u:{y} GROUPBY 0 REDUCE RANDOM_SAMPLE 2 @t 2 AS a REDUCE RANDOM_SAMPLE 2 @t 5 AS b => [1, ["a", ["a", "a"], "b", ["a", "a", "a"]]]
B FT.AGGREGATE ^ @u:{y} APPLY split(@u) AS p APPLY "split('k,l')" AS q GROUPBY 2 @p @q REDUCE COUNT 0 AS c => [4, ["p", "x", "q", "k", "c", "1"], ["p", "x", "q", "l", "c", "1"], ["p", "y", "q", "k", "c", "3"], ["p", "y", "q", "l", "c", "3"]]
B FT.AGGREGATE ^ * GROUPBY 1 @t REDUCE COUNT 0 AS c GROUPBY 1 @c REDUCE TOLIST 1 @t AS l => [3, ["c", "1", "l", ["c"]], ["c", "2", "l", ["b"]], ["c", "3", "l", ["a"]]]
B FT.AGGREGATE ^ "@t:{b}" APPLY "@n * 1e308" AS m APPLY "(@n + 3) * 1e308 * 2" AS k GROUPBY 0 REDUCE SUM 1 @m AS s REDUCE SUM 1 @k AS z => [1, ["s", "-inf", "z", "nan"]]
B FT.AGGREGATE ^ * GROUPBY 1 @t APPLY @n AS m => (error) Property 'n' not loaded nor in pipeline
B FT.AGGREGATE ^ * GROUPBY 0 REDUCE SUM 0 => (error) ERR COUNT takes no field, and the other reducers take one
B FT.AGGREGATE ^ * GROUPBY 0 REDUCE QUANTILE 2 @n 1.5 => (error) ERR QUANTILE takes a number from 0 to 1, not '1.5'
A FT.DROPINDEX ^ DD => OK

# steps of aggregations (tour)
A FT.CREATE ^ PREFIX 1 ^ SCHEMA n NUMERIC t TAG SORTABLE => OK
A EVAL "for i, key in ipairs(KEYS) do redis.call('hset', key, 'n', i * 5 % 13, 't', i % 2 == 0 and 'B' or 'a') end" 12 ^a ^b ^c ^d ^e ^f ^g ^h ^i ^j ^k ^l => nil
B FT.AGGREGATE ^ * SORTBY 1 @n GROUPBY 0 REDUCE MAX 1 @n AS m => [1, ["m", "10"]]
B FT.AGGREGATE ^ * SORTBY 1 @n LIMIT 10 5 => [12, ["n", "11"], ["n", "12"]]
B FT.AGGREGATE ^ * LIMIT 1 2 SORTBY 2 @n DESC => [12, ["n", "11"], ["n", "10"]]
B FT.AGGREGATE ^ * SORTBY 4 @t DESC @n ASC MAX 2 => [12, ["t", "b", "n", "1"], ["t", "b", "n", "4"]]
B FT.AGGREGATE ^ * LOAD 4 @t @__key AS k SORTBY 1 @t MAX 2 => [12, ["t", "B", "k", "^b"], ["t", "B", "k", "^d"]]
B FT.AGGREGATE ^ * APPLY "@n * 2" AS n LIMIT 2 2 => [12, ["n", "4"], ["n", "14"]]
B FT.AGGREGATE ^ * FILTER "@n > 10" APPLY "@n - 1" AS m => [2, ["n", "12", "m", "11"], ["n", "11", "m", "10"]]
B FT.AGGREGATE ^ * FILTER "@n < 5" SORTBY 2 @n DESC LIMIT 1 2 => [4, ["n", "3"], ["n", "2"]]
B FT.AGGREGATE ^ * FILTER "@n < 5" LIMIT 1 2 => [4, ["n", "4"], ["n", "1"]]
B FT.AGGREGATE ^ * SORTBY 1 @n MAX 4 FILTER "@n % 2 == 0" SORTBY 2 @n DESC => [2, ["n", "4"], ["n", "2"]]
B FT.AGGREGATE ^ "@n:[1 1]" LOAD * APPLY upper(@t) AS u => [1, ["t", "B", "n", "1", "u", "B"]]
B FT.AGGREGATE ^ * APPLY "case(@n == 3, @t + 1, 0)" AS a GROUPBY 0 REDUCE COUNT 0 => (error) ERR an expression needs a number instead of 'a'
B FT.AGGREGATE ^ "@n:[1 2]" LOAD 1 @n WITHCURSOR COUNT 3 => [[2, ["n", "2"], ["n", "1"]], 0]
A FT.DROPINDEX ^ DD => OK
)text";

}  // namespace coterie::trial
