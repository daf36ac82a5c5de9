"""Measures what the nodes use, and how fast a node answers beside a reference."""

import os
import pathlib
import statistics
import time

from harness import wait_until

PROBES = 40


def usage(node):
    process = pathlib.Path(f"/proc/{node.process.pid}")
    size, resident = (int(pages) * os.sysconf("SC_PAGE_SIZE") for pages in (process / "statm").read_text().split()[:2])
    files = wait_until(lambda: [path.stat().st_size for path in node.data.rglob("*") if path.is_file()], "a list of the node's files")
    with node.client() as client:
        info = client.info()
    return {"allocated_bytes": info["used_memory"], "resident_bytes": resident, "address_space_bytes": size, "data_bytes": info["mem_counted_for_evict"],
            "descriptors": len(os.listdir(process / "fd")), "threads": len(os.listdir(process / "task")), "files": len(files), "file_bytes": sum(files),
            "evicted_keys": info["evicted_keys"]}


def _microseconds(client, command):
    start = time.perf_counter_ns()
    client.execute_command(*command)
    return (time.perf_counter_ns() - start) // 1000


def latency(node, reference):
    """Percentiles in microseconds, each as [node, reference]. The two are asked in turns, so a busy machine slows both."""
    result = {}
    with node.client() as ours, reference.client() as theirs:
        for name, command in ("write", ("SET", "probe", "x")), ("read", ("GET", "probe")):
            turns = [(_microseconds(ours, command), _microseconds(theirs, command)) for _ in range(PROBES)]
            deciles = [statistics.quantiles(times, n=10) for times in zip(*turns)]
            result |= {f"{name}_p50": [of[4] for of in deciles], f"{name}_p90": [of[8] for of in deciles]}
    return result
