"""A node's Unix socket and its further addresses: docs/reference/configuration.md."""

import os

import redis

from harness import BINARY, Authority, run_program, wait_until
from importing import ImportTest

import coterie


class UnixSocket(ImportTest):
    def setUp(self):
        super().setUp()
        self.path = self.folder / "the socket"
        self.url = f"unix://:secret@{self.folder}/the%20socket"
        self.client = self.enterContext(redis.Redis(unix_socket_path=str(self.path), password="secret", decode_responses=True))

    def serve(self, *flags):
        node = self.cluster(1, start=False)[1]
        node.process = node.launch([BINARY, "serve", "--data", node.data, "--http", "off", "--unixsocket", self.path, "--requirepass", "secret", *flags])
        return node

    def coterie(self, *words):
        return run_program(BINARY, *words, cwd=self.folder, code=0).stdout

    def test_the_file(self):
        self.path.write_text("mine")
        self.assertEqual((self.serve("--listen", "off").wait_exit(), self.path.read_text()), (69, "mine"))
        self.path.unlink()
        for mode in (0o700, 0o777):
            node = self.serve("--listen", "off", "--unixsocketperm", f"{mode:o}", "--unixsocketgroup", str(os.getgid()))
            wait_until(self.client.ping, "an answer")
            self.assertEqual(self.path.stat().st_mode & 0o777, mode)
            self.assertEqual(self.serve("--listen", "off").wait_exit(), 69)
            node.kill() if mode == 0o700 else node.terminate()
        self.assertFalse(self.path.exists())

    def test_it_counts_as_loopback_and_has_no_tls(self):
        self.serve("--listen", "127.0.0.1:0", "--allow-clients", "127.0.0.1", *Authority(self.folder).issue("node").flags())
        self.assertEqual(wait_until(self.client.client_list, "an answer")[0]["flags"], "U")
        self.assertRaises(redis.AuthenticationError, redis.Redis(unix_socket_path=str(self.path)).ping)

    def test_several_addresses_share_a_free_port(self):
        self.serve("--listen", "127.0.0.1:0,127.0.0.2:0,-192.0.2.1:0")
        port = int(wait_until(lambda: self.client.config_get("port"), "an answer")["port"])
        self.assertEqual([redis.Redis(host, port, password="secret").incr("n") for host in ("127.0.0.1", "127.0.0.2")], [1, 2])

    def use_clients_and_subcommands(self):
        at = ("--url", self.url)
        old = self.redis("--unixsocket", self.folder / "old")
        old.client.execute_command("SET", "n", 1)
        self.coterie("import", "--from", f"unix://{self.folder}/old", *at)
        for count, client in enumerate((coterie.Client(self.url), coterie.Client(unix_socket_path=self.path, password="secret")), 2):
            with client:
                self.assertEqual(client.incr("n"), count)
        self.assertIn("leader", self.coterie("status", *at))
        self.assertRegex(self.coterie("status", "--leader", *at), r"^(unix:///\S+|redis://127.0.0.1:\d+)\n")
        self.assertIn("0 problems", self.coterie("doctor", *at))
        self.coterie("member", "list", *at)
        self.coterie("shard", "list", *at)
        self.assertEqual(self.coterie("lock", "door", *at, "--", BINARY, "lock", "inner", "--", "echo", "held"), "held\n")
        self.coterie("bench", "--url", self.url + "?db=2", "--clients", "2", "--duration", "100ms")
        self.assertGreater(redis.Redis(unix_socket_path=str(self.path), password="secret", db=2).dbsize(), 0)
        self.coterie("backup", "--to", "backup", *at)

    def test_a_node_without_a_port(self):
        self.serve("--listen", "off")
        wait_until(lambda: self.client.dbsize() == 0, "an answer")
        self.use_clients_and_subcommands()

    def test_a_node_of_a_sharded_cluster(self):
        cluster = self.cluster(3, flags=["--requirepass", "secret"], start=False)
        cluster.client_options["password"] = "secret"
        cluster[2].flags += ["--unixsocket", str(self.path)]
        cluster.start()
        self.coterie("shard", "add", "--url", self.url)
        cluster.wait_settled()
        self.use_clients_and_subcommands()
