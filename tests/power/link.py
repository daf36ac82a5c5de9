"""The host's end of the serial port to agent.c. It gives clients outside the machine sockets that lead into it."""

import contextlib
import itertools
import os
import socket
import struct
import threading
import time

import redis

DATA, CONNECT, RUN, WAKE = range(4)
HEADER = struct.Struct("<III")
BODY_BYTES_MAX = 32000


class MachineOff(Exception):
    """The machine no longer runs."""


class Stream(socket.socket):
    def __init__(self, link, number, end):
        super().__init__(fileno=end.detach())
        self._link, self._number = link, number

    def sendall(self, data):
        for at in range(0, len(data), BODY_BYTES_MAX):
            self._link.send(DATA, self._number, data[at:at + BODY_BYTES_MAX])


class Connection(redis.Connection):
    def __init__(self, link, **options):
        super().__init__(**options)
        self._link = link

    def _connect(self):
        stream = self._link.open(CONNECT, str(self.port))
        stream.settimeout(self.socket_timeout)
        return stream


class Link:
    def __init__(self, port):
        self._port = port
        self._numbers = itertools.count(1)
        self._ends = {}  # None once the machine is off
        self._sending, self._opening = threading.Lock(), threading.Lock()
        threading.Thread(target=self._deliver, daemon=True).start()

    def send(self, kind, number, body):
        with self._sending, contextlib.suppress(OSError):  # the stream's reader learns of the end
            self._port.sendall(HEADER.pack(kind, number, len(body)) + body)

    def wake(self):
        self.send(WAKE, 0, f"{time.time_ns() // 1_000_000} {os.urandom(32).hex()}".encode())

    def open(self, kind, text):
        with self._opening:
            if self._ends is None:
                raise MachineOff()
            number = next(self._numbers)
            self._ends[number], end = socket.socketpair()
        self.send(kind, number, text.encode())
        return Stream(self, number, end)

    def _deliver(self):
        with contextlib.suppress(OSError, struct.error), self._port, self._port.makefile("rb") as frames:
            while True:
                _, number, size = HEADER.unpack(frames.read(HEADER.size))
                if size == 0:
                    self._ends.pop(number).close()
                    continue
                with contextlib.suppress(ConnectionError):
                    self._ends[number].sendall(frames.read(size))
        with self._opening:
            for end in self._ends.values():
                end.close()
            self._ends = None
