"""The loads that the quick build must serve well. `hot_sources` profiles them, and `builds` measures them."""

import json
import struct
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from typing import NamedTuple

import redis

import servers
from loads import APPLICATIONS, DATA_TYPES, LOADS, Load, coterie_bench, fill, lasting, measure

ITEMS = 3000
DOCUMENT = json.dumps({"name": "a document", "rows": [{"id": row, "score": 0.5, "tags": ["red", "green"]} for row in range(10)]}, separators=(",", ":"))


class CommonLoad(NamedTuple):
    name: str
    server: servers.Server
    rate: Callable[[float], float]  # runs for so many seconds, and returns the requests per second


Loads = Iterator[CommonLoad]


def of_load(name: str, server: servers.Server, load: Load) -> CommonLoad:
    return CommonLoad(name, server, lambda seconds: measure(server, load, seconds)["per_s"])


def of_templates(name: str, server: servers.Server, *templates: str, keys: int = ITEMS) -> CommonLoad:
    load = Load(name, templates, keys=keys)
    return CommonLoad(name, server, lambda seconds: coterie_bench(f"redis://127.0.0.1:{server.leader_port()}", load, *lasting(seconds))["per_s"])


def standard(stack: ExitStack, binary: str) -> Loads:
    server = servers.coterie(stack, binary)
    fill(server)
    for name, load in APPLICATIONS.items():
        if load.generator == "coterie" and not load.tls:
            servers.set_leases(server, load.leases)
            yield of_load(name, server, load)
    yield of_load("mixed-tls", servers.coterie_with_tls(stack, binary)[0], LOADS["mixed-tls"])


def data_types(stack: ExitStack, binary: str) -> Loads:
    server = servers.coterie(stack, binary)
    for templates in DATA_TYPES:
        for size, keys in (("many keys", 5000), ("two keys", 2)):
            yield of_templates(f"{templates[0].removeprefix('3: ').split()[0]} and others, {size}", server, *templates, keys=keys)


def documents(stack: ExitStack, binary: str) -> Loads:
    cluster = servers.new_cluster(stack, binary, nodes=1).start()
    server = servers.of_cluster(cluster)
    cluster[1].client().execute_command("JSON.SET", "document", "$", DOCUMENT)
    yield of_templates("whole", server, "JSON.SET document $ " + json.dumps(DOCUMENT).replace("{", "{{"), "JSON.GET document")
    yield of_templates("paths", server, "JSON.SET document $.rows[7].score 1.5", "JSON.GET document $.rows[7]", "JSON.NUMINCRBY document $.rows[2].id 1")


def search(stack: ExitStack, binary: str) -> Loads:
    cluster = servers.new_cluster(stack, binary, nodes=1).start()
    server, pipeline = servers.of_cluster(cluster), cluster[1].client().pipeline(transaction=False)
    pipeline.execute_command(*"FT.CREATE items PREFIX 1 item: SCHEMA t TAG n NUMERIC w TEXT v VECTOR FLAT 6 TYPE FLOAT32 DIM 32 DISTANCE_METRIC L2".split())
    for item in range(ITEMS):
        vector = struct.pack("32f", *(item * axis % 17 for axis in range(32)))
        pipeline.hset(f"item:{item}", mapping={"t": f"t{item % 100}", "n": item, "w": f"running shoes w{item % 200} in stock", "v": vector})
    pipeline.execute()
    yield of_templates("queries", server, 'FT.SEARCH items "shoes w{number:200}"', 'FT.SEARCH items "@n:[0 {number:100}]" SORTBY n')
    yield of_templates("aggregates", server, 'FT.AGGREGATE items "@n:[0 {number:200}]" GROUPBY 1 @t REDUCE SUM 1 @n')
    yield of_templates("vectors", server, f'FT.SEARCH items "*=>[KNN 10 @v $v]" PARAMS 2 v {"A" * 128} NOCONTENT DIALECT 2')
    yield of_templates("writes", server, 'HSET item:{key} t t{number:100} n {number:3000} w "walking boots w{number:200} ordered"')


def tiering(stack: ExitStack, binary: str) -> Loads:
    server = servers.coterie(stack, binary, ["--tiering", "yes", "--tiering-cache", "8mb"], nodes=1)
    reads, writes = (LOADS[name]._replace(keys=40_000, value_bytes=1000) for name in ("get", "set"))
    fill(server, writes)
    yield of_load("get", server, reads)
    yield of_load("set", server, writes)


def shards(stack: ExitStack, binary: str) -> Loads:
    server = servers.coterie(stack, binary, shards=3)
    for name in ("set", "mixed", "set-pipelined", "get-pipelined", "multi", "eval"):
        yield of_load(name, server, LOADS[name])
    yield of_templates("across groups", server, "MSET {key} {value} {key} {value}", "MGET {key} {key} {key}")
    yield of_templates("status", server, "COTERIE SHARD LIST", "CLUSTER SLOTS", "INFO")


def imports(stack: ExitStack, binary: str) -> Loads:
    """As in the first load of a stand-in. The rate counts keys."""
    old, server = servers.redis_alone(stack), servers.coterie(stack, binary, nodes=1)
    source, path = redis.Redis(port=old.leader_port()), stack.enter_context(tempfile.TemporaryDirectory()) + "/dump.rdb"
    source.eval("for i = 1, ARGV[1] do redis.call('SET', 's' .. i, redis.sha1hex(i)) for j = 1, 8 do redis.call('HSET', 'h' .. i, 'field' .. j, i) "
                "redis.call('ZADD', 'z' .. i, j, 'member' .. j) end end", 0, ITEMS)
    subprocess.run(["redis-cli", "-p", str(old.leader_port()), "--rdb", path], check=True, capture_output=True)

    def rate(seconds: float) -> float:
        began, keys = time.monotonic(), 0
        while time.monotonic() - began < seconds:
            subprocess.run([binary, "import", "--from", path, "--url", f"redis://127.0.0.1:{server.leader_port()}", "--replace"],
                           check=True, capture_output=True)
            keys += 3 * ITEMS
        return keys / (time.monotonic() - began)

    yield CommonLoad("small keys", server, rate)


# The nodes of each family end with its ExitStack.
FAMILIES: dict[str, Callable[[ExitStack, str], Loads]] = {
    "standard": standard, "types": data_types, "json": documents, "search": search, "tiering": tiering, "shards": shards, "import": imports}
