"""Disks with a volatile write cache, which qemu reaches by NBD. A write is safe only once a flush has followed it.

They take writes of 512 bytes. One with larger physical sectors rewrites the whole sector for such a write, and may lose all of it.
"""

import contextlib
import os
import struct
import threading

SECTOR_BYTES = 512
WIDE_SECTOR_BYTES = 4096
DISK_BYTES = 1 << 30

# The numbers of the NBD protocol.
OPTION, OPTION_REPLY, REQUEST, REPLY = map(struct.Struct, (">8xII", ">QIII", ">6xHQQI", ">IIQ"))
OPTION_REPLY_MAGIC, REPLY_MAGIC = 0x3E889045565A9, 0x67446698
FIXED_NEWSTYLE, OPTION_GO, HAS_FLAGS, SEND_FLUSH = 1, 7, 1, 4
ACK, INFO, UNSUPPORTED = 1, 3, 0x80000001
READ, WRITE, DISCONNECT, FLUSH = range(4)


class Supply:
    """The power of all disks. It fails as a flush arrives, because that is when a cache holds the most."""

    def __init__(self):
        self.failed = threading.Event()
        self.flushes = 0
        self._last_flush = None
        self._lock = threading.Lock()

    def fail_after(self, flushes):
        with self._lock:
            self._last_flush = self.flushes + flushes

    def count_flush(self):
        with self._lock:
            if self.flushes == self._last_flush:
                self.failed.set()
            self.flushes += 1


class Disk:
    def __init__(self, path, physical_bytes=SECTOR_BYTES):
        self.path = path
        self._physical_bytes = physical_bytes
        self._fd = os.open(path, os.O_RDWR | os.O_CREAT, 0o600)
        os.ftruncate(self._fd, DISK_BYTES)
        self._unflushed = []  # (offset, the bytes before, the bytes written)

    def close(self):
        os.close(self._fd)

    def read(self, offset, size):
        return os.pread(self._fd, size, offset)

    def write(self, offset, data):
        before = self.read(offset, len(data))
        if data != before:  # keeps the file sparse, although the nodes fill their segments with zeros
            self._unflushed.append((offset, before, data))
            os.pwrite(self._fd, data, offset)

    def flush(self):
        self._unflushed.clear()

    def forget(self, rng, survival):
        """Each unflushed write survives with the probability `survival`, as a whole or sector by sector. Returns the sectors lost."""
        for offset, before, _ in reversed(self._unflushed):
            os.pwrite(self._fd, before, offset)
        lost = 0
        for offset, _, data in self._unflushed:
            step = rng.choice([self._physical_bytes, len(data)])
            for at in range(0, len(data), step):
                if rng.random() < survival:
                    os.pwrite(self._fd, data[at:at + step], offset + at)
                else:
                    lost += len(data[at:at + step]) // SECTOR_BYTES
        for offset, _, data in self._unflushed:
            for border in offset, offset + len(data):
                if border % self._physical_bytes and rng.random() >= survival:
                    os.pwrite(self._fd, rng.randbytes(self._physical_bytes), border - border % self._physical_bytes)
        self._unflushed.clear()
        return lost


def _negotiate(peer, incoming):
    peer.sendall(b"NBDMAGICIHAVEOPT" + struct.pack(">H", FIXED_NEWSTYLE))
    incoming.read(4)
    option = None
    while option != OPTION_GO:
        option, size = OPTION.unpack(incoming.read(OPTION.size))
        incoming.read(size)
        export = struct.pack(">HQH", 0, DISK_BYTES, HAS_FLAGS | SEND_FLUSH)
        for kind, body in [(INFO, export), (ACK, b"")] if option == OPTION_GO else [(UNSUPPORTED, b"")]:
            peer.sendall(OPTION_REPLY.pack(OPTION_REPLY_MAGIC, option, kind, len(body)) + body)


def serve(disk, supply, peer):
    """Serves qemu until it is gone. Without power, requests have no effect and get no reply."""
    with contextlib.suppress(ConnectionError, struct.error), peer, peer.makefile("rb") as incoming:
        _negotiate(peer, incoming)
        while True:
            kind, cookie, offset, size = REQUEST.unpack(incoming.read(REQUEST.size))
            data = incoming.read(size) if kind == WRITE else b""
            if kind == FLUSH:
                supply.count_flush()
            if supply.failed.is_set() or kind == DISCONNECT:
                continue
            if kind == WRITE:
                disk.write(offset, data)
            elif kind == FLUSH:
                disk.flush()
            else:
                assert kind == READ, f"the NBD command {kind} was not offered"
            peer.sendall(REPLY.pack(REPLY_MAGIC, 0, cookie) + (disk.read(offset, size) if kind == READ else b""))
