"""A node under a hard limit of memory that has everything whose buffers could add up: many groups, several indexes, and several feeds."""

from harness import wait_until

LIMIT_BYTES = 300 << 20
GROUPS = 8
FEEDS = 8


def crowded_cluster(test, nodes=1):
    """Node 1 has the only copy of GROUPS groups. With three nodes, the last has that of one more."""
    cluster = test.cluster(nodes, start=False)
    for node in cluster.nodes:
        node.started_by = ["prlimit", f"--data={LIMIT_BYTES}"]
        node.flags = ["--zone", f"zone{node.number}"]
    client = cluster.start()[1].client()
    for count, node in [(GROUPS, 1), (1, nodes)][:nodes]:
        wait_until(lambda: client.execute_command("COTERIE", "SHARD", "ADD", count, "COPIES", 1, "ZONES", f"zone{node}"), "groups to be added")
        cluster.wait_settled()
    for number, kind in enumerate(["TEXT", "TAG", "TEXT"]):
        client.execute_command("FT.CREATE", f"hashes{number}", "SCHEMA", "field", kind, "7", kind)
    client.execute_command("FT.CREATE", "documents", "ON", "JSON", "SCHEMA", "$.field", "AS", "field", "TEXT")
    for number in range(FEEDS):  # with different entries
        client.execute_command("FEED", "CREATE", f"feed{number}", "PREFIX", "", "WHOLE", 8192 << number)
    return cluster


def fill(client, share):
    """With data that take that share of the ceiling."""
    for number in range(int(share * client.info("memory")["memory_ceiling"]) >> 20):
        client.set(f"filler{number}", "f" * 1_000_000)
