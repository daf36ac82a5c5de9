"""What many waiting tasks of one Python client cost: connections and processor time while they are idle, and the time to serve them all.

The cluster has three nodes. Leases have their default of 15 s unless --ttl says otherwise.
"""

import argparse
import asyncio
import pathlib
import sys
import time
from collections.abc import Awaitable, Callable
from typing import Any

from harness import Cluster
from record import append, command_line
from runner import parser_for, within
from servers import cluster_seconds, started
from tables import print_table

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "python"))
import coterie.asyncio as recipes  # noqa: E402

# What the waiter with a number does, and what ends all waits.
Case = tuple[Callable[[int], Awaitable[object]], Callable[[], Awaitable[object]]]


async def lock(client: recipes.Client, count: int, ttl: float) -> Case:
    shared = recipes.Lock(client, "one", ttl=ttl)
    held = await shared.acquire()

    async def take_turn(_: int) -> None:
        await (await shared.acquire()).release()

    return take_turn, held.release


async def barrier(client: recipes.Client, count: int, ttl: float) -> Case:
    """The member that comes last is one of the `count`."""
    shared = recipes.Barrier(client, "one", count, ttl=ttl)
    return lambda i: shared.wait() if i else asyncio.sleep(0), shared.wait


async def observe(client: recipes.Client, count: int, ttl: float) -> Case:
    election = recipes.Election(client, "one", ttl=ttl)
    term = await election.campaign()
    return lambda _: election.observe(term.token), term.release


async def result(client: recipes.Client, count: int, ttl: float) -> Case:
    queue = recipes.Queue(client, "results")
    await queue.configure(max_results=count)
    ids = [job for first in range(0, count, 1000) for job in await queue.put_many([b""] * min(1000, count - first))]

    async def work() -> None:
        await (await queue.take(ttl=600)).ack()

    return lambda i: queue.result(ids[i]), lambda: asyncio.gather(*(work() for _ in ids))


CASES = {case.__name__: case for case in (lock, barrier, observe, result)}


async def measure(cluster: Cluster, name: str, arguments: argparse.Namespace) -> dict[str, Any]:
    # The user tells the client's connections from all others.
    cluster.leader().client().execute_command("ACL", "SETUSER", "waiter", "on", ">secret", "~*", "+@all")
    async with recipes.Client([node.url() for node in cluster.nodes], username="waiter", password="secret", timeout=120) as client:
        wait, end = await CASES[name](client, arguments.waiters, arguments.ttl)
        waiters = asyncio.gather(*map(wait, range(arguments.waiters)))
        await asyncio.sleep(0)
        await client.ping()  # it is behind the first call of each waiter
        if arguments.failover:
            cluster.leader().kill()
        await asyncio.sleep(10)
        nodes = [node for node in cluster.nodes if node.alive()]

        def clocks() -> list[float]:
            return [time.monotonic(), time.process_time(), cluster_seconds(cluster) / len(nodes)]

        before = clocks()
        await asyncio.sleep(arguments.seconds)
        idle, at_client, at_node = (late - early for early, late in zip(before, clocks()))
        connections = sum(one["user"] == "waiter" for one in nodes[0].client().client_list())  # of all nodes
        began = time.process_time()
        await end()
        await waiters
        return {"case": name, "connections": connections, "client_percent": round(100 * at_client / idle, 1), "node_percent": round(100 * at_node / idle, 1),
                "serving_us": round(1e6 * (time.process_time() - began) / arguments.waiters)}


def main() -> None:
    parser = parser_for("waiters", __doc__, seconds=15, seconds_min=1)
    parser.add_argument("--waiters", type=within(int, 2, 10_000), default=10_000)
    parser.add_argument("--ttl", type=float, default=15)
    parser.add_argument("--cases", nargs="+", choices=CASES, default=list(CASES))
    parser.add_argument("--shards", type=int, default=0)
    parser.add_argument("--failover", action="store_true", help="kill the leader once all wait")
    arguments = parser.parse_args()
    rows = []
    for name in arguments.cases:
        with started(shards=arguments.shards) as cluster:
            rows.append(asyncio.run(measure(cluster, name, arguments)))
    print_table(f"{arguments.waiters:,} waiters", [["case", "connections", "idle client, % of a core", "each node", "client's µs to serve one"],
                                                   *([str(value) for value in row.values()] for row in rows)])
    append("waiters", command_line("waiters"), waiters=arguments.waiters, rows=rows)
