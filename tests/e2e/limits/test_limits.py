"""Allow-lists, limits on connections and rates, and memory quotas, on real nodes. Clients connect from several loopback addresses."""

import socket
import ssl
import time

import redis

from harness import PATIENCE_S, Authority, ClusterTest, as_dict, coterie, wait_until


def rows(client, *words):
    return [as_dict(row) for row in client.execute_command("COTERIE", *words)]


class Limits(ClusterTest):
    def connect(self, port, source):
        """A function that sends one inline command, or nothing, and returns the next line."""
        connection = self.enterContext(socket.create_connection(("127.0.0.1", port), timeout=PATIENCE_S, source_address=(source, 0)))
        lines = self.enterContext(connection.makefile("rb"))

        def ask(command=""):
            if command:
                connection.sendall(command.encode() + b"\r\n")
            return lines.readline().decode().strip()

        ask.close = lambda: connection.shutdown(socket.SHUT_RDWR)
        return ask

    def test_each_port_has_its_list(self):
        flags = ["--allow-clients", "127.0.0.0/31", "--allow-http", "127.0.0.1, 127.0.0.2", "--allow-peers", "::ffff:127.0.0.1"]
        node = self.cluster(2, flags)[1]
        self.assertEqual(self.connect(node.resp_port, "127.0.0.2")("PING"), "-DENIED the address 127.0.0.2 is not in this node's allow-clients list")
        self.assertEqual(self.connect(node.http_port, "127.0.0.2")("GET /healthz HTTP/1.1\r\n"), "HTTP/1.1 200 OK")
        self.assertEqual(self.connect(node.http_port, "127.0.0.3")("GET /healthz HTTP/1.1\r\n"), "HTTP/1.1 403 Forbidden")
        self.assertEqual(self.connect(node.peer_port, "127.0.0.2")(), "")
        client = node.client()
        self.assertEqual(client.info("limits")["refused_by_allow_list"], 3)
        node.wait_logged("because of allow-clients")
        with self.assertRaisesRegex(redis.ResponseError, "'127.0.0.300' is not an IP address"):
            client.config_set("allow-clients", "127.0.0.2,127.0.0.300")
        client.config_set("allow-clients", "127.0.0.1 127.0.0.2")
        self.assertEqual(self.connect(node.resp_port, "127.0.0.2")("PING"), "+PONG")

    def test_a_tls_port_refuses_before_the_handshake(self):
        cluster = self.cluster(1, start=False)
        authority = Authority(cluster.directory)
        node = cluster[1].start(*authority.issue("node").flags(), "--allow-clients", "127.0.0.1", "--allow-http", "127.0.0.1")

        def shake_hands(port, source):
            with socket.create_connection(("127.0.0.1", port), timeout=PATIENCE_S, source_address=(source, 0)) as plain:
                with authority.client_context().wrap_socket(plain, server_hostname="localhost") as secured:
                    return secured.version()

        for port in (node.resp_port, node.http_port):
            wait_until(lambda: shake_hands(port, "127.0.0.1"), "a handshake from an address that is allowed")
            with self.assertRaisesRegex(ssl.SSLError, "ACCESS_DENIED"):
                shake_hands(port, "127.0.0.2")

    def test_a_malformed_list_names_its_item(self):
        for flag in ("--allow-clients", "--allow-http", "--allow-peers"):
            ended = coterie("serve", "--check-config", flag, "::1,10.0.0.0/33", code=64)
            self.assertIn(f"{flag}: '10.0.0.0/33' needs a prefix length from 0 to 32", ended.stderr)

    def test_connections_and_rates(self):
        node = self.cluster(1, ["--maxclients-per-address", "4"])[1]
        admin = node.client()
        admin.execute_command("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all")
        admin.execute_command("COTERIE", "SETLIMITS", "app", "CONNECTIONS", 1, "FROM", "127.0.0.1,127.0.0.2")
        first, second, *others = (self.connect(node.resp_port, "127.0.0.2") for _ in range(5))
        self.assertIn("max number of clients reached for the address 127.0.0.2", others[-1]())
        self.assertEqual(self.connect(node.resp_port, "127.0.0.3")("AUTH app secret"),
                         "-DENIED the user 'app' may not connect from the address 127.0.0.3")
        self.assertEqual(first("AUTH app secret"), "+OK")
        self.assertIn("max number of clients reached for the user 'app'", second("AUTH app secret"))
        first.close()
        wait_until(lambda: second("AUTH app secret") == "+OK", "the place of the closed connection")
        self.assertIn("would lock out this connection", second("COTERIE SETLIMITS app FROM 127.0.0.1"))
        admin.execute_command("COTERIE", "SETLIMITS", "app", "FROM", "127.0.0.1", "RATE", 2000)
        self.assertEqual(second(), "")

        pipeline = node.client(username="app", password="secret").pipeline(transaction=True)
        for _ in range(1000):
            pipeline.incr("n")
        began = time.monotonic()
        self.assertEqual(pipeline.execute()[-1], 1000)
        self.assertGreater(time.monotonic() - began, 0.35)  # all but a burst of 200, at 2,000 a second
        self.assertGreater(admin.info("limits")["rate_limit_waits"], 0)
        self.assertEqual(rows(admin, "LIMITS"), [{"user": "app", "connections": 1, "rate": 2000, "from": "127.0.0.1", "connected": 1}])

    def test_a_quota_counts_old_keys_and_is_in_snapshots(self):
        cluster = self.cluster(3)
        client = cluster.leader().client()
        client.mset({f"a:{i}": "v" for i in range(2000)})
        size = client.memory_usage("a:0")
        client.execute_command("COTERIE", "SETLIMITS", "app", "RATE", 5)
        client.execute_command("COTERIE", "SETQUOTA", "a", "100kb", "PREFIX", "a:", "STEP", 100)
        wait_until(lambda: rows(client, "QUOTAS")[0]["used"] == 2000 * size, "an idle cluster to count all keys")
        follower = cluster.followers()[0]
        follower.client().save()
        follower.restart()
        cluster.wait_ready().wait_same_state()
        other = follower.client()
        wait_until(lambda: other.info("limits")["quota_a"] == {"limit": 102400, "used": 2000 * size, "status": "full"}, "the restarted node to show the use")
        self.assertEqual(rows(other, "LIMITS")[0]["rate"], 5)
        with self.assertRaisesRegex(redis.ResponseError, "OOM .* the quota 'a' of 102400 bytes"):
            other.set("a:new", "v")
        self.assertTrue(other.set("b:new", "v"))
        self.assertEqual(other.execute_command("COTERIE", "DELQUOTA", "a"), 1)
        self.assertTrue(other.set("a:new", "v"))
