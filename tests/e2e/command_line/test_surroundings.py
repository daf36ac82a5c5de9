"""What a machine does to a server: addresses and names that come late, streams that are closed or full, signals."""

import os
import signal
import subprocess
import unittest

from harness import BINARY, SANITIZER, ClusterTest, coterie, free_ports, long_test, resident_bytes, wait_until

# No name service is asked for it: a label has 63 characters at most.
UNKNOWN_NAME = "x" * 64


class Surroundings(ClusterTest):
    def start_as(self, shell_words, *flags):
        """A node that is ready, started by a shell that does that with its streams."""
        return self.cluster(1, flags, started_by=["sh", "-c", f'exec "$@" {shell_words}', "sh"])[1]

    def serves(self, node, value="1"):
        self.assertTrue(node.client().set("k", value))
        self.assertEqual(node.client().get("k"), value)

    def refused_start(self, code, *flags):
        return coterie("serve", "--http", "off", "--data", self.cluster(1, start=False)[1].data, *flags, code=code).stderr

    def test_what_is_not_there_yet_is_worth_another_start(self):
        # 192.0.2.0/24 is for documentation: no machine has it.
        self.assertIn("this machine does not have this address, or not yet", self.refused_start(75, "--listen", "192.0.2.1:7379"))
        self.assertIn("cannot be resolved, or not yet", self.refused_start(75, "--listen", f"{UNKNOWN_NAME}:7379"))
        peer, = free_ports(1)
        self.refused_start(75, "--insecure-network", "--cluster", f"1={UNKNOWN_NAME}:{peer},2=127.0.0.1:{peer}")

    def test_a_port_in_use_says_so(self):
        node = self.cluster(1)[1]
        self.assertIn("another process has this port", self.refused_start(69, "--listen", f"localhost:{node.resp_port}"))

    def test_peers_whose_names_are_not_known_yet_are_no_reason_to_end(self):
        cluster = self.cluster(1, start=False)
        node = cluster[1]
        cluster.flags = ["--cluster", f"1=127.0.0.1:{node.peer_port},2={UNKNOWN_NAME}:7579,3={UNKNOWN_NAME}:7580"]
        node.start()
        wait_until(lambda: node.client().ping(), "the node to answer")
        node.wait_logged("cannot resolve its name")
        self.assertEqual(node.terminate(), 0)

    def test_closed_streams_do_not_lead_into_the_data(self):
        node = self.start_as("<&- >&- 2>&-")
        self.serves(node)
        streams = [os.readlink(f"/proc/{node.process.pid}/fd/{stream}") for stream in range(3)]
        self.assertEqual(streams, ["/dev/null"] * 3)
        self.assertEqual(node.terminate(), 0)

    def test_a_log_that_cannot_be_written_stops_nothing(self):
        node = self.start_as(">/dev/full 2>/dev/full", "--log-level", "debug")
        self.serves(node)
        self.assertEqual(node.terminate(), 0)

    def test_a_log_that_nobody_reads_stops_nothing(self):
        reader, writer = os.pipe()
        self.addCleanup(os.close, reader)
        os.set_blocking(writer, False)
        try:
            while os.write(writer, b"x" * 4096):
                pass
        except BlockingIOError:
            os.set_blocking(writer, True)
        cluster = self.cluster(1, start=False, flags=["--log-level", "debug"])
        node = cluster[1]
        process = subprocess.Popen([BINARY, "serve", "--listen", f"127.0.0.1:{node.resp_port}", "--http",
                                    f"127.0.0.1:{node.http_port}", "--data", str(node.data)], stderr=writer)
        os.close(writer)
        node.process = process
        cluster.wait_ready()
        self.serves(node)
        self.assertEqual(node.terminate(), 0)

    @long_test
    def test_signals_do_not_end_it_nor_fail_its_calls(self):
        cluster = self.cluster(1)
        node = cluster[1]
        writer = node.client(decode_responses=False)
        for i in range(60):  # some segments of the log are made meanwhile
            for number in (signal.SIGHUP, signal.SIGPIPE, signal.SIGSTOP, signal.SIGCONT):
                node.send(number)
            writer.set("k", os.urandom(1 << 20))
        self.assertTrue(node.alive())
        self.assertEqual(node.terminate(), 0)

    def test_a_folder_that_cannot_be_written_says_so(self):
        if os.geteuid() != 0:
            self.skipTest("only root can run it as somebody else")
        cluster = self.cluster(1, start=False)
        node = cluster[1]
        node.data.mkdir(mode=0o755)
        cluster.directory.chmod(0o755)
        node.started_by = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
        self.assert_exits(node.start(), 74, "Permission denied")
        node.data.chmod(0o777)
        cluster.start()
        self.serves(node)


class Output(unittest.TestCase):
    def test_what_cannot_be_printed_is_a_failure(self):
        with open("/dev/full", "w") as full:
            self.assertIn("cannot write to standard output: No space left on device", coterie("--help", stdout=full, code=74).stderr)
        coterie("--help", stdout=subprocess.DEVNULL, code=0)


@long_test
class Memory(ClusterTest):
    @unittest.skipIf(SANITIZER, "a sanitizer takes memory too")
    def test_what_is_said_is_what_the_process_takes(self):
        node = self.cluster(1, environment={"MALLOC_CONF": "thp:never"})[1]  # a huge page is resident whole, however little of it is in use
        client = node.client()
        before = client.info("memory")
        for first in range(0, 200_000, 1000):
            client.mset({f"key:{i:012}": "v" * 64 for i in range(first, first + 1000)})
        memory = client.info("memory")
        self.assertAlmostEqual(memory["used_memory_rss"] / resident_bytes(node), 1, delta=0.1)
        self.assertAlmostEqual(memory["used_memory"] / resident_bytes(node, "RssAnon"), 1, delta=0.3)  # without the program's file
        self.assertGreater(memory["used_memory"], before["used_memory"] + 200_000 * 80)
        self.assertGreaterEqual(memory["used_memory_peak"], memory["used_memory"])
        self.assertAlmostEqual(node.status()["memory_bytes"] / memory["used_memory"], 1, delta=0.1)
