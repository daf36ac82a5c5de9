"""Runs real nodes under mixed load and faults for hours, and checks that nothing is lost and nothing grows.

Exits with 0 if so, with 1 if not, and with 2 if there are too few samples to tell.
"""

import argparse
import concurrent.futures
import contextlib
import json
import pathlib
import shutil
import signal
import sys
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "e2e"))

import flatness  # noqa: E402
import sampling  # noqa: E402
from capped_cluster import CappedCluster  # noqa: E402
from faults import FAULTS  # noqa: E402
from harness import Cluster, wait_until  # noqa: E402
from workloads import WORKLOADS  # noqa: E402


class Run:
    def __init__(self, cluster, period_s, output):
        self.cluster, self.period_s, self.output = cluster, period_s, output
        self.workloads = [kind(cluster) for kind in WORKLOADS]
        self.running = []
        self.start = time.monotonic()

    def endure(self, seconds):
        """Runs whole rounds of faults, at least one, until the time is over."""
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(len(self.workloads)) as threads:
            self.running = [threads.submit(workload.run, stop) for workload in self.workloads]
            try:
                self._round()
                while time.monotonic() - self.start < seconds:
                    self._round()
            except BaseException:
                for workload in self.workloads:
                    workload.abandoned = True
                raise
            finally:
                stop.set()
        for workload, running in zip(self.workloads, self.running):
            running.result()
            workload.check_at_end()
            print(f"{type(workload).__name__}: {workload.steps} steps, {workload.commands} commands, {workload.retries} retries")
        print(f"No acknowledged write is lost, and all nodes have the digest {self.cluster.wait_same_state()}.")

    def _round(self):
        with contextlib.closing(Cluster(flags=["--election-timeout", "2s"])) as reference:  # a new one for each round, so that it cannot age
            reference.start()
            for fault in FAULTS:
                fault(self.cluster, lambda: self._work(0.2))
                self.cluster.wait_ready(self.cluster.members())
                self._work(0.4)
                self.cluster.make_leader(self.cluster.survivor)  # memory and latency depend on the role
                self._work(0.4)
                self._record(fault, reference)

    def _work(self, periods):
        """Lets the load run, and raises the failure of any workload."""
        for failed in concurrent.futures.wait(self.running, periods * self.period_s, concurrent.futures.FIRST_EXCEPTION).done:
            failed.result()

    def _record(self, fault, reference):
        for node in self.cluster.members():
            assert node.alive(), f"node {node.number} has exited with {node.process.returncode}"
        seconds, usage = round(time.monotonic() - self.start), sampling.usage(self.cluster.survivor)
        sample = {"seconds": seconds, "after": fault.__name__, "survivor": usage, "others": [sampling.usage(node) for node in self.cluster.others()],
                  "latency": wait_until(lambda: sampling.latency(self.cluster.survivor, reference.leader()), "a measurement of latency"),
                  "commands": sum(workload.commands for workload in self.workloads)}
        print(json.dumps(sample), file=self.output, flush=True)
        print(f"{seconds:5} s  {fault.__name__:16}{usage['allocated_bytes'] >> 20:4} MiB allocated, {usage['resident_bytes'] >> 20} MiB resident, "
              f"{usage['descriptors']} descriptors, {usage['files']} files", flush=True)


def run(path, seconds, period_s):
    with open(path, "w") as output, contextlib.closing(CappedCluster()) as cluster:
        try:
            Run(cluster.start(), period_s, output).endure(seconds)
        finally:
            logs = path.with_suffix(".logs")
            logs.mkdir(exist_ok=True)
            for log in cluster.directory.glob("*.log"):
                shutil.copy(log, logs)


def judge(path):
    samples = [json.loads(line) for line in path.read_text().splitlines()]
    if len(samples) < flatness.SAMPLES_MIN:
        print(f"{len(samples)} samples are too few to judge growth: run until there are {flatness.SAMPLES_MIN}.")
        return 2
    trends = flatness.trends(samples)
    print(f"{len(samples)} samples in {samples[-1]['seconds'] // 60} minutes. Medians of the second and the last quarter:", *trends, sep="\n")
    return 0 if all(trend.flat for trend in trends) else 1


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("samples", type=pathlib.Path, help="the file for the samples, as JSON lines; the nodes' logs go into a folder beside it")
    parser.add_argument("--minutes", type=float, default=120, help="how long to run [120]")
    parser.add_argument("--period", type=float, default=30, help="the seconds from one fault to the next [30]")
    parser.add_argument("--judge", action="store_true", help="run nothing, and judge the samples that the file already has")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the nodes are stopped too
    if not options.judge:
        run(options.samples, options.minutes * 60, options.period)
    return judge(options.samples)


if __name__ == "__main__":
    sys.exit(main())
