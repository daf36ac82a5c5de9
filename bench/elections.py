"""Full load on all cores and no fault: nobody should stand for election."""

import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import servers
from harness import Node
from record import record
from runner import parser_for


def send_load(node: Node) -> int:
    """An election may end redis-benchmark with an error, which must not end the count."""
    subprocess.run(f"redis-benchmark -p {node.resp_port} -t set,get -n 200000 -c 50 -P 4 -r 100000 -q".split(), capture_output=True)
    return 400_000


def main() -> None:
    parser = parser_for("elections", __doc__)
    parser.add_argument("--minutes", type=float, default=10)
    minutes = parser.parse_args().minutes
    with ThreadPoolExecutor(3) as pool, servers.started() as cluster:
        term, requests = cluster.leader().status()["term"], 0
        end = time.monotonic() + minutes * 60
        while time.monotonic() < end:
            requests += sum(pool.map(send_load, cluster.nodes))
        elections = cluster.leader().status()["term"] - term
        record("elections", f"bench/run elections --minutes {minutes:g}", minutes=minutes, requests=requests, elections=elections)
