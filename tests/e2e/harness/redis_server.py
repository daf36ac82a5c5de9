"""A real Redis, to compare with and to move data from or to."""

import shutil
import subprocess
import tempfile

import redis

from .ports import free_ports
from .waiting import wait_until


class RedisServer:
    """Debian's redis-server, or another program of its kind, on a free port, without files."""

    def __init__(self, *flags: str, program: str = "redis-server") -> None:
        self.directory = tempfile.mkdtemp(prefix="coterie-redis-")
        self.port = free_ports(1)[0]
        self.process = subprocess.Popen(
            [program, "--port", str(self.port), "--bind", "127.0.0.1", "--save", "", "--appendonly", "no",
             "--dir", self.directory, *flags], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def wait_ready(self) -> None:
        with redis.Redis(port=self.port) as client:
            wait_until(client.ping, "redis-server to answer")

    def restart(self, *more_flags):
        """kill -9, and a start on the same port and files. It may not answer yet."""
        self.process.kill()
        self.process.wait()
        self.process = subprocess.Popen([*self.process.args, *more_flags], stdout=subprocess.DEVNULL)

    def close(self):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.directory, ignore_errors=True)
