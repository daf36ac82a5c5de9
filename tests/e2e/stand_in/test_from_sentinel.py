"""Real Sentinels: the commands of docs/operate/from-sentinel.md, and a stand-in that they replace."""

import contextlib
import itertools
import os
import pathlib
import re
import signal
import subprocess
import textwrap
import threading
import time

import redis

from harness import BINARY, PATIENCE_S, ROOT, ClusterTest, free_ports, wait_for_growth, wait_until

PASSWORD, SENTINELS = "s3cret word", (26379, 26380, 26381)


class SentinelTest(ClusterTest):
    program = "redis-server"

    def setUp(self):
        named = (6379, 6380, *SENTINELS, 7379, 7380, 7381, 7579, 7580, 7581)
        self.ports = dict(zip(named, free_ports(len(named))))
        self.primary = self.start(6379, "redis.conf", self.server_settings())
        self.start(6380, "replica.conf", f"{self.server_settings()}replicaof 127.0.0.1 {self.ports[6379]}\n")
        wait_until(lambda: self.client(6380).info()["master_link_status"] == "up", "the replica")
        for port in SENTINELS:
            self.start(port, f"{port}.conf", f'sentinel monitor shop 127.0.0.1 {self.ports[6379]} 2\nsentinel auth-pass shop "{PASSWORD}"\n'
                       "sentinel down-after-milliseconds shop 3000\nsentinel failover-timeout shop 10000\n", "--sentinel")
        for port in SENTINELS:
            wait_until(lambda: len(self.client(port).sentinel_sentinels("shop")) == 2 and self.client(port).sentinel_slaves("shop"), "the Sentinels to meet")

    @staticmethod
    def server_settings():
        return f'masterauth "{PASSWORD}"\nrepl-diskless-sync-delay 0\nuser shop on >own ~* &* +@all -@dangerous\n'

    def start(self, port, name, settings, *flags):
        (self.folder / str(port)).mkdir()
        (self.folder / name).write_text(f'bind 127.0.0.1\nport {self.ports[port]}\ndir {self.folder / str(port)}\nrequirepass "{PASSWORD}"\n{settings}')
        server = self.spawn(self.program, self.folder / name, *flags, log=self.folder / f"{port}.log")
        wait_until(self.client(port).ping, "the server")
        return server

    def client(self, port):
        return self.enterContext(redis.Redis("127.0.0.1", self.ports[port], password=PASSWORD, socket_timeout=2))

    def named_primary(self):
        return {int(self.client(port).sentinel_get_master_addr_by_name("shop")[1]) for port in SENTINELS}


class Guide(SentinelTest):
    def setUp(self):
        super().setUp()
        text = re.sub(r"\b2?[67][35]\d\d\b", lambda port: str(self.ports[int(port[0])]), (ROOT / "docs/operate/from-sentinel.md").read_text())
        self.prelude, *self.steps = map(textwrap.dedent, re.findall(r"```sh\n(.*?) *```", text, re.DOTALL))
        (self.folder / "password").write_text(PASSWORD + "\n")
        self.numbers, self.acknowledged, self.writers, self.ends = itertools.count(), [], [], threading.Event()
        self.addCleanup(self.stop_writers)

    def shell(self, script, **options):
        path = f"{pathlib.Path(BINARY).parent}:{os.environ['PATH']}"
        return self.spawn("bash", "-ec", self.prelude + script, cwd=self.folder, env={**os.environ, "PATH": path}, text=True, **options)

    def run_step(self):
        shell = self.shell(self.steps.pop(0), stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        printed = shell.communicate(timeout=PATIENCE_S)[0]
        self.assertEqual((shell.returncode, re.sub(r"OK|\d+|unexpected_error_replies:|\s", "", printed)), (0, ""), printed)

    def keep_writing(self, client_of):
        """Returns the times of its acknowledged writes."""
        times = []

        def write():
            while not self.ends.wait(0.002):
                number = next(self.numbers)
                with contextlib.suppress(redis.RedisError):
                    client_of().sadd("orders", number)
                    self.acknowledged.append(number)
                    times.append(time.monotonic())

        self.writers.append(threading.Thread(target=write))
        self.writers[-1].start()
        return times

    def stop_writers(self):
        self.ends.set()
        for writer in self.writers:
            writer.join()

    def use_sentinels(self, ports):
        sentinels = redis.Sentinel([("127.0.0.1", self.ports[port]) for port in ports], sentinel_kwargs={"socket_timeout": 2, "password": PASSWORD})
        self.application = sentinels.master_for("shop", username="shop", password="own", socket_timeout=2)

    def test_no_acknowledged_write_is_lost(self):
        self.use_sentinels(SENTINELS)
        times = self.keep_writing(lambda: self.application)
        nodes = self.shell(self.steps.pop(0) + "wait", log=self.folder / "nodes.log", start_new_session=True)
        self.addCleanup(lambda: nodes.poll() is None and os.killpg(nodes.pid, signal.SIGKILL))
        wait_until(lambda: self.client(7379).dbsize() == 0, "the nodes")
        self.run_step()
        importer = self.shell("exec " + self.steps.pop(0), stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        said = []
        self.assertTrue(any(said.append(line) or "caught up and following" in line for line in importer.stdout), said)
        # Whenever two servers took writes, those of one would be missing at the end.
        for port in (6379, 6380, 7379, 7381):
            self.keep_writing(lambda client=self.client(port): client)
        wait_for_growth(times, 50, "writes to Redis")
        self.run_step()
        importer.send_signal(signal.SIGINT)
        self.assertEqual(importer.wait(PATIENCE_S), 0, importer.stdout.read())
        self.run_step()
        wait_for_growth(times, 50, "writes to the cluster")

        self.use_sentinels((7379, 7380, 7381))
        self.client(7379).execute_command("SENTINEL FAILOVER shop")
        wait_for_growth(times, 50, "writes without the real Sentinels")
        wait_until(lambda: self.client(6379).info()["master_link_status"] == "up", "Redis to follow")

        self.use_sentinels(SENTINELS)
        self.run_step()
        self.run_step()
        self.assertEqual(nodes.wait(PATIENCE_S), 0)
        wait_for_growth(times, 50, "writes to Redis again")
        self.stop_writers()
        for port in (6379, 6380):
            wait_until(lambda: set(self.acknowledged) <= set(map(int, self.client(port).smembers("orders"))), "all acknowledged writes")
        self.assertEqual((self.steps, self.named_primary()), ([], {self.ports[6379]}))
        pauses = sorted(later - earlier for earlier, later in itertools.pairwise(times))
        print(f"{len(self.acknowledged)} writes; the application's two longest pauses were {pauses[-1]:.2f} s and {pauses[-2]:.2f} s")


class Replaced(SentinelTest):
    def test_a_stand_in_that_comes_too_late_is_no_second_primary(self):
        self.primary.terminate()
        self.primary.wait()
        wait_until(lambda: self.named_primary() == {self.ports[6380]}, "the failover", patience_s=4 * PATIENCE_S)
        self.spawn(BINARY, "stand-in", self.folder / "redis.conf", log=self.folder / "stand-in.log")
        wait_until(lambda: self.client(6379).info()["role"] == "slave", "Sentinel to demote it", patience_s=4 * PATIENCE_S)
        self.assertRaises(redis.ReadOnlyError, self.client(6379).set, "key", 1)
        self.assertIn(f"replicaof 127.0.0.1 {self.ports[6380]}\n", (self.folder / "redis.conf").read_text())
        self.assertIn("told to follow", (self.folder / "stand-in.log").read_text())
