"""Ports of the loopback interface that no other test takes."""

import atexit
import contextlib
import random
import socket
import threading

# The ports from 10000 to 19999 form blocks, and a block belongs to the process that has bound its first port (as in tests/main/ports.h).
# So no other test takes a port before its node has started, or while it is down. `coterie torture` and the system choose higher ports.
_PORT_BLOCKS = range(10_000, 20_000, 250)
_unused_ports = set()
_ports_lock = threading.Lock()


def _claim_block():
    for first in random.sample(_PORT_BLOCKS, len(_PORT_BLOCKS)):
        with contextlib.suppress(OSError):
            atexit.register(socket.create_server(("127.0.0.1", first)).close)
            _unused_ports.update(range(first + 1, first + _PORT_BLOCKS.step))
            return
    raise AssertionError("every block of ports is taken")


def _is_free(port):
    with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", port)):
        return True
    return False


def _reserve_ports(offsets):
    with _ports_lock:
        while True:
            for port in random.sample(sorted(_unused_ports), len(_unused_ports)):
                wanted = {port + offset for offset in offsets}
                if wanted <= _unused_ports and all(map(_is_free, wanted)):
                    _unused_ports.difference_update(wanted)
                    return port
            _claim_block()


def free_ports(count):
    """Ports that are free, and that no other call and no other test gets while this process runs."""
    return [_reserve_ports([0]) for _ in range(count)]


def free_ports_for_up():
    """The --port of `coterie up`: it and its two neighbours are free, and so are those 50, 100 and 200 higher."""
    return _reserve_ports([0, 1, 2, 50, 51, 52, 100, 101, 102, 200, 201, 202])
