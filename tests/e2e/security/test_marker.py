"""With TLS and encryption at rest, a value appears neither on any port of a cluster nor in its data directories. Without them it appears in both."""

import secrets

from harness import Authority, ClusterTest, Forwarder


class RecordingForwarder(Forwarder):
    def __init__(self, target_port):
        self.streams = []  # what has passed, for each direction of each connection
        super().__init__(target_port)

    def _watcher(self):
        self.streams.append(stream := bytearray())
        return stream.extend


class Marker(ClusterTest):
    def places_of_marker(self, encrypted):
        """Sends a marker through logs, snapshots and the transfer of a snapshot. Returns the kinds of ports and files in which it can be read."""
        cluster = self.cluster(start=False)
        ports = {kind: [RecordingForwarder(getattr(node, f"{kind}_port")) for node in cluster.nodes] for kind in ("resp", "http", "peer")}
        flags, listening = {}, {}
        for node, peer in zip(cluster.nodes, ports["peer"]):
            flags[node], listening[node] = ["--peer-listen", f"127.0.0.1:{node.peer_port}"], (node.resp_port, node.http_port)
            flags[node] += ["--snapshot-compression", "no"]  # it could hide the marker too
            node.peer_port = peer.port
        for forwarder in sum(ports.values(), []):
            self.addCleanup(forwarder.close)

        def start(node):
            """The node listens behind the forwarders, and everybody connects to them."""
            node.resp_port, node.http_port = listening[node]
            node.start(*flags[node])
            node.resp_port, node.http_port = (ports[kind][node.number - 1].port for kind in ("resp", "http"))

        if encrypted:
            clients, peers = Authority(cluster.directory, "clients"), Authority(cluster.directory, "peers")
            cluster.flags = [*clients.issue("server").flags(), *self.encryption_flags(), "--tls-peer-ca-cert-file", str(peers.certificate)]
            cluster.connect_with_tls(clients)
            for node in cluster.nodes:
                flags[node] += peers.issue(f"node{node.number}", names=[f"URI:coterie://node/{node.number}"]).flags("--tls-peer")
        for node in cluster.nodes:
            start(node)
        cluster.wait_ready()

        marker = secrets.token_hex(16)
        leader, (follower, other) = cluster.leader(), cluster.followers()
        other.kill()
        follower.client().set(f"saved {marker}", marker)
        leader.client().set("filler", bytes(9 << 20))  # more than the log keeps behind a snapshot
        leader.client().delete("filler")
        for node in (leader, follower):
            node.client().save()
        start(other)
        other.wait_logged("is installed")
        cluster.wait_ready()
        follower.client().rpush("logged", marker)
        for node in cluster.nodes:
            self.assertEqual([node.client().get(f"saved {marker}"), *node.client().lrange("logged", 0, -1)], [marker, marker])
        cluster.kill_all()

        contents = [(kind, stream) for kind, forwarders in ports.items() for forwarder in forwarders for stream in forwarder.streams]
        contents += [(path.suffix or path.name, path.read_bytes()) for node in cluster.nodes for path in node.data.rglob("*") if path.is_file()]
        self.assertLessEqual({"resp", "http", "peer", ".log", ".snap"}, {kind for kind, content in contents if content})
        return {kind for kind, content in contents if marker.encode() in content}

    def test_the_marker_is_nowhere_with_encryption(self):
        self.assertEqual(self.places_of_marker(encrypted=True), set())

    def test_the_marker_is_on_the_wire_and_on_the_disk_without_it(self):
        self.assertEqual(self.places_of_marker(encrypted=False), {"resp", "peer", ".log", ".snap"})
