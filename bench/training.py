"""The work from which `./dev optimize` takes its profile. It measures nothing.

The compiler favours the paths that run here, so the loads are varied: those of `applications`, all common data types, a feed, TLS, shards, and a restart.
"""

import argparse
import sys
from collections.abc import Iterator
from contextlib import contextmanager

import servers
from applications import ROWS, set_leases
from harness import BINARY, Cluster
from loads import Load, fill, measure, output_of
from secured import use_tls

# Each runs on many small collections and on a few large ones.
DATA_TYPES = [
    ["3: RPUSH list:{key} {value}", "LPOP list:{key}", "LRANGE list:{key} 0 9", "LMOVE list:{key} list:{key} LEFT RIGHT"],
    ["3: HSET hash:{key} {number:5000} {value}", "HGET hash:{key} {number:5000}", "HINCRBY hash:{key} count 1", "HDEL hash:{key} {number:5000}"],
    ["3: SADD set:{key} m{number:5000}", "SISMEMBER set:{key} m{number:5000}", "SREM set:{key} m{number:5000}"],
    ["3: ZADD sorted:{key} {number:9999} m{number:5000}", "ZSCORE sorted:{key} m{number:5000}", "ZRANGE sorted:{key} 0 9", "ZPOPMIN sorted:{key}"],
    ["3: XADD stream:{key} * field {value}", "XRANGE stream:{key} - + COUNT 5", "PUBLISH {key} {value}"],
    ["SET cache:{key} {value} PX 200", "MGET cache:{key} {key}", "DEL cache:{key}", "EXISTS cache:{key}", "INCR number:{key}"],
]


@contextmanager
def ending_cleanly(cluster: Cluster) -> Iterator[Cluster]:
    """A node that is killed writes no profile."""
    try:
        yield cluster
        for node in cluster.nodes:
            if node.terminate() != 0:
                sys.exit(f"a node has failed:\n{node.log_text()}")
    finally:
        cluster.close()


def train_plain(cluster: Cluster, seconds: float) -> None:
    server = servers.of_cluster(cluster.start())
    fill(server)
    for row in ROWS.values():
        if row.load:
            set_leases(server, row.leases)
            measure(server, row.load, seconds)
    for templates in DATA_TYPES:
        for keys in (5000, 2):
            output_of(BINARY, "bench", "--url", cluster.leader().url(), "--command", *templates, "--keys", keys, "--pipeline", 8,
                      "--requests", round(seconds * 50_000))
    cluster.leader().client().execute_command("FEED", "CREATE", "changes", "PREFIX", "", "MAXBYTES", 1 << 20)
    measure(server, Load("SET", 50, 16), seconds)
    follower = cluster.followers()[0]
    follower.terminate()
    follower.start()
    cluster.wait_ready()


def main() -> None:
    parser = argparse.ArgumentParser(prog="bench/run training", description=__doc__)
    parser.add_argument("--seconds", type=float, default=1.5, help="for each load")
    seconds = parser.parse_args().seconds
    if seconds < 0.01:
        parser.error("--seconds takes 0.01 or more")
    with ending_cleanly(Cluster(3)) as cluster:
        train_plain(cluster, seconds)
    with ending_cleanly(Cluster(3)) as cluster:
        certificates = use_tls(cluster)
        measure(servers.of_tls_cluster(cluster.start(), certificates), Load("mixed", 50), seconds)
    with ending_cleanly(Cluster(3, shards=3)) as cluster:
        server = servers.of_cluster(cluster.start())
        for load in (Load("mixed", 50), Load("SET", 50), Load("SET", 8, 16), Load("MULTI", 50)):
            measure(server, load, seconds)


if __name__ == "__main__":
    main()
