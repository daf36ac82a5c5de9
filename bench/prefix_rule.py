"""BullMQ on a queue without a hash tag: three unsharded nodes, and four groups on six nodes without and with a prefix rule."""

import argparse
import pathlib
import statistics

import queues
import servers
from harness import Cluster
from record import append, command_line
from runner import parser_for
from tables import print_table

PREFIXES = "bull:warm-up:", "bull:measured:"  # of the queues in queue_bullmq.js
UNSHARDED, PLAIN, RULED = "not sharded", "sharded", "sharded, with the rule"


def jobs_a_second(cluster: Cluster, turn: int, share: float, arguments: argparse.Namespace) -> float:
    """The client goes to another node in each round, since a plain client does not know which node leads its queue."""
    server = servers.running(cluster.nodes[turn % len(cluster.nodes)].resp_port)
    return queues.bullmq_rate(server, round(arguments.jobs * share), arguments.npm_folder)


def main() -> None:
    parser = parser_for("prefix_rule", __doc__, rounds=6)
    parser.add_argument("--jobs", type=int, default=4_000, help="in each round; without the rule there is one round of a twentieth")
    parser.add_argument("--npm-folder", type=pathlib.Path, default=queues.NPM_FOLDER, help="where BullMQ is, or gets installed")
    arguments = parser.parse_args()
    queues.install_bullmq(arguments.npm_folder)
    with servers.started() as unsharded, servers.started(6, shards=4) as sharded:
        rates: dict[str, list[float]] = {UNSHARDED: [], PLAIN: [jobs_a_second(sharded, 0, 0.05, arguments)], RULED: []}
        for prefix in PREFIXES:
            sharded.shard("prefix", "add", prefix).check_returncode()
        for turn in range(arguments.rounds):
            rates[UNSHARDED].append(jobs_a_second(unsharded, turn, 1, arguments))
            rates[RULED].append(jobs_a_second(sharded, turn, 1, arguments))
    medians = {name: statistics.median(own) for name, own in rates.items()}
    cases = {name: {"per_s": rate, "ratio": rate / medians[UNSHARDED]} for name, rate in medians.items()}
    print_table("Jobs added and worked off in a second", [["", "median", "of unsharded", "lowest", "highest"]] + [
        [name, f"{one['per_s']:,.0f}", f"{one['ratio']:.2f}", f"{min(rates[name]):,.0f}", f"{max(rates[name]):,.0f}"] for name, one in cases.items()])
    append("prefix_rule", command_line("prefix_rule"), cases=cases)
