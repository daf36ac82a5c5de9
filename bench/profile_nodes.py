"""Where the processor time of a request goes, by layer, on the leader and on a follower of three nodes.

Each load runs twice, because sampling slows the nodes: alone for the time a request, and under perf for the shares of the layers.
"""

import collections
import dataclasses
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import servers
from harness import BINARY
from loads import APPLICATIONS, LOADS, Figures, Load, fill, measure, output_of
from profile_layers import LAYERS, Frame, innermost_function, layer_of, parse_frame
from record import append, build_of, command_line
from runner import parser_for
from tables import print_table, program

# A timer, since virtual machines often lack counters. With :uk perf fails where it may not see the kernel, instead of leaving it out.
PERF_RECORD = ["perf", "record", "--event", "cpu-clock:uk", "--freq", "1999", "--call-graph", "fp", "--no-buildid", "--no-bpf-event"]
SHAPES = {"50 clients": 1, "50 clients, pipelines of 16": 16}
PLAIN_ROWS = [name for name, load in APPLICATIONS.items() if load.templates and not load.leases and not load.tls]


@dataclasses.dataclass
class Profile:
    """Of a role under a load; the counters count samples."""

    total_us: float
    layers: collections.Counter[str] = dataclasses.field(default_factory=collections.Counter)
    in_kernel: collections.Counter[str] = dataclasses.field(default_factory=collections.Counter)
    functions: collections.Counter[tuple[str, str]] = dataclasses.field(default_factory=collections.Counter)

    def add(self, stack: list[Frame]) -> None:
        layer = layer_of(stack)
        self.layers.update([layer, "all"])
        self.in_kernel.update([layer, "all"] if stack[0].in_kernel else [])
        self.functions[layer, innermost_function(stack)] += 1

    def us(self, samples: int) -> float:
        return round(self.total_us * samples / max(1, self.layers["all"]), 3)

    def cell(self, layer: str) -> str:
        return f"{self.us(self.layers[layer]):.2f} {self.in_kernel[layer] / max(1, self.layers[layer]):4.0%}"

    def figures(self) -> Figures:
        return {layer: self.us(self.layers[layer]) for layer in [*LAYERS, "all"]} | {"kernel": self.us(self.in_kernel["all"])}


def check_perf(path: str) -> None:
    if not shutil.which("perf"):
        sys.exit("perf is missing: `./dev bench profile` installs it, Debian's linux-perf")
    said = subprocess.run([*PERF_RECORD, "--output", path, "true"], capture_output=True, text=True)
    if said.returncode != 0:
        sys.exit(f"{said.stderr}\nperf may not sample here. It needs root, or `sysctl kernel.perf_event_paranoid=1`; a container needs CAP_PERFMON too.")


def stacks(path: str) -> Iterator[tuple[int, list[Frame]]]:
    for sample in output_of("perf", "script", "--input", path, "--no-inline", "--fields", "pid,ip,sym,dso").split("\n\n"):
        lines = sample.strip().splitlines()
        if len(lines) > 1 and "perf_event_task_sched" not in sample:  # that is perf's own work
            yield int(lines[0]), [parse_frame(line) for line in lines[1:]]


def profile(server: servers.Server, load: Load, seconds: float, path: str) -> dict[str, Profile]:
    port = server.leader_port()
    figures = measure(server, load, seconds)
    with ThreadPoolExecutor() as pool:
        perf = pool.submit(output_of, *PERF_RECORD, "--output", path, "--pid", ",".join(map(str, server.pids.values())), "sleep", seconds)
        measure(server, load, seconds)
        perf.result()
    if server.leader_port() != port:
        sys.exit("the leader changed during the run: repeat it on an idle machine")
    roles = {role: Profile(figures[f"{role}_us"]) for role in ("leader", "follower")}
    for pid, stack in stacks(path):
        roles["leader" if pid == server.pids[port] else "follower"].add(stack)
    return roles


def print_profiles(title: str, columns: dict[str, Profile], functions: int) -> None:
    print_table(f"{title}: microseconds a request, and the kernel's share of them",
                [["layer", *columns], *([layer, *(one.cell(layer) for one in columns.values())] for layer in [*LAYERS, "all"])])
    if functions > 0:
        for name, one in columns.items():
            rows = [[function, layer, f"{one.us(samples):.3f}"] for (layer, function), samples in one.functions.most_common(functions)]
            print_table(f"{title}: {name}", [["function", "layer", "microseconds"], *rows])


def main() -> None:
    parser = parser_for("profile", __doc__, seconds=6)
    parser.add_argument("--command", choices=["SET", "GET"], default="SET")
    parser.add_argument("--rows", nargs="+", choices=PLAIN_ROWS, metavar="ROW", help="loads of `applications` instead: " + ", ".join(PLAIN_ROWS))
    parser.add_argument("--before", type=program, metavar="BINARY", help="another Coterie, in columns of its own")
    parser.add_argument("--functions", type=int, default=0, metavar="N", help="list the N functions that take the most, too")
    arguments = parser.parse_args()
    binaries = ({", before": arguments.before} if arguments.before else {}) | {"": BINARY}
    results = {}
    with ExitStack() as stack:
        path = stack.enter_context(tempfile.TemporaryDirectory(prefix="coterie-profile-")) + "/perf.data"
        check_perf(path)
        clusters = {suffix: servers.coterie(stack, binary) for suffix, binary in binaries.items()}
        for cluster in clusters.values():
            fill(cluster)
        plain = LOADS[arguments.command.lower()]
        shapes = [plain._replace(title=f"{plain.title}, {shape}", pipeline=pipeline) for shape, pipeline in SHAPES.items()]
        for load in [LOADS[row] for row in arguments.rows] if arguments.rows else shapes:
            profiles = {suffix: profile(cluster, load, arguments.seconds, path) for suffix, cluster in clusters.items()}
            columns = {role + suffix: roles[role] for role in ("leader", "follower") for suffix, roles in profiles.items()}
            print_profiles(load.title, columns, arguments.functions)
            results[load.title] = {name: one.figures() for name, one in columns.items()}
    append("profile", command_line("profile"), microseconds=results, before_build=arguments.before and build_of(arguments.before))
