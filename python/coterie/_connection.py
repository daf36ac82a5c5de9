"""One connection to a node. Nothing here blocks, so the caller decides how long a node may be silent."""

from __future__ import annotations

import contextlib
import errno
import os
import select
import socket
import ssl
import threading
from typing import Any, NamedTuple

from ._resp import Parser
from .errors import Refused, ReplyError
from .steps import NEVER, Event, Steps, T, Wait, now, sleep_until

NO_DESCRIPTORS = "this process has too many open files to connect: close some, or raise the limit with ulimit -n"
_CHUNK = 1 << 16
# How long an address is tried alone. It halves with each one, so that many silent addresses fit into a short deadline.
_FIRST_HEAD_START, _LEAST_HEAD_START = 0.1, 0.01
# The ways in which TLS reports that a connection has merely ended.
_TLS_ENDED = (ssl.SSLEOFError, ssl.SSLZeroReturnError, ssl.SSLSyscallError)


class Address(NamedTuple):
    host: str  # or the path of a Unix socket, with the port 0
    port: int

    @property
    def is_unix(self) -> bool:
        return self.port == 0 and self.host.startswith("/")

    def __str__(self) -> str:
        if self.is_unix:
            return self.host
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


def lacks_descriptors(error: BaseException) -> bool:
    """Whether this process or its machine can open no more files. That says nothing about a node."""
    return isinstance(error, OSError) and error.errno in (errno.EMFILE, errno.ENFILE)


def _resolve(address: Address) -> Steps[list[Any]]:
    if address.is_unix:
        return [(socket.AF_UNIX, address.host)]
    with contextlib.suppress(OSError):
        return socket.getaddrinfo(*address, type=socket.SOCK_STREAM, flags=socket.AI_NUMERICHOST)
    found: list[Any] = []
    done = Event()

    def look_up() -> None:
        with contextlib.suppress(OSError):
            found.extend(socket.getaddrinfo(*address, type=socket.SOCK_STREAM))
        done.set()

    threading.Thread(target=look_up, name="coterie-lookup", daemon=True).start()
    yield from sleep_until(NEVER, done)
    if not found:
        socket.socket().close()  # raises if the reason is a lack of descriptors, which the resolver does not tell
        raise OSError("the host name was not found")
    return found


def _is_ready(descriptor: int, event: int) -> bool:
    poll = select.poll()
    poll.register(descriptor, event)
    return bool(poll.poll(0))


def _begin_connecting(family: int, target: Any) -> socket.socket:
    with contextlib.ExitStack() as on_failure:
        attempt = on_failure.enter_context(socket.socket(family, socket.SOCK_STREAM))
        attempt.setblocking(False)
        if family != socket.AF_UNIX:
            attempt.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        attempt.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        if (code := attempt.connect_ex(target)) not in (0, errno.EINPROGRESS):
            raise OSError(code, os.strerror(code))
        on_failure.pop_all()
    return attempt


def dial(address: Address, deadline: float = NEVER) -> Steps[socket.socket]:
    """A non-blocking socket to whichever address of the name accepts first (RFC 8305, section 5). Raises OSError."""
    untried = list((yield from _resolve(address)))
    attempts: list[socket.socket] = []
    code, next_at, head_start = 0, -NEVER, _FIRST_HEAD_START
    try:
        while attempts or untried:
            if ended := next((attempt for attempt in attempts if _is_ready(attempt.fileno(), select.POLLOUT)), None):
                code, next_at = ended.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR), -NEVER
                attempts.remove(ended)
                if code == 0:
                    return ended
                ended.close()
            elif untried and now() >= next_at:
                family, *_, target = untried.pop(0)
                try:
                    attempts.append(_begin_connecting(family, target))
                    next_at, head_start = now() + head_start, max(head_start / 2, _LEAST_HEAD_START)
                except OSError as error:  # IPv6 may be switched off
                    code = error.errno or errno.EINVAL
            elif now() >= deadline:
                raise TimeoutError("timed out")
            else:
                yield Wait(min(deadline, next_at if untried else NEVER), writable=tuple(attempt.fileno() for attempt in attempts))
        raise OSError(code, os.strerror(code))
    finally:
        for attempt in attempts:
            attempt.close()


def _is_protocol_error(replies: list[Any]) -> bool:
    """An argument that is too long, for instance. The node reads no further, so it is the answer to all remaining commands."""
    return bool(replies) and isinstance(replies[-1], ReplyError) and str(replies[-1]).startswith("ERR Protocol error")


class Connection:
    """Its steps raise OSError when the connection fails, and Refused when TLS does. After any exception it must be closed."""

    _socket: socket.socket

    def __init__(self, address: Address) -> None:
        self.address = address
        self.is_open = False
        self.active_at = now()  # when bytes last went out or came in
        self._parser = Parser()
        self._pid = os.getpid()

    def open(self, tls: ssl.SSLContext | None) -> Steps[None]:
        self._socket = yield from dial(self.address)
        self.is_open = True
        self.active_at = now()
        if tls is not None and not self.address.is_unix:
            yield from self._shake_hands(tls)

    def _shake_hands(self, tls: ssl.SSLContext) -> Steps[None]:
        self._socket = secured = tls.wrap_socket(self._socket, server_hostname=self.address.host, do_handshake_on_connect=False)
        while True:
            try:
                return secured.do_handshake()
            except ssl.SSLWantReadError:
                yield Wait(readable=(secured.fileno(),))
            except ssl.SSLWantWriteError:
                yield Wait(writable=(secured.fileno(),))
            except ssl.SSLError as error:
                raise self._tls_failure(error) from error

    def _tls_failure(self, error: ssl.SSLError) -> Exception:
        if isinstance(error, _TLS_ENDED) or "EOF" in str(error):
            return ConnectionError("the connection was closed. If that persists, check that this port speaks TLS")
        return Refused(f"TLS with {self.address} has failed: {error}. Check ca_file, cert_file and key_file, and that this port speaks TLS")

    def ask(self, request: bytes, count: int) -> Steps[list[Any]]:
        """Sends commands, and returns their `count` replies."""
        replies: list[Any] = []
        unsent, descriptor = memoryview(request), (self._socket.fileno(),)
        self.active_at = now()
        try:
            while len(replies) < count and not _is_protocol_error(replies):
                if unsent:
                    unsent = self._send(unsent)
                yield Wait(NEVER, descriptor, descriptor if unsent else ())
                self._receive(replies, count)
        except ssl.SSLError as error:
            raise self._tls_failure(error) from error
        except ValueError as error:
            raise Refused(f"{self.address} does not speak the Redis protocol: {error}") from None
        except OSError:
            with contextlib.suppress(OSError, ValueError):
                self._receive(replies, count)  # a node says why it closes a connection
            if not _is_protocol_error(replies):
                if replies and isinstance(replies[-1], ReplyError):
                    raise ConnectionError(str(replies[-1])) from None
                raise
        if not _is_protocol_error(replies):
            return replies
        self.close()
        return replies + replies[-1:] * (count - len(replies))

    def _send(self, unsent: memoryview) -> memoryview:
        try:
            while unsent:
                unsent = unsent[self._socket.send(unsent[:_CHUNK]):]
                self.active_at = now()
        except (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError):
            pass
        return unsent

    def _receive(self, replies: list[Any], count: int) -> None:
        try:
            while len(replies) < count:
                data = self._socket.recv(_CHUNK)
                if not data:
                    raise ConnectionError("the node has closed the connection")
                self._parser.feed(data, replies)
                self.active_at = now()
        except (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError):
            pass

    def unless_silent(self, steps: Steps[T], patience: float) -> Steps[T]:
        """Runs steps of this connection. They fail when no bytes have passed for that long."""
        with contextlib.closing(steps):
            while True:
                looked_at = now()
                try:
                    wait = next(steps)
                except StopIteration as end:
                    result: T = end.value
                    return result
                if looked_at >= self.active_at + patience:
                    raise ConnectionError("the node is silent")
                yield wait.or_else(Wait(self.active_at + patience))

    @property
    def descriptor(self) -> int:
        return self._socket.fileno()

    def take_pushes(self) -> list[list[Any]]:
        """What the node has sent unasked in RESP3. No reply may be outstanding."""
        self._receive([], 1)
        pushes, self._parser.pushes = self._parser.pushes, []
        return pushes

    def is_idle(self) -> bool:
        """False if the node has closed it, or has sent something unasked."""
        return not _is_ready(self._socket.fileno(), select.POLLIN)

    def close(self) -> None:
        if self.is_open:
            self.is_open = False
            # A forked child has a copy of the socket. A blocked command must end all the same, or it would take an element that nobody reads.
            if self._pid == os.getpid():
                with contextlib.suppress(OSError):
                    self._socket.shutdown(socket.SHUT_RDWR)
            self._socket.close()

    __del__ = close
