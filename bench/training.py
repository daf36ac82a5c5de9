"""The work from which `./dev optimize` takes its profile. It measures nothing.

The compiler favours the paths that run here, so the loads are varied: those of `applications`, all common data types, a feed, TLS, shards, and a restart.
"""

import sys
from collections.abc import Iterator
from contextlib import contextmanager

import servers
from loads import APPLICATIONS, DATA_TYPES, LOADS, Load, coterie_bench, fill, measure
from runner import parser_for
from harness import Cluster, use_tls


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
    for load in APPLICATIONS.values():
        if load.templates:
            servers.set_leases(server, load.leases)
            measure(server, load._replace(generator="coterie"), seconds)
    for templates in DATA_TYPES:
        for keys in (5000, 2):
            coterie_bench(cluster.leader().url(), Load("a data type", templates, pipeline=8, keys=keys), "--requests", round(seconds * 50_000))
    cluster.leader().client().execute_command("FEED", "CREATE", "changes", "PREFIX", "", "MAXBYTES", 1 << 20)
    measure(server, LOADS["set-pipelined"], seconds)
    follower = cluster.followers()[0]
    follower.terminate()
    follower.start()
    cluster.wait_ready()


def main() -> None:
    seconds = parser_for("training", __doc__, seconds=1.5).parse_args().seconds
    with ending_cleanly(Cluster(3)) as cluster:
        train_plain(cluster, seconds)
    with ending_cleanly(Cluster(3)) as cluster:
        certificates = use_tls(cluster)
        measure(servers.of_tls_cluster(cluster.start(), certificates), LOADS["mixed-tls"], seconds)
    with ending_cleanly(Cluster(3, shards=3)) as cluster:
        server = servers.of_cluster(cluster.start())
        for load in (LOADS["mixed"], LOADS["set"], LOADS["set-pipelined"]._replace(clients=8), LOADS["multi"]):
            measure(server, load, seconds)
