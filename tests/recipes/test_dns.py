"""docs/recipes/dns.md and examples/dns, with a real dnsmasq on a free port of the loopback address."""

import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

from base import RecipeTest

import coterie
from harness import BINARY, PATIENCE_S, ROOT, free_ports, run_program, wait_until

GUIDE = (ROOT / "docs/recipes/dns.md").read_text()
COMMANDS = [line for block in re.findall(r"^```sh\n(.*?)^```", GUIDE, re.MULTILINE | re.DOTALL) for line in block.splitlines()]
PATH = f"{os.environ['PATH']}:/usr/sbin"
HOSTILE = "a b,\"#\\\n127.0.0.9 other.service.internal\r\nhost-record=other.service.internal,127.0.0.9\n\udcff"

# A program that knows only a URL. Its first lines stand in for /etc/resolv.conf: they give glibc's resolver one server, with a port.
UNCHANGED_PROGRAM = """import ctypes, socket, struct, sys, urllib.request
libc = ctypes.CDLL(None)
libc.__res_state.restype = ctypes.c_void_p
assert libc.__nss_configure_lookup(b"hosts", b"dns") == 0 and libc.__res_init() == 0
servers = struct.pack("=iH", 1, socket.AF_INET) + struct.pack("!H4B8x", int(sys.argv[1]), 127, 0, 0, 1)
ctypes.memmove(libc.__res_state() + struct.calcsize("iiL"), servers, len(servers))
print(urllib.request.build_opener(urllib.request.ProxyHandler({})).open(sys.argv[2]).read().decode())"""


def guide_command(part):
    command, = [line for line in COMMANDS if part in line]
    return command


def has_ipv6():
    addresses = pathlib.Path("/proc/net/if_inet6")
    return addresses.exists() and "0" * 31 + "1" in addresses.read_text()


@unittest.skipUnless(all(shutil.which(name, path=PATH) for name in ("dnsmasq", "dig", "pidwait")), "dnsmasq, dig or pidwait is not installed")
class Dns(RecipeTest):
    def setUp(self):
        self.folder.chmod(0o755)  # for `nobody`
        self.ports = dict(zip(("8053", "8001", "8002"), map(str, free_ports(3))))
        shutil.copytree(ROOT / "examples/dns", self.folder / "examples/dns")
        settings = self.folder / "examples/dns/dnsmasq.conf"
        settings.write_text(self.with_free_ports(settings.read_text()))
        (self.folder / "bin").mkdir()
        (self.folder / "bin/coterie").symlink_to(BINARY)
        self.own_node = self.cluster(1)[1]
        self.options = {"cwd": self.folder, "stdin": subprocess.DEVNULL, "umask": 0o022,
                        "env": {**os.environ, "PATH": f"{self.folder}/bin:{PATH}", "HOME": str(self.folder), "COTERIE_URL": self.own_node.url()}}
        self.jobs = []
        self.addCleanup(self.stop_everything)

    def stop_everything(self):
        self.stop_jobs()
        # A restart may be under way. It either ends before the lock is free, or finds no configuration.
        (self.folder / "examples/dns/dnsmasq.conf").unlink()
        self.shell(f"flock dns/lock {COMMANDS[-1]}", check=False)

    def stop_jobs(self):
        for job in self.jobs:
            job.kill()
            job.wait()

    def with_free_ports(self, text):
        return re.sub(r"\b\d{4}\b", lambda number: self.ports.get(number[0], number[0]), text)

    def shell(self, command, check=True):
        done = subprocess.run(["bash", "-c", command], capture_output=True, text=True, timeout=2 * PATIENCE_S, **self.options)
        self.assertFalse(check and done.returncode, (command, done.stderr))
        return done

    def start(self, command):
        with tempfile.NamedTemporaryFile(dir=self.folder, suffix=".log", delete=False) as log:
            job = subprocess.Popen(["bash", "-c", "exec " + command.removesuffix("&")], stdout=log, stderr=log, **self.options)
        job.log = pathlib.Path(log.name).read_text
        self.jobs.append(job)
        return job

    def serve_addresses(self):
        self.shell(COMMANDS[0])
        return self.start(guide_command("hosts.in"))

    def register(self, address, service="web", **options):
        registration = coterie.Service(self.client([self.own_node]), service).register(address, ttl=600, timeout=PATIENCE_S, **options)
        self.addCleanup(registration.leave)
        return registration

    def ask(self, name, kind):
        """The status, and the sorted records as `TTL DATA`. None if dnsmasq does not answer."""
        text = self.shell(f"dig @127.0.0.1 -p {self.ports['8053']} +noall +comments +answer {name}.service.internal {kind}", check=False).stdout
        status = re.search(r"status: (\w+)", text)
        return status and (status[1], sorted(" ".join(found) for found in re.findall(rf"^\S+\s+(\d+)\s+IN\s+{kind}\s+(.*)", text, re.MULTILINE)))

    def await_records(self, name, kind, *records, status="NOERROR"):
        wanted = status, sorted(f"1 {record}" for record in records)
        wait_until(lambda: self.ask(name, kind) == wanted, f"{name} {kind} to be {wanted}", step_s=0.1)

    def await_no_name(self, name, kind="A"):
        self.await_records(name, kind, status="NXDOMAIN")

    @unittest.skipUnless(has_ipv6(), "this machine has no ::1")
    def test_the_guide(self):
        for line in COMMANDS[:-1]:
            command, _, expected = (part.strip() for part in self.with_free_ports(line).partition("  # "))
            if command.endswith("&"):
                self.start(command)
            elif expected:
                wait_until(lambda: expected in self.shell(command, check=False).stdout.splitlines(), line, step_s=0.1)
            else:
                self.shell(command)
        (self.folder / "page").write_text("found by name")
        url = f"http://web.service.internal.:{self.ports['8001']}/page"
        fetched = run_program(sys.executable, "-c", UNCHANGED_PROGRAM, self.ports["8053"], url, env={**os.environ, "RES_OPTIONS": "no-reload"})
        self.assertEqual(fetched.stdout, "found by name\n", fetched.stderr)
        self.stop_jobs()
        self.shell(COMMANDS[-1])
        wait_until(lambda: self.ask("web", "A") is None, "dnsmasq to stop")

    def test_addresses_follow_instances_that_fail_die_and_leave(self):
        self.serve_addresses()
        self.await_no_name("web")
        pid = (self.folder / "dns/pid").read_text()
        healthy = self.folder / "healthy"
        healthy.touch()
        checked = self.start("coterie service run web --address 127.0.0.2:80 --check 'command:test -e healthy' --check-interval 250ms --ttl 10m "
                             "--linger 10m -- sleep 600")
        mortal = self.start("coterie service run web --address 127.0.0.3:80 --check none --ttl 1s -- sleep 600")
        ipv6 = self.register("[::1]:80")
        self.await_records("web", "A", "127.0.0.2", "127.0.0.3")
        self.await_records("web", "AAAA", "::1")
        healthy.unlink()
        self.await_records("web", "A", "127.0.0.3")
        mortal.kill()
        self.await_records("web", "A")  # the name still exists for IPv6
        ipv6.leave()
        self.await_no_name("web", "AAAA")
        healthy.touch()
        self.await_records("web", "A", "127.0.0.2")
        checked.send_signal(signal.SIGTERM)
        self.await_no_name("web")
        self.assertIsNone(checked.poll())
        self.assertEqual((self.folder / "dns/pid").read_text(), pid)

    def test_srv_records_of_two_services_have_ports_and_weights(self):
        self.serve_addresses()
        for service in "web", "db":
            self.start(guide_command("srv.conf.in").replace("web", service))
        instances = [self.register("127.0.0.2:80", weight=256), self.register("127.0.0.2:65535"), self.register("[::1]:82")]
        self.register("127.0.0.2:5432", "db")
        ipv4, ipv6 = "7f000002.web.service.internal.", "1".zfill(32) + ".web.service.internal."
        self.await_records("_web._tcp", "SRV", f"0 256 80 {ipv4}", f"0 1 65535 {ipv4}", f"0 1 82 {ipv6}")
        self.await_records("1".zfill(32) + ".web", "AAAA", "::1")
        self.await_records("7f000002.web", "A", "127.0.0.2")
        self.await_records("web", "A", "127.0.0.2")
        for instance in instances:
            instance.leave()
        for name, kind in ("_web._tcp", "SRV"), ("7f000002.web", "A"), ("web", "A"):
            self.await_no_name(name, kind)
        self.await_records("_db._tcp", "SRV", "0 1 5432 7f000002.db.service.internal.")

    def test_the_last_answer_outlives_the_cluster_and_a_mistake_in_a_file(self):
        watcher = self.serve_addresses()
        self.start("coterie service run web --address 127.0.0.2:80 --check none --ttl 10m -- sleep 600")
        self.await_records("web", "A", "127.0.0.2")
        self.own_node.kill()
        wait_until(lambda: "the last one stays" in watcher.log(), "the watcher to miss the cluster", patience_s=2 * PATIENCE_S)
        (self.folder / "dns/wrong.conf").write_text("no-such-option\n")
        self.assertIn("bad option", self.shell(COMMANDS[0], check=False).stderr)
        self.assertEqual(self.ask("web", "A"), ("NOERROR", ["1 127.0.0.2"]))

    def test_a_temporary_file_of_a_killed_watcher_is_not_served(self):
        (self.folder / "dns").mkdir()
        (self.folder / "dns").chmod(0o755)
        (self.folder / "dns/web.hosts.a1B2c3").write_text("127.0.0.9 web.service.internal\n")
        (self.folder / "dns/web.conf.a1B2c3").write_text("host-record=web.service.internal,127.0.0.9\n")
        self.serve_addresses()
        self.register("127.0.0.2:80")
        self.await_records("web", "A", "127.0.0.2")

    def test_no_name_or_address_adds_a_line_or_keeps_dnsmasq_from_starting(self):
        for address in "127.0.0.9 other.service.internal #:80", "127.0.0.9\n127.0.0.8:80", "a,127.0.0.9:80":
            with self.assertRaisesRegex(Exception, "HOST:PORT"):
                self.register(address)
        for service, file in ("web", "dns/web"), (HOSTILE, "hostile"):
            for address in "127.0.0.2:80", "other.service.internal:80", "x" * 250 + ":80":
                self.register(address, service, zone=HOSTILE, metadata={HOSTILE: HOSTILE})
            (self.folder / "dns").mkdir(exist_ok=True)
            self.options["env"]["SERVICE"] = service
            for template, ending, form in [("hosts.in", "hosts", r"127\.0\.0\.2 [\w.-]+\n"),
                                           ("srv.conf.in", "conf", r"srv-host=[\w.-]+,[\w.-]+,80,0,1\nhost-record=[\w.-]+,127\.0\.0\.2\n")]:
                self.shell(f'coterie service watch "$SERVICE" --once --template examples/dns/{template} --output {file}.{ending}')
                self.assertRegex((self.folder / f"{file}.{ending}").read_text(), rf"\A# Generated.*\n{form}(# [\w.]+:80 is left out.*\n){{2}}\Z")
        (self.folder / "dns").chmod(0o755)
        (self.folder / "hostile.hosts").rename(self.folder / "dns/hostile.hosts")
        self.shell(COMMANDS[0])
        self.await_records("web", "A", "127.0.0.2")
        self.await_records("_web._tcp", "SRV", "0 1 80 7f000002.web.service.internal.")
        self.await_no_name("other")
