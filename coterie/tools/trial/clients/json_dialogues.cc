// The dialogues (dialogue.h) about JSON paths with their patterns, the texts of documents, and large documents.
#include "coterie/tools/trial/clients/dialogue.h"

namespace coterie::trial {

const std::string_view json_dialogues = R"text(
# I-Regexp (tour)
A JSON.SET ^ $ '["","a","aa","aaa","ab","b-","]","a\r","\n","\t","é","Ω","7","٣","a|b","😀"]' => OK
B JSON.GET ^ '$[?match(@, "a{2}")]' => "["aa"]"
B JSON.GET ^ '$[?match(@, "a{2,}")]' => "["aa","aaa"]"
B JSON.GET ^ '$[?match(@, "a{0,2}")]' => "["","a","aa"]"
B JSON.GET ^ '$[?match(@, "a+b?")]' => "["a","aa","aaa","ab"]"
B JSON.GET ^ '$[?match(@, "a|b-|")]' => "["","a","b-"]"
B JSON.GET ^ '$[?match(@, "a.")]' => "["aa","ab"]"
B JSON.GET ^ '$[?match(@, "[\u005ea-z\\n7]")]' => "["]","\t","é","Ω","٣","😀"]"
B JSON.GET ^ '$[?match(@, "[-b]+|[\\]7-]")]' => "["b-","]","7"]"
B JSON.GET ^ '$[?match(@, "[b-éa-c]{1}")]' => "["a","é"]"
B JSON.GET ^ '$[?match(@, "a\\r|\\n|\\t|a\\|b")]' => "["a\r","\n","\t","a|b"]"
B JSON.GET ^ '$[?match(@, "\\p{Nd}|\\p{So}")]' => "["7","٣","😀"]"
B JSON.GET ^ '$[?match(@, "\\p{L}")]' => "["a","é","Ω"]"
B JSON.GET ^ '$[?match(@, "[\\P{L}a]\\P{Ll}*")]' => "["a","]","a\r","\n","\t","7","٣","😀"]"
B JSON.GET ^ '$[?search(@, "\u005eb|aa$")]' => "["aa","aaa","b-"]"
B JSON.GET ^ '$[?search(@, "\\d") || search(@, "(a") || search(@, "a)") || search(@, "]") || search(@, "a{2,1}") || search(@, "[b-a]") || search(@, "(?i)A") || search(@, "a*?")]' => "[]"
B JSON.GET ^ '$[?search(@, $[4]) && !match(@, "b")]' => "["ab"]"
B JSON.GET ^ '$[?match(@, "(a{40}){40}")]' => (error) ERR the pattern repeats a part more than 1000 times
B DEL ^ => 1

# patterns as in Redis (tour)
A JSON.SET ^ $ '["ab cd","AB_9","a\r","a\n","ÉΩ","éω","0/","z\u000b","Z@",5]' => OK
B JSON.GET ^ '$[?@ =~ "(?i)\u005e[a-b]{2}"]' => "["ab cd","AB_9"]"
B JSON.GET ^ '$[?@ =~ "(?i)Éω"]' => "["ÉΩ","éω"]"
B JSON.GET ^ '$[?@ =~ "(?i)[Y-Z]"]' => "["z\u000b","Z@"]"
B JSON.GET ^ '$[?@ =~ "\u005e\\w+$"]' => "["AB_9"]"
B JSON.GET ^ '$[?@ =~ "\u005e\\w\\W$"]' => "["a\r","a\n","0/","z\u000b","Z@"]"
B JSON.GET ^ '$[?@ =~ "\\s"]' => "["ab cd","a\r","a\n","z\u000b"]"
B JSON.GET ^ '$[?@ =~ "\u005e\\D\\S$"]' => "["ÉΩ","éω","Z@"]"
B JSON.GET ^ '$[?@ =~ "\\d"]' => "["AB_9","0/"]"
B JSON.GET ^ '$[?@ =~ "\\bcd|\\bB"]' => "["ab cd"]"
B JSON.GET ^ '$[?@ =~ "\u005ea.$"]' => "["a\r"]"
B JSON.GET ^ '$[?@ =~ "(?:0|Z)+?[\\/\\@]"]' => "["0/","Z@"]"
B JSON.GET ^ '$[?@ =~ "a("]' => (error) ERR the pattern has a ( without its )
B JSON.GET ^ '$[?@ =~ "\\q"]' => (error) ERR the pattern has an unknown escape
B JSON.GET ^ '$[?@ =~ "\\p{Xy}"]' => (error) ERR the pattern has a \p{...} that names no general category, such as L or Nd
B JSON.GET ^ '$[?@ =~ "[a"]' => (error) ERR the pattern has a [ without its ]
B DEL ^ => 1

# filters in paths (tour)
A JSON.SET ^ $ '[1,1.0,2,"1","é","ab",true,false,null,[1,2],[1,3],{"a":1,"b":[2]},{"b":[2.0],"a":1},{"a":1,"c":[2]},9007199254740993,18446744073709551615]' => OK
B JSON.GET ^ '$[?@ == 1]' => "[1,1.0]"
B JSON.GET ^ '$[?@ < 2 || @ < "ab"]' => "[1,1.0,"1"]"
B JSON.GET ^ '$[?@ <= 2 && @ > 1e0 || @ > "ab"]' => "[2,"é"]"
B JSON.GET ^ '$[?@ > 9007199254740992.0 && @ < 18446744073709551615]' => "[9007199254740993]"
B JSON.GET ^ '$[?@ >= true || @ <= null]' => "[true,null]"
B JSON.GET ^ '$[?@ == false || @ == $[9]]' => "[false,[1,2]]"
B JSON.GET ^ '$[?@ == $[11]]' => "[{"a":1,"b":[2]},{"b":[2.0],"a":1}]"
B JSON.GET ^ '$[?@.a && @.b == @.none]' => "[{"a":1,"c":[2]}]"
B JSON.GET ^ '$[?!(@[1] != 3 || @.a)]' => "[[1,3]]"
B JSON.GET ^ '$[?length(@) == 1]' => "["1","é"]"
B JSON.GET ^ '$[?length(@) == 2 && count(@..*) == 3].b' => "[[2],[2.0]]"
B JSON.GET ^ '$[?value(@.*) == 1 || value(@[1:]) == 2]' => "[[1,2]]"
B JSON.GET ^ '$[?@[*] == 3]' => "[[1,3]]"
B JSON.GET ^ '$[?@[0] && @[*] != 3]' => "[[1,2]]"
B JSON.GET ^ '$[?@[?@ > 2]][-1]' => "[3]"
B JSON.GET ^ '$[ ?( @ == -1 ) , 2 ]' => "[2]"
B JSON.GET ^ '$[?@ = 1]' => (error) ERR invalid path at character 6: expected == or =~
B JSON.GET ^ '$[?!@ == 1]' => (error) ERR invalid path at character 5: a comparison after ! needs parentheses
B JSON.GET ^ '$[?length(@.*) == 1]' => (error) ERR invalid path at character 11: a value is needed, but this query can *
B JSON.GET ^ '$[?length(@)]' => (error) ERR invalid path at character 13: expected ==, !=, <, <=, >, >= or =~ after *
B JSON.GET ^ '$[?match(@, "a") == true]' => (error) ERR invalid path at character 4: match() and search() give no value
B JSON.GET ^ '$[?count(1) == 1]' => (error) ERR invalid path at character 10: expected a query that begins with @ or $
B JSON.GET ^ '$[?(@ == nul)]' => (error) ERR invalid path at character 10: expected @, $, a string in quotes, a *
B DEL ^ => 1

# slices and names in paths (tour)
A JSON.SET ^ $ '{"a":[0,1,2,3,4],"x+y-1":1,"$ref":2,"\"\u0027\\/\b\f\n\r\t":3,"😀é":4,"o":{"0":5,"a":[6]}}' => OK
B JSON.GET ^ $.a[1:-1] $.a[-9:9:2] $.a[3:0:-1] $.a[9:-9:-3] $.a[::0] $.a[-5,-6,4,5] $.a[3:1] => "{"$.a[1:-1]":[1,2,3],"$.a[-9:9:2]":[0,2,4],"$.a[3:0:-1]":[3,2,1],"$.a[9:-9:-3]":[4,1],"$.a[::0]":[],"$.a[-5,-6,4,5]":[0,4],"$.a[3:1]":[]}"
B JSON.GET ^ $..a[0] $.o[0] $.o.0 $.o.[*] $.a.a => "{"$..a[0]":[0,6],"$.o[0]":[],"$.o.0":[5],"$.o.[*]":[5,[6]],"$.a.a":[]}"
B JSON.GET ^ x+y-1 => "1"
B JSON.GET ^ $ref => "2"
B JSON.GET ^ 'o["a"][0]' => "6"
B JSON.GET ^ "$[\"\\\"'\\\\\\/\\b\\f\\n\\r\\t\", '\\ud83d\\ude00\\u00E9', '\"\\'\\\\/\\b\\f\\n\\r\\t']" => "[3,4,3]"
B JSON.GET ^ '$["\ud83d"]' => (error) ERR invalid path at character 10: half of a surrogate pair
B JSON.GET ^ '$["\u12"]' => (error) ERR invalid path at character 6: expected four hexadecimal digits
B JSON.GET ^ '$["\x"]' => (error) ERR invalid path at character 5: an unknown escape; a backslash itself is *
B JSON.GET ^ '$["é"].a b' => (error) ERR invalid path at character 9: expected . or [; a name with spaces or *
B JSON.GET ^ $.a[01] => (error) ERR invalid path at character 5: expected a whole number below *
B JSON.GET ^ $.a[-0] => (error) ERR invalid path at character 5: expected a whole number below *
B JSON.GET ^ $.a[9007199254740991] => "[]"
B JSON.GET ^ $.a[9007199254740992] => (error) ERR invalid path at character 5: expected a whole number below *
B JSON.GET ^ $.. => (error) ERR invalid path at its end: expected a name, * or [
B DEL ^ => 1

# texts of documents (tour)
A JSON.SET ^n $ '[1e15,1e16,1.25E+16,123456.5,0.00001,0.000001,-0,-1.5,1e-400,-1e-400,0.1234,0.12345,1e9,-9223372036854775808,-9223372036854775809,18446744073709551615,18446744073709551616,9,10,99,100,-1,255,65536]' => OK
A JSON.SET ^s $ " {\t\"\\u0001\\u001f\\\\\" :\x0d\n[ \"\\\"\\\\\\/\\b\\f\\n\\r\\t\\u007e\\u07ff\\uFFFD\\udbff\\udfff\" , true , false , null , { } , [ ] ] } " => OK
B JSON.GET ^n => "[1000000000000000.0,1e16,1.25e16,123456.5,0.00001,1e-6,-0.0,-1.5,0.0,-0.0,0.1234,0.12345,1000000000.0,-9223372036854775808,-9.223372036854776e18,18446744073709551615,1.8446744073709552e19,9,10,99,100,-1,255,65536]"
B JSON.GET ^s => "{"\u0001\u001f\\":["\"\\/\b\f\n\r\t~*",true,false,null,{},[]]}"
B EVAL_RO "return {redis.call('json.resp', KEYS[1], '$.*[0]')[1]:byte(4, -1)}" 1 ^s => [8, 12, 10, 13, 9, 126, 223, 191, 239, 191, 189, 244, 143, 191, 191]
B JSON.GET ^s INDENT _ NEWLINE / SPACE + NOESCAPE $.*[3:] $.*[1] => "{/_"$.*[3:]":+[/__null,/__{},/__[]/_],/_"$.*[1]":+[/__true/_]/}"
B JSON.DEBUG MEMORY ^none => 0
A JSON.SET ^n $ 1e400 => (error) ERR number out of range at line 1 column 5
A JSON.SET ^n $ 01 => (error) ERR invalid number at line 1 column 2
A JSON.SET ^n $ 1. => (error) ERR invalid number at line 1 column 2
A JSON.SET ^n $ 1e+ => (error) ERR invalid number at line 1 column 3
A JSON.SET ^n $ - => (error) ERR invalid number at line 1 column 1
A JSON.SET ^n $ "[1,\n 2,]" => (error) ERR trailing comma at line 2 column 4
A JSON.SET ^n $ '{"a":1,}' => (error) ERR trailing comma at line 1 column 8
A JSON.SET ^n $ '{"a" 1}' => (error) ERR expected `:` at line 1 column 6
A JSON.SET ^n $ '{a:1}' => (error) ERR key must be a string at line 1 column 2
A JSON.SET ^n $ '[1 2]' => (error) ERR expected `,` or `]` at line 1 column 4
A JSON.SET ^n $ '[1] 2' => (error) ERR trailing characters at line 1 column 5
A JSON.SET ^n $ '[1' => (error) ERR EOF while parsing a list at line 1 column 2
A JSON.SET ^n $ nulx => (error) ERR expected ident at line 1 column 4
A JSON.SET ^n $ '"\ud800\u0041"' => (error) ERR lone surrogate in hex escape at line 1 column 13
A JSON.SET ^n $ '"\udc00\udc00"' => (error) ERR lone surrogate in hex escape at line 1 column 7
A JSON.SET ^n $ '"\u12g4"' => (error) ERR invalid escape at line 1 column 7
A JSON.SET ^n $ "\"\x1f\"" => (error) ERR control character (\u0000-\u001F) found while parsing a string at line *
A JSON.SET ^n $ "\"\xc3\"" => (error) ERR invalid UTF-8 in a string at line 1 column 2
A EVAL "return redis.call('json.set', KEYS[1], '$', ('['):rep(128) .. (']'):rep(128))" 1 ^d => OK
A EVAL "return redis.pcall('json.set', KEYS[1], '$', ('['):rep(129) .. (']'):rep(129))" 1 ^d => (error) ERR recursion limit exceeded at line 1 column 129
A EVAL "return redis.call('json.arrappend', KEYS[1], '$' .. ('[0]'):rep(126), '[]')" 1 ^d => [2]
A EVAL "return redis.pcall('json.arrappend', KEYS[1], '$' .. ('[0]'):rep(127), '[]')" 1 ^d => (error) ERR recursion limit exceeded: a document can have at most 128 levels of *
A EVAL "return redis.pcall('json.set', KEYS[1], '$' .. ('[0]'):rep(127), '[[]]')" 1 ^d => (error) ERR recursion limit exceeded: a document can have at most 128 levels of *
B DEL ^n ^s ^d => 3

# arithmetic in documents (tour)
A JSON.SET ^ $ '{"a":3,"b":-2,"c":0.25,"d":9223372036854775806,"e":1e308,"f":18446744073709551615,"s":"x"}' => OK
A JSON.NUMPOWBY ^ '$["a","b","s"]' 5 => "[243,-32,null]"
A JSON.NUMPOWBY ^ .c -0.5 => "2.0"
A JSON.NUMPOWBY ^ .a 7 => "50031545098999707"
A JSON.NUMPOWBY ^ .a 2 => (error) ERR numeric overflow: whole numbers are calculated in 64 bits, with a sign
A JSON.NUMPOWBY ^ .a -1 => (error) ERR a negative power is no whole number: write the exponent as in -1.0
A JSON.NUMPOWBY ^ .b 0.5 => (error) ERR result is not a number: a negative number needs a whole exponent
A JSON.NUMPOWBY ^ .b 0 => "1"
A JSON.NUMINCRBY ^ .d 1 => "9223372036854775807"
A JSON.NUMINCRBY ^ '$["b","d"]' 1 => (error) ERR numeric overflow: whole numbers are calculated in 64 bits, with a sign
A JSON.NUMMULTBY ^ .d 2 => (error) ERR numeric overflow: whole numbers are calculated in 64 bits, with a sign
A JSON.NUMINCRBY ^ .f -1 => (error) ERR numeric overflow: whole numbers are calculated in 64 bits, with a sign
A JSON.NUMMULTBY ^ .e 10 => (error) ERR result is not a number: it is too large for a double
A JSON.NUMINCRBY ^ .a '"1"' => (error) ERR bad input number
A JSON.NUMINCRBY ^ .s 1 => (error) ERR Path '.s' does not exist or does not contain a number
B JSON.GET ^ => "{"a":50031545098999707,"b":1,"c":2.0,"d":9223372036854775807,"e":1e308,"f":18446744073709551615,"s":"x"}"
B DEL ^ => 1

# legacy paths and missing keys (tour)
A JSON.SET ^ . '{"a":[1,[2],{"x":1,"y":"z"},1.0,"s",1],"s":"t","b":true,"o":{"s":"long"}}' => OK
B JSON.ARRINDEX ^ .a '{"y":"z","x":1}' => 2
B JSON.ARRINDEX ^ .a '{"y":"z","x":1.0}' => -1
B JSON.ARRINDEX ^ .a 1 1 -1 => -1
B JSON.ARRINDEX ^ .a 1 -1 0 => 5
B JSON.ARRINDEX ^ .a [2] 0 2 => 1
B JSON.ARRINDEX ^ .s 1 => (error) WRONGTYPE wrong type of path value - expected array but found string
B JSON.STRLEN ^ ..s => 1
B JSON.STRLEN ^ .none => (error) ERR Path '.none' does not exist
B JSON.OBJLEN ^ .none => nil
B JSON.ARRLEN ^ .o => (error) WRONGTYPE wrong type of path value - expected array but found object
B JSON.OBJKEYS ^ .a => (error) ERR Path '.a' does not exist or not an object
B JSON.RESP ^ .a => [[, 1, [[, 2], [{, "x", 1, "y", "z"], "1", "s", 1]
B JSON.RESP ^ .none => (error) ERR Path '.none' does not exist
B JSON.DEBUG MEMORY ^ $.s => [19]
B JSON.TYPE ^none => nil
B JSON.ARRLEN ^none => nil
B JSON.ARRLEN ^none $ => (error) ERR could not perform this operation on a key that doesn't exist
B JSON.MGET ^ ^none ^ .b => ["true", nil, "true"]
A JSON.STRAPPEND ^ ..s '"\n"' => 5
A JSON.STRAPPEND ^ '"x"' => (error) ERR Path '.' does not exist or not a string
A JSON.TOGGLE ^ .b => "false"
A JSON.ARRINSERT ^ .a 7 0 => (error) ERR index out of bounds
A JSON.ARRINSERT ^ .a -7 0 => (error) ERR index out of bounds
A JSON.ARRINSERT ^ .a -6 7 8 => 8
A JSON.SET ^ $.a[8] 0 => (error) ERR array index out of range
A JSON.SET ^ $..none 0 => (error) ERR wrong static path: to add a member, use a path of names and indexes only
A JSON.SET ^ $.none.x 0 => nil
A JSON.SET ^none $.x 0 => (error) ERR new objects must be created at the root
A JSON.MSET ^ $.b 1 ^ $.none.x 1 => (error) ERR Path '$.none.x' does not exist
B JSON.GET ^ => "{"a":[7,8,1,[2],{"x":1,"y":"z"},1.0,"s",1],"s":"t\n","b":false,"o":{"s":"long\n"}}"
B DEL ^ => 1

# documents in RESP3 (tour)
A HELLO 3 => {*}
A JSON.SET ^ $ '{"a":[1.5,true,null,"s",{"k":[2]},{"k":false}],"n":1}' => OK
A JSON.GET ^ FORMAT EXPAND $.none .a $.none $.n => [[], [[1.5, true, nil, "s", {"k": [2]}, {"k": false}]], [], [1]]
A JSON.GET ^ FORMAT EXPAND1 $.a[*] => [[1.5, true, nil, ""s"", "{"k":[2]}", "{"k":false}"]]
A JSON.GET ^ FORMAT STRING .n => "1"
A JSON.ARRPOP ^ FORMAT EXPAND $.a => [{"k": false}]
A JSON.ARRPOP ^ FORMAT EXPAND1 $.a => ["{"k":[2]}"]
A JSON.ARRPOP ^ FORMAT STRINGS .a 1 => "true"
A JSON.TYPE ^ $.* => [["array", "integer"]]
A JSON.TYPE ^ .n => ["integer"]
A JSON.NUMINCRBY ^ $.* 0.5 => [nil, 1.5]
A JSON.NUMINCRBY ^ .n 1 => [2.5]
A DEL ^ => 1

# large documents (tour)
A EVAL "local t = {} for i = 1, 120 do t[i] = ('\"member%d\":[%d,\"%s\"]'):format(i, i, ('x'):rep(i % 20)) end return redis.call('json.set', KEYS[1], '$', '{' .. table.concat(t, ',') .. ',\"member7\":0}')" 1 ^o => OK
A EVAL "local t = {} for i = 1, 900 do t[i] = i end return redis.call('json.set', KEYS[1], '$', cjson.encode({t}))" 1 ^a => OK
A EVAL "return redis.call('json.set', KEYS[1], '$', cjson.encode({('s'):rep(255)}))" 1 ^s => OK
A COPY ^o ^copy => 1
B JSON.GET ^o $.member7 $.member120[0] $.member121 => "{"$.member7":[0],"$.member120[0]":[120],"$.member121":[]}"
A JSON.DEL ^o '$[?@[0] > 10 && @[0] < 100]' => 89
A JSON.SET ^o $.member50 true => OK
B JSON.OBJLEN ^o => 32
B JSON.GET ^o '$["member10","member11","member50","member100","member120"]' => "[[10,"xxxxxxxxxx"],true,[100,""],[120,""]]"
B JSON.GET ^copy $.member11 $.member50[0] => "{"$.member11":[[11,"xxxxxxxxxxx"]],"$.member50[0]":[50]}"
A JSON.DEL ^copy '$[?@[0] > 30 && @[0] < 35]' => 4
A JSON.MERGE ^copy $ '{"member1":null,"member33":1,"member119":2}' => OK
B JSON.GET ^copy '$["member1","member2","member33","member35","member119"]' => "[[2,"xx"],1,[35,"xxxxxxxxxxxxxxx"],2]"
A JSON.ARRTRIM ^a $[0] 5 -11 => [885]
A JSON.ARRINSERT ^a $[0] 63 '"x"' '"y"' => [887]
A JSON.ARRPOP ^a $[0] 500 => ["504"]
B JSON.GET ^a $[0][0,62:66,499:501,-1] => "[6,68,"x","y",69,503,505,890]"
A JSON.ARRTRIM ^a $[0] 800 802 => [3]
B JSON.GET ^a => "[[805,806,807]]"
A JSON.STRAPPEND ^s $[0] '"\"\""' => [257]
A EVAL "return redis.call('json.strappend', KEYS[1], '$[0]', cjson.encode(('\\n'):rep(3000)))" 1 ^s => [3257]
A JSON.STRAPPEND ^s $[0] '"\tend"' => [3261]
B JSON.GET ^s => "["sss*s\"\"\n*\n\tend"]"
B EVAL_RO "local text = redis.call('json.get', KEYS[1]) return {#text, #redis.call('json.get', KEYS[1], 'indent', '  ', 'newline', '/')}" 1 ^s => [6268, 6272]
B DEL ^o ^a ^s ^copy => 4
)text";

}  // namespace coterie::trial
