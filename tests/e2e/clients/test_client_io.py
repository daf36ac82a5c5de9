"""With or without io_uring, every client gets its own replies in order, and a node ends cleanly."""

import pathlib

from harness import ClusterTest


class ClientIo(ClusterTest):
    def test_the_flag_for_threads_is_accepted(self):
        node = self.cluster(1, flags=["--io-threads", "8"])[1]
        self.expect_own_replies(node)

    def test_io_uring_is_used_unless_it_is_off_or_forbidden(self):
        for setting in ("auto", "off"):
            node = self.cluster(1, flags=["--io-uring", setting])[1]
            has_ring = "io_uring" in pathlib.Path(f"/proc/{node.process.pid}/maps").read_text()
            self.expect_own_replies(node)
            self.assertEqual(has_ring, setting == "auto" and "io_uring is not available" not in node.log_text())

    def expect_own_replies(self, node):
        pool = node.client().connection_pool
        self.addCleanup(pool.disconnect)
        clients = [pool.get_connection("APPEND") for _ in range(100)]
        for count in range(1, 11):
            node.pause()  # so that one turn finds them all
            for i, client in enumerate(clients):
                client.send_command("APPEND", i, f"{i:03}" * i)
                client.send_command("GET", i)
            node.resume()
            for i, client in enumerate(clients):
                self.assertEqual(client.read_response(), 3 * i * count)
                self.assertEqual(client.read_response(), f"{i:03}" * i * count)
        self.assertEqual(node.terminate(), 0)
