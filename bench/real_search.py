"""Search on real data, on one node.

prose: passages of 200 words from a text, in turn with Debian's RediSearch (redis-redisearch). The default text is Webster's dictionary of 1913 (dict-gcide).
upkeep: what the index of those passages costs other requests. rows: an aggregation over all that a node of 1 GiB holds.
images: the ten nearest of Fashion-MNIST (Xiao, Rasul & Vollgraf 2017; dataset-fashion-mnist), in turn with the graph of a Redis 8 vector set (--redis).
"""

import argparse
import array
import collections
import contextlib
import gzip
import pathlib
import random
import re
import time
from collections.abc import Iterator
from typing import Any

import redis

from beside_redis import RedisServer
from harness import Cluster, wait_until
from heap_load import resident_bytes
from record import command_line, record
from search import median, send, timed

PASSAGE_WORDS = 200
PIXELS = 784
INDEX = "FT.CREATE prose PREFIX 1 p: SCHEMA body TEXT".split()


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
    with contextlib.closing(Cluster(1, options.flags.split(), options.shards)) as cluster:
        node = cluster.start()[1]
        send(node.client(), (["HSET", f"p:{number}", "body", text] for number, text in enumerate(texts)))
        node.client(socket_timeout=None).save()
        yield node


def is_indexing(client: Any) -> bool:
    info = client.execute_command("FT.INFO", "prose")
    return bool(info[info.index("indexing") + 1])


def prose(options: argparse.Namespace) -> None:
    texts = passages(options)
    with node_with(texts, options) as node, contextlib.closing(RedisServer("--loadmodule", str(options.module), "NOGC", "TIMEOUT", "0")) as other:
        other.wait_ready()
        client, peer = node.client(), redis.Redis("127.0.0.1", other.port, decode_responses=True)
        before = client.info("memory")["used_memory"], resident_bytes(other)
        client.execute_command(*INDEX)
        wait_until(lambda: not is_indexing(client), "the index", 3600, 0.2)
        peer.execute_command(*"FT.CREATE prose SCHEMA body TEXT".split())
        send(peer, (["FT.ADD", "prose", f"p:{number}", 1, "NOSAVE", "FIELDS", "body", text] for number, text in enumerate(texts)))
        own_bytes, peer_bytes = client.info("memory")["used_memory"] - before[0], resident_bytes(other) - before[1]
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
        client.execute_command(*INDEX)
        during: list[float] = []
        while not during or is_indexing(client):
            during += [timed(client.set, "other", 1)[0] for _ in range(50)]
        seconds = time.perf_counter() - began
        indexed = figures()
        record("search-upkeep", command_line("real_search"), passages=len(texts),
               build_s=round(seconds, 1), set_over_usual=round(median(during) / usual_ms, 2), other_field_over_plain=round(indexed[0] / plain[0], 2),
               restart_s=indexed[1], restart_over_plain=round(indexed[1] / plain[1], 2))


def rows(options: argparse.Namespace) -> None:
    with contextlib.closing(Cluster(1, ["--memory-limit", "1gb", *options.flags.split()], options.shards)) as cluster:
        client = cluster.start()[1].client(socket_timeout=None)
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
    with contextlib.closing(Cluster(1, options.flags.split(), options.shards)) as cluster, contextlib.closing(RedisServer(program=options.redis)) as other:
        other.wait_ready()
        client, graph = cluster.start()[1].client(socket_timeout=None), redis.Redis("127.0.0.1", other.port, decode_responses=True)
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


def main() -> None:
    parts = {"prose": prose, "upkeep": upkeep, "rows": rows, "images": images}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=parts, default=list(parts))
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


if __name__ == "__main__":
    main()
