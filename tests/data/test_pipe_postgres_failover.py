"""A pipe follows PostgreSQL's primary to another host, however the first one fails."""
import contextlib
import ctypes
import select
import shutil
import socket
import struct
import subprocess

from harness import Background
from pipe_postgres import PipeTest
from postgres import Postgres, skip_without_postgres

SO_ATTACH_FILTER, BPF_RET = 26, 6


class Host:
    """Forwards a port of its own to a server. Its sockets stay open when it stops serving, like those of a server that hangs."""

    def __init__(self, server):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port, self.target = self.listener.getsockname()[1], server.port
        self.peers = {}

    def serve(self, stop):
        while not stop.is_set():
            for ready in select.select([self.listener, *self.peers], [], [], 0.05)[0][:1]:
                if ready is self.listener:
                    client, server = ready.accept()[0], socket.create_connection(("127.0.0.1", self.target))
                    self.peers |= {client: server, server: client}
                    continue
                with contextlib.suppress(OSError):
                    if data := ready.recv(1 << 16):
                        self.peers[ready].sendall(data)
                        continue
                for end in (ready, self.peers[ready]):
                    self.peers.pop(end).close()

    def vanish(self):
        """Its sockets drop every packet, like a machine without power."""
        accept_nothing = (ctypes.c_uint16 * 4)(BPF_RET)
        for end in (self.listener, *self.peers):
            end.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HP", 1, ctypes.addressof(accept_nothing)))

    def close(self):
        for end in (self.listener, *self.peers):
            end.close()


class FailoverTest(PipeTest):
    def url(self, *hosts):
        return f"postgresql://postgres@{','.join(f'127.0.0.1:{host.port}' for host in hosts)}/{self.database}?connect_timeout=5"

    def test_every_kind_of_failure_at_once(self):
        """Each kind has a pipe and a table, so that their timeouts pass together."""
        nodes = self.cluster(1)
        client, old, new = nodes[1].client(), self.server, Postgres()
        self.addCleanup(new.close)
        hangs, vanishes = (self.enterContext(contextlib.closing(Host(old))) for _ in range(2))
        hosts = {"hangs": hangs, "vanishes": vanishes, "demoted": old}
        client.set("user:1", "replicated")
        for table in hosts:
            self.pipe(table, *self.keys(nodes), "--once")
        old.stop()
        shutil.rmtree(new.data)
        subprocess.run(["cp", "-a", old.data, new.data], check=True)
        old.start()

        def wait_for_rows(rows):
            for table in hosts:
                self.wait_for(lambda: self.count(table) == rows, f"{rows} rows in the table '{table}'", *pipes)

        client.set("user:2", "lost in the failover")
        with Background(hangs.serve), Background(vanishes.serve):
            pipes = [self.start_pipe(table, *self.keys(nodes), to=self.url(host, new)) for table, host in hosts.items()]
            wait_for_rows(2)
        vanishes.vanish()
        old.settings["default_transaction_read_only"] = "on"
        old.restart()
        self.server = new.start()
        wait_for_rows(2)  # although nothing has changed in the source
        client.set("user:3", "new")
        wait_for_rows(3)
        self.assertIn("the keys user:*", self.pipe("demoted", *self.keys(nodes), "--status", to=self.url(old)))
        old.stop()
        self.assertIn("does not exist", self.pipe("demoted", "--status", to=self.url(old, new).replace("postgres@", "absent@"), code=65))


if __name__ == "__main__":
    skip_without_postgres()
