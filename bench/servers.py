"""The servers that benchmarks compare, each on free ports of the loopback interface. They end with the ExitStack that they are given."""

import dataclasses
import os
import pathlib
import re
import shutil
import subprocess
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager

import redis

from harness import BINARY, Cluster, EtcdCluster, RedisServer, free_ports, use_tls, wait_until

CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache")
ENGINES = pathlib.Path(os.environ.get("COTERIE_ENGINES") or CACHE / "coterie/engines")  # where the tiers of tests install other programs
SYNC_ALWAYS = ("--appendonly", "yes", "--appendfsync", "always")
Route = Callable[[int], int]  # from a server's port to the one through which the other servers reach it


@dataclasses.dataclass
class Server:
    leader_port: Callable[[], int]  # asked before each run: leaders change
    pids: dict[int, int]  # by port; none for a server that somebody else has started
    scheme: str = "redis"
    after_writes: str = ""  # a command that makes them safe
    login: str = ""  # in a URL, before the host
    flags: Sequence[str] = ()  # for coterie bench


def processor_seconds(pid: int) -> float:
    """In user space and in the kernel, of all threads and of the children that have ended."""
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")


def cluster_seconds(*clusters: Cluster) -> float:
    """The processor time of all nodes that run."""
    return sum(processor_seconds(node.process.pid) for cluster in clusters for node in cluster.nodes if node.alive())


def resident_bytes_of(pid: int) -> int:
    return int(pathlib.Path(f"/proc/{pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE")


def io_counters(pid: int) -> dict[str, int]:
    return {name: int(count) for name, count in re.findall(r"(\w+): (\d+)", pathlib.Path(f"/proc/{pid}/io").read_text())}


def set_leases(server: Server, leases: bool) -> None:
    for port in server.pids:
        with redis.Redis("127.0.0.1", port) as client:
            if client.config_get("read-leases"):
                client.config_set("read-leases", "all" if leases else "off")


def wait_for_files(server: Server) -> None:
    """Until no snapshot or rewrite of the append-only file is under way, which would slow down the server that is measured next."""
    for port in server.pids:
        with redis.Redis("127.0.0.1", port) as client:
            wait_until(lambda: not any(map(client.info("persistence").get, ("rdb_bgsave_in_progress", "aof_rewrite_in_progress"))), "files to be written")


def running(port: int) -> Server:
    return Server(lambda: port, {})


def new_cluster(stack: ExitStack, binary: str = BINARY, flags: Sequence[str] = (), nodes: int = 3, shards: int = 0) -> Cluster:
    """It is not started yet."""
    cluster = stack.enter_context(closing(Cluster(nodes, flags, shards)))
    cluster.binary = binary
    return cluster


@contextmanager
def started(nodes: int = 3, flags: Sequence[str] = (), shards: int = 0) -> Iterator[Cluster]:
    with ExitStack() as stack:
        yield new_cluster(stack, BINARY, flags, nodes, shards).start()


def coterie(stack: ExitStack, binary: str = BINARY, flags: Sequence[str] = (), nodes: int = 3, shards: int = 0) -> Server:
    return of_cluster(new_cluster(stack, binary, flags, nodes, shards).start())


def of_cluster(cluster: Cluster) -> Server:
    return Server(lambda: int(cluster.leader().resp_port), {node.resp_port: node.process.pid for node in cluster.nodes})


def of_tls_cluster(cluster: Cluster, certificates: pathlib.Path) -> Server:
    return dataclasses.replace(of_cluster(cluster), scheme="rediss", flags=["--cacert", str(certificates / "ca.crt")])


def redis_alone(stack: ExitStack, *flags: str, program: str = "redis-server") -> Server:
    server = RedisServer(*flags, program=program)
    stack.callback(server.close)
    server.wait_ready()
    return Server(lambda: int(server.port), {server.port: server.process.pid})


def redis_always(stack: ExitStack, program: str = "redis-server") -> Server:
    return redis_alone(stack, *SYNC_ALWAYS, program=program)


def coterie_with_tls(stack: ExitStack, binary: str = BINARY) -> tuple[Server, pathlib.Path]:
    """TLS for clients and between the nodes. Also returns the folder of the certificates."""
    cluster = new_cluster(stack, binary)
    certificates = use_tls(cluster)
    return of_tls_cluster(cluster.start(), certificates), certificates


def redis_with_tls(stack: ExitStack, certificates: pathlib.Path, *flags: str, program: str = "redis-server") -> tuple[Server, Server]:
    """One process, at its plain port and at its TLS port."""
    port, own = free_ports(1)[0], certificates / "node-1"
    plain = redis_alone(stack, *flags, "--tls-port", str(port), "--tls-auth-clients", "no", "--tls-cert-file", str(own / "server.crt"),
                        "--tls-key-file", str(own / "server.key"), program=program)
    return plain, Server(lambda: int(port), {port: plain.pids[plain.leader_port()]}, scheme="rediss", flags=["--cacert", str(certificates / "ca.crt")])


def installed_peers() -> dict[str, str]:
    """The programs of Redis and Valkey that `./dev test --tier engines` has installed, and those on the PATH, by names such as "Redis 8.8"."""
    peers: dict[str, str] = {}
    for candidate in (ENGINES / "redis/bin/redis-server", ENGINES / "valkey/bin/valkey-server", "redis-server", "valkey-server"):
        if program := shutil.which(str(candidate)):
            if found := re.match(r"(\w+) .*v=(\d+\.\d+)", subprocess.run([program, "--version"], capture_output=True, text=True).stdout):
                peers.setdefault(" ".join(found.groups()), program)
    return peers


def has_tls(program: str) -> bool:
    """Redis and Valkey can be built without it."""
    return b"SSL_CTX_new" in pathlib.Path(program).read_bytes()


def redis_on_two_disks(stack: ExitStack, program: str, route: Route = int) -> Server:
    return redis_with_replicas(stack, "WAITAOF 1 1 0", *SYNC_ALWAYS, program=program, route=route)


def redis_with_replicas(stack: ExitStack, after_writes: str, *flags: str, program: str = "redis-server", route: Route = int) -> Server:
    primary = redis_alone(stack, *flags, "--repl-diskless-sync-delay", "0", program=program)
    primary.after_writes = after_writes
    for _ in range(2):
        primary.pids |= redis_alone(stack, *flags, "--replicaof", "127.0.0.1", str(route(primary.leader_port())), program=program).pids
    with redis.Redis("127.0.0.1", primary.leader_port()) as client:
        wait_until(lambda: client.wait(2, 100) == 2, "two replicas of Redis")
    return primary


def etcd(stack: ExitStack, route: Route = int) -> Server:
    cluster = EtcdCluster(3, route)
    stack.callback(cluster.close)
    return Server(cluster.leader_port, {port: process.pid for port, process in zip(cluster.ports, cluster.processes)}, scheme="etcd")
