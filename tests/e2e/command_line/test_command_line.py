"""coterie up, status, kill, logs, down and demo, as a person uses them."""

import json
import os
import signal
import subprocess

import redis

from harness import BINARY, PATIENCE_S, ClusterTest, coterie, free_ports_for_up, long_test, wait_until


class CommandLine(ClusterTest):
    def start_up(self, *more):
        port = free_ports_for_up()
        log, data = self.folder / "up.out", str(self.folder / "d")
        process = self.spawn(BINARY, "up", "--port", port, "--data", data, *more, stdin=subprocess.DEVNULL, log=log)
        self.addCleanup(process.wait, PATIENCE_S)
        self.addCleanup(process.terminate)  # so that it stops its nodes
        wait_until(lambda: "ready" in process.said().splitlines() or process.poll() is not None, "up to say ready")
        self.assertIsNone(process.poll(), process.said())
        return process, port, data

    def status(self, port):
        """The exit code and what was said; None when the node at that port does not answer."""
        outcome = coterie("status", "--url", f"redis://127.0.0.1:{port}", "--json")
        return outcome.returncode, json.loads(outcome.stdout) if outcome.stdout else None

    def test_up_status_kill_and_the_way_back(self):
        process, port, data = self.start_up()
        code, status = self.status(port)
        self.assertEqual(code, 0)
        self.assertIn(status["leader"], (1, 2, 3))
        self.assertEqual([node["id"] for node in status["nodes"]], [1, 2, 3])
        for field in ("pid", "alive", "role", "leader", "term", "commit", "applied", "last", "resp", "http", "keys"):
            self.assertIn(field, status["nodes"][0])
        client = redis.Redis(port=port + status["leader"] % 3, decode_responses=True, socket_timeout=PATIENCE_S)
        client.set("x", "1")
        victim = next(node for node in status["nodes"] if node["id"] == status["leader"])
        self.assertEqual(coterie("kill", "leader", "--data", data).returncode, 0)
        self.assertEqual(client.get("x"), "1")

        # It is started again and catches up by itself.
        def healed():
            code, now = self.status(port)
            if now is None:
                return False
            back = next(node for node in now["nodes"] if node["id"] == victim["id"])
            return code == 0 and back["alive"] and back["pid"] != victim["pid"]

        wait_until(healed, "the killed node to be back")
        self.assertIn("leads", coterie("logs", "--data", data).stdout)
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(timeout=PATIENCE_S), 0)
        self.assertNotEqual(coterie("status", "--url", f"redis://127.0.0.1:{port}").returncode, 0)

    def test_data_survive_up(self):
        process, port, data = self.start_up()
        folder = os.path.dirname(data)
        os.symlink(data, os.path.join(folder, "coterie-data"))
        found = json.loads(coterie("status", "--json", cwd=folder).stdout)
        self.assertIn(str(port), json.dumps(found["nodes"][0]), "without --url, the cluster of this folder is asked")
        redis.Redis(port=port, socket_timeout=PATIENCE_S).set("x", "kept")
        self.assert_terminates(process)
        self.addCleanup(coterie, "down", "--data", data, code=0)
        coterie("up", "--port", port, "--data", data, "--detach", code=0)
        self.assertEqual(redis.Redis(port=port + 1, decode_responses=True, socket_timeout=PATIENCE_S).get("x"), "kept")

    def test_degraded_is_said(self):
        process, port, data = self.start_up("--no-restart")
        self.assertEqual(coterie("kill", "3", "--data", data).returncode, 0)
        wait_until(lambda: self.status(port)[0] == 1, "status to say degraded")
        self.assertFalse(self.status(port)[1]["nodes"][2]["alive"])

    @long_test
    def test_demo_passes(self):
        outcome = coterie("demo", timeout=120, code=0)
        for word in ("message passing", "broadcast", "replication", "failure", "recovery", "consistency"):
            self.assertIn(word, outcome.stdout.lower())
