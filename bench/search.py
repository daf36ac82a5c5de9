"""Search on one node, with generated data (`search`) and with real data (`real_search`)."""

import argparse
import array
import collections
import contextlib
import functools
import gzip
import os
import pathlib
import random
import re
import shutil
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import redis

import servers
from harness import wait_until
from loads import Load, coterie_bench, lasting
from record import command_line, record
from runner import median_ratio, medians, parser_for, take_turns

DIMENSIONS, PIXELS, PASSAGE_WORDS = 768, 784, 200
INDEX = "FT.CREATE items PREFIX 1 item: SCHEMA t TAG n NUMERIC".split()
PROSE_INDEX = "FT.CREATE prose PREFIX 1 p: SCHEMA body TEXT".split()


def vector(number: int) -> list[int]:
    return array.array("h", random.Random(number).randbytes(2 * DIMENSIONS)).tolist()


def blob(number: int) -> bytes:
    return array.array("f", vector(number)).tobytes()


def send(client: Any, commands: Iterable[list[object]]) -> None:
    pipeline = client.pipeline(transaction=False)
    for words in commands:
        if len(pipeline.execute_command(*words)) == 500:
            pipeline.execute()
    pipeline.execute()


def timed(call: Callable[..., Any], *arguments: object) -> tuple[float, Any]:
    began = time.perf_counter()
    result = call(*arguments)
    return 1000 * (time.perf_counter() - began), result


def median(numbers: Iterable[float]) -> float:
    return round(statistics.median(numbers), 3)


@contextlib.contextmanager
def postgres(programs: pathlib.Path, folder: pathlib.Path) -> Iterator[Callable[[str], str]]:
    """It listens only on a socket in `folder`. Yields a function that runs statements whose output is one line."""
    user = os.getuid() or 65534  # it does not run as root
    shutil.chown(folder, user)
    call = functools.partial(subprocess.check_call, user=user, cwd=folder, stdout=subprocess.DEVNULL)
    call([programs / "initdb", "--no-sync", "-A", "trust", folder])
    control = [str(programs / "pg_ctl"), "-s", "-D", str(folder), "-l", str(folder / "log")]
    call([*control, "start", "-o", f"-c listen_addresses= -k {folder} -c shared_buffers=1GB"])
    try:
        with subprocess.Popen([programs / "psql", "-XqtA", "-v", "ON_ERROR_STOP=1", "-h", folder, "postgres"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              text=True, user=user) as shell:
            def run(statements: str) -> str:
                assert shell.stdout is not None
                print(statements, file=shell.stdin, flush=True)
                return str(shell.stdout.readline())

            run(f"CREATE EXTENSION vector; CREATE UNLOGGED TABLE items (id int, v vector({DIMENSIONS}) STORAGE PLAIN); SELECT 1;")
            yield run
    finally:
        call([*control, "stop", "-m", "immediate"])


def vectors(options: argparse.Namespace) -> None:
    with contextlib.ExitStack() as stack:
        client = servers.new_cluster(stack, nodes=1).start()[1].client()
        client.execute_command(*f"FT.CREATE items SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM {DIMENSIONS} DISTANCE_METRIC COSINE".split())
        sql = options.postgres and stack.enter_context(postgres(options.postgres, pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))))
        graph = options.redis and redis.Redis("127.0.0.1", servers.redis_alone(stack, program=options.redis).leader_port())
        for before, size in zip([0, *options.sizes], options.sizes):
            send(client, (["HSET", key, "v", blob(key)] for key in range(before, size)))
            client.save()
            if sql:
                sql("COPY items FROM stdin;\n" + "".join(f"{key}\t{vector(key)}\n" for key in range(before, size)) + "\\.\nVACUUM ANALYZE; SELECT 1;")
            if graph := size <= options.graph_size_max and graph:
                send(graph, (["VADD", "items", "FP32", blob(key), key] for key in range(before, size)))
            rounds = [nearest(client, sql, graph, size + number) for number in range(21)]
            record("search-vectors", command_line("search"), vectors=size, **{name: round(value, 3) for name, value in medians(rounds).items()})


def nearest(client: Any, sql: Any, graph: Any, number: int) -> dict[str, float]:
    ms, (_, *keys) = timed(client.execute_command, "FT.SEARCH", "items", "*=>[KNN 10 @v $v]", "PARAMS", 2, "v", blob(number), "NOCONTENT", "DIALECT", 2)
    figures = {"ms": ms}
    if sql:
        other_ms, line = timed(sql, f"SELECT string_agg(id::text, ' ') FROM (SELECT id FROM items ORDER BY v <=> '{vector(number)}' LIMIT 10) AS best;")
        assert set(line.split()) == set(keys), (line, keys)
        figures["over_pgvector"] = ms / other_ms
    if graph:
        other_ms, names = timed(graph.execute_command, "VSIM", "items", "FP32", blob(number))
        figures |= {"over_graph": ms / other_ms, "recall_of_graph": sum(name.decode() in keys for name in names) / 10}
    return figures


def ms_of_lookups(client: Any, query: str, values: int) -> float:
    commands = (["FT.SEARCH", "items", query, "PARAMS", 2, "x", random.randrange(values), "LIMIT", 0, 0, "DIALECT", 2] for _ in range(3000))
    return timed(send, client, commands)[0]


def lookups(options: argparse.Namespace) -> None:
    with servers.started(1) as large, servers.started(1) as small:
        sizes = {large: options.keys, small: options.keys // 100}
        for cluster, keys in sizes.items():
            client = cluster[1].client()
            client.execute_command(*INDEX)
            for first in range(0, keys, 1000):
                client.eval("for i = ARGV[1], ARGV[1] + 999 do redis.call('HSET', 'item:' .. i, 't', i % ARGV[2], 'n', i % ARGV[2]) end", 0, first, keys // 10)
            client.save()
        for query in "@t:{$x}", "@n:[$x,$x]":
            times = take_turns(lambda cluster: ms_of_lookups(cluster[1].client(), query, sizes[cluster] // 10), sizes, options.rounds, alternate=False)
            record("search-lookups", command_line("search"), query=query, time_over_hundredth=round(median_ratio(times[large], times[small]), 3))


def writes(options: argparse.Namespace) -> None:
    with servers.started(1) as indexed, servers.started(1) as plain:
        indexed[1].client().execute_command(*INDEX)
        for prefix, depth in ("item", 1), ("item", 16), ("other", 16):
            load = Load("a tag and a number", [f"HSET {prefix}:{{key}} t {{number:100}} n {{number:1000000}}"], pipeline=depth)
            rates = [[coterie_bench(one[1].url(), load, *lasting(1), "--seed", seed)["per_s"] for one in (plain, indexed)] for seed in range(options.rounds)]
            record("search-writes", command_line("search"), is_indexed=prefix == "item", pipeline=depth, cost=round(median_ratio(*zip(*rates)), 3))


def main() -> None:
    """Search on one node.

    vectors: the ten nearest by cosine, in turn with pgvector's exact scan (--postgres) and the graph of a Redis 8 vector set (--redis).
    lookups: by tag and by range among many keys, over the same among a hundredth of them. writes: HSET with an index, and beside one, over HSET without.
    """
    parts = {"vectors": vectors, "lookups": lookups, "writes": writes}
    parser = parser_for("search", main.__doc__, rounds=5, parts=parts)
    parser.add_argument("--sizes", type=int, nargs="+", default=[1000, 10_000, 100_000], help="numbers of vectors, rising")
    parser.add_argument("--graph-size-max", type=int, default=100_000)
    parser.add_argument("--postgres", type=pathlib.Path, help="the programs of a PostgreSQL 16 or later that has pgvector")
    parser.add_argument("--redis", help="a redis-server with vector sets")
    parser.add_argument("--keys", type=int, default=1_000_000)
    options = parser.parse_args()
    for name in options.only:
        parts[name](options)


def passages(options: argparse.Namespace) -> list[str]:
    """They overlap if the text is too short."""
    content = options.text.read_bytes()
    words = re.findall(r"[A-Za-z]+[,.;]?", (gzip.decompress(content) if content[:2] == b"\x1f\x8b" else content).decode("latin-1"))
    step = (len(words) - PASSAGE_WORDS) / options.passages
    return [" ".join(words[int(number * step):int(number * step) + PASSAGE_WORDS]) for number in range(options.passages)]


def queries(texts: list[str]) -> dict[str, list[str]]:
    """Their words are in 2 % to 30 % of the passages."""
    sample = texts[::len(texts) // 1000 + 1]
    counts = collections.Counter(word for text in sample for word in set(re.findall(r"\b[a-z]{4,}\b", text)))
    stop_words = {"into", "such", "that", "their", "then", "there", "these", "they", "this", "will", "with"}
    words = sorted(word for word, count in counts.items() if 0.02 <= count / len(sample) <= 0.3 and word not in stop_words)
    chance = random.Random(1)
    return {name: [form(chance.sample(words, count)) for _ in range(41)] for name, count, form in [
        ("one word", 1, "".join), ("two words", 2, " ".join), ("any of 18 words", 18, "|".join), ("a prefix", 1, lambda one: one[0][:4] + "*")]}


@contextlib.contextmanager
def node_with(texts: list[str], options: argparse.Namespace) -> Iterator[Any]:
    with servers.started(1, options.flags.split(), options.shards) as cluster:
        node = cluster[1]
        send(node.client(), (["HSET", f"p:{number}", "body", text] for number, text in enumerate(texts)))
        node.client(socket_timeout=None).save()
        yield node


def is_indexing(client: Any) -> bool:
    info = client.execute_command("FT.INFO", "prose")
    return bool(info[info.index("indexing") + 1])


def prose(options: argparse.Namespace) -> None:
    texts = passages(options)
    with node_with(texts, options) as node, contextlib.ExitStack() as stack:
        other = servers.redis_alone(stack, "--loadmodule", str(options.module), "NOGC", "TIMEOUT", "0")
        [pid] = other.pids.values()
        client, peer = node.client(), redis.Redis("127.0.0.1", other.leader_port(), decode_responses=True)
        before = client.info("memory")["used_memory"], servers.resident_bytes_of(pid)
        client.execute_command(*PROSE_INDEX)
        wait_until(lambda: not is_indexing(client), "the index", 3600, 0.2)
        peer.execute_command(*"FT.CREATE prose SCHEMA body TEXT".split())
        send(peer, (["FT.ADD", "prose", f"p:{number}", 1, "NOSAVE", "FIELDS", "body", text] for number, text in enumerate(texts)))
        own_bytes, peer_bytes = client.info("memory")["used_memory"] - before[0], servers.resident_bytes_of(pid) - before[1]
        times = {}
        for name, some in queries(texts).items():
            pairs = [[timed(one.execute_command, "FT.SEARCH", "prose", query, "NOCONTENT")[0] for one in (client, peer)] for query in some]
            times[name] = {"ms": median(own for own, _ in pairs), "over_peer": median(own / others for own, others in pairs)}
        record("search-prose", command_line("real_search"), passages=len(texts), queries=times,
               index_mib=round(own_bytes / 2**20), memory_over_peer=round(own_bytes / peer_bytes, 2))


def seconds_of_restart(node: Any) -> float:
    node.client(socket_timeout=None).save()
    node.kill()
    began = time.perf_counter()
    node.start()
    wait_until(lambda: node.client().set("other", 1), "a write", 3600, 0.005)
    return time.perf_counter() - began


def upkeep(options: argparse.Namespace) -> None:
    texts = passages(options)
    with node_with(texts, options) as node:
        client = node.client()
        client.hset("p:article", "body", " ".join(texts[:10]))

        def figures() -> tuple[float, float]:
            counting = median(timed(send, client, [["HINCRBY", "p:article", "views", 1]] * 5000)[0] for _ in range(5))
            return counting, median(seconds_of_restart(node) for _ in range(3))

        plain = figures()
        usual_ms = median(timed(client.set, "other", 1)[0] for _ in range(2000))
        began = time.perf_counter()
        client.execute_command(*PROSE_INDEX)
        during: list[float] = []
        while not during or is_indexing(client):
            during += [timed(client.set, "other", 1)[0] for _ in range(50)]
        seconds = time.perf_counter() - began
        indexed = figures()
        record("search-upkeep", command_line("real_search"), passages=len(texts),
               build_s=round(seconds, 1), set_over_usual=round(median(during) / usual_ms, 2), other_field_over_plain=round(indexed[0] / plain[0], 2),
               restart_s=indexed[1], restart_over_plain=round(indexed[1] / plain[1], 2))


def rows(options: argparse.Namespace) -> None:
    with servers.started(1, ["--memory-limit", "1gb", *options.flags.split()], options.shards) as cluster:
        client = cluster[1].client(socket_timeout=None)
        client.execute_command(*"FT.CREATE orders SCHEMA state TAG".split())
        with contextlib.suppress(redis.ResponseError):  # until it is full
            for first in range(0, 20_000_000, 1000):
                client.eval("for i = ARGV[1], ARGV[1] + 999 do redis.call('HSET', 'order:' .. i, 'state', 's' .. i % 5) end", 0, first)
        ms, (_, *groups) = timed(client.execute_command, *"FT.AGGREGATE orders * GROUPBY 1 @state REDUCE COUNT 0 AS count".split())
        assert sum(int(group[3]) for group in groups) == client.dbsize()
        record("search-rows", command_line("real_search"), rows=client.dbsize(), seconds=round(ms / 1000, 1))


def images_in(file: pathlib.Path, count: int) -> list[bytes]:
    pixels = gzip.decompress(file.read_bytes())[16:]
    return [array.array("f", list(pixels[at:at + PIXELS])).tobytes() for at in range(0, count * PIXELS, PIXELS)]


def images(options: argparse.Namespace) -> None:
    stored = images_in(options.images / "train-images-idx3-ubyte.gz", options.vectors)
    with servers.started(1, options.flags.split(), options.shards) as cluster, contextlib.ExitStack() as stack:
        other = servers.redis_alone(stack, program=options.redis)
        client, graph = cluster[1].client(socket_timeout=None), redis.Redis("127.0.0.1", other.leader_port(), decode_responses=True)
        client.execute_command(*f"FT.CREATE images SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM {PIXELS} DISTANCE_METRIC COSINE".split())
        send(client, (["HSET", key, "v", image] for key, image in enumerate(stored)))
        for one in client, graph:
            send(one, (["VADD", "images", "FP32", image, key] for key, image in enumerate(stored)))
        client.save()
        rounds = []
        for image in images_in(options.images / "t10k-images-idx3-ubyte.gz", 101):
            knn_ms, (_, *true) = timed(client.execute_command, "FT.SEARCH", "images", "*=>[KNN 10 @v $v]", "PARAMS", 2, "v", image, "NOCONTENT", "DIALECT", 2)
            (vsim_ms, own), (graph_ms, others) = (timed(one.execute_command, "VSIM", "images", "FP32", image) for one in (client, graph))
            rounds.append({"knn_ms": knn_ms, "vsim_ms": vsim_ms, "graph_ms": graph_ms, "knn_over_graph": knn_ms / graph_ms,
                           "vsim_over_graph": vsim_ms / graph_ms, "vsim_found": len({*own} & {*true}), "graph_found": len({*others} & {*true})})
        figures = {name: round(sum(one[name] for one in rounds) / 10 / len(rounds), 3) if name.endswith("found") else median(one[name] for one in rounds)
                   for name in rounds[0]}
        record("search-images", command_line("real_search"), vectors=len(stored), **figures)


def real_search() -> None:
    """Search on real data, on one node.

    prose: passages of 200 words, in turn with Debian's RediSearch (redis-redisearch). The default text is Webster's dictionary of 1913 (dict-gcide).
    upkeep: what the index of those passages costs other requests. rows: an aggregation over all that a node of 1 GiB holds.
    images: the ten nearest of Fashion-MNIST (Xiao, Rasul & Vollgraf 2017; dataset-fashion-mnist), in turn with the graph of a Redis 8 vector set (--redis).
    """
    parts = {"prose": prose, "upkeep": upkeep, "rows": rows, "images": images}
    parser = parser_for("real_search", real_search.__doc__, parts=parts)
    parser.add_argument("--text", type=pathlib.Path, default=pathlib.Path("/usr/share/dictd/gcide.dict.dz"), help="plain, or compressed by gzip")
    parser.add_argument("--passages", type=int, default=50_000)
    parser.add_argument("--module", type=pathlib.Path, default=pathlib.Path("/usr/lib/redis/modules/redisearch.so"))
    parser.add_argument("--images", type=pathlib.Path, default=pathlib.Path("/usr/share/datasets/fashion-mnist"))
    parser.add_argument("--vectors", type=int, default=60_000)
    parser.add_argument("--redis", help="a redis-server with vector sets")
    parser.add_argument("--shards", type=int, default=0)
    parser.add_argument("--flags", default="", help="of the node, such as '--tiering yes'")
    options = parser.parse_args()
    needs = {"prose": (options.text, options.module), "upkeep": (options.text,), "rows": (), "images": (options.images, options.redis or "--redis")}
    for name in options.only:
        missing = [str(path) for path in needs[name] if not pathlib.Path(path).exists()]
        print(f"{name} is skipped: it needs {' and '.join(missing)}") if missing else parts[name](options)
