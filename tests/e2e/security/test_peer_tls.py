"""TLS between nodes: the move to it, who may join, reloads, and work that must not disturb the links."""

import contextlib
import os
import signal
import socket
import ssl
import struct
import tempfile

from harness import LONGER_THAN_SILENCE_S, PATIENCE_S, Authority, Background, ClusterTest, Counting, coterie, long_test, wait_until
from replication.test_long_work import loops_for, run_loops

WELCOME, UNKNOWN_NODE, TLS_REQUIRED, WRONG_CERTIFICATE = 0, 3, 5, 6


def of_node(authority, number, **options):
    return authority.issue(f"node{number}", names=[f"URI:coterie://node/{number}"], **options)


def links(node):
    return node.client().info("tls")


def terms(cluster):
    return [node.status()["term"] for node in cluster.nodes]


def preamble(sender, receiver):
    return struct.pack("<4sHHQQQ", b"COTP", 2, 0, sender, receiver, 42)


def verdict_on(connection):
    answer = connection.makefile("rb").read(16)
    return struct.unpack("<4sHHQ", answer)[2]


class PeerTlsTest(ClusterTest):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.authority = Authority(folder, "peers")
        cls.other_authority = Authority(folder, "others")
        cls.members = {number: of_node(cls.authority, number) for number in (1, 2, 3)}

    def install(self, node, identity=None, authorities=None):
        """Writes the node's own copies of its files, and returns the flags that name them."""
        identity = identity or self.members[node.number]
        contents = {"cert": identity.certificate.read_bytes(), "key": identity.key.read_bytes(),
                    "ca-cert": b"".join(one.certificate.read_bytes() for one in authorities or [self.authority])}
        flags = []
        for kind, content in contents.items():
            path = node.cluster.directory / f"{node.number}.{kind}"
            path.write_bytes(content)
            flags += [f"--tls-peer-{kind}-file", str(path)]
        return flags

    def secure_cluster(self, *flags):
        cluster = self.cluster(start=False, flags=flags)
        for node in cluster.nodes:
            node.start(*self.install(node))
        self.wait_encrypted(cluster.wait_ready())
        return cluster

    def wait_encrypted(self, cluster):
        wait_until(lambda: all(links(node)["tls_peer_links_encrypted"] == "yes" for node in cluster.nodes), "all links to use TLS")

    def lone_member(self):
        """Node 1 of three. The test plays the others."""
        node = self.cluster(start=False)[1]
        node.start(*self.install(node))
        wait_until(lambda: links(node), "node 1 to answer")
        return node

    def connect(self, node, identity, version=ssl.TLSVersion.TLSv1_3):
        context = self.authority.client_context(identity)
        context.check_hostname = False
        context.maximum_version = version
        connection = context.wrap_socket(socket.create_connection(("127.0.0.1", node.peer_port), timeout=PATIENCE_S))
        self.addCleanup(connection.close)
        return connection

    def introduce(self, node, identity, claimed, **options):
        connection = self.connect(node, identity, **options)
        connection.sendall(preamble(claimed, node.number))
        return verdict_on(connection)

    @long_test
    def test_a_running_cluster_moves_to_tls_without_an_error_or_a_lost_write(self):
        cluster = self.cluster()
        count = 0

        def restart(node, *flags):
            nonlocal count
            with Counting(cluster[node.number % 3 + 1].client(), count) as counting:
                self.assertEqual(node.terminate(), 0)
                node.start(*self.install(node), *flags)
                cluster.wait_ready()
                counting.wait_for_more()
            count = counting.count

        restart(cluster[1], "--tls-peer-mode", "optional")
        restart(cluster[2], "--tls-peer-mode", "optional")
        mixed = {"tls_peer_mode": "optional", "tls_peer_links_encrypted": "no",
                 "tls_peer_link2": {"outgoing": "tls", "incoming": "tls"}, "tls_peer_link3": {"outgoing": "plaintext", "incoming": "plaintext"}}
        wait_until(lambda: mixed.items() <= links(cluster[1]).items(), "node 1 to show which links are in plaintext")
        restart(cluster[3], "--tls-peer-mode", "optional")
        self.wait_encrypted(cluster)
        for node in cluster.nodes:
            restart(node)
        self.wait_encrypted(cluster)
        self.assertEqual([links(node)["tls_peer_mode"] for node in cluster.nodes], ["required"] * 3)
        self.assertEqual([int(node.client().get("count")) for node in cluster.nodes], [count] * 3)

    @long_test
    def test_a_wrong_authority_leaves_an_optional_link_in_plaintext_until_it_is_corrected(self):
        cluster = self.cluster(2, flags=["--tls-peer-mode", "optional"], start=False)
        cluster[1].start(*self.install(cluster[1]))
        cluster[2].start(*self.install(cluster[2], of_node(self.other_authority, 2), [self.authority, self.other_authority]))
        cluster.wait_ready()
        wait_until(lambda: links(cluster[1])["tls_peer_link2"] == {"outgoing": "plaintext", "incoming": "plaintext"}, "both links to be in plaintext")
        cluster[1].wait_logged("without TLS: the server's certificate (CN=node2) is from an authority that is not trusted")
        self.install(cluster[2])
        self.wait_encrypted(cluster)

    def test_a_certificate_must_name_the_member_that_connects(self):
        node = self.lone_member()
        self.assertEqual(self.introduce(node, self.members[2], 3), WRONG_CERTIFICATE)
        node.wait_logged("it says it is node 3, but the certificate (CN=node2) is for node 2, not for node 3")
        numbered_with_host = self.authority.issue("node22", names=["URI:coterie://node/22", "IP:127.0.0.1"])
        self.assertEqual(self.introduce(node, numbered_with_host, 2), WRONG_CERTIFICATE)
        self.assertEqual(self.introduce(node, numbered_with_host, 22), UNKNOWN_NODE)
        self.assertEqual(self.introduce(node, self.authority.issue("elsewhere", names=["DNS:db9.example"]), 2), WRONG_CERTIFICATE)
        node.wait_logged("is valid for db9.example, but names neither coterie://node/2 nor 127.0.0.1")
        self.assertEqual(links(node)["tls_peer_link2"]["incoming"], "down")

        self.assertEqual(self.introduce(node, self.members[2], 2, version=ssl.TLSVersion.TLSv1_2), WELCOME)
        self.assertEqual(self.introduce(node, self.authority.issue("by host", names=["IP:127.0.0.1", "URI:spiffe://a/b"]), 3), WELCOME)
        self.assertEqual([links(node)[f"tls_peer_link{n}"]["incoming"] for n in (2, 3)], ["tls", "tls"])

    def test_an_invalid_certificate_or_none_is_refused_with_the_cause(self):
        node = self.lone_member()
        for identity, cause in [(of_node(self.other_authority, 2), "is from an authority that is not trusted (CN=others)"),
                                (of_node(self.authority, 2, days=(-9, -1)), "(CN=node2) expired on"),
                                (None, "sent no certificate")]:
            with self.assertRaises(OSError):
                self.introduce(node, identity, 2)
            node.wait_logged(cause)
        with socket.create_connection(("127.0.0.1", node.peer_port), timeout=PATIENCE_S) as plain:
            plain.sendall(preamble(2, 1))
            self.assertEqual(verdict_on(plain), TLS_REQUIRED)
        node.wait_logged("plaintext to a TLS port")
        self.assertEqual(links(node)["tls_peer_link2"]["incoming"], "down")

    def test_a_node_sends_nothing_to_the_wrong_member_and_never_falls_back(self):
        node = self.lone_member()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.members[3].certificate, self.members[3].key)
        with socket.create_server(("127.0.0.1", node.cluster[2].peer_port)) as listener:
            listener.settimeout(PATIENCE_S)
            with context.wrap_socket(listener.accept()[0], server_side=True) as connection, contextlib.suppress(ConnectionError, ssl.SSLEOFError):
                self.assertEqual(connection.recv(32), b"")
            node.wait_logged("the certificate (CN=node3) is for node 3, not for node 2")
            for _ in range(2):
                with listener.accept()[0] as connection:
                    self.assertEqual(connection.recv(1), b"\x16")

    def test_both_logs_say_why_a_stranger_or_a_node_without_tls_cannot_join(self):
        member = self.lone_member()
        plain = member.cluster[2].start()
        plain.wait_logged("refused by node 1: it accepts only TLS")
        plain.wait_logged("it speaks TLS, and this node has no --tls-peer-cert-file")
        member.wait_logged("has it no --tls-peer-cert-file?")

        larger = self.cluster(4, start=False)
        larger[1].peer_port = member.peer_port
        stranger = larger[4].start(*self.install(larger[4], of_node(self.authority, 4)))
        stranger.wait_logged("refused by node 1: this node is not named in its cluster")
        member.wait_logged("it says it is node 4, which is not in our cluster")

    def test_the_settings_and_the_own_certificate_are_checked_at_start(self):
        def check(identity, *more, cluster="1=10.0.0.1:7579,2=10.0.0.2:7579"):
            files = [*identity.flags("--tls-peer"), "--tls-peer-ca-cert-file", self.authority.certificate] if identity else []
            done = coterie("serve", "--check-config", "--cluster", cluster, *files, *more)
            return done.returncode, done.stderr

        own, by_host = self.members[1], self.authority.issue("db1", names=["IP:10.0.0.1"])
        self.assertEqual(check(own), (0, ""))
        self.assertEqual(check(by_host), (0, ""))
        named = "1=db1.nodes.example:7579,2=db2.nodes.example:7579"  # only checked: nothing is looked up
        self.assertEqual(check(self.authority.issue("db1", names=["DNS:db1.nodes.example"]), cluster=named), (0, ""))
        clients = [*own.flags(), "--tls-ca-cert-file"]
        self.assertEqual(check(own, *clients, self.other_authority.certificate), (0, ""))
        for (code, message), expected_code, cause in [
            (check(own, "--tls-peer-mode", "optional"), 64, "--insecure-network"),
            (check(own, "--tls-peer-mode", "on"), 64, "is not one of required|optional"),
            (check(None, "--tls-peer-mode", "required"), 64, "--tls-peer-mode needs --tls-peer-cert-file"),
            (check(None, *own.flags("--tls-peer")), 64, "needs --tls-peer-ca-cert-file"),
            (check(own, cluster=""), 64, "needs --cluster"),
            (check(self.members[2]), 64, "is for node 2, not for node 1"),
            (check(by_host, "--node", "2"), 64, "names neither coterie://node/2 nor 10.0.0.2"),
            (check(self.authority.issue("any", names=["DNS:*.nodes.example"]), cluster=named), 64, "Wildcards and the common name do not count"),
            (check(self.authority.issue("db1.nodes.example", names=()), cluster=named), 64, "Wildcards and the common name do not count"),
            (check(of_node(self.other_authority, 1)), 64, "authority that is not trusted"),
            (check(of_node(self.authority, 1, usage="serverAuth")), 64, "lacks clientAuth"),
            (check(by_host, cluster="1=10.0.0.1:7579,2=10.0.0.1:7580"), 0, "also valid for node 2"),
            (check(by_host, *clients, self.authority.certificate), 64, "share an authority"),
            (check(by_host, *clients, self.authority.certificate, "--insecure-network"), 0, ""),
        ]:
            self.assertIn(cause, message)
            self.assertEqual(code, expected_code, message)

    @long_test
    def test_an_authority_is_replaced_without_a_restart_or_an_election(self):
        cluster = self.secure_cluster()
        before, new = terms(cluster), self.other_authority
        renewed = {number: of_node(new, number) for number in self.members}
        steps = [(self.members, [self.authority, new]), (renewed, [self.authority, new]), (renewed, [new])]
        for count, (identities, authorities) in enumerate(steps, start=1):
            reloads = {node: links(node)["tls_peer_reloads"] for node in cluster.nodes}
            for node in cluster.nodes:
                self.install(node, identities[node.number], authorities)
                node.send(signal.SIGHUP)
            wait_until(lambda: all(links(node)["tls_peer_reloads"] > reloads[node] for node in cluster.nodes), "all nodes to reload")
            cluster[count].client().incr("count")
            for node in cluster.nodes:
                wait_until(lambda: node.log_text().rpartition("has reloaded")[2].count("with TLS") >= 2, f"node {node.number} to reopen its links")
            self.wait_encrypted(cluster)
        self.assertEqual([node.client().get("count") for node in cluster.nodes], ["3"] * 3)
        self.assertEqual(terms(cluster), before)
        self.assertNotIn("the leader's connection closed", "".join(node.log_text() for node in cluster.nodes))

    @long_test
    def test_a_link_does_not_outlive_its_authority(self):
        cluster = self.cluster(2, start=False)
        both = [self.authority, self.other_authority]
        cluster[1].start(*self.install(cluster[1], authorities=both))
        cluster[2].start(*self.install(cluster[2], of_node(self.other_authority, 2), both))
        self.wait_encrypted(cluster)
        self.install(cluster[1], self.members[2])
        cluster[1].send(signal.SIGHUP)
        cluster[1].wait_logged("keeps its old certificates, because the certificate (CN=node2) is for node 2, not for node 1")
        self.assertEqual(links(cluster[1])["tls_peer_links_encrypted"], "yes")
        self.install(cluster[1])
        cluster[1].wait_logged("is from an authority that is not trusted")
        wait_until(lambda: links(cluster[1])["tls_peer_link2"] == {"outgoing": "down", "incoming": "down"}, "both links to close")

    @long_test
    def test_a_long_command_causes_no_election(self):
        cluster = self.secure_cluster()
        leader, before = cluster.leader(), terms(cluster)
        count = loops_for(leader, LONGER_THAN_SILENCE_S)
        self.assertEqual(len(run_loops(leader, "EVAL_RO", count)), count)
        leader.client().set("key", "value")
        self.assertEqual(terms(cluster), before)
        self.assertNotIn("lost the connection", leader.log_text())

    @long_test
    def test_a_member_gets_a_large_snapshot_while_strangers_crowd_the_port(self):
        cluster = self.secure_cluster()
        leader, follower = cluster.leader(), cluster.followers()[0]
        term = leader.status()["term"]
        follower.kill()
        for number in range(3):
            leader.client().set(f"key{number}", os.urandom(5 << 20))
        leader.client().save()

        hello = ssl.MemoryBIO()
        with contextlib.suppress(ssl.SSLWantReadError):
            self.authority.client_context().wrap_bio(ssl.MemoryBIO(), hello, server_hostname="localhost").do_handshake()
        openings, held = [b"", b"\x16\x03", hello.read()], []

        def crowd(stop):
            """Begins handshakes faster than the node can answer them, and finishes none."""
            while not stop.wait(0.002):
                for opening in openings:
                    held.append(socket.create_connection(("127.0.0.1", leader.peer_port), timeout=PATIENCE_S, source_address=("127.0.0.2", 0)))
                    with contextlib.suppress(ConnectionError):
                        held[-1].sendall(opening)
                while len(held) > 96:
                    held.pop(0).close()
            for connection in held:
                connection.close()

        with Background(crowd):
            leader.wait_logged("made room for a new one")
            follower.start(*self.install(follower))
            self.wait_encrypted(cluster.wait_ready())
        cluster.wait_same_state()
        self.assertIn("is installed", follower.log_text())
        self.assertEqual(leader.status()["term"], term)
        self.assertNotIn("the leader's connection closed", cluster.followers()[0].log_text() + cluster.followers()[1].log_text())
