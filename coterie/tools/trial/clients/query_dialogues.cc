// The dialogues (dialogue.h) about the grammar of queries, their words and scores, and the definitions of indexes.
#include "coterie/tools/trial/clients/dialogue.h"

namespace coterie::trial {

const std::string_view query_dialogues = R"text(
# the grammar of queries (tour)
A FT.CREATE ^ PREFIX 1 ^ SCHEMA w TEXT x TEXT NOSTEM INDEXEMPTY t TAG INDEXEMPTY c TAG SEPARATOR ; CASESENSITIVE n NUMERIC INDEXMISSING g GEO h NUMERIC NOINDEX a.b TAG => OK
A HSET ^1 w "red foxes jump" x "lazy dogs" t "a b, c-d" c "Up;x,y" n 1 g 10,50 h 3 => 7
A HSET ^2 w "green fox covid-19" x "" t "" c up n 2.5 g "10.1 50" a.b k => 7
A HSET ^3 w "the blue dog's bone" x "red dog" t "e|f,abc" n -3 g 10,50.02 => 5
A HSET ^4 w "19 jumped over\\-all snake_case" x "green" t "a\\b" => 3
B FT.SEARCH ^ "@w:red|green" NOCONTENT SORTBY n => [2, "^1", "^2"]
B FT.SEARCH ^ "@w:red|green" NOCONTENT SORTBY n DIALECT 2 => [3, "^1", "^2", "^4"]
B FT.SEARCH ^ "red fox|blue" NOCONTENT SORTBY n => [2, "^3", "^1"]
B FT.SEARCH ^ "@t:{abc} bone|jump" NOCONTENT SORTBY n => [1, "^3"]
B FT.SEARCH ^ "@t:{abc} bone|jump" NOCONTENT SORTBY n DIALECT 2 => [3, "^3", "^1", "^4"]
B FT.SEARCH ^ "-@t:{abc} red" NOCONTENT SORTBY n => [3, "^1", "^2", "^4"]
B FT.SEARCH ^ "-@t:{abc} red" NOCONTENT SORTBY n DIALECT 2 => [1, "^1"]
B FT.SEARCH ^ "-red -19" NOCONTENT SORTBY n => [0]
B FT.SEARCH ^ "-(19) -bone" NOCONTENT SORTBY n => [1, "^1"]
B FT.SEARCH ^ "@w:fox la*" NOCONTENT SORTBY n => [0]
B FT.SEARCH ^ "@w:fox la*" NOCONTENT SORTBY n DIALECT 2 => [1, "^1"]
B FT.SEARCH ^ "@w:fox @x:lazy" NOCONTENT => [1, "^1"]
B FT.SEARCH ^ "@w|x:green" NOCONTENT SORTBY n DESC => [2, "^2", "^4"]
B FT.SEARCH ^ "@w:(@x:green)" NOCONTENT DIALECT 2 => [0]
B FT.SEARCH ^ "@x:dog" NOCONTENT => [1, "^3"]
B FT.SEARCH ^ "jumping" NOCONTENT SORTBY n => [2, "^1", "^4"]
B FT.SEARCH ^ "jump" NOCONTENT VERBATIM => [1, "^1"]
B FT.SEARCH ^ "covid-19" NOCONTENT => [1, "^2"]
B FT.SEARCH ^ "dog's, bone!" NOCONTENT DIALECT 2 => [1, "^3"]
B FT.SEARCH ^ "over\\-all snake_case" NOCONTENT => [1, "^4"]
B FT.SEARCH ^ "over | snake" NOCONTENT => [0]
B FT.SEARCH ^ "the" NOCONTENT => [0]
B FT.SEARCH ^ "the bone -of" NOCONTENT DIALECT 2 => [1, "^3"]
B FT.SEARCH ^ '"foxes jump" | "jump foxes" | "fox green"' NOCONTENT DIALECT 2 => [1, "^1"]
B FT.SEARCH ^ "'the blue dog' | 'jump lazy'" NOCONTENT DIALECT 2 => [1, "^3"]
B FT.SEARCH ^ "*ox | *mpe*" NOCONTENT SORTBY n DIALECT 2 => [2, "^2", "^4"]
B FT.SEARCH ^ "%bane% | %grn%" NOCONTENT SORTBY n DIALECT 2 => [1, "^3"]
B FT.SEARCH ^ "%%grn%%" NOCONTENT SORTBY n => [2, "^2", "^4"]
B FT.SEARCH ^ "%%%xxvidx%%%" NOCONTENT => [1, "^2"]
B FT.SEARCH ^ '@x:""' NOCONTENT DIALECT 2 => [1, "^2"]
B FT.SEARCH ^ '@t:{""}' NOCONTENT DIALECT 2 => [1, "^2"]
B FT.SEARCH ^ '@w:""' DIALECT 2 => (error) Syntax error at offset 5 near the end: Use `INDEXEMPTY` in field creation *
B FT.SEARCH ^ "@t:{ A B }" NOCONTENT => [1, "^1"]
B FT.SEARCH ^ '@t:{c\-d | "e|f"}' NOCONTENT SORTBY n DIALECT 2 => [2, "^3", "^1"]
B FT.SEARCH ^ '@t:{a\b}' NOCONTENT => [1, "^4"]
B FT.SEARCH ^ "@t:({*bc} | {*-*})" NOCONTENT SORTBY n => [2, "^3", "^1"]
B FT.SEARCH ^ "@c:{Up} @c:{x\\,y}" NOCONTENT => [1, "^1"]
B FT.SEARCH ^ "@a.b:{k}" NOCONTENT => [1, "^2"]
B FT.SEARCH ^ "@n:[(-3 (2.5]" NOCONTENT => [1, "^1"]
B FT.SEARCH ^ "@n:[-infinity 1]" NOCONTENT SORTBY n => [2, "^3", "^1"]
B FT.SEARCH ^ "@n:[2.5]" NOCONTENT DIALECT 2 => [1, "^2"]
B FT.SEARCH ^ "@n>1 | @n<-3" NOCONTENT DIALECT 2 => [1, "^2"]
B FT.SEARCH ^ "@n>=1 @n<=1" NOCONTENT DIALECT 2 => [1, "^1"]
B FT.SEARCH ^ "@n!=1 -@n==-3" NOCONTENT SORTBY n DIALECT 2 => [2, "^2", "^4"]
B FT.SEARCH ^ "ismissing(@n)" NOCONTENT DIALECT 2 => [1, "^4"]
B FT.SEARCH ^ "@g:[10 50 2200 m]" NOCONTENT => [1, "^1"]
B FT.SEARCH ^ "@g:[10 50 7400 ft]" NOCONTENT => [2, "^1", "^3"]
B FT.SEARCH ^ "@g:[10 50 4.4 mi]" NOCONTENT => [2, "^1", "^3"]
B FT.SEARCH ^ "@g:[10 50 4.5 mi]" NOCONTENT => [3, "^1", "^2", "^3"]
B FT.SEARCH ^ * GEOFILTER g 10 50 3 km FILTER n (-3 +inf NOCONTENT => [1, "^1"]
B FT.SEARCH ^ "$p @n:[$low ($high]" PARAMS 6 p "Fox, green" low 2.5 high 3 NOCONTENT DIALECT 2 => [1, "^2"]
B FT.SEARCH ^ "$p*" PARAMS 2 p BON NOCONTENT DIALECT 2 => [1, "^3"]
B FT.SEARCH ^ "$q" PARAMS 2 p x DIALECT 2 => (error) No such parameter at offset 2 near the end: PARAMS has no 'q'
B FT.SEARCH ^ "@h:[3 3]" => (error) Syntax error at offset 2 near ':[3 3]': the field 'h' has NOINDEX: create *
B FT.SEARCH ^ "@n:red" => (error) Syntax error at offset 3 near 'red': 'n' is a NUMERIC field
B FT.SEARCH ^ "@w:{red}" => (error) Syntax error at offset 4 near 'red}': 'w' is a TEXT field
B FT.SEARCH ^ "@t>1" DIALECT 2 => (error) Syntax error at offset 4 near the end: 't' is a TAG field
B FT.SEARCH ^ "ismissing(@t)" DIALECT 2 => (error) Syntax error at offset 12 near ')': ismissing() needs a field with INDEXMISSING
B FT.SEARCH ^ "@t:{%ab%}" => (error) Syntax error at offset 4 near '%ab%}': a tag cannot be fuzzy: use *, or a *
B FT.SEARCH ^ "w'r?d'" DIALECT 2 => (error) Syntax error at offset 0 near 'w'r?d'': w'...' is not supported: use * at *
B FT.SEARCH ^ "(red" => (error) Syntax error at offset 4 near the end: expected ')'
B FT.SEARCH ^ "red)" => (error) Syntax error at offset 3 near ')': expected the end of the query
B FT.SEARCH ^ "@g:[10 90 1 m]" => (error) Syntax error at offset 13 near ']': expected a longitude, a latitude and a *
B FT.SEARCH ^ "@w:*" => (error) Syntax error at offset 4 near the end: * matches every key, and cannot *
B FT.SEARCH ^ "red=>{$slop: 1}" DIALECT 2 => (error) Syntax error at offset 12 near ' 1}': the attribute 'slop' is not supported here
A FT.DROPINDEX ^ DD => OK

# options of searches (tour)
A HSET ^1 w Beta n 10 s 2 other o => 4
A HSET ^2 w alpha n 9 s -1.5 => 3
A HSET ^3 w Gamma => 1
A HSET ^4 w bad n none => 2
A FT.CREATE ^ PREFIX 1 ^ SCORE 0.5 SCHEMA w AS name TEXT SORTABLE w AS raw TEXT SORTABLE UNF n NUMERIC s NUMERIC SORTABLE => OK
B FT.SEARCH ^ * SORTBY name NOCONTENT WITHSORTKEYS => [3, "^2", "$alpha", "^1", "$beta", "^3", "$gamma"]
B FT.SEARCH ^ * SORTBY @raw DESC RETURN 0 => [3, "^2", "^3", "^1"]
B FT.SEARCH ^ * SORTBY n DESC LIMIT 0 1 WITHSORTKEYS => [3, "^1", "$10", ["n", "10", "w", "Beta", "s", "2", "other", "o"]]
B FT.SEARCH ^ * SORTBY s LIMIT 0 5 WITHSORTKEYS WITHPAYLOADS RETURN 5 name AS title other none => [3, "^2", nil, "#-1.5", ["title", "alpha"], "^1", nil, "#2", ["title", "Beta", "other", "o"], "^3", nil, nil, ["title", "Gamma"]]
B FT.SEARCH ^ * LIMIT 0 0 => [3]
B FT.SEARCH ^ * LIMIT 2 5 WITHSCORES SCORER DOCSCORE => [3, "^3", "0.5", ["w", "Gamma"]]
B FT.SEARCH ^ * SORTBY other => (error) Property 'other' not loaded nor in schema
B FT.SEARCH ^ * LIMIT 0 1000001 => (error) ERR LIMIT takes a whole number from 0 to 1000000, not '1000001'
B FT.SEARCH ^ * PARAMS 1 a => (error) ERR PARAMS takes names and values in pairs
B FT.SEARCH ^ * LANGUAGE chinese => (error) ERR the index does not have this LANGUAGE: give it to FT.CREATE
B FT.SEARCH ^ * RETURN 2 a => (error) ERR RETURN takes a whole number from 0 to 1, not '2'
B FT.SEARCH ^ * INORDER => (error) ERR the option 'INORDER' is not supported here
B FT.SEARCH ^none * => (error) ERR no such index '^none'
B FT.TAGVALS ^ n => (error) Not a tag field
A FT.DROPINDEX ^ DD => OK
B EXISTS ^1 ^2 ^3 => 0
B DEL ^4 => 1

# scorers (tour)
A FT.CREATE ^ PREFIX 1 ^ SCORE 0.5 SCHEMA w TEXT x TEXT WEIGHT 3 => OK
A HSET ^1 w "tea tea rice rice rice" x milk => 2
A HSET ^2 w "milk teas" x tea => 2
A HSET ^3 w "rice" => 1
A HSET ^4 w "sugar lemon" => 1
B FT.SEARCH ^ tea WITHSCORES NOCONTENT VERBATIM => [2, "^2", "0.544615*", "^1", "0.371932*"]
B FT.SEARCH ^ tea WITHSCORES NOCONTENT => [2, "^2", "1.146602*", "^1", "0.371932*"]
B FT.SEARCH ^ tea WITHSCORES NOCONTENT VERBATIM SCORER BM25STD.TANH => [2, "^2", "0.135318*", "^1", "0.092716*"]
B FT.SEARCH ^ tea WITHSCORES NOCONTENT VERBATIM SCORER BM25STD.NORM LIMIT 1 1 => [2, "^1", "0.682926*"]
B FT.SEARCH ^ tea WITHSCORES NOCONTENT VERBATIM SCORER TFIDF => [2, "^2", "1.5", "^1", "0.333333*"]
B FT.SEARCH ^ "tea|lemon" WITHSCORES NOCONTENT VERBATIM SCORER TFIDF.DOCNORM.NOSLOP => [3, "^2", "0.5", "^4", "0.5", "^1", "0.166666*"]
B FT.SEARCH ^ "(tea|rice) milk" WITHSCORES NOCONTENT VERBATIM SCORER DISMAX DIALECT 2 => [2, "^1", "6", "^2", "4"]
B FT.SEARCH ^ "rice ~(milk tea)=>{$weight: 0.5} ~(milk lemon) -sugar" WITHSCORES NOCONTENT VERBATIM SCORER DISMAX DIALECT 2 => [2, "^1", "5.5", "^3", "1"]
B FT.SEARCH ^ "te*" WITHSCORES NOCONTENT SCORER DISMAX => [2, "^2", "4", "^1", "2"]
B FT.AGGREGATE ^ rice ADDSCORES SCORER DISMAX SORTBY 2 @__score ASC => [2, ["__score", "1"], ["__score", "3"]]
B FT.SEARCH ^ "tea milk" WITHSCORES SCORER TFIDF => (error) ERR TFIDF divides by the distance between the words, which is not *
B FT.SEARCH ^ tea WITHSCORES SCORER BM25 => (error) ERR the scorer BM25 has an outdated formula, and is not supported: use BM25STD
B FT.SEARCH ^ tea WITHSCORES SCORER BM25STD.NORM SORTBY w => (error) ERR BM25STD.NORM needs results in the order of their scores: use BM25STD
A FT.DROPINDEX ^ DD => OK

# queries while an index is built or widened (tour)
A HSET ^1 w "red foxes jump jump" t a,b n 1 g 10,50 x "late" => 5
A HSET ^2 w "jump red fox" t ab n 2 g 11,50 e "" => 5
A HSET ^3 w "blue" x "red red" m none => 3
A MULTI => OK
A FT.CREATE ^ PREFIX 1 ^ SCHEMA w TEXT t TAG n NUMERIC INDEXMISSING g GEO e TEXT INDEXEMPTY => QUEUED
A FT.SEARCH ^ '"red fox" | ismissing(@n)' NOCONTENT SORTBY n DIALECT 2 => QUEUED
A FT.SEARCH ^ "fox -@t:{b} @n:[2 2] @e:''" NOCONTENT DIALECT 2 => QUEUED
A FT.SEARCH ^ "@g:[10 50 70 km] %rad% @t:{*b}" NOCONTENT => QUEUED
A FT.SEARCH ^ "jump ~foxes" WITHSCORES NOCONTENT SCORER TFIDF.NOSLOP DIALECT 2 => QUEUED
A FT.ALTER ^ SCHEMA ADD x TEXT => QUEUED
A FT.SEARCH ^ red WITHSCORES NOCONTENT SCORER DISMAX => QUEUED
A FT.ALTER ^ SCHEMA ADD m NUMERIC => QUEUED
A FT.SEARCH ^ "-@t:{b}" NOCONTENT => QUEUED
A EXEC => [OK, [2, "^2", "^3"], [1, "^2"], [1, "^1"], [2, "^1", "3", "^2", "3"], OK, [3, "^3", "2", "^1", "1", "^2", "1"], OK, [1, "^2"]]
B FT.SEARCH ^ "jump ~foxes" WITHSCORES NOCONTENT SCORER DISMAX DIALECT 2 => [2, "^1", "3", "^2", "2"]
B FT.SEARCH ^ "@x:(late|red)" NOCONTENT => [1, "^1"]
A FT.DROPINDEX ^ DD => OK
B DEL ^1 ^2 ^3 => 1

# highlights and summaries (tour)
A FT.CREATE ^ PREFIX 1 ^ SCHEMA w TEXT x AS y TEXT NOSTEM t TAG => OK
A HSET ^1 w "Tea, one two three four five rice six seven eight nine teas rice ten the end" x "teas tea rice" t tea => 3
B FT.SEARCH ^ "tea -(rice none)" HIGHLIGHT DIALECT 2 => [1, "^1", ["w", "<b>Tea</b>, one two three four five rice six seven eight nine <b>teas</b> rice ten the end", "x", "teas <b>tea</b> rice", "t", "tea"]]
B FT.SEARCH ^ "@y:rice @w:(fi*|the)" HIGHLIGHT TAGS ( ) RETURN 4 w y AS z DIALECT 2 => [1, "^1", ["w", "Tea, one two three four (five) rice six seven eight nine teas rice ten the end", "z", "teas tea (rice)"]]
B FT.SEARCH ^ rice HIGHLIGHT FIELDS 1 y RETURN 2 w y => [1, "^1", ["w", "Tea, one two three four five rice six seven eight nine teas rice ten the end", "y", "teas tea <b>rice</b>"]]
B FT.SEARCH ^ tea SUMMARIZE RETURN 1 w => [1, "^1", ["w", "Tea, one two three four five rice six seven eight nine teas rice ten the end... "]]
B FT.SEARCH ^ "tea rice" SUMMARIZE LEN 4 SEPARATOR / RETURN 1 w => [1, "^1", ["w", "Tea, one two three/four five rice six/eight nine teas rice/"]]
B FT.SEARCH ^ "tea rice" SUMMARIZE FRAGS 2 LEN 4 SEPARATOR / HIGHLIGHT TAGS < > RETURN 1 w => [1, "^1", ["w", "<Tea>, one two three/eight nine <teas> <rice>/"]]
B FT.SEARCH ^ "two|three|end" SUMMARIZE FRAGS 5 LEN 1 SEPARATOR / RETURN 1 w => [1, "^1", ["w", "two/three/end/"]]
B FT.SEARCH ^ end SUMMARIZE FIELDS 1 y LEN 2 HIGHLIGHT FIELDS 1 w RETURN 2 y w => [1, "^1", ["y", "teas tea... ", "w", "Tea, one two three four five rice six seven eight nine teas rice ten the <b>end</b>"]]
B FT.SEARCH ^ tea HIGHLIGHT FIELDS 1 none => (error) Property 'none' is not in schema
A FT.DROPINDEX ^ DD => OK

# words beyond ASCII (tour)
A FT.CREATE ^ PREFIX 1 ^ SCHEMA w TEXT t TAG => OK
A FT.CREATE ^f PREFIX 1 ^ FOLDACCENTS LANGUAGE chinese STOPWORDS 2 Über ZU SCHEMA w TEXT => OK
A HSET ^1 w "ÉCOLE«Straße»co\xc2\xadop\xc2\xa0a😀b x\xe2\x80\x8by€z ＡＢ１ Ёлка ΆΛΦΑ ﬁn œuf" t ÉTÉ => 2
A HSET ^2 w "e\xcc\x81cole 乌龙茶、绿茶ok \xe3\x81\x8b\xe3\x82\x99す \xe1\x84\x92\xe1\x85\xa1\xe1\x86\xab\xe1\x84\x80\xe1\x85\xb3 uber zu the" => 1
A HSET ^3 w "龙 乌 がす 한그 й \xd7\xa9\xd7\x81\xd6\xbc" => 1
B FT.SEARCH ^ "école straße coop 😀 b x y z" NOCONTENT => [1, "^1"]
B FT.SEARCH ^ "ecole | co | 龙茶 | the" NOCONTENT DIALECT 2 => [0]
B FT.SEARCH ^ "@t:{été} %ÉCOLÉ% %ёлк%" NOCONTENT => [1, "^1"]
B FT.SEARCH ^ "*АЛФ* | straß*" RETURN 1 t DIALECT 2 => [1, "^1", ["t", "ÉTÉ"]]
B FT.SEARCH ^f "Ecole" NOCONTENT SORTBY w => [2, "^2", "^1"]
B FT.SEARCH ^f "strasse ab1 елка αλφα fin oeuf" NOCONTENT => [1, "^1"]
B FT.SEARCH ^f "乌龙 ok the" NOCONTENT => [1, "^2"]
B FT.SEARCH ^f "茶绿 | 龙乌茶 | uber | zu" NOCONTENT DIALECT 2 => [0]
B FT.SEARCH ^f "龙乌" NOCONTENT => [1, "^3"]
B FT.SEARCH ^f '"龙茶，绿"' NOCONTENT => [1, "^2"]
B FT.SEARCH ^f "がす 한그" NOCONTENT => [2, "^3", "^2"]
B FT.SEARCH ^f "かす | 하그 | 한가" NOCONTENT DIALECT 2 => [0]
B FT.SEARCH ^f "и \xef\xac\xac" NOCONTENT => [1, "^3"]
B FT.SEARCH ^f "$p" PARAMS 2 p 绿茶 NOCONTENT DIALECT 2 => [1, "^2"]
A HSET ^4 w "好红茶、红 Café" => 1
B FT.SEARCH ^f "红茶 cafe" RETURN 1 w HIGHLIGHT TAGS < > => [1, "^4", ["w", "好<红茶>、<红> <Café>"]]
A FT.DROPINDEX ^f => OK
A FT.DROPINDEX ^ DD => OK

# stems (tour)
A FT.CREATE ^ PREFIX 1 ^ SCHEMA w TEXT x TEXT y TEXT => OK
A HSET ^1 w "caresses cries ties gaps gas bus kiss agreed feed hopping hoping falling luxuriating sized bled sing cry say saying skies dying news herrings boxing aged" => 1
A HSET ^2 x "relational conditional valency hesitancy digitizer comfortably radically differently warmly analogously operator feudalism decisiveness hopefulness formality sensitivity sensibility geology fearlessly" => 1
A HSET ^3 y "triplicate formative formalize electricity electrical goodness revival allowance inference airliner adjustable defensible irritant replacement adoption opinion communism generously controlled rate cease" => 1
B FT.SEARCH ^ "caress|cri|tie|gap|ga|bu|kis|agr|fee|hop|fall|luxuri|size|bl|s|say|sky|die|new|herring|box|age" RETURN 1 w HIGHLIGHT TAGS < > => [1, "^1", ["w", "<caresses> <cries> <ties> <gaps> gas bus kiss agreed feed <hopping> hoping <falling> <luxuriating> <sized> bled sing <cry> <say> <saying> <skies> <dying> news <herrings> <boxing> <aged>"]]
B FT.SEARCH ^ "@w:(hope|agreeing)" RETURN 1 w SUMMARIZE FRAGS 9 LEN 1 SEPARATOR / => [1, "^1", ["w", "agreed/hoping/"]]
B FT.SEARCH ^ "@x:relat|condit|valenc|hesit|digit|comfort|radic|differ|warm|analog|oper|feudal|decisive|hope|formal|sensit|sensibl|geolog|fearless" RETURN 1 x HIGHLIGHT TAGS < > => [1, "^2", ["x", "<relational> <conditional> <valency> <hesitancy> <digitizer> <comfortably> <radically> <differently> <warmly> <analogously> <operator> <feudalism> <decisiveness> <hopefulness> <formality> <sensitivity> <sensibility> <geology> <fearlessly>"]]
B FT.SEARCH ^ "@y:triplic|format|formal|electr|good|reviv|allow|infer|airlin|adjust|defensibly|irrit|replac|adopt|opin|commun|generous|control|rat|ceasing" RETURN 1 y HIGHLIGHT TAGS < > => [1, "^3", ["y", "<triplicate> <formative> <formalize> <electricity> <electrical> <goodness> <revival> <allowance> <inference> <airliner> <adjustable> <defensible> <irritant> <replacement> <adoption> opinion communism <generously> <controlled> rate <cease>"]]
A FT.DROPINDEX ^ DD => OK

# paths in an index (tour)
A FT.CREATE ^ ON JSON PREFIX 2 ^a ^b SCHEMA $.w AS w TEXT $.t AS t TAG $..n AS n NUMERIC $.s AS s TAG SEPARATOR / $.g AS g GEO $.e AS e TAG INDEXMISSING => OK
A JSON.SET ^a1 $ '{"w":["red fox","blue dog"],"t":["x,y",true],"n":[1,7],"o":{"n":4.5},"s":"p/ q","e":[]}' => OK
A JSON.SET ^b2 $ '{"w":"fox blue","t":false,"n":null,"g":["1,2","30,40"],"e":null}' => OK
A JSON.SET ^b3 $ '{"w":5}' => OK
A JSON.SET ^b4 $ '{"n":"5"}' => OK
A JSON.SET ^c5 $ '{"w":"fox"}' => OK
A HSET ^a6 w fox => 1
B FT.SEARCH ^ * NOCONTENT => [2, "^a1", "^b2"]
B FT.SEARCH ^ '"fox blue"' => [1, "^b2", ["$", "{"w":"fox blue","t":false,"n":null,"g":["1,2","30,40"],"e":null}"]]
B FT.SEARCH ^ "@t:{x\\,y} @t:{true} @s:{q} @n:[4 5] @n:[7 7] -@n:[2 3]" RETURN 6 n t $.o AS o $.t[1] DIALECT 2 => [1, "^a1", ["n", "[1,7]", "t", "["x,y",true]", "o", "{"n":4.5}", "$.t[1]", "1"]]
B FT.SEARCH ^ red RETURN 3 n s $.none DIALECT 3 => [1, "^a1", ["n", "[[1,7],4.5]", "s", "["p/ q"]"]]
B FT.SEARCH ^ "@g:[30 40 1 km] ismissing(@e)" DIALECT 3 => [1, "^b2", ["$", "[{"w":"fox blue","t":false,"n":null,"g":["1,2","30,40"],"e":null}]"]]
B FT.AGGREGATE ^ red LOAD 4 @n $.o.n AS m APPLY "@n + @m" AS a => [1, ["n", "1", "m", "4.5", "a", "5.5"]]
B FT.SEARCH ^ red RETURN 1 $.[ => (error) ERR '$.[' is no path: invalid path at its end: expected a name in quotes, *
B FT.TAGVALS ^ t => ["false", "true", "x,y"]
A JSON.NUMINCRBY ^a1 $.o.n 10 => "[14.5]"
A JSON.ARRAPPEND ^a1 $.w '"new"' => [3]
A JSON.DEL ^b2 $.t => 1
A JSON.MERGE ^b3 $ '{"w":"new"}' => OK
A JSON.MSET ^b4 $.x 1 ^b4 $.n 14.5 => OK
B FT.SEARCH ^ "@n:[14.5 14.5]" NOCONTENT => [2, "^a1", "^b4"]
B FT.SEARCH ^ "new | @t:{false}" NOCONTENT SORTBY w DIALECT 2 => [2, "^b3", "^a1"]
A FT.DROPINDEX ^ DD => OK
B DEL ^c5 ^a6 => 2

# long texts and odd vectors in an index (tour)
A FT.CREATE ^ PREFIX 1 ^ SCHEMA w TAG SORTABLE => OK
A EVAL "for i, key in ipairs(KEYS) do redis.call('hset', key, 'w', ('x'):rep(300) .. ARGV[i]) end" 3 ^1 ^2 ^3 b C a => nil
B FT.SEARCH ^ * SORTBY w NOCONTENT => [3, "^3", "^1", "^2"]
B FT.SEARCH ^ * SORTBY w DESC LIMIT 0 1 NOCONTENT => [3, "^2"]
A FT.DROPINDEX ^ => OK
A HSET ^1 v "\x00\x7c" => 1
A FT.CREATE ^ PREFIX 1 ^ SCHEMA v VECTOR FLAT 6 TYPE FLOAT16 DIM 1 DISTANCE_METRIC L2 => OK
B FT.SEARCH ^ * NOCONTENT => (error) ERR the index '^' cannot hold the key '^1', because the field 'v' has a *
A HSET ^1 v "\x00\x3c" => 0
B FT.SEARCH ^ * NOCONTENT => [3, "^1", "^2", "^3"]
A FT.DROPINDEX ^ DD => OK

# definitions of indexes (tour)
A FT.CREATE ^ PREFIX 2 ^a ^b SCORE 0.25 NOHL STOPWORDS 1 Stop SCHEMA w AS name TEXT WEIGHT 2.5 NOSTEM SORTABLE UNF weight TAG SEPARATOR ; CASESENSITIVE INDEXEMPTY WITHSUFFIXTRIE n NUMERIC NOINDEX INDEXMISSING v VECTOR HNSW 12 TYPE FLOAT64 DIM 3 DISTANCE_METRIC IP M 7 EF_CONSTRUCTION 9 EF_RUNTIME 4 => OK
A HSET ^a1 w "the stop one" => 1
A HSET ^b2 n x => 1
A HSET ^b3 v short => 1
B? FT.INFO ^ => *num_docs, 1,*indexing, 0,*
B FT.INFO ^ => [index_name, "^", index_options, [NOHL], index_definition, [key_type, HASH, prefixes, ["^a", "^b"], default_score, "0.25"], attributes, [[identifier, "w", attribute, "name", type, "TEXT", WEIGHT, "2.5", SORTABLE, UNF, NOSTEM], [identifier, "weight", attribute, "weight", type, "TAG", SEPARATOR, ";", CASESENSITIVE, WITHSUFFIXTRIE, INDEXEMPTY], [identifier, "n", attribute, "n", type, "NUMERIC", NOINDEX, INDEXMISSING], [identifier, "v", attribute, "v", type, "VECTOR", algorithm, "HNSW", data_type, "FLOAT64", distance_metric, "IP", dim, 3, M, 7, ef_construction, 9]], num_docs, 1, max_doc_id, 1, num_terms, 2, num_records, 2, inverted_sz_mb, 0, vector_index_sz_mb, 0, total_inverted_index_blocks, 0, offset_vectors_sz_mb, 0, doc_table_size_mb, 0, sortable_values_size_mb, 0, key_table_size_mb, 0, records_per_doc_avg, 0, bytes_per_record_avg, 0, offsets_per_term_avg, 0, offset_bits_per_record_avg, 0, hash_indexing_failures, 2, indexing, 0, percent_indexed, "1", gc_stats, [], cursor_stats, [], stopwords_list, ["stop"], total_index_memory_sz_mb, "0.00*", Index Errors, [indexing failures, 2, last indexing error, "the field 'n' is no number", last indexing error key, "^b2"]]
A FT.CREATE ^ SCHEMA a TAG => (error) Index already exists
A FT.CREATE ^x SCHEMA a TAG a TEXT => (error) Duplicate field in schema - 'a'
A FT.CREATE ^x SCHEMA a TAG SEPARATOR ab => (error) ERR SEPARATOR takes one character
A FT.CREATE ^x SCHEMA a VECTOR FLAT 4 TYPE INT8 DIM 2 => (error) ERR the vector 'a' needs TYPE, DIM and DISTANCE_METRIC
A FT.CREATE ^x SCHEMA a VECTOR FLAT 6 TYPE INT8 DIM 0 DISTANCE_METRIC L2 => (error) ERR DIM takes a whole number from 1 to 32768, not '0'
A FT.CREATE ^x ON JSON SCHEMA $.[ TAG => (error) ERR '$.[' is no path: invalid path at its end: expected a name in quotes, *
A FT.CREATE ^x SCORE 1.5 SCHEMA a TAG => (error) ERR SCORE takes a number from 0 to 1, not '1.5'
A FT.CREATE ^x PREFIX 1 ^x SCHEMA => (error) ERR an index needs SCHEMA, and at least one field
A FT.ALTER ^ SCHEMA ADD name TAG => (error) Duplicate field in schema - 'name'
A FT.CREATE ^x PREFIX 1 ^x SCHEMA a TAG => OK
A FT.ALIASADD ^y ^ => OK
A FT.ALIASADD ^y ^x => (error) Alias already exists
A FT.ALIASUPDATE ^x ^ => (error) Alias already exists
A FT.ALIASUPDATE ^y ^x => OK
B FT.SEARCH ^y * NOCONTENT => [0]
A FT.ALIASDEL ^x => (error) Alias does not exist
A FT.DROPINDEX ^y KEEPDOCS => (error) ERR the option 'KEEPDOCS' is not supported here
A FT.DROPINDEX ^y => OK
A FT.INFO ^x => (error) Unknown index name
A FT.ALIASDEL ^y => (error) Alias does not exist
A FT.DROPINDEX ^ => OK
B DEL ^a1 ^b2 ^b3 => 3

# searches in RESP3 (tour)
A FT.CREATE ^ PREFIX 1 ^ SCHEMA t TAG SORTABLE n NUMERIC => OK
A HSET ^1 t a n 1 => 2
B HELLO 3 => {*}
B FT.SEARCH ^ * WITHSCORES SCORER DOCSCORE WITHPAYLOADS WITHSORTKEYS SORTBY n RETURN 1 t => {attributes: [], warning: [], format: STRING, total_results: 1, results: [{id: "^1", score: 1, payload: nil, sortkey: "#1", extra_attributes: {"t": "a"}, values: []}]}
B FT.SEARCH ^ * NOCONTENT => {attributes: [], warning: [], format: STRING, total_results: 1, results: [{id: "^1", values: []}]}
B FT.AGGREGATE ^ * LOAD 1 @n => {attributes: [], warning: [], format: STRING, total_results: 1, results: [{extra_attributes: {"n": "1"}, values: []}]}
B FT.TAGVALS ^ t => set("a")
B FT.INFO ^ => {index_name: "^", *attributes: [{identifier: "t", attribute: "t", type: "TAG", SEPARATOR: ",", flags: [SORTABLE]}, *flags: []}], *}
B SELECT 9 => OK
B FT.SEARCH ^ * => (error) ERR indexes exist only in database 0, as in Redis
B FT.CREATE ^x SCHEMA t TAG => (error) ERR indexes exist only in database 0, as in Redis
B FT.DROPINDEX ^ => (error) ERR indexes exist only in database 0, as in Redis
A FT.DROPINDEX ^ DD => OK

# users of an index (tour)
A FT.CREATE ^ PREFIX 2 ^a ^b SCHEMA t TAG => OK
A ACL SETUSER ^ on nopass +@all ~^a* %R~^b* ~^c?* => OK
B AUTH ^ x => OK
B FT.SEARCH ^ * => [0]
B FT.DROPINDEX ^ => (error) NOPERM to search an index, *
B FT.ALIASADD ^y ^ => (error) NOPERM to search an index, *
B FT.CREATE ^x PREFIX 1 ^c SCHEMA t TAG => (error) NOPERM to search an index, *
B FT.CREATE ^x PREFIX 1 ^aa SCHEMA t TAG => OK
B FT.DROPINDEX ^x => OK
A ACL SETUSER ^ resetkeys ~^a* => OK
B FT.SEARCH ^ * => (error) NOPERM to search an index, *
A FT.DROPINDEX ^ => OK
A ACL DELUSER ^ => 1

# defaults of searches (alone)
A HSET ^1 w red x green => 2
A HSET ^2 w blue x green => 2
A HSET ^3 w red v "\x00\x7c" => 2
A FT.CREATE ^ PREFIX 1 ^ SCHEMA w TEXT x TEXT v VECTOR FLAT 6 TYPE FLOAT16 DIM 1 DISTANCE_METRIC L2 => OK
A CONFIG SET search-default-dialect 2 search-omit-unindexable yes => OK
A FT.SEARCH ^ "@w:red|green" NOCONTENT => [2, "^1", "^2"]
A CONFIG SET search-default-dialect 1 search-omit-unindexable no => OK
B? FT.INFO ^ => [*indexing, 0, *]
A HSET ^2 v "\x00\x7c" => (error) OOM the index '^' cannot hold this key, because the field 'v' has a number *
A FT.DROPINDEX ^ DD => OK
A EXISTS ^1 ^2 ^3 => 0
)text";

}  // namespace coterie::trial
