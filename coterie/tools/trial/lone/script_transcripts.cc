// The transcripts (transcripts.h) about scripts and libraries.
#include "coterie/tools/trial/lone/transcripts.h"

namespace coterie::trial::lone {

const std::string_view script_transcripts = R"text(
# arguments and replies
A EVAL "return {KEYS, ARGV}" 0 => [[], []]
A EVAL "return {KEYS, ARGV}" 2 a b c => [["a", "b"], ["c"]]
A EVAL "return {KEYS, ARGV}" 1 a => [["a"], []]
A EVAL "return {KEYS, ARGV}" 2 a => (error) ERR Number of keys can't be greater than number of args
A EVAL "return {KEYS, ARGV}" -1 => (error) ERR Number of keys can't be negative
A EVAL "return {KEYS, ARGV}" x => (error) ERR value is not an integer or out of range
A EVAL "return 3.99" 0 => 3
A EVAL "return -3.99" 0 => -3
A EVAL "return true" 0 => 1
A EVAL "return false" 0 => nil
A EVAL "return {1, nil, 2}" 0 => [1]
A EVAL "return {1, false, {true, 'x'} }" 0 => [1, nil, [1, "x"]]
A EVAL "return {ok = 'a\\nb'}" 0 => a b
A EVAL "return {err = 'OWN text'}" 0 => (error) OWN text
A EVAL "return {1, {err = 'E inner'} }" 0 => [1, (error) E inner]
A EVAL "return {double = 2.5}" 0 => "2.5"
A EVAL "return {map = {a = 1} }" 0 => ["a", 1]
A EVAL "return {set = {a = true} }" 0 => ["a"]
A EVAL "return {big_number = '12'}" 0 => "12"
A EVAL "return {verbatim_string = {format = 'txt', string = 'x'} }" 0 => "x"
A EVAL "return redis.error_reply('plain')" 0 => (error) ERR plain
A EVAL "return redis.status_reply('S')" 0 => S
A EVAL "return (" 0 => (error) ERR Error compiling script (new function): user_script:1: unexpected symbol near '<eof>'
A SET s 1 => OK / set s
A HSET h f v => 1 / hset h
A ZADD z 1.5 m => 1 / zadd z
A SADD t m => 1 / sadd t
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 GET none => "false"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 GET s => ""1""
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 SET s 2 => "{"ok":"OK"}" / set s
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 INCR s => "3" / incrby s
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 HGETALL h => "["f","v"]"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 ZSCORE z m => ""1.5""
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 LPOP s => "{"err":"WRONGTYPE Operation against a key holding the wrong kind of value"}"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 GET => "{"err":"ERR Wrong number of args calling Redis command from script"}"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 NONSENSE => "{"err":"ERR Unknown Redis command called from script"}"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 MULTI => "{"err":"ERR This Redis command is not allowed from script"}"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 SUBSCRIBE c => "{"err":"ERR This Redis command is not allowed from script"}"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 EVAL x 0 => "{"err":"ERR This Redis command is not allowed from script"}"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 OBJECT NONSENSE => "{"err":"ERR Unknown Redis command called from script"}"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 BLPOP none 0 => "false"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 BLMOVE none l LEFT LEFT 0 => "false"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 BZPOPMIN none 0 => "false"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 XREAD BLOCK 0 STREAMS none 0 => "false"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 PING => "{"ok":"PONG"}"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 PING x => ""x""
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 PING x y => "{"err":"ERR wrong number of arguments for 'ping' command"}"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 ECHO x => ""x""
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 SELECT 16 => "{"err":"ERR DB index is out of range"}"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 SELECT -1 => "{"err":"ERR DB index is out of range"}"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 SELECT x => "{"err":"ERR value is not an integer or out of range"}"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 PUBLISH c m => "0"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 PUBSUB CHANNELS => "{}"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 PUBSUB NUMSUB a b => "["a",0,"b",0]"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 PUBSUB SHARDNUMSUB a => "["a",0]"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 PUBSUB SHARDCHANNELS * => "{}"
A EVAL "local r = redis.pcall(unpack(ARGV)) return cjson.encode(r)" 0 => "{"err":"ERR Please specify at least one argument for this redis lib call"}"
A EVAL "redis.setresp(3) return cjson.encode(redis.call(unpack(ARGV)) or 'null')" 0 GET none => ""null""
A EVAL "redis.setresp(3) return cjson.encode(redis.call(unpack(ARGV)) or 'null')" 0 HGETALL h => "{"map":{"f":"v"}}"
A EVAL "redis.setresp(3) return cjson.encode(redis.call(unpack(ARGV)) or 'null')" 0 ZSCORE z m => "{"double":1.5}"
A EVAL "redis.setresp(3) return cjson.encode(redis.call(unpack(ARGV)) or 'null')" 0 SMEMBERS t => "{"set":{"m":true}}"
A EVAL "redis.setresp(3) return cjson.encode(redis.call(unpack(ARGV)) or 'null')" 0 ZRANGE z 0 -1 WITHSCORES => "[["m",{"double":1.5}]]"
A EVAL "redis.setresp(3) return cjson.encode(redis.call(unpack(ARGV)) or 'null')" 0 HRANDFIELD h 1 WITHVALUES => "[["f","v"]]"
A EVAL "redis.setresp(3) return cjson.encode(redis.call(unpack(ARGV)) or 'null')" 0 ZRANDMEMBER z 1 WITHSCORES => "[["m",{"double":1.5}]]"
A EVAL "redis.setresp(3) return cjson.encode(redis.call(unpack(ARGV)) or 'null')" 0 ZRANK z m WITHSCORE => "[0,{"double":1.5}]"
A EVAL "redis.setresp(3) return cjson.encode(redis.call(unpack(ARGV)) or 'null')" 0 ZMSCORE z m => "[{"double":1.5}]"
A EVAL "redis.setresp(3) return cjson.encode(redis.call(unpack(ARGV)) or 'null')" 0 ZINCRBY z 1 m => "{"double":2.5}" / zincr z
A EVAL "redis.setresp(3) return cjson.encode(redis.call(unpack(ARGV)) or 'null')" 0 ZUNION 1 z WITHSCORES => "[["m",{"double":2.5}]]"
A EVAL "redis.setresp(3) return cjson.encode(redis.call(unpack(ARGV)) or 'null')" 0 SINTER t => "{"set":{"m":true}}"
A EVAL "redis.setresp(3) return cjson.encode(redis.call(unpack(ARGV)) or 'null')" 0 SUNION t => "{"set":{"m":true}}"
A EVAL "redis.setresp(3) return cjson.encode(redis.call(unpack(ARGV)) or 'null')" 0 SDIFF t => "{"set":{"m":true}}"
A EVAL "redis.setresp(3) return cjson.encode(redis.call(unpack(ARGV)) or 'null')" 0 SRANDMEMBER t 1 => "["m"]"
A EVAL "redis.setresp(3) return cjson.encode(redis.call(unpack(ARGV)) or 'null')" 0 ZPOPMIN z 1 => "[["m",{"double":2.5}]]" / zpopmin z, del z
A EVAL "redis.setresp(3) return cjson.encode(redis.call(unpack(ARGV)) or 'null')" 0 SPOP t 1 => "{"set":{"m":true}}" / spop t, del t
A EVAL "redis.setresp(3) return cjson.encode(redis.call(unpack(ARGV)) or 'null')" 0 LPOP none 1 => ""null""
A EVAL "redis.setresp(3) return cjson.encode(redis.call(unpack(ARGV)) or 'null')" 0 INCRBYFLOAT s 1 => ""4"" / incrbyfloat s
A EVAL "return redis.call('set', 'n', 1.5) and redis.call('get', 'n')" 0 => "1.5" / set n
A EVAL "redis.call('set', 'n', 2^53) return redis.call('get', 'n')" 0 => "9007199254740992" / set n
A EVAL "return redis.pcall('set', 'n', {})" 0 => (error) ERR Lua redis lib command arguments must be strings or integers
A EVAL "return redis.call('lpop', 's')" 0 => (error) WRONGTYPE Operation against a key holding the wrong kind of value script: 565068d81b3d87142c556835383d87d1e9542352, on @user_script:1.
A EVAL "redis.call('select', 3) return redis.call('set', 'other', 1)" 0 => OK / set@3 other
A EVAL "return redis.call('exists', 'other')" 0 => 0
A EVAL "redis.call('select', 3) return redis.call('del', 'other')" 0 => 1 / del@3 other
A EVAL "return redis.call('info', 'keyspace'):match('db0:keys=%d+,expires=%d+')" 0 => "db0:keys=3,expires=0"
A EVAL "return redis.call('info', 'memory'):match('maxmemory_policy:%a+')" 0 => "maxmemory_policy:noeviction"
A EVAL "return redis.call('info'):match('role:%a+')" 0 => "role:master"
A EVAL "return redis.call('info', 'cluster'):match('cluster_enabled:%d')" 0 => "cluster_enabled:0"
A EVAL "return redis.call('info', 'replication'):match('# Memory')" 0 => nil
A EVAL "return redis.acl_check_cmd('set', 'a', 'b')" 0 => 1
A EVAL "return {pcall(redis.acl_check_cmd, 'nonsense')}" 0 => [nil, "ERR Invalid command passed to redis.acl_check_cmd()"]
A EVAL "return redis.replicate_commands()" 0 => 1

# flags and the cache
A SET s 1 => OK / set s
A EVAL "#!lua\nreturn redis.call('incr', 's')" 0 => 2 / incrby s
A EVAL "#!lua flags=no-writes\nreturn redis.call('get', 's')" 0 => "2"
A EVAL "#!lua flags=no-writes,allow-stale\nreturn redis.pcall('incr', 's')" 0 => (error) ERR Write commands are not allowed from read-only scripts.
A EVAL "#!lua flags=no-writes\nreturn redis.pcall('publish', 'c', 'm')" 0 => (error) ERR Write commands are not allowed from read-only scripts.
A EVAL "#!lua flags=allow-oom,no-cluster,allow-cross-slot-keys\nreturn 1" 0 => 1
A EVAL "#!lua flags=\nreturn 1" 0 => 1
A EVAL "#!lua flags=x\nreturn 1" 0 => (error) ERR Unexpected flag in script shebang: x
A EVAL "#!lua name=x\nreturn 1" 0 => (error) ERR Unknown lua shebang option: name=x
A EVAL "#!js\nreturn 1" 0 => (error) ERR Unexpected engine in script shebang: #!js
A EVAL "#!lua" 0 => (error) ERR Invalid script shebang
A EVAL_RO "return redis.pcall('incr', 's')" 0 => (error) ERR Write commands are not allowed from read-only scripts.
A EVAL_RO "return redis.pcall('pfcount', 'none')" 0 => (error) ERR Write commands are not allowed from read-only scripts.
A EVAL_RO "return redis.pcall('sort', 'none')" 0 => (error) ERR Write commands are not allowed from read-only scripts.
A EVAL_RO "return redis.pcall('sort_ro', 'none')" 0 => []
A EVAL_RO "#!lua\nreturn 1" 0 => (error) ERR Can not execute a script with write flag using *_ro command.
A EVAL_RO "#!lua flags=no-writes\nreturn 1" 0 => 1
A SCRIPT LOAD "return 1" => "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"
A SCRIPT LOAD "return (" => (error) ERR Error compiling script (new function): user_script:1: unexpected symbol near '<eof>'
A EVAL "return 2" 0 => 2
A SCRIPT EXISTS e0e1f9fabfc9d4800c877a703b823ac0578ff8db 7f923f79fe76194c868d7e1d0820de36700eb649 x => [1, 1, 0]
A EVALSHA E0E1F9FABFC9D4800C877A703B823AC0578FF8DB 0 => 1
A EVALSHA_RO 7f923f79fe76194c868d7e1d0820de36700eb649 0 => 2
A EVALSHA x 0 => (error) NOSCRIPT No matching script. Please use EVAL.
A EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 1 => (error) ERR Number of keys can't be greater than number of args
A FLUSHALL => OK
A EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0 => 1
A SCRIPT FLUSH x => (error) ERR SCRIPT FLUSH only support SYNC|ASYNC option
A SCRIPT FLUSH ASYNC => OK
A EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0 => (error) NOSCRIPT No matching script. Please use EVAL.
A EVALSHA 7f923f79fe76194c868d7e1d0820de36700eb649 0 => (error) NOSCRIPT No matching script. Please use EVAL.

# libraries
A FUNCTION LOAD "return 1" => (error) ERR Missing library metadata
A FUNCTION LOAD "#!lua\nreturn 1" => (error) ERR Library name was not given
A FUNCTION LOAD "#!js name=a\nreturn 1" => (error) ERR Engine 'js' not found
A FUNCTION LOAD "#!lua name=a name=b\nreturn 1" => (error) ERR Invalid metadata value, name argument was given multiple times
A FUNCTION LOAD "#!lua name=a x=1\nreturn 1" => (error) ERR Invalid metadata value given: x=1
A FUNCTION LOAD "#!lua name=a-b\nreturn 1" => (error) ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character long
A FUNCTION LOAD "#!lua name=a\nreturn 1" => (error) ERR No functions registered
A FUNCTION LOAD X "#!lua name=a\nreturn 1" => (error) ERR Unknown option given: X
A FUNCTION LOAD "#!lua name=a\nredis.register_function('f', function(k, a) return {k, a} end) redis.register_function('w', function(k) return redis.call('incr', k[1]) end)" => "a"
A FUNCTION LOAD "#!lua name=b\nredis.register_function{function_name = 'r', description = 'text', flags = {'no-writes', 'allow-stale'}, callback = function(k, a) return redis.pcall(unpack(a)) end}" => "b"
A FUNCTION LOAD  "#!lua name=c\nredis.register_function('f', function() end)" => (error) ERR Function f already exists
A FUNCTION LOAD REPLACE "#!lua name=c\nredis.register_function('f', function() end)" => (error) ERR Function f already exists
A FCALL f 1 k a => [["k"], ["a"]]
A FCALL F 0 => [[], []]
A FCALL f 2 k => (error) ERR Number of keys can't be greater than number of args
A FCALL f -1 => (error) ERR Number of keys can't be negative
A FCALL f x => (error) ERR Bad number of keys provided
A FCALL none 0 => (error) ERR Function not found
A FCALL w 1 n => 1 / incrby n
A FCALL_RO w 1 n => (error) ERR Can not execute a script with write flag using *_ro command.
A FCALL_RO r 0 GET n => "1"
A FCALL r 0 INCR n => (error) ERR Write commands are not allowed from read-only scripts.
A FUNCTION LIST LIBRARYNAME b => [["library_name", "b", "engine", "LUA", "functions", [["name", "r", "description", "text", "flags", [no-writes, allow-stale]]]]]
A FUNCTION LIST LIBRARYNAME [c-z] => []
A FUNCTION LIST X => (error) ERR Unknown argument X
A FUNCTION LIST LIBRARYNAME => (error) ERR library name argument was not given
A FUNCTION STATS => ["running_script", nil, "engines", ["LUA", ["libraries_count", 2, "functions_count", 3]]]
A FUNCTION RESTORE "\xf5\xc3@\xa2@\xb2\x1f#!lua name\x3db\x0aredis.register_func\x04tion{\xc0\x08\x00_@'\x0e \x3d 'r', descrip@ @\x12\x03text \x15\x04flags \x0f\x0a{'no-writes \x15\x10'allow-stale'}, c \x0f\x03back (\xc0[\x0c(k, a) return \x06@\x89\x00p@'\x03(unp *\x08(a)) end}\xf5\xc3@n@\x99\x1f#!lua name\x3da\x0aredis.register_func\x09tion('f', \xe0\x00\x0d\x0dk, a) return {@\x0d\x04} end@\x12\xe0\x0e>\x00w\xe0\x04>@(`;\x80/\x09call('incr %\x04k[1]) M\x01d)\x0e\x00\x16\x8f9\xc4/\x96\xcfC" => (error) ERR Library b already exists
A FUNCTION RESTORE "\xf5\xc3@\xa2@\xb2\x1f#!lua name\x3db\x0aredis.register_func\x04tion{\xc0\x08\x00_@'\x0e \x3d 'r', descrip@ @\x12\x03text \x15\x04flags \x0f\x0a{'no-writes \x15\x10'allow-stale'}, c \x0f\x03back (\xc0[\x0c(k, a) return \x06@\x89\x00p@'\x03(unp *\x08(a)) end}\xf5\xc3@n@\x99\x1f#!lua name\x3da\x0aredis.register_func\x09tion('f', \xe0\x00\x0d\x0dk, a) return {@\x0d\x04} end@\x12\xe0\x0e>\x00w\xe0\x04>@(`;\x80/\x09call('incr %\x04k[1]) M\x01d)\x0e\x00\x16\x8f9\xc4/\x96\xcfC" APPEND => (error) ERR Library b already exists
A FUNCTION RESTORE "\xf5\xc3@\xa2@\xb2\x1f#!lua name\x3db\x0aredis.register_func\x04tion{\xc0\x08\x00_@'\x0e \x3d 'r', descrip@ @\x12\x03text \x15\x04flags \x0f\x0a{'no-writes \x15\x10'allow-stale'}, c \x0f\x03back (\xc0[\x0c(k, a) return \x06@\x89\x00p@'\x03(unp *\x08(a)) end}\xf5\xc3@n@\x99\x1f#!lua name\x3da\x0aredis.register_func\x09tion('f', \xe0\x00\x0d\x0dk, a) return {@\x0d\x04} end@\x12\xe0\x0e>\x00w\xe0\x04>@(`;\x80/\x09call('incr %\x04k[1]) M\x01d)\x0e\x00\x16\x8f9\xc4/\x96\xcfC" X => (error) ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.
A FUNCTION LOAD  "#!lua name=a\nredis.register_function('g', function() return 2 end)" => (error) ERR Library 'a' already exists
A FUNCTION LOAD REPLACE "#!lua name=a\nredis.register_function('g', function() return 2 end)" => "a"
A FCALL f 0 => (error) ERR Function not found
A FCALL g 0 => 2
A FUNCTION LIST LIBRARYNAME a WITHCODE => [["library_name", "a", "engine", "LUA", "functions", [["name", "g", "description", nil, "flags", []]], "library_code", "#!lua name=a\x0aredis.register_function('g', function() return 2 end)"]]
A FUNCTION DELETE b => OK
A FUNCTION DELETE b => (error) ERR Library not found
A FCALL r 0 => (error) ERR Function not found
A FUNCTION LOAD "#!lua name=d\nredis.register_function('h', function() return 3 end)" => "d"
A FUNCTION RESTORE "\xf5\xc3@\xa2@\xb2\x1f#!lua name\x3db\x0aredis.register_func\x04tion{\xc0\x08\x00_@'\x0e \x3d 'r', descrip@ @\x12\x03text \x15\x04flags \x0f\x0a{'no-writes \x15\x10'allow-stale'}, c \x0f\x03back (\xc0[\x0c(k, a) return \x06@\x89\x00p@'\x03(unp *\x08(a)) end}\xf5\xc3@n@\x99\x1f#!lua name\x3da\x0aredis.register_func\x09tion('f', \xe0\x00\x0d\x0dk, a) return {@\x0d\x04} end@\x12\xe0\x0e>\x00w\xe0\x04>@(`;\x80/\x09call('incr %\x04k[1]) M\x01d)\x0e\x00\x16\x8f9\xc4/\x96\xcfC" REPLACE => OK
A FCALL g 0 => (error) ERR Function not found
A FCALL h 0 => 3
A FCALL f 0 => [[], []]
A FUNCTION STATS => ["running_script", nil, "engines", ["LUA", ["libraries_count", 3, "functions_count", 4]]]
A FUNCTION RESTORE "\xf5\xc3@\xa2@\xb2\x1f#!lua name\x3db\x0aredis.register_func\x04tion{\xc0\x08\x00_@'\x0e \x3d 'r', descrip@ @\x12\x03text \x15\x04flags \x0f\x0a{'no-writes \x15\x10'allow-stale'}, c \x0f\x03back (\xc0[\x0c(k, a) return \x06@\x89\x00p@'\x03(unp *\x08(a)) end}\xf5\xc3@n@\x99\x1f#!lua name\x3da\x0aredis.register_func\x09tion('f', \xe0\x00\x0d\x0dk, a) return {@\x0d\x04} end@\x12\xe0\x0e>\x00w\xe0\x04>@(`;\x80/\x09call('incr %\x04k[1]) M\x01d)\x0e\x00\x16\x8f9\xc4/\x96\xcfC" FLUSH => OK
A FCALL h 0 => (error) ERR Function not found
A FCALL r 0 PING => PONG
A FUNCTION RESTORE x => (error) ERR DUMP payload version or checksum are wrong
A FUNCTION FLUSH x => (error) ERR FUNCTION FLUSH only supports SYNC|ASYNC option
A FUNCTION FLUSH => OK
A FUNCTION STATS => ["running_script", nil, "engines", ["LUA", ["libraries_count", 0, "functions_count", 0]]]
A FUNCTION LIST => []
)text";

}  // namespace coterie::trial::lone
