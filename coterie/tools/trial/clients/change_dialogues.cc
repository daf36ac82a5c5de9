// The dialogues (dialogue.h) about feeds, views, and the memory that views pin.
#include "coterie/tools/trial/clients/dialogue.h"

namespace coterie::trial {

const std::string_view change_dialogues = R"text(
# managing a feed (tour) (singly)
A FEED CREATE ^feed PREFIX {^}:b PREFIX {^}:a PREFIX {^}:ab MAXBYTES 1mb WHOLE 100 => ^^
A SET {^}:a 1 => OK
A SET {^}:c 1 => OK
A HSET {^}:b f v => 1
A HPEXPIREAT {^}:b 9999999999999 FIELDS 1 f => [1]
B FEED READ ^feed ^^ COUNT 1 => ["*-1", 2, [["*-1", ["revision", "*", "time", "*", "event", "set", "op", "put", "end", "1", "key", "{^}:a", "type", "string", "value", "1"]]]]
B FEED READ ^feed ^^ => ["*-3", 0, [[*], [*], ["*-3", [*"key", "{^}:b", "type", "hash", "+f", "v", "@f", "9999999999999"]]]]
B FEED READ ^feed ^^ UNTIL ^^ => ["^^", 3, []]
A FEED CREATE ^feed PREFIX {^}:a PREFIX {^}:b WHOLE 200 => "*-3"
B FEED INFO ^feed => ["prefixes", ["{^}:a", "{^}:b"], "max-bytes", 1048576, "limit-bytes", *, "whole-bytes", 200, "bytes", *, "length", 3, "first-position", "^^", "position", "*-3"]
B FEED LIST => [*"^feed"*]
B FEED READ ^feed ^^ COUNT 0 => (error) ERR COUNT must be 1 or more
B FEED READ ^feed ^^ BLOCK -1 => (error) ERR timeout is negative
B FEED READ ^feed none => (error) ERR that is not a position: use one from FEED INFO, FEED READ or VIEW OPEN
B FEED INFO {^}:a => (error) NOFEED *
A FEED CREATE ^feed PREFIX {^}:a => (error) EXISTS this feed has other prefixes: drop it first, or choose another name
A FEED CREATE {^}:c PREFIX {^}:a => (error) EXISTS a key of that name exists: delete it, or choose another name
A FEED CREATE ^other MAXBYTES 1mb => (error) ERR a feed takes PREFIX 1 to 64 times
A XADD ^feed * f v => (error) ERR this key is the stream of a change feed, which only the feed may write: *
A DEL ^feed => (error) ERR this key is the stream of a change feed, which only the feed may write: *
A RENAME {^}:c ^feed => (error) ERR this key is the stream of a change feed, which only the feed may write: *
A XTRIM ^feed MAXLEN 2 => 1
B FEED READ ^feed ^^ => (error) OVERTAKEN *
A FEED DROP ^feed => 1
A FEED DROP ^feed => 0
B DEL ^feed {^}:a {^}:b {^}:c => 3

# a feed that is read behind its creation (tour)
A FEED CREATE ^feed PREFIX {^}: => "*"
A SET {^}:a 1 => OK
A XLEN ^feed => 1
A FEED DROP ^feed => 1
A DEL {^}:a => 1

# patches in a feed (tour) (singly)
A FEED CREATE ^feed PREFIX {^}: WHOLE 0 => "*"
A JSON.SET {^}:d $ '{"a/~":[1,2,3,4,5],"b":{"x":1,"y":2},"c":1}' => OK
A XADD {^}:x 1-1 f a => "1-1"
A XADD {^}:x 2-1 f b => "2-1"
A XADD {^}:x 3-1 f c => "3-1"
A SETRANGE {^}:s 300 x => 301
A RPUSH {^}:l a b b c => 4
A JSON.DEL {^}:d '$["a/~"][1:3]' => 2
B XREVRANGE ^feed + - COUNT 1 => [[*"event", "json.del", "op", "patch", "end", "1", "key", "{^}:d", "type", "json", "-/a~1~0/2", "", "-/a~1~0/1", ""]]]
A JSON.MERGE {^}:d $ '{"a/~":[1,9],"b":{"x":null,"z":3},"c":[]}' => OK
B XREVRANGE ^feed + - COUNT 1 => [[*"event", "json.merge", "op", "patch", "end", "1", "key", "{^}:d", "type", "json", "+/a~1~0/1", "9", "-/a~1~0/2", "", "-/b/x", "", "+/b/z", "3", "+/c", "[]"]]]
A EVAL "redis.call('xdel', KEYS[1], '1-1', '3-1') return redis.call('xadd', KEYS[1], '4-1', 'g', 'd')" 1 {^}:x => "4-1"
B XREVRANGE ^feed + - COUNT 1 => [[*"event", "xadd", "op", "patch", "end", "1", "key", "{^}:x", "type", "stream", "first", "2-1", "-3-1", "", "+4-1 g", "d"]]]
A SETRANGE {^}:s 2 XY => 301
B XREVRANGE ^feed + - COUNT 1 => [[*"event", "setrange", "op", "patch", "end", "1", "key", "{^}:s", "type", "string", "start", "2", "value", "XY"]]]
A PEXPIREAT {^}:s 9999999999999 => 1
B XREVRANGE ^feed + - COUNT 1 => [[*"event", "expire", "op", "patch", "end", "1", "key", "{^}:s", "type", "string", "expires", "9999999999999"]]]
A LINSERT {^}:l AFTER a b => 5
B XREVRANGE ^feed + - COUNT 1 => [[*"event", "linsert", "op", "patch", "end", "1", "key", "{^}:l", "type", "list", "start", "3", "removed", "0", "+3", "b"]]]
A LPOP {^}:l 2 => ["a", "b"]
B XREVRANGE ^feed + - COUNT 1 => [[*"event", "lpop", "op", "patch", "end", "1", "key", "{^}:l", "type", "list", "start", "0", "removed", "2"]]]
A FEED DROP ^feed => 1
B DEL {^}:d {^}:x {^}:s {^}:l => 4

# users of feeds (tour)
A ACL SETUSER ^a on nopass +@all ~^feed* %R~^:* => OK
A ACL SETUSER ^b on nopass +@all ~^feed* (%R~^:a*) %R~^:b? %W~^:c* => OK
B AUTH ^a x => OK
C AUTH ^b x => OK
B FEED CREATE ^feed PREFIX ^:a => "*"
B FEED CREATE ^feed2 PREFIX ^:a PREFIX ^:b => "*"
C FEED CREATE ^feed3 PREFIX ^:c => (error) NOPERM this user may not read every key that has the feed's prefixes
C XLEN ^feed => 0
C XLEN ^feed2 => (error) NOPERM this user may not read every key that has the feed's prefixes
C ONCE ^ 1 XTRIM ^feed MAXLEN 0 => (error) NOPERM this feed belongs to another user: only its creator, or a user who *
C FEED DROP ^feed => (error) NOPERM this feed belongs to another user: only its creator, or a user who *
C FEED CREATE ^feed PREFIX ^:a WHOLE 5 => (error) NOPERM this feed belongs to another user: only its creator, or a user who *
C FEED CREATE ^feed PREFIX ^:a => "*"
C FEED LIST => ["^feed"]
C VIEW OPEN FEED ^feed2 => (error) NOPERM this user may not read every key that has the feed's prefixes
B XTRIM ^feed MAXLEN 0 => 0
A FEED DROP ^feed2 => 1
A ACL DELUSER ^a => 1
C FEED DROP ^feed => 1
A ACL DELUSER ^b => 1

# records of a view (tour)
A SELECT 11 => OK
A XADD ^:x 1-1 f a g b => "1-1"
A XADD ^:x 2-5 f c => "2-5"
A XGROUP CREATE ^:x group 0 => OK
A HSET ^:h f 1 => 1
A HPEXPIREAT ^:h 9999999999999 FIELDS 1 f => [1]
A JSON.SET ^:d $ '{"a":["text",2],"b":3}' => OK
A SET ^:s abcdef PXAT 9999999999999 => OK
A SADD ^:m a => 1
A SET ^x outside => OK
A VIEW OPEN PREFIX ^: TTL 50 => (error) ERR TTL takes 100 to 86400000 milliseconds
A VIEW OPEN PREFIX ^: TTL 30000 => ^^
A DEL ^:x ^:h ^:d ^:s ^:m ^x => 6
A VIEW GET ^^ ^:x 0 => ["0", [["key", "^:x", "type", "stream", "revision", "*", "+1-1 f", "a", "+1-1 g", "b", "+2-5 f", "c", "omits", "1"]]]
A VIEW GET ^^ ^:h 0 => ["0", [["key", "^:h", "type", "hash", "revision", "*", "+f", "1", "@f", "9999999999999"]]]
A VIEW GET ^^ ^:d 0 => ["0", [["key", "^:d", "type", "json", "revision", "*", "value", "{"a":["text",2],"b":3}"]]]
A VIEW GET ^^ ^:s 0 => ["0", [["key", "^:s", "type", "string", "expires", "9999999999999", "revision", "*", "value", "abcdef"]]]
A VIEW GET ^^ ^:m 0 => ["0", [["key", "^:m", "type", "set", "revision", "*", "+a", ""]]]
A VIEW GET ^^ ^x 0 => ["0", []]
A VIEW GET ^^ ^x DUMP => nil
A VIEW GET ^^ ^:s DUMP => "*abcdef*"
A VIEW GET ^^ ^:s 1 => (error) ERR invalid cursor: begin with 0, and continue with the cursor of the last *
A VIEW SCAN ^^ 0 PART 2 2 => (error) ERR PART takes an index from 0, and then the number of parts, which is *
A VIEW SCAN ^^ 0 COUNT 0 => (error) ERR COUNT must be 1 or more
A VIEW RENEW ^^ TTL 40000 => OK
B VIEW INFO ^^ => ["id", "^^", "revision", *, "ttl", 40000, "position", nil, "expires", *, "db", 11, "user", "default", "prefixes", ["^:"], "detailed", 1]
B VIEW LIST => [*"^^"*]
B VIEW CLOSE ^^ => 1
B VIEW CLOSE ^^ => 0
B VIEW RENEW ^^ => (error) NOVIEW *

# users of views (tour)
A MSET {^}a 1 {^}b 2 => OK
A ACL SETUSER ^a on nopass +@all ~{^}a => OK
A ACL SETUSER ^b on nopass +@all ~{^}* => OK
B AUTH ^a x => OK
C AUTH ^b x => OK
B VIEW OPEN PREFIX {^} TTL 30000 => ^^
B VIEW GET ^^ {^}b 0 => (error) NOPERM this user has no permissions to access one of the keys used as arguments
B VIEW GET ^^ {^}a 0 => ["0", [["key", "{^}a", "type", "string", "revision", "*", "value", "1"]]]
C VIEW LIST => []
C VIEW GET ^^ {^}a 0 => (error) NOVIEW *
C VIEW CLOSE ^^ => 0
A VIEW INFO ^^ => [*"user", "^a", *]
A VIEW CLOSE ^^ => 1
A ACL DELUSER ^a ^b => 2
A DEL {^}a {^}b => 2

# cursors within the values of a view (alone)
A SELECT 12 => OK
A FLUSHDB => OK
A RPUSH ^l a b c => 3
A XADD ^x 1-1 f a => "1-1"
A XADD ^x 2-5 f b => "2-5"
A ZADD ^z 1 a 2 b => 2
A JSON.SET ^d $ '{"a":["text",2],"b":3}' => OK
A SETRANGE ^s 1100000 end => 1100003
A ACL SETUSER ^ on nopass +@all ~^l => OK
B AUTH ^ x => OK
B SELECT 12 => OK
B VIEW OPEN => ^^
B VIEW SCAN ^^ 0 => ["0", [["key", "^l", "type", "list", "revision", "*", "+0", "a", "+1", "b", "+2", "c"]]]
A VIEW GET ^^ ^l 0.1.0 => ["0", [["key", "^l", "type", "list", "revision", "*", "+1", "b", "+2", "c"]]]
A VIEW GET ^^ ^x 0.2.5 => ["0", [["key", "^x", "type", "stream", "revision", "*", "+2-5 f", "b"]]]
A VIEW GET ^^ ^z 0.1.0 => ["0", [["key", "^z", "type", "zset", "revision", "*", "+b", "2"]]]
A VIEW GET ^^ ^d 0.2.0.0 => ["0", [["key", "^d", "type", "json", "revision", "*", "value", "xt",2],"b":3}"]]]
A VIEW GET ^^ ^d 0.0.1 => ["0", [["key", "^d", "type", "json", "revision", "*", "value", ","b":3}"]]]
A VIEW GET ^^ ^d 0.4.0.0 => (error) ERR invalid cursor: begin with 0, and continue with the cursor of the last *
A VIEW GET ^^ ^d 0.0.2 => (error) ERR invalid cursor: begin with 0, and continue with the cursor of the last *
A VIEW GET ^^ ^l 0.1 => (error) ERR invalid cursor: begin with 0, and continue with the cursor of the last *
A VIEW GET ^^ ^s 0 => ["0.1048576.0", [["key", "^s", *"more", "1"]]]
A VIEW GET ^^ ^s 0.1100001.0 => ["0", [["key", "^s", "type", "string", "revision", "*", "value", "nd"]]]
A VIEW SCAN ^^ 5 => (error) ERR invalid cursor: begin with 0, and continue with the cursor of the last *
A VIEW CLOSE ^^ => 1
A FLUSHDB => OK
A ACL DELUSER ^ => 1

# memory that views pin (alone)
A SELECT 13 => OK
A FLUSHDB => OK
A CONFIG SET view-memory 24kb => OK
A EVAL "local text = ('x'):rep(90) for i = 1, 600, 1 do redis.call('rpush', KEYS[1], text .. i) end" 1 ^ => nil
A VIEW OPEN => ^^
A LSET ^ 300 new => OK
A VIEW GET ^^ none 0 => ["0", []]
A EVAL "local text = ('x'):rep(90) for i = 1, 600, 10 do redis.call('lset', KEYS[1], i - 1, text .. 'y') end" 1 ^ => nil
A VIEW GET ^^ none 0 => (error) VIEWLOST *
A VIEW CLOSE ^^ => 1
A DEL ^ => 1
A EVAL "local text = ('x'):rep(90) for i = 1, 600, 1 do redis.call('sadd', KEYS[1], text .. i) end" 1 ^ => nil
A VIEW OPEN => ^^
A SADD ^ new => 1
A VIEW GET ^^ none 0 => ["0", []]
A EVAL "local text = ('x'):rep(90) for i = 1, 600, 10 do redis.call('sadd', KEYS[1], i .. text) end" 1 ^ => nil
A VIEW GET ^^ none 0 => (error) VIEWLOST *
A VIEW CLOSE ^^ => 1
A DEL ^ => 1
A EVAL "local text = ('x'):rep(90) for i = 1, 600, 1 do redis.call('hset', KEYS[1], i, text) end" 1 ^ => nil
A VIEW OPEN => ^^
A HSET ^ 300 new => 0
A VIEW GET ^^ none 0 => ["0", []]
A EVAL "local text = ('x'):rep(90) for i = 1, 600, 10 do redis.call('hset', KEYS[1], i, text .. 'y') end" 1 ^ => nil
A VIEW GET ^^ none 0 => (error) VIEWLOST *
A VIEW CLOSE ^^ => 1
A DEL ^ => 1
A EVAL "local text = ('x'):rep(90) for i = 1, 600, 1 do redis.call('zadd', KEYS[1], i, text .. i) end" 1 ^ => nil
A VIEW OPEN => ^^
A ZADD ^ 0 new => 1
A VIEW GET ^^ none 0 => ["0", []]
A EVAL "local text = ('x'):rep(90) for i = 1, 600, 10 do redis.call('zadd', KEYS[1], -i, text .. i) end" 1 ^ => nil
A VIEW GET ^^ none 0 => (error) VIEWLOST *
A VIEW CLOSE ^^ => 1
A DEL ^ => 1
A EVAL "local all = {} for i = 1, 600 do all[i] = ('x'):rep(90) end redis.call('json.set', KEYS[1], '$', cjson.encode({all}))" 1 ^ => nil
A VIEW OPEN => ^^
A JSON.SET ^ $[0][300] 1 => OK
A VIEW GET ^^ none 0 => ["0", []]
A JSON.STRAPPEND ^ $[0][1:] '"y"' => [*]
A VIEW GET ^^ none 0 => (error) VIEWLOST *
A VIEW CLOSE ^^ => 1
A DEL ^ => 1
A EVAL "local text = ('x'):rep(90) for i = 1, 600 do redis.call('xadd', KEYS[1], i, 'f', text) end" 1 ^ => nil
A VIEW OPEN => ^^
A EXPIRE ^ 100 => 1
A VIEW GET ^^ none 0 => ["0", []]
A XTRIM ^ MAXLEN 1 => 599
A VIEW GET ^^ none 0 => (error) VIEWLOST *
A VIEW CLOSE ^^ => 1
A SETRANGE ^s 60000 x => 60001
A VIEW OPEN => ^^
A EXPIRE ^s 100 => 1
A VIEW GET ^^ none 0 => ["0", []]
A SETRANGE ^s 0 y => 60001
A VIEW GET ^^ none 0 => (error) VIEWLOST *
A VIEW CLOSE ^^ => 1
A VIEW OPEN => ^^
A FLUSHDB => OK
A VIEW GET ^^ none 0 => (error) VIEWLOST *
A VIEW CLOSE ^^ => 1
A CONFIG SET view-memory 0 => OK

# memory that several views pin (alone)
A SELECT 13 => OK
A FLUSHDB => OK
A CONFIG SET view-memory 24kb => OK
A SETRANGE ^a 13000 x => 13001
A SETRANGE ^b 13000 x => 13001
A VIEW OPEN => ^^
A SET ^a small => OK
A SETRANGE ^a 13000 x => 13001
A SET ^a small => OK
A VIEW GET ^^ none 0 => ["0", []]
A VIEW OPEN TTL 100 => [*]
A DEL ^b => 1
A VIEW GET ^^ none 0 => (error) VIEWLOST *
A VIEW CLOSE ^^ => 1
A CONFIG SET view-memory 0 => OK
A DEL ^a => 1
)text";

}  // namespace coterie::trial
