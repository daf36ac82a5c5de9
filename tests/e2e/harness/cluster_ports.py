"""What Cluster clients connect to: the cluster ports of nodes, or a Redis Cluster."""

from .ports import free_ports
from .resp import Wire
from .waiting import wait_until


def open_cluster_ports(cluster):
    """Before the nodes start. Returns the ports, in the order of the nodes."""
    ports = free_ports(len(cluster.nodes))
    for node, port in zip(cluster.nodes, ports):
        node.flags += ["--cluster-port", str(port)]
    return ports


def primaries_at(port):
    """The ports that CLUSTER SLOTS names as primaries."""
    with Wire(port) as wire:
        return sorted({int(slots[2][1][1:]) for slots in wire.ask("CLUSTER", "SLOTS")})


def wait_for_primaries(ports, count):
    wait_until(lambda: all(len(primaries_at(port)) == count for port in ports), f"all nodes to show {count} primaries")


def routed(port, *words):
    """The reply to a command, after its redirections."""
    with Wire(port) as wire:
        reply = wire.ask(*words)
    return routed(int(reply.rsplit(":", 1)[1]), *words) if str(reply).startswith("-MOVED") else reply


def start_redis_cluster(test, *flags, **options):
    """Three primaries, which end with the ClusterTest. Returns their ports."""
    buses = free_ports(3)
    ports = [test.start_redis("--cluster-enabled", "yes", "--cluster-port", str(bus), *flags, **options).port for bus in buses]
    for i, port in enumerate(ports):
        routed(port, "CLUSTER", "ADDSLOTSRANGE", 16384 * i // 3, 16384 * (i + 1) // 3 - 1)
        routed(port, "CLUSTER", "SET-CONFIG-EPOCH", i + 1)
        routed(port, "CLUSTER", "MEET", "127.0.0.1", ports[0], buses[0])
    wait_until(lambda: all("cluster_state:ok" in routed(port, "CLUSTER", "INFO") for port in ports), "the Redis Cluster to form")
    return ports
