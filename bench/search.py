"""Search on one node.

vectors: the ten nearest by cosine, in turn with pgvector's exact scan (--postgres) and the graph of a Redis 8 vector set (--redis).
lookups: by tag and by range among many keys, over the same among a hundredth of them. writes: HSET with an index, and beside one, over HSET without.
"""

import argparse
import array
import contextlib
import functools
import json
import os
import pathlib
import random
import shutil
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import redis

from beside_redis import RedisServer
from harness import BINARY, Cluster, wait_until
from record import command_line, record

DIMENSIONS = 768
INDEX = "FT.CREATE items PREFIX 1 item: SCHEMA t TAG n NUMERIC".split()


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
        cluster = stack.enter_context(contextlib.closing(Cluster(1)))
        client = cluster.start()[1].client()
        client.execute_command(*f"FT.CREATE items SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM {DIMENSIONS} DISTANCE_METRIC COSINE".split())
        sql = options.postgres and stack.enter_context(postgres(options.postgres, pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))))
        graph = options.redis and redis.Redis("127.0.0.1", stack.enter_context(contextlib.closing(RedisServer(program=options.redis))).port)
        for before, size in zip([0, *options.sizes], options.sizes):
            send(client, (["HSET", key, "v", blob(key)] for key in range(before, size)))
            client.save()
            if sql:
                sql("COPY items FROM stdin;\n" + "".join(f"{key}\t{vector(key)}\n" for key in range(before, size)) + "\\.\nVACUUM ANALYZE; SELECT 1;")
            if graph := size <= options.graph_size_max and graph:
                wait_until(graph.ping, "Redis")
                send(graph, (["VADD", "items", "FP32", blob(key), key] for key in range(before, size)))
            rounds = [nearest(client, sql, graph, size + number) for number in range(21)]
            record("search-vectors", command_line("search"), vectors=size, **{name: median(one[name] for one in rounds) for name in rounds[0]})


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


def rate(node: Any, command: str, *flags: object) -> float:
    words = [BINARY, "bench", "--json", "--url", node.url(), "--command", command, *(flags or ["--warm-up", "200ms", "--duration", "1s"])]
    return float(json.loads(subprocess.check_output(list(map(str, words))))["per_second"])


def lookups(options: argparse.Namespace) -> None:
    with contextlib.closing(Cluster(1)) as large, contextlib.closing(Cluster(1)) as small:
        for cluster, keys in (large, options.keys), (small, options.keys // 100):
            client = cluster.start()[1].client()
            client.execute_command(*INDEX)
            for first in range(0, keys, 1000):
                client.eval("for i = ARGV[1], ARGV[1] + 999 do redis.call('HSET', 'item:' .. i, 't', i % ARGV[2], 'n', i % ARGV[2]) end", 0, first, keys // 10)
            client.save()
        for query in "@t:{$x}", "@n:[$x,$x]":
            ask = functools.partial(timed, lambda client, most: send(client, (
                ["FT.SEARCH", "items", query, "PARAMS", 2, "x", random.randrange(most), "LIMIT", 0, 0, "DIALECT", 2] for _ in range(3000))))  # noqa: B023
            ratios = [ask(large[1].client(), options.keys // 10)[0] / ask(small[1].client(), options.keys // 1000)[0] for _ in range(options.rounds)]
            record("search-lookups", command_line("search"), query=query, time_over_hundredth=median(ratios))


def writes(options: argparse.Namespace) -> None:
    with contextlib.closing(Cluster(1)) as indexed, contextlib.closing(Cluster(1)) as plain:
        plain.start()
        indexed.start()[1].client().execute_command(*INDEX)
        for prefix, depth in ("item", 1), ("item", 16), ("other", 16):
            load = f"HSET {prefix}:{{key}} t {{number:100}} n {{number:1000000}}", "--keys", 100_000, "--pipeline", depth, "--duration", "1s"
            ratios = [rate(plain[1], *load, "--seed", seed) / rate(indexed[1], *load, "--seed", seed) for seed in range(options.rounds)]
            record("search-writes", command_line("search"), is_indexed=prefix == "item", pipeline=depth, cost=median(ratios))


def main() -> None:
    parts = {"vectors": vectors, "lookups": lookups, "writes": writes}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=parts, default=list(parts))
    parser.add_argument("--sizes", type=int, nargs="+", default=[1000, 10_000, 100_000], help="numbers of vectors, rising")
    parser.add_argument("--graph-size-max", type=int, default=100_000)
    parser.add_argument("--postgres", type=pathlib.Path, help="the programs of a PostgreSQL 16 or later that has pgvector")
    parser.add_argument("--redis", help="a redis-server with vector sets")
    parser.add_argument("--keys", type=int, default=1_000_000)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    for name in options.only:
        parts[name](options)


if __name__ == "__main__":
    main()
