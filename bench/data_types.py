"""Data types on one node that does not sync (`types` and `json`). Speed is redis-benchmark's, with 50 clients and pipelines of 16."""

import contextlib
import dataclasses
import functools
import hashlib
import json
import random
import statistics
import subprocess
from collections.abc import Callable, Iterator

import servers
from beside_redis import TypedWire
from harness import encode, wait_until
from loads import Load, redis_benchmark
from record import record
from runner import median_ratio, parser_for, take_turns

ANY = "__rand_int__"  # redis-benchmark puts a number of twelve digits there
SCRIPT = "local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('EXPIRE', KEYS[1], ARGV[1]) end return n"
CLIENTS, PIPELINE = 50, 16


@dataclasses.dataclass
class Case:
    name: str
    count: int  # of the commands that make the data; ANY is below it
    data: Callable[[int], str]
    commands: dict[str, int]  # with the requests of a round, in thousands
    has_memory: bool = True


def scored(count: int, prefix: str = "member:") -> str:
    return " ".join(f"{random.randrange(1_000_000)} {prefix}{i}" for i in range(count))


def visitors(count: int) -> str:
    return " ".join(str(random.getrandbits(40)) for _ in range(count))


def names(count: int) -> str:
    return " ".join(f"member:{i}" for i in range(count))


def ids(count: int, below: int = 1_000_000_000) -> str:
    return " ".join(map(str, random.sample(range(below), count)))


def fields(count: int, prefix: str = "value:") -> str:
    return " ".join(f"field:{i} {prefix}{random.randrange(100_000)}" for i in range(count))


def many(name: str, keys: int, add: str, elements: Callable[[], str], commands: dict[str, int] | None = None) -> Case:
    """Keys of one size. A hundred different values serve for all, since making them takes longer than storing them."""
    value = functools.cache(lambda _: elements())
    return Case(name, keys, lambda i: f"{add} k:{i:012} {value(i % 100)}", commands or {})


KEY = f"k:{ANY}"
ON_LISTS = {f"LMOVE {KEY} {KEY} LEFT RIGHT": 100, f"LRANGE {KEY} 0 9": 80}
ON_HASHES = {f"HGET {KEY} field:16": 200, f"HSET {KEY} field:16 {ANY}": 150}
ON_SETS = {f"SISMEMBER {KEY} member:16": 200, f"SMOVE {KEY} {KEY} member:16": 100}

CASES = [
    Case("string", 100_000, lambda i: f"SET key:{i:012} {'v' * 64}", {}),
    Case("string-number", 100_000, lambda i: f"SET key:{i:012} {i}", {}),
    Case("string-expiring", 100_000, lambda i: f"SET key:{i:012} {'v' * 64} EX 3600", {}),
    Case("string-large", 10_000, lambda i: f"SET key:{i:012} {'v' * random.randrange(500, 2000)}", {}),
    Case("string-100-kb", 1_000, lambda i: f"SET key:{i:012} {'v' * 100_000}", {f"GET key:{ANY}": 10}),
    many("list-4", 50_000, "RPUSH", lambda: names(4)),
    many("list-32", 10_000, "RPUSH", lambda: names(32), ON_LISTS),
    many("list-128", 4_000, "RPUSH", lambda: names(128)),
    many("list-128-ids", 4_000, "RPUSH", lambda: ids(128)),
    Case("list-large", 3_000, lambda i: f"RPUSH l {names(100)}", {}),
    many("hash-4", 50_000, "HSET", lambda: fields(4)),
    many("hash-32", 10_000, "HSET", lambda: fields(32), ON_HASHES | {f"HGETALL {KEY}": 20}),
    many("hash-32-numbers", 10_000, "HSET", lambda: fields(32, "")),
    many("hash-128", 2_000, "HSET", lambda: fields(128), ON_HASHES),
    Case("hash-large", 100_000, lambda i: f"HSET h field:{i} value:{i}", {}),
    many("set-4", 50_000, "SADD", lambda: names(4)),
    many("set-32", 10_000, "SADD", lambda: names(32), ON_SETS),
    many("set-128", 4_000, "SADD", lambda: names(128)),
    many("set-4-ids", 50_000, "SADD", lambda: ids(4)),
    many("set-32-ids", 20_000, "SADD", lambda: ids(32, 30_000)),
    many("set-128-ids", 5_000, "SADD", lambda: ids(128)),
    Case("set-large", 100_000, lambda i: f"SADD s member:{i}", {}),
    many("sorted-set-4", 50_000, "ZADD", lambda: scored(4)),
    many("sorted-set-50-numbers", 10_000, "ZADD", lambda: " ".join(f"{i} {i}" for i in range(50))),
    Case("sorted-set-small", 10_000, lambda i: f"ZADD z:{i:012} {scored(32)}",
         {f"ZADD z:{ANY} {ANY} member:16": 150, f"ZSCORE z:{ANY} member:16": 200, f"ZRANGE z:{ANY} 0 9 WITHSCORES": 80}),
    Case("sorted-set-small-ids", 10_000, lambda i: f"ZADD z:{i:012} {scored(32, str(10_000 + i))}", {}),
    Case("sorted-set-medium", 1_000, lambda i: f"ZADD z:{i:012} {scored(129 + i // 2)}", {}),
    Case("sorted-set-large", 500_000, lambda i: f"ZADD z {random.randrange(500_000)} m:{i:012}",
         {f"ZADD z {ANY} m:{ANY}": 100, f"ZSCORE z m:{ANY}": 200, f"ZRANGE z {ANY} +inf BYSCORE LIMIT 0 10": 80, "ZPOPMIN z": 100}),
    Case("stream", 200_000, lambda i: f"XADD s {i + 1}-0 sensor {i % 1000} state running",
         {f"XRANGE s {ANY} + COUNT 10": 40, f"XADD s * sensor {ANY} state running": 150}),
    Case("script", 10_000, lambda i: f"SET n:{i:012} 0",
         {f"EVALSHA {hashlib.sha1(SCRIPT.encode()).hexdigest()} 1 n:{ANY} 60": 100}, has_memory=False),
    Case("hyperloglog", 2_000, lambda i: f"PFADD h:{i:012} {visitors(3000 if i % 10 == 0 else 100)}",
         {f"PFCOUNT h:{ANY}": 100, f"PFADD h:{ANY} {ANY}": 150}),
    Case("geo", 100_000, lambda i: f"GEOADD g {random.random():.5f} {random.random():.5f} m:{i:012}",
         {f"GEOADD g {ANY}e-5 {ANY}e-5 m:{ANY}": 80, f"GEOSEARCH g FROMLONLAT {ANY}e-5 {ANY}e-5 BYRADIUS 500 m ASC": 20}),
    Case("bitmap", 10_000, lambda i: f"SETBIT b:{i:012} {random.randrange(4000, 16_000)} 1",
         {f"BITFIELD b:{ANY} INCRBY u8 800 1": 150, f"GETBIT b:{ANY} 807": 200, f"BITCOUNT b:{ANY}": 150}),
]


@contextlib.contextmanager
def node_and_redis() -> Iterator[tuple[int, int]]:
    """The ports of a node and of a redis-server."""
    with contextlib.ExitStack() as stack:
        yield servers.coterie(stack, flags=["--fsync", "never"], nodes=1).leader_port(), servers.redis_alone(stack).leader_port()


def fill(port: int, data: bytes) -> None:
    subprocess.run(["redis-cli", "-p", str(port), "--pipe"], input=data, stdout=subprocess.DEVNULL, check=True)


def used_memory(wire: TypedWire) -> int:
    for _ in range(500):  # a node frees large values in steps, one with each entry
        wire.ask("DEL nothing")
    return int(wire.ask("INFO memory").split("used_memory:")[1].split("\\")[0])


def memory_of(port: int, data: bytes) -> int:
    fill(port, data)
    with contextlib.closing(TypedWire(port)) as wire:
        wait_until(lambda: "rdb_bgsave_in_progress:0" in wire.ask("INFO persistence"), "the end of a snapshot, which holds on to the data")
        full = used_memory(wire)
        wire.ask("FLUSHALL")
        return full - used_memory(wire)


def speed_of(port: int, command: str, count: int, requests: int) -> float:
    return redis_benchmark(port, Load(command, [], CLIENTS, PIPELINE, keys=count), requests, *command.split())["per_s"]


def compare_memory(case: Case, data: bytes) -> None:
    with node_and_redis() as ports:
        ours, theirs = (memory_of(port, data) for port in ports)
    record(f"types-{case.name}-memory", "bench/run types", commands=case.count, coterie_bytes=ours, redis_bytes=theirs, ratio=round(ours / theirs, 2))


def compare_speed(case: Case, data: bytes, rounds: int, scale: float) -> None:
    with node_and_redis() as ports:
        for port in ports:
            fill(port, data + encode("SCRIPT", "LOAD", SCRIPT))
        for command, thousands in case.commands.items():
            requests = max(round(thousands * 1000 * scale), CLIENTS * PIPELINE)
            if command.startswith("ZPOP"):  # the members must last
                requests = min(requests, case.count // (rounds + 1))
            turns = take_turns(lambda port: speed_of(port, command, case.count, requests), ports, rounds, alternate=False)
            ours, theirs = (statistics.median(speeds) for speeds in turns.values())
            record(f"types-{case.name}-{command.split()[0].lower()}", "bench/run types", clients=CLIENTS,
                   coterie_per_s=round(ours), redis_per_s=round(theirs), ratio=round(ours / theirs, 2))


def main() -> None:
    """Speed and memory of each type, against one redis-server that writes no files. Each type gets fresh servers and the same data.

    Memory is what FLUSHALL gives back of `used_memory`, so the log that a node keeps in memory is no part of it.
    """
    parser = parser_for("types", main.__doc__, parts=[case.name for case in CASES])
    parser.add_argument("--rounds", type=int, default=5, help="0 measures memory alone")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the requests of a round")
    parser.add_argument("--more-data", type=int, default=1, metavar="N", help="N times the keys, or elements of a single key")
    arguments = parser.parse_args()
    for case in CASES:
        if case.name not in arguments.only:
            continue
        random.seed(1)
        case.count *= max(arguments.more_data, 1)
        data = b"".join(encode(*case.data(i).encode().split()) for i in range(case.count))
        if case.has_memory:
            compare_memory(case, data)
        if case.commands and arguments.rounds > 0:
            compare_speed(case, data, arguments.rounds, arguments.scale)


def document(size: int) -> str:
    """About so many bytes of text without a space, as redis-benchmark needs it."""
    rows = [{"id": 100_000 + i, "name": f"user-{i:06}", "score": 0.5, "tags": ["a", "b"]} for i in range(size // 64)]
    return json.dumps({"rows": rows}, separators=(",", ":"))


def documents() -> None:
    """One path of a 10 MB document against one of 1 KB, and whole documents against strings."""
    parser = parser_for("json", documents.__doc__, rounds=5)
    parser.add_argument("--requests", type=int, default=100_000, help="of one side in a round")
    parser.add_argument("--bytes", type=int, default=10_000_000, help="of the large document")
    arguments = parser.parse_args()
    small, middle = document(1000), f"$.rows[{arguments.bytes // 128}].score"
    pairs = {"set-path": (f"JSON.SET large {middle} 1.5", "JSON.SET small $.rows[7].score 1.5"),
             "get-path": (f"JSON.GET large {middle}", "JSON.GET small $.rows[7].score"),
             "set-whole": (f"JSON.SET small $ {small}", f"SET string {small}"),
             "get-whole": ("JSON.GET small", "GET string")}
    with servers.started(1, ["--fsync", "never"]) as cluster:
        node = cluster[1]
        node.client().execute_command("JSON.MSET", "large", "$", document(arguments.bytes), "small", "$", small)
        for name, commands in pairs.items():
            ours, peers = take_turns(lambda command: speed_of(node.resp_port, command, 1, arguments.requests), commands, arguments.rounds,
                                     alternate=False).values()
            record(f"json-{name}", "bench/run json", clients=CLIENTS, per_s=round(statistics.median(ours)), peer_per_s=round(statistics.median(peers)),
                   ratio=round(median_ratio(ours, peers), 2))
