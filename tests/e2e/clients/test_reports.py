"""What users of Redis, of its client libraries and of its relatives have reported, asked of Coterie and of redis-server alike.

Each report names its thread (repository and number on GitHub); the script is our own and the smallest that shows the matter. See
beside_redis.py for how scripts are written, and test_reports_libraries.py for what needs a library.
"""

from beside_redis import SideBySide, differences

REPORTS = [
    # --- Options and numbers.
    ("redis/redis 8900", "SET with NX and GET gets or sets", r"""
        SET k old
        SET k new NX GET
        GET k
        SET fresh v NX GET
        GET fresh
    """),
    ("redis/redis 1029", "options in any letter case", r"""
        set k v eX 100 nX
        SeT k v xx KeepTtl get
        ttl k
        scan 0 match k count 100 type STRING
    """),
    ("redis/redis 6800", "a time to live whose milliseconds overflow", r"""
        SET k v EX 10000000000000000
        SET k v EX 9223372036854775807
        SET k v EX 9223372036854775
        EXISTS k
    """),
    ("redis/redis 15626", "a time to live that overflows when it is added to now", r"""
        SET k v PX 9223372036854775807
        EXISTS k
        SET k v PX 9223372036854775806
        SETEX k 9223372036854775 v
        PSETEX k 9223372036854775807 v
        EXISTS k
    """),
    ("redis/redis 9825", "SETEX and EXPIRE agree about what is too long", r"""
        SETEX k 18446744073709561 v
        SET k v
        EXPIRE k 18446744073709561
        PEXPIRE k 9223372036854775807
        EXPIRE k 9000000000000000001
        EXPIRE k 9999999999999999999
        EXPIREAT k -9223372036854775808
        TTL k
    """),
    ("redis/redis-py 1576", "a fraction as time to live", r"""
        SET k v EX 10.0
        SETEX k 10.5 v
        SET k v
        EXPIRE k 50.555
        EXPIRE k ""
        TTL k
    """),
    ("redis/node-redis 1416", "EX without a usable value", r"""
        SET k v EX null
        SET k v EX ""
        SET k v EX
        SET k v EX 0
        SET k v PX -1
        EXISTS k
    """),
    ("redis/redis-py 260", "SETEX with its arguments in the wrong order", r"""
        SETEX k value 60
        EXISTS k
    """),
    ("redis/redis 10089", "LPOP with a count where there is no list", r"""
        LPOP none 10
        LPOP none
        HELLO 3
        LPOP none 10
        LPOP none
    """),
    ("redis/redis 9680", "LPOP of no elements", r"""
        RPUSH l a
        LPOP l 0
        RPOP none 0
        SET k v
        LPOP k 0
    """),
    ("redis/redis 1340", "INCR of text with a zero byte", r"""
        SET k "\x00"
        INCR k
        SET k "99\x00abc"
        INCR k
        GET k
    """),
    ("redis/redis 3593", "INCR of empty text, of spaces, signs and leading zeros", r"""
        SET k ""
        INCR k
        SET k " 1"
        INCR k
        SET k "1 "
        INCR k
        SET k +1
        INCR k
        SET k 01
        INCR k
        SET k 1.0
        INCRBY k 1
    """),
    ("redis/redis 11683", "minus zero as an increment", r"""
        INCRBY k -0
        DECRBY k -0
        HINCRBY h f -0
        HINCRBY h f 0
        EXISTS k
    """),
    ("microsoft/garnet 290", "a counter goes through zero", r"""
        INCR k
        DECR k
        DECR k
        INCR k
        INCR k
        SET j 0
        DECRBY j 50
    """),
    ("redis/ioredis 1002", "DEL of an empty list of keys", r"""
        DEL
        MGET
        HSET h
        SADD s
        EXISTS
    """),
    ("dragonflydb/dragonfly 3569", "SMISMEMBER answers with integers", r"""
        SADD s a b
        SMISMEMBER s a z b
    """),
    ("redis/redis 6116", "SCAN for a type that there is not", r"""
        SET k v
        SCAN 0 COUNT 1000 TYPE nosuch
        SCAN 0 COUNT 1000 TYPE
    """),

    # --- Patterns and bytes.
    ("redis/redis 12737", "a backslash in a pattern stands for what follows it", r"""
        SET "test\\name" 1
        SCAN 0 MATCH "test\\name" COUNT 1000
        SCAN 0 MATCH "test\\\\name" COUNT 1000
        KEYS "test\\\\*"
    """),
    ("redis/redis 10797", "a pattern with a bracket that is not closed", r"""
        MSET hello 1 "hell[o" 2 "hell[" 3 hell 4
        KEYS hell[o
        KEYS "hell\\[o"
        KEYS hell[[]o
        KEYS hell[[o
        KEYS hell[
        KEYS hell[^
        KEYS hell[a-
    """),
    ("redis/redis 6746", "a zero byte after a star", r"""
        MSET plain 1 "end\x00" 2 "mid\x00dle" 3
        KEYS "*\x00"
        KEYS "*\x00*"
        SCAN 0 MATCH "*\x00" COUNT 1000
    """),
    ("jamesls/fakeredis 182", "patterns are Redis' own, not the shell's", r"""
        MSET a 1 A 2 b 3 ! 4 ^ 5 e 6
        KEYS [^a]
        KEYS [!a]
        KEYS [e-a]
        KEYS [\\^a]
        KEYS ?
    """),
    ("redis/RedisDesktopManager 5255", "words in brackets are sets of letters", r"""
        MSET "x[rate][sms]" 1 axr 2 rs 3
        KEYS *[rate][sms]*
        KEYS "*\\[rate\\]\\[sms\\]*"
    """),
    ("redis/redis-py 2907", "keys, fields and values that are not text", r"""
        SET "\xaa\xff\x00\r\n" "\x80\n"
        GET "\xaa\xff\x00\r\n"
        SCAN 0 COUNT 1000
        HSET "" "" ""
        HGETALL ""
        RPUSH l ""
        LREM l 0 ""
        EXISTS "" l
    """),

    # --- Transactions.
    ("dragonflydb/dragonfly 3610", "a command without its arguments within MULTI", r"""
        MULTI
        MGET
        EXEC
        EXEC
    """),
    ("dragonflydb/dragonfly 8281", "after an error within MULTI nothing is carried out", r"""
        MULTI
        nosuch
        SET k v
        MULTI
        DISCARD
        MULTI
        nosuch
        SET k v
        EXEC
        EXISTS k
    """),
    ("redis/redis 6727", "SELECT within a transaction that is discarded", r"""
        SET k zero
        SELECT 5
        SET k five
        SELECT 0
        MULTI
        SELECT 5
        DISCARD
        GET k
        MULTI
        SELECT 5
        GET k
        SELECT 99
        EXEC
        GET k
        FLUSHDB
    """),
    ("dragonflydb/dragonfly 4120", "SELECT of the same database around a transaction", r"""
        SELECT 0
        MULTI
        SET k v
        SELECT 0
        EXEC
    """),
    ("redis/go-redis 2741", "a watched key expires before EXEC", r"""
        <SET k v PX 400\r\nWATCH k\r\n
        a:
        a:
        until EXISTS k = :0
        MULTI
        PING
        EXEC
        SET k v PX 1
        until EXISTS k = :0
        WATCH k
        MULTI
        PING
        EXEC
    """),
    ("redis/redis 9068", "a watched key expires between MULTI and EXEC", r"""
        <SET k 5 PX 400\r\nWATCH k\r\n
        a:
        a:
        MULTI
        INCR k
        b: until EXISTS k = :0
        EXEC
        EXISTS k
    """),
    ("alicebob/miniredis 95", "a transaction that a watch has stopped", r"""
        WATCH k
        b: SET k 1
        MULTI
        GET k
        EXEC
        HELLO 3
        WATCH k
        b: SET k 2
        MULTI
        EXEC
    """),
    ("redis/ioredis 158", "types are kept within a transaction", r"""
        HELLO 3
        HSET h f v
        SADD s m
        MULTI
        HGETALL h
        SMEMBERS s
        GET none
        LPOP none 3
        CONFIG GET maxmemory
        INCR h
        EXEC
    """),

    # --- Blocking commands.
    ("redis/docs 2377", "which key is served when a transaction fills several", r"""
        b: BLPOP one two 0 &
        blocked 1
        MULTI
        RPUSH two 1 2
        RPUSH one 3 4
        EXEC
        b:
    """),
    ("dragonflydb/dragonfly 278", "a waiting client is served after the whole command or transaction", r"""
        b: BLPOP l 0 &
        blocked 1
        MULTI
        LPUSH l x
        LPOP l
        EXEC
        LPUSH l a b c
        b:
        LRANGE l 0 -1
    """),
    ("redis/redis 1668", "a list that comes by RENAME", r"""
        RPUSH other x
        b: BLPOP l 0 &
        blocked 1
        RENAME other l
        b:
        EXISTS l
    """),
    ("microsoft/garnet 1130", "BLPOP of keys of other types", r"""
        SET s v
        BLPOP none s l 1
        RPUSH l x
        BLPOP l s 1
        b: BLPOP l 0 &
        blocked 1
        SET l text
        DEL l
        RPUSH l y
        b:
    """),
    ("redis/redis 11687", "BLPOP waits a thousandth of a second, not for ever", r"""
        BLPOP none 0.001
        BRPOP none 0.0001
        HELLO 3
        BLPOP none 0.001
    """),
    ("fppt/jedis-mock 770", "a client that has gone takes no element", r"""
        b: BLPOP l 0 &
        blocked 1
        b: close
        blocked 0
        RPUSH l x
        LRANGE l 0 -1
    """),
    ("fppt/jedis-mock 771", "who has waited longest is served first", r"""
        b: BLPOP l 0 &
        blocked 1
        c: BRPOP l 0 &
        blocked 2
        RPUSH l 1 2
        b:
        c:
    """),
    ("redisson/redisson 2542", "the first list that has an element, in the order of the keys", r"""
        RPUSH two 2
        RPUSH three 3
        BLPOP one two three 1
        BRPOP one two three 1
    """),
    ("redis/redis-doc 1636", "a blocking command within MULTI does not wait", r"""
        MULTI
        BLPOP none 0
        EXEC
    """),
    ("redis/ioredis 516", "what follows a blocking command waits for it", r"""
        b: BRPOP l 0 &
        b: QUIT &
        blocked 1
        RPUSH l x
        b: end
    """),

    # --- The beginning of a connection.
    ("redis/redis 13437", "AUTH where no password is set", r"""
        AUTH secret
        AUTH default secret
        AUTH nobody secret
        AUTH a b c
        AUTH ""
    """),
    ("redis/redis 15640", "a failing AUTH behind another command is answered", r"""
        <PING\r\nAUTH nobody x\r\nPING\r\n
        a:
        a:
        a:
        MULTI
        AUTH nobody x
        PING
        EXEC
    """),
    ("StackExchange/StackExchange.Redis 2353", "HELLO, AUTH and the name in one go", r"""
        <HELLO 3 AUTH default x\r\nAUTH default x\r\nCLIENT SETNAME me\r\nCLIENT GETNAME\r\n
        a:
        a:
        a:
        a:
    """),
    ("dragonflydb/dragonfly 126", "HELLO with versions that there are not", r"""
        HELLO 1
        HELLO 4
        HELLO three
        PING
    """),
    ("StackExchange/StackExchange.Redis 742", "ECHO of a binary word as proof of life", r"""
        ECHO "f\x8e\x00A\x1f\r\n"
        GET __Booksleeve_TieBreak
    """),
    ("redis/redis-py 904", "a name with an equals sign", r"""
        CLIENT SETNAME roi=lipman
        CLIENT GETNAME
    """),
    ("microsoft/garnet 1318", "names that are refused, and how one is taken away", r"""
        CLIENT SETNAME "a b"
        CLIENT SETNAME "a\tb"
        HELLO 2 SETNAME "a\tb"
        CLIENT SETNAME a
        CLIENT SETNAME ""
        CLIENT GETNAME
    """),
    ("redis/redis 9853", "CLIENT KILL with the id 0", r"""
        CLIENT KILL ID 0
        CLIENT KILL ID -1
        PING
    """),

    # --- Bytes on the wire.
    ("redis/redis 4678", "lines that end without a carriage return", r"""
        <SET k v\nGET k\n\n\r\nPING\n
        a:
        a:
        a:
    """),
    ("redis/redis 1451", "quotes that are not closed", r"""
        <SET "k v\r\nPING\r\n
        end
    """),
    ("microsoft/garnet 1278", "escapes within an inline command", r"""
        <SET key "a\x5cx0Ab"\r\nGET key\r\nECHO 'hello \x5cn world'\r\n
        a:
        a:
        a:
    """),
    ("dragonflydb/dragonfly 935", "a script that is piped in is answered whole", r"""
        <subscribe foo\nunsubscribe foo\nquit\n\n
        half-close
        end
    """),
    ("redis/node-redis 3282", "a client that sends no more still reads", r"""
        <SET k v\r\nINCR k\r\nGET k\r\n
        half-close
        end
    """),
    ("redis/redis 9798", "a request of HTTP is not carried out", r"""
        <POST / HTTP/1.1\r\nHost: localhost\r\n\r\nSET k v\r\n
        end
        b: EXISTS k
    """),

    # --- Publish and subscribe.
    ("redis/ioredis 1741", "PING of a subscriber", r"""
        SUBSCRIBE c
        PING
        PING alive
        GET k
        RESET
        PING
    """),
    ("microsoft/garnet 179", "what a subscriber may not do in RESP2", r"""
        SUBSCRIBE c
        MULTI
        EXEC
        SELECT 1
        HELLO 3
        UNSUBSCRIBE c
        HELLO 3
        SUBSCRIBE c
        SELECT 1
    """),
    ("redis/redis 11784", "SUBSCRIBE in RESP3 answers with pushes alone", r"""
        HELLO 3
        SUBSCRIBE one two
        a:
        PING
        GET k
        UNSUBSCRIBE two one
        a:
        UNSUBSCRIBE
    """),
    ("dragonflydb/dragonfly 1245", "commands around SUBSCRIBE keep their order", r"""
        HELLO 3
        <SET k 1\r\nGET k\r\nSUBSCRIBE c\r\nSET k 2\r\nGET k\r\nPSUBSCRIBE d\r\nPING\r\n
        a:
        a:
        a:
        a:
        a:
        a:
        a:
    """),
    ("redis/redis 12326", "a subscriber publishes within a transaction", r"""
        HELLO 3
        SUBSCRIBE c
        MULTI
        PING
        PUBLISH c hello
        PING
        EXEC != *[+PONG, :1, +PONG]
        a: != >["message", "c", "hello"]
    """),
    ("redis/redis-py 2784", "a channel and a pattern that matches it", r"""
        SUBSCRIBE news
        PSUBSCRIBE n*
        b: PUBLISH news hello
        a:
        a:
        SUBSCRIBE news
        b: PUBLISH news again
        a:
        a:
    """),
    ("redis/redis-py 233", "one confirmation for each channel", r"""
        SUBSCRIBE a b a
        a:
        a:
        UNSUBSCRIBE a c
        a:
    """),
    ("redis/redis 7982", "RESET takes everything back", r"""
        SELECT 3
        HELLO 3
        CLIENT SETNAME me
        SUBSCRIBE c
        MULTI
        RESET
        CLIENT GETNAME
        EXEC
        HGETALL none
        b: PUBLISH c x
        SET k v
        SELECT 3
        EXISTS k
    """),
    ("redis/redis 6409", "replies that are switched off and on", r"""
        <CLIENT REPLY OFF\r\nSET k v\r\nnosuch\r\nCLIENT REPLY ON\r\n
        a:
        GET k
        <CLIENT REPLY SKIP\r\nSET k w\r\nGET k\r\n
        a:
    """),
    ("valkey-io/valkey 1268", "CLIENT REPLY within MULTI", r"""
        MULTI
        CLIENT REPLY OFF != -ERR Command not allowed inside a transaction
        DISCARD
    """),

    # --- What libraries ask about the server.
    ("redis/redis 9871", "CONFIG GET with several patterns names each parameter once", r"""
        CONFIG GET maxmemory maxmemor[y] databases
        CONFIG GET
        CONFIG GET nosuch
    """),
    ("gosquared/redis-clustr 30", "COMMAND tells how many arguments there are and which are keys", r"""
        COMMAND INFO get lrange nosuch
        COMMAND GETKEYS MSET a 1 b 2
    """),
    ("redis/redis 3369", "CONFIG GET in any letter case", r"""
        CONFIG GET MaxMemory
        config get DATABASES
    """),
]


class Reports(SideBySide):
    def test_replies(self):
        for source, matter, script in REPORTS:
            with self.subTest(source, matter=matter):
                self.assertEqual(differences("FLUSHALL\n" + script, *self.ports), "")
