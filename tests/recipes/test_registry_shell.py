"""`coterie service`, also with a real HAProxy and the template of examples/."""

import contextlib
import http.client
import http.server
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import unittest

from base import RecipeTest

import coterie
from coterie.objects import object_key
from harness import BINARY, PATIENCE_S, ROOT, free_ports, run_program, wait_until

HOSTILE = "a b\"'{}{{count}}#\\$HOME\n    server evil 127.0.0.1:1\r\0\udcff"
QUICK_CHECKS = ["--check-interval", "250ms", "--rise", "1", "--fall", "2"]
WAITS = ["sleep", "600"]


class Backend(http.server.ThreadingHTTPServer):
    """Answers with its address. /healthz has the status `health`."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(self.server.health if self.path == "/healthz" else 200)
            self.end_headers()
            self.wfile.write(self.server.address.encode())

        def log_message(self, *_):
            pass

    def __init__(self):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.address, self.health = f"127.0.0.1:{self.server_port}", 200
        threading.Thread(target=self.serve_forever, args=(0.05,)).start()

    def handle_error(self, *_):
        """Health checks hang up early."""


class ServiceTest(RecipeTest):
    def setUp(self):
        self.use(self.node)

    def use(self, node):
        self.url, self.service_name = node.url(), self.name()
        self.service = coterie.Service(self.client([node]), self.service_name)

    def command(self, action, *words):
        return [BINARY, "service", action, self.service_name, "--url", self.url, *map(str, words)]

    def run_to_end(self, *words, status=0):
        return run_program(*self.command(*words), cwd=self.folder, code=status)

    def start(self, *words):
        return self.start_program(self.command(*words))

    def start_program(self, command):
        return self.spawn(*command, stdin=subprocess.DEVNULL, cwd=self.folder, log=self.enterContext(tempfile.NamedTemporaryFile()).name)

    def register(self, address, **options):
        registration = self.service.register(address, ttl=600, timeout=PATIENCE_S, **options)
        self.addCleanup(registration.leave)
        return registration

    def await_states(self, wanted):
        wait_until(lambda: {report.instance.address: report.state for report in self.service.inspect()} == wanted, f"the states {wanted}")

    def await_file(self, name, text):
        wait_until(lambda: (self.folder / name).read_text() == text, f"{name} to hold {text!r}")


class Run(ServiceTest):
    def test_the_instance_is_offered_only_while_its_check_passes(self):
        process = self.start("run", "--address", "a:1", "--zone", "east", "--weight", 3, "--meta", "a b=c=\n", "--ttl", "10m", *QUICK_CHECKS,
                             "--check", "command:test -e 'is healthy'", "--", *WAITS)
        wait_until(lambda: "'test' has exited with 1" in process.said(), "the reason to be logged")
        self.await_states({"a:1": "starting"})
        self.run_to_end("pick", status=1)
        (self.folder / "is healthy").touch()
        self.assertEqual(wait_until(self.service.instances, "the instance"), [coterie.Instance("a:1", 3, "east", {"a b": "c=\n"})])
        (self.folder / "is healthy").unlink()
        self.await_states({"a:1": "failing"})
        self.assertRegex(self.run_to_end("list").stdout, r"^a:1  failing .*weight 3, zone east, owner .*\n    a b=c=\\n\n$")
        self.assertEqual([(one["address"], one["state"]) for one in json.loads(self.run_to_end("list", "--json").stdout)["instances"]], [("a:1", "failing")])

    def test_term_leaves_the_registry_before_it_reaches_the_server_and_hup_does_not(self):
        server = ("trap 'echo hup' HUP; trap '\"$@\" > seen; exit 7' TERM; echo $COTERIE_ADDRESS; "
                  "while :; do sleep 600 & wait; done")
        process = self.start("run", "--address", "a:1", "--check", "none", "--ttl", "10m", "--linger", "0",
                             "--", "sh", "-c", server, "sh", *self.command("list"))
        wait_until(lambda: "\na:1\n" in "\n" + process.said(), "the server to start")
        process.send_signal(signal.SIGHUP)
        wait_until(lambda: "hup\n" in process.said(), "HUP to be forwarded")
        self.await_states({"a:1": "up"})
        process.terminate()
        self.assertEqual(process.wait(PATIENCE_S), 7)
        self.assertEqual((self.folder / "seen").read_text(), "no instance is registered\n")

    def test_the_server_runs_on_while_it_lingers(self):
        process = self.start("run", "--address", "a:1", "--check", "none", "--linger", "10m", "--", "sh", "-c", "echo $$ > pid; exec sleep 600")
        pid = int(wait_until((self.folder / "pid").read_text, "the server to start"))
        self.await_states({"a:1": "up"})
        process.terminate()
        self.await_states({})
        self.run_to_end("list")
        os.kill(pid, 0)

    def test_a_server_that_ends_is_removed(self):
        self.run_to_end("run", "--address", "a:1", "--check", "none", "--ttl", "10m", "--", "sh", "-c", "exit 3", status=3)
        self.run_to_end("run", "--address", "b:1", "--check", "none", "--ttl", "10m", "--", "./missing", status=127)
        self.assertEqual(self.service.inspect(), [])

    def test_mistakes_keep_the_server_from_starting(self):
        for words, message in [([], "--address"), (["--address", "a"], "HOST:PORT"), (["--address", "a:1 backup"], "HOST:PORT"),
                               (["--address", "0.0.0.0:1"], "clients can connect"), *((["--address", "a:1", *words], message) for words, message in [
                                   (["--check", "ping"], "--check"), (["--check", "http:/a b"], "percent-encoded"), (["--check", "command:'a"], "quote"),
                                   (["--check", "command:"], "empty"), (["--weight", 257], "--weight"), (["--meta", "a"], "NAME=VALUE"),
                                   (["--ttl", "2h"], "lease"), (["--rise", 0], "rise"), (["--check-interval", 0], "interval")])]:
            self.assertIn(message, self.run_to_end("run", *words, "--", "touch", "started", status=64).stderr)
        self.assertFalse((self.folder / "started").exists())


class Pick(ServiceTest):
    def test_a_key_has_the_same_instance_as_in_python_and_other_picks_prefer_the_zone(self):
        for i in range(9):
            self.register(f"[fd00::{i + 1}]:80", weight=1 + 30 * i, zone=f"z{i}")
        with self.service.balancer("consistent_hash") as balancer:
            for key in ["", "é", "\udcff\n", *(f"user:{i}" for i in range(9))]:
                self.assertEqual(self.run_to_end("pick", "--zone", "z0", "--hash", key).stdout, balancer.pick(key, PATIENCE_S).instance.address + "\n")
        self.assertEqual(json.loads(self.run_to_end("pick", "--zone", "z0", "--json").stdout)["address"], "[fd00::1]:80")


class Watch(ServiceTest):
    def test_the_file_is_replaced_only_on_a_change_and_a_failed_reload_is_made_up_for(self):
        (self.folder / "in").write_bytes("\ufeff{{#instances}}\r\n{{address}} é\r\n{{/instances}}\r\nend".encode())
        out, reloads = self.folder / "out", self.folder / "reloads"
        once = ["watch", "--once", "--template", "in", "--output", "out", "--", "sh", "-c", "echo >> reloads; test -e works"]
        self.assertIn("reload has failed", self.run_to_end(*once, status=1).stderr)
        out.chmod(0o640)
        (self.folder / "works").touch()
        first = out.stat().st_ino
        for _ in range(2):
            self.run_to_end(*once)
            self.assertEqual((out.read_text(), out.stat().st_ino, reloads.read_text()), ("end\n", first, "\n\n"))
        self.register("a:1")
        with open(out) as reader:
            self.run_to_end(*once)
            self.assertEqual(reader.read(), "end\n")
        self.assertEqual((out.read_bytes().decode(), out.stat().st_mode & 0o777), ("a:1 é\nend\n", 0o640))
        self.assertEqual(sorted(path.name for path in self.folder.iterdir()), ["in", "out", "reloads", "works"])

    def test_a_reload_that_hangs_or_fails_is_repeated(self):
        process = self.start("watch", "--output", "out", "--reload-timeout", "500ms", "--", "sh", "-c", "test -e works || exec sleep 600; cp out loaded")
        wait_until(lambda: "has not ended in time" in process.said(), "the reload to time out")
        (self.folder / "works").touch()
        self.await_file("loaded", "\n")

    def test_a_burst_is_one_change(self):
        self.start("watch", "--output", "out", "--settle", "1h")
        eager = self.start("watch", "--json", "--settle", "0")
        self.await_file("out", "\n")
        for i in range(1, 4):
            self.register(f"a:{i}")
            wait_until(lambda: f"a:{i}" in eager.said(), "the other watcher to print the change")
        self.assertEqual(len(json.loads(eager.said().splitlines()[-1])["instances"]), 3)
        self.assertEqual((self.folder / "out").read_text(), "\n")

    def test_mistakes_are_named(self):
        (self.folder / "in").write_text("\r\n{{#instances}}\r\n{{adress}}")
        self.assertIn("in:3: there is no value 'adress'", self.run_to_end("watch", "--template", "in", status=65).stderr)
        self.run_to_end("watch", "--template", "missing", status=66)
        self.run_to_end("watch", "--output", "missing/out", status=73)
        for words in ["--template", "in", "--output", "in"], ["--output", "."], ["--", "true"], ["--settle", "soon"]:
            self.run_to_end("watch", *words, status=64)

    def test_an_outage_longer_than_the_leases_empties_no_list_and_stops_no_server(self):
        node = self.cluster(1)[1]
        self.use(node)
        servers = [self.start("run", "--address", address, "--check", "none", "--ttl", "1s", "--", *WAITS) for address in ("a:1", "b:1")]

        def change_leases(ms_left):
            """The servers renew often, but nothing in this test may depend on their speed. So the cluster gives them ten minutes each time."""
            return node.client().eval("""if redis.call('HLEN', KEYS[1]) < 2 then return false end
                local expires = redis.call('TIME')[1] * 1000 + ARGV[1]
                for _, address in ipairs(redis.call('HKEYS', KEYS[1])) do
                  local record = cmsgpack.unpack(redis.call('HGET', KEYS[1], address))
                  record.ttl, record.expires, record.removal = 600000, expires, nil
                  redis.call('HSET', KEYS[1], address, cmsgpack.pack(record))
                  redis.call('ZADD', KEYS[1] .. ':due', expires, address)
                end
                return 1""", 1, object_key("service", self.service_name), ms_left)

        wait_until(lambda: change_leases(600_000), "both instances")
        old = self.start("watch", "--settle", "0")
        wait_until(lambda: "a:1 b:1\n" in old.said(), "the first list")
        (self.folder / "out").write_text("a:1 b:1\n")
        # The watchers must be back before the servers.
        for server in servers:
            server.send_signal(signal.SIGSTOP)
        wait_until(lambda: change_leases(2000) and max(report.lease_left for report in self.service.inspect()) <= 2, "the last renewal")
        node.kill()
        end_of_leases = coterie.now() + 3  # log time may be a second behind
        restarted = self.start("watch", "--output", "out")
        late = self.start("run", "--address", "c:1", "--check", "command:false", "--", "sh", "-c", "echo serving; exec sleep 600")
        wait_until(lambda: "serving" in late.said() and coterie.now() > end_of_leases, "a server to start without the cluster, and the leases to end")
        node.start()
        wait_until(lambda: "waiting for instances" in restarted.said(), "the new watcher to find the instances in doubt")
        for server in servers:
            server.send_signal(signal.SIGCONT)
        wait_until(lambda: len(self.service.instances()) == 2, "the instances to renew")
        self.await_states({"a:1": "up", "b:1": "up", "c:1": "starting"})
        self.register("d:1")
        self.await_file("out", "a:1 b:1 d:1\n")
        wait_until(lambda: "d:1" in old.said(), "the old watcher to go on")
        self.assertEqual([line for line in old.said().splitlines() if not line.startswith("coterie")], ["a:1 b:1", "a:1 b:1 d:1"])
        wait_until(lambda: "was updated" in restarted.said(), "the new watcher to log its update")
        self.assertEqual(restarted.said().count("was updated"), 1)
        self.assertEqual([server.poll() for server in servers], [None, None])


@unittest.skipUnless(shutil.which("haproxy"), "haproxy is not installed")
class HAProxy(ServiceTest):
    def setUp(self):
        super().setUp()
        self.port, = free_ports(1)
        example = (ROOT / "examples/haproxy.cfg.in").read_text()
        self.assertIn("bind :8080\n", example)
        self.template = example.replace("bind :8080\n", f"bind 127.0.0.1:{self.port}\n")

    def backend(self, *words):
        backend = Backend()
        self.addCleanup(backend.server_close)
        self.addCleanup(backend.shutdown)
        backend.runner = self.start("run", "--address", backend.address, *QUICK_CHECKS, "--linger", "0", *words, "--", *WAITS)
        return backend

    def await_backends(self, *backends):
        """The backends go on answering after they have left the registry, so only a reload keeps requests from them."""
        def answer():
            with contextlib.suppress(http.client.HTTPException), contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, PATIENCE_S)) as link:
                link.request("GET", "/")
                response = link.getresponse()
                return response.read().decode() if response.status == 200 else response.status

        wanted = {backend.address for backend in backends} or {503}
        wait_until(lambda: {answer() for _ in range(8)} == wanted, f"HAProxy to use {wanted}", step_s=0.1)

    def test_the_backends_follow_instances_that_come_fail_and_die(self):
        (self.folder / "in").write_text(self.template)
        self.run_to_end("watch", "--once", "--template", "in", "--output", "haproxy.cfg")
        haproxy = self.start_program(["haproxy", "-W", "-f", "haproxy.cfg"])
        self.addCleanup(haproxy.wait)
        self.addCleanup(haproxy.terminate)  # so that it stops its workers
        self.await_backends()
        # HAProxy ignores the signal while it is loading, so the command repeats it until there is a new worker.
        reload = f"""import os, signal
from harness import wait_until
workers = lambda: set(open("/proc/{haproxy.pid}/task/{haproxy.pid}/children").read().split())
before = workers()
wait_until(lambda: workers() - before or os.kill({haproxy.pid}, signal.SIGUSR2), "a new worker", step_s=0.2)"""
        self.start("watch", "--template", "in", "--output", "haproxy.cfg", "--settle", "50ms", "--", sys.executable, "-Bc", reload)
        first, second = self.backend("--check", "http:/healthz", "--ttl", "10m"), self.backend("--ttl", "1s")
        self.await_backends(first, second)
        first.health = 503
        self.await_backends(second)
        first.health = 200
        second.runner.kill()
        self.await_backends(first)
        first.runner.terminate()
        self.await_backends()

    def test_no_instance_can_add_a_line_or_a_word(self):
        (self.folder / "in").write_text(self.template.replace("weight {{weight}}", "cookie {{meta.version}} weight {{weight}}"))
        self.service_name = HOSTILE.replace("\0", "")
        self.service = coterie.Service(self.client(), self.service_name)
        self.register("127.0.0.1:1", zone=HOSTILE, metadata={"version": HOSTILE, HOSTILE: ""})
        self.register("[::1]:1", zone="east", metadata={"version": ""})
        self.run_to_end("watch", "--once", "--zone", "east", "--template", "in", "--output", "haproxy.cfg")
        text = (self.folder / "haproxy.cfg").read_text()
        servers = re.findall(r"^ *server .*", text, re.MULTILINE)
        self.assertEqual(len(servers), 2, text)
        self.assertRegex(servers[0], r"^    server 127.0.0.1:1 127.0.0.1:1 cookie [\w.:]+ weight 1 backup  # zone [\w.:]+$")
        self.assertEqual(servers[1], "    server ::1:1 [::1]:1 cookie _ weight 1  # zone east")
        run_program("haproxy", "-c", "-f", self.folder / "haproxy.cfg", code=0)
