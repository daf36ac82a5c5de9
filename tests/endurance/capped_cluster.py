"""The cluster of an endurance run: three nodes under a memory cap, with TLS, encryption at rest and eviction."""

import os

from harness import Authority, Cluster

ADDRESS_SPACE_BYTES = 768 << 20


class CappedCluster(Cluster):
    def __init__(self):
        super().__init__(3, ["--maxmemory", "24mb", "--maxmemory-policy", "volatile-lru"])
        self.authority = Authority(self.directory, "clients")
        self._peers = Authority(self.directory, "peers")
        self.flags += [*self.authority.issue("server").flags(), "--tls-mode", "optional", "--tls-peer-ca-cert-file", str(self._peers.certificate)]
        self.survivor = self[1]  # never restarted, so that its leaks add up
        for node in self.nodes:
            self._equip(node)

    def others(self):
        return [node for node in self.members() if node is not self.survivor]

    def new_node(self, read_replica=False, flags=()):
        return self._equip(super().new_node(read_replica, flags))

    def write_new_key(self, node):
        path = self.directory / f"{node.number}.key"
        previous = path.read_text().split()[:1] if path.exists() else []
        path.write_text("\n".join([os.urandom(32).hex(), *previous]))
        return path

    def _equip(self, node):
        identity = self._peers.issue(f"node{node.number}", names=[f"URI:coterie://node/{node.number}"])
        node.flags += [*identity.flags("--tls-peer"), "--encryption-key-file", str(self.write_new_key(node))]
        node.started_by = ["prlimit", f"--as={ADDRESS_SPACE_BYTES}"]
        return node
