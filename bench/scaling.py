"""Writes a second of simulated clusters with a machine for each node, as a share of linear growth from the first size.

The costs are processor time. Set them so that three nodes agree with `bench/run shards`, with and without pipelines."""

import argparse

from loads import built, output_of
from record import command_line, record

# In the order of ClientKind in micro/scaling.cc.
KINDS = {
    "direct": "has keys of one group, and sends them to its leader",
    "plain": "stays with one node, and has any keys",
    "own": "has any keys, and sends them under ONCE to their leader, as Coterie's clients do",
}
FLAGS = {
    "clients": (50, "for each group"),
    "pipeline": (1, "SETs that a client sends at once"),
    "value-bytes": (64, "of each SET"),
    "milliseconds": (100, "of virtual time that are measured"),
    "request-ns": (3000, "for a request, at the node that its client is connected to"),
    "apply-ns": (1400, "for a write, at each replica"),
    "entry-ns": (40000, "for a log entry, at each replica"),
    "event-ns": (25000, "for a frame, a completion of the disk or a client's message, with the send that answers it"),
    "turn-ns": (10000, "for a turn of the event loop"),
    "kib-ns": (500, "for a KiB of frames, sent or received"),
    "sync-us": (200, "the mean time that a disk takes for a sync, one at a time"),
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--nodes", type=int, nargs="+", default=[3, 6, 12, 24, 48], help="the sizes of the clusters")
    parser.add_argument("--kinds", nargs="+", choices=KINDS, default=list(KINDS), help="; ".join(f"{kind}: {what}" for kind, what in KINDS.items()))
    for name, (default, meaning) in FLAGS.items():
        parser.add_argument(f"--{name}", type=int, default=default, help=meaning)
    given = vars(parser.parse_args())
    model = {name: given[name.replace("-", "_")] for name in FLAGS}
    if min(given["nodes"]) < 3 or min(model.values()) < 0 or min(model["clients"], model["pipeline"], model["milliseconds"]) < 1:
        parser.error("a cluster has 3 nodes or more, clients, pipelines and the time are 1 or more, and no cost is negative")
    program = built("scaling_bench")

    def rate(kind: str, nodes: int, sharded: bool) -> int:
        flags = model | {"nodes": nodes, "sharded": int(sharded), "kind": list(KINDS).index(kind)}
        words = [word for name, value in flags.items() for word in (f"--{name}", str(value))]
        return int(output_of(program, *words))

    for kind in given["kinds"]:
        rates = {nodes: rate(kind, nodes, True) for nodes in given["nodes"]}
        first = given["nodes"][0]
        sizes = [{"nodes": nodes, "writes_a_second": writes, "of_linear": round(writes / nodes / (rates[first] / first), 3)}
                 for nodes, writes in rates.items()]
        record("scaling", command_line("scaling"), kind=kind, model=model, one_group=rate(kind, 3, False), sizes=sizes)
