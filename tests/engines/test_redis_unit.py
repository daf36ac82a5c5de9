"""The stand-in under Debian's redis-server.service and dist/redis-server-drop-in.conf. No systemd runs: strace records what the node does, and
that is held against what the unit allows."""

import grp
import os
import pathlib
import re
import shlex
import shutil
import signal
import socket
import subprocess
import unittest

from harness import BINARY, PATIENCE_S, wait_until
from harness.settings import ROOT
from importing import fill, run
from stand_in.stock import StockTest

UNIT = pathlib.Path("/lib/systemd/system/redis-server.service")


def system_calls(name):
    if not name.startswith("@"):
        return {name}
    listed = subprocess.run(["systemd-analyze", "syscall-filter", name], capture_output=True, text=True, check=True).stdout.splitlines()[1:]
    return set().union(*(system_calls(line.strip()) for line in listed if line.strip() and "#" not in line))


@unittest.skipUnless(UNIT.exists() and shutil.which("strace") and shutil.which("systemd-analyze"), "needs Debian's redis-server, strace and systemd")
class UnderTheUnitOfRedis(StockTest):
    def setUp(self):
        super().setUp()
        self.prefix = self.folder / "prefix"
        for name, place in ("coterie", "bin"), ("coterie-transfer", "libexec/coterie"):
            (self.prefix / place).mkdir(parents=True)
            shutil.copy(pathlib.Path(BINARY).with_name(name), self.prefix / place)
        self.drop_in = (ROOT / "dist/redis-server-drop-in.conf").read_text().replace("/usr/local", str(self.prefix))

    def values(self, name):
        return re.findall(f"^{name}=(.+)", UNIT.read_text() + self.drop_in, re.M)

    def test_systemd_accepts_the_drop_in(self):
        shutil.copy(UNIT, self.folder)
        (self.folder / "redis-server.service.d").mkdir()
        (self.folder / "redis-server.service.d/coterie.conf").write_text(self.drop_in)
        done = subprocess.run(["systemd-analyze", "verify", "--man=no", self.folder / UNIT.name], capture_output=True, text=True)
        self.assertEqual((done.returncode, [line for line in done.stderr.splitlines() if "coterie" in line]), (0, []), done.stderr)

    def test_a_first_load_and_a_day_of_work_stay_within_its_sandbox(self):
        old, where, etc = self.redis(), self.new_folder(), self.new_folder()
        fill(old.client)
        shutil.copy(self.saved(old), where)
        (etc / "users.acl").write_text("user ann on >secret ~* +@all\n")
        (etc / "redis.conf").write_text(f"daemonize yes\naclfile {etc}/users.acl\npidfile pid\nlogfile redis.log\nunixsocket socket\nunixsocketperm 770\n"
                                        f"unixsocketgroup {grp.getgrgid(os.getgid()).gr_name}\n")
        systemd = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        systemd.bind(str(self.folder / "notify"))
        systemd.settimeout(PATIENCE_S)
        command = shlex.split(self.values("ExecStart")[-1].replace("/etc/redis", str(etc)))
        server = self.launch(("strace", "-f", "-y", "-o", self.folder / "calls"), where, *command, variables={"NOTIFY_SOCKET": systemd.getsockname()})
        wait_until(lambda: b"READY=1" in systemd.recv(1000), "the node to be ready")
        run(self.connect(server), "INCR number", "EVAL return(1) 0", "ACL SETUSER bob on", "ACL SAVE", "SAVE", "INFO everything", "MEMORY PURGE")
        os.kill(int((where / "pid").read_text()), signal.SIGTERM)
        self.assertEqual(server.wait(PATIENCE_S), 0, server.said())
        calls = (self.folder / "calls").read_text(errors="replace")

        allowed = set()
        for value in self.values("SystemCallFilter"):
            named = set().union(*map(system_calls, value.lstrip("~").split()))
            allowed = allowed - named if value.startswith("~") else allowed | named
        self.assertEqual(set(re.findall(r"^\d+ +(\w+)\(", calls, re.M)) - allowed, set())
        self.assertLessEqual(set(re.findall(r"socket(?:pair)?\((AF_\w+)", calls)), set(" ".join(self.values("RestrictAddressFamilies")).split()))
        self.assertNotIn("PROT_WRITE|PROT_EXEC", calls)
        programs = {os.path.realpath(path) for path in re.findall(r'execve\("([^"]+)', calls) if path != "/proc/self/exe"}
        self.assertIn(str(self.prefix / "libexec/coterie/coterie-transfer"), programs)
        places = tuple(place.lstrip("-") for place in " ".join(self.values("ExecPaths")).split())
        self.assertEqual([path for path in programs if not path.startswith(places)], [])
        # The test's folder stands for /var/lib/redis, /etc/redis and the unit's own /tmp.
        written = set(re.findall(r"O_(?:WRONLY|RDWR).* = \d+<([^>]+)", calls))
        self.assertIn(str(where / "redis.log"), written)
        self.assertEqual([path for path in written if not path.startswith((str(self.folder), "/dev/null"))], [])
