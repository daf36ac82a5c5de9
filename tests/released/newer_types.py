"""What feature levels 3 to 11 can store, for make.py. All of it is in a database of its own."""

import contextlib
import json
import re

import redis

LATE = 4102444800  # 2100
SCRIPT = "return redis.call('incrby', KEYS[1], redis.call('publish', 'nobody', 'x') + 1)"


def connect(port):
    client = redis.Redis(port=port, db=3, socket_timeout=60, single_connection_client=True)
    client.response_callbacks.clear()
    return client.execute_command


def fill_documents(do, prefix):
    document = {"name": "Zoë", "ratio": 0.1, "large": 2**63 - 1, "empty": {}, "items": [{"n": i, "tags": [True, None]} for i in range(300)]}
    do("JSON.SET", f"{prefix}:document", "$", json.dumps(document))
    do("JSON.NUMINCRBY", f"{prefix}:document", "$.items[?@.n > 295].n", 0.5)
    do("JSON.DEL", f"{prefix}:document", "$.items[1:4]")
    do("JSON.MERGE", f"{prefix}:document", "$", '{"name": null, "added": 1e21}')
    do("VIEW", "OPEN", "FEED", f"feed:{prefix}", "TTL", 86_400_000)


def fill(do, level, prefix):
    def key(name):
        return f"{prefix}:{name}"

    if level >= 8:  # all that follows is recorded too, most of it as patches
        do("FEED", "CREATE", f"feed:{prefix}", "PREFIX", prefix, "WHOLE", 200)
        fill_documents(do, prefix)
    do("ZADD", key("zset"), *[word for i in range(200) for word in (i / 4, f"m{i}")])
    do("GEOADD", key("geo"), 13.4, 52.5, "Berlin", 2.35, 48.86, "Paris")
    do("PFADD", key("hll"), *range(500))
    do("SETBIT", key("bits"), 100_000, 1)
    do("HSET", key("hash"), "stays", 1, "expires", 2)
    do("HEXPIREAT", key("hash"), LATE, "FIELDS", 1, "expires")
    for i in range(1, 150):
        do("XADD", key("stream"), f"{i}-0", "n", i)
    do("XDEL", key("stream"), "7-0")
    do("XGROUP", "CREATE", key("stream"), "group", 0)
    do("XREADGROUP", "GROUP", "group", "consumer", "COUNT", 5, "STREAMS", key("stream"), ">")
    do("EVALSHA", do("SCRIPT", "LOAD", SCRIPT), 1, key("counter"))
    do("FUNCTION", "LOAD", f"#!lua name={prefix}\nredis.register_function('{prefix}', function() return 7 end)")
    # Level 4 lets a transaction grow beyond the limit, and level 5 does not.
    used = int(re.search(rb"mem_counted_for_evict:(\d+)", do("INFO", "memory"))[1])
    do("CONFIG", "SET", "maxmemory", used + 6_000_000)
    do("MULTI")
    for i in range(4):
        do("SETBIT", key(f"large{i}"), 40_000_000, 1)
    with contextlib.suppress(redis.ResponseError):
        do("EXEC")
    fitted = do("DEL", *[key(f"large{i}") for i in range(4)])
    do("CONFIG", "SET", "maxmemory", "1gb")
    do("SET", key("fitted"), fitted)
    if level >= 5:
        do("SETBIT", key("paged"), 300_000_000, 1)
        do("XACKDEL", key("stream"), "group", "IDS", 1, "2-0")
        do("ONCE", key("request"), 1, "INCR", key("counter"))
        do("FENCE", key("resource"), 5, "INCR", key("counter"))
    if level >= 11:
        do("CONFIG", "SET", "json-delete-empty", "yes")
        do("JSON.NUMPOWBY", key("document"), "$.ratio", 3)
        do("JSON.SET", key("emptied"), "$", '{"c++":[1,2]}')
        do("JSON.ARRPOP", key("emptied"), "FORMAT", "EXPAND", "$.c++")
        do("JSON.DEL", key("emptied"), "$[?@.*==1]")


def answers(do, prefixes):
    """Replies that do not depend on the time, as texts."""
    found = [do("DBSIZE"), do("CONFIG", "GET", "maxmemory")]
    for prefix in prefixes:
        found += [
            do("ZRANGE", f"{prefix}:zset", 190, -1, "WITHSCORES"), do("GEODIST", f"{prefix}:geo", "Berlin", "Paris"), do("PFCOUNT", f"{prefix}:hll"),
            do("BITPOS", f"{prefix}:bits", 1), do("BITPOS", f"{prefix}:paged", 1), do("HEXPIRETIME", f"{prefix}:hash", "FIELDS", 2, "stays", "expires"),
            do("XRANGE", f"{prefix}:stream", "-", "+", "COUNT", 8), do("XLEN", f"{prefix}:stream"), do("XPENDING", f"{prefix}:stream", "group"),
            do("MGET", f"{prefix}:counter", f"{prefix}:fitted"), do("FCALL", prefix, 0),
        ]
        if do("EXISTS", f"feed:{prefix}"):
            found += [do("JSON.GET", f"{prefix}:document", "$.items[-1]", "$.ratio", "$.large", "$.added", "$.name"), do("FEED", "INFO", f"feed:{prefix}"),
                      do("XREVRANGE", f"feed:{prefix}", "+", "-", "COUNT", 3)]
    return [repr(reply) for reply in found]
