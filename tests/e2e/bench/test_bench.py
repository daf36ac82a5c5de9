"""coterie bench against Coterie, redis-server and etcd: what it reports is what the servers saw."""

import base64
import json
import os
import pty
import signal
import subprocess

import redis

from harness import BINARY, PATIENCE_S, ClusterTest, EtcdCluster, free_ports, wait_until


class BenchTest(ClusterTest):
    def start(self, url, flags, *commands, stderr=subprocess.PIPE):
        words = [BINARY, "bench", "--url", url, "--json", *flags.split(), *(["--command", *commands] if commands else [])]
        return self.spawn(*words, stdout=subprocess.PIPE, stderr=stderr, text=True)

    def report(self, process, code=0):
        out, error = process.communicate(timeout=PATIENCE_S)
        self.assertEqual((process.returncode, error or ""), (code, ""), out)
        return json.loads(out)

    def bench(self, url, flags, *commands, code=0):
        return self.report(self.start(url, flags, *commands), code)

    def refusal(self, url, flags=""):
        process = self.start(url, flags)
        out, error = process.communicate(timeout=PATIENCE_S)
        self.assertEqual((process.returncode, out, error.count("\n")), (69, "", 1), error)
        return error


class AgainstCoterie(BenchTest):
    def test_threads_write_every_key_once_in_either_loop(self):
        node = self.cluster().leader()
        for runs, rate in enumerate((0, 7000), 1):
            report = self.bench(f"127.0.0.1:{node.resp_port}", f"--requests 1001 --keys 1001 --distribution sequential --threads 3 --pipeline 4 --rate {rate}",
                                "INCR {key}; WAIT 2 0")
            self.assertEqual(report["succeeded"], 1001)
            self.assertEqual(node.client().mget(f"key:{n:012}" for n in range(1001)), [str(runs)] * 1001)


class AgainstRedis(BenchTest):
    def setUp(self):
        self.server = self.start_redis()
        self.client = self.enterContext(redis.Redis("127.0.0.1", self.server.port))
        self.url = f"127.0.0.1:{self.server.port}"

    def test_a_mixture_and_its_errors_are_counted(self):
        self.client.set("text", "x")
        report = self.bench(self.url, "--requests 2000 --clients 200", "8: INCR n", "LPOP text; PING", "NONSENSE", code=1)
        self.assertEqual([one["requests"] for one in report["commands"]],
                         [int(self.client.get("n")), report["errors"]["WRONGTYPE"]["count"], report["errors"]["ERR"]["count"]])
        self.assertEqual(report["succeeded"] + report["failed"], 2000)

    def test_the_warm_up_is_sent_and_not_counted(self):
        self.assertEqual(self.bench(self.url, "--rate 1000 --warm-up 100ms --duration 200ms", "INCR n")["requests"], 200)
        self.assertEqual(self.client.get("n"), b"300")

    def test_values_larger_than_a_socket_takes(self):
        self.bench(self.url, "--clients 1 --pipeline 2 --requests 3 --value-bytes 20000000 --timeout 100s", "SET k {value}; GET k")
        self.assertEqual(self.client.strlen("k"), 20_000_000)

    def test_broken_connections_come_back_with_their_password(self):
        self.client.config_set("requirepass", "secret")
        self.assertIn("NOAUTH", self.refusal(self.url))
        self.assertIn("WRONGPASS", self.refusal(f"redis://:wrong@{self.url}"))
        process = self.start(f"redis://:secret@{self.url}", "--clients 3 --requests 6 --timeout 30s", "BLPOP queue 0")
        for then in ("CLIENT KILL TYPE normal", "RPUSH queue a b c"):
            wait_until(lambda: self.client.info()["blocked_clients"] == 3, "all clients to wait")
            self.client.execute_command(then)
        report = self.report(process, code=1)
        self.assertEqual([report[name] for name in ("lost", "disconnects", "reconnects", "succeeded")], [3, 3, 3, 3])
        self.assertNotIn("secret", json.dumps(report))

    def test_a_stopped_server_shows_on_the_terminal_and_in_the_percentiles_of_an_open_loop(self):
        ours, theirs = pty.openpty()
        screen = self.enterContext(open(ours))
        process = self.start(self.url, "--clients 1 --rate 1000 --duration 1m --timeout 30s", "INCR n", stderr=theirs)
        os.close(theirs)
        wait_until(lambda: self.client.get("n"), "the first request")
        self.server.process.send_signal(signal.SIGSTOP)
        next(line for line in screen if line.split()[1:3] == ["0", "-"])  # a whole second without an answer
        process.send_signal(signal.SIGINT)
        self.server.process.send_signal(signal.SIGCONT)
        report = self.report(process)
        self.assertEqual(report["succeeded"], int(self.client.get("n")))
        self.assertGreater(report["latency_ms"]["p99"], 400, "one request was under way, but a thousand were due")

    def test_what_is_left_at_the_end_is_counted(self):
        for rate in (0, 1000):
            report = self.bench(self.url, f"--clients 2 --pipeline 3 --requests 100 --rate {rate} --timeout 1s", "BLPOP queue 0", code=1)
            self.assertEqual((report["unanswered"], report["unsent"]), (6, 94))
        self.assertGreaterEqual(report["latency_ms"]["p50"], 1000)

    def test_a_server_that_cannot_be_measured_is_told_at_the_start(self):
        self.assertIn("Connection refused", self.refusal(f"127.0.0.1:{free_ports(1)[0]}"))
        self.refusal(f"etcd://{self.url}")
        self.server.process.send_signal(signal.SIGSTOP)
        self.assertIn("no answer in time", self.refusal(self.url, "--timeout 50ms"))


class AgainstEtcd(BenchTest):
    def test_put_range_and_delete_range(self):
        etcd = EtcdCluster(1)
        self.addCleanup(etcd.close)
        port = etcd.leader_port()
        url, every_key = f"etcd://127.0.0.1:{port}", "--clients 4 --pipeline 8 --keys 200 --requests 200 --distribution sequential"

        def sizes():
            pairs = etcd.ask(port, "kv/range", key="AA==", range_end="AA==").get("kvs", [])
            return {base64.b64decode(one["key"]).decode(): len(base64.b64decode(one["value"])) for one in pairs}

        self.bench(url, every_key)
        self.assertEqual(sizes(), {f"key:{n:012}": 64 for n in range(200)})
        self.bench(url, every_key + " --rate 2000", "GET {key}; DEL {same-key}")
        self.bench(url, "--requests 3 --value-bytes 1000000", "SET large {value}; GET large")
        report = self.bench(url, "--requests 5", "SET '' v; DEL large", code=1)
        self.assertEqual(report["errors"], {"INVALID_ARGUMENT": {"count": 5, "example": "INVALID_ARGUMENT etcdserver: key is not provided"}})
        self.assertEqual(sizes(), {"large": 1_000_000})
        self.refusal(f"127.0.0.1:{port}", "--timeout 200ms")
