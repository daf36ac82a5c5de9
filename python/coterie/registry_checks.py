"""The health checks that an instance of a service runs on itself. See docs/recipes/registry.md."""

from __future__ import annotations

import asyncio
import contextlib
import http.client
import inspect
import os
import signal
import socket
import subprocess
import threading
import urllib.parse
from collections.abc import Callable, Sequence
from typing import NamedTuple, Union

from . import steps
from ._connection import Address, dial
from .steps import Event


class BuiltInCheck(NamedTuple):
    run: Callable[[float], object]  # gets its timeout, and raises if it fails


# A function of your own passes if it returns a true value. It runs in a thread of its own. With the asyncio client it may be a coroutine function.
HealthCheck = Union[BuiltInCheck, Callable[[], object]]


def _connect(host: str, port: int, timeout: float) -> socket.socket:
    connected = steps.run(dial(Address(host, port), steps.deadline_in(timeout)))
    connected.settimeout(timeout)
    return connected


def tcp_check(address: str) -> HealthCheck:
    """Passes if HOST:PORT accepts a connection."""
    parts = urllib.parse.urlsplit("//" + address)
    if parts.netloc != address or not parts.hostname or not parts.port:
        raise ValueError(f"{address!r} is not HOST:PORT, such as 10.0.0.7:8080 or [fd00::7]:8080")
    host, port = parts.hostname, parts.port
    return BuiltInCheck(lambda timeout: _connect(host, port, timeout).close())


def http_check(url: str) -> HealthCheck:
    """Passes if a GET of http://HOST[:PORT][/PATH] has a status from 200 to 399. Redirects are not followed, and no proxy is used."""
    parts = urllib.parse.urlsplit(url)
    if parts.scheme != "http" or not parts.hostname or not all(" " < c <= "~" for c in url):
        raise ValueError(f"{url!r} is not a URL such as http://10.0.0.7:8080/healthz, with spaces and special characters percent-encoded")
    host, port = parts.hostname, parts.port or 80

    def run(timeout: float) -> None:
        with contextlib.closing(http.client.HTTPConnection(host, port, timeout)) as connection:
            connection.sock = _connect(host, port, timeout)
            connection.request("GET", (parts.path or "/") + ("?" + parts.query if parts.query else ""), headers={"Connection": "close"})
            with connection.getresponse() as response:
                if not 200 <= response.status < 400:
                    raise OSError(f"{parts.netloc} has answered with the status {response.status}")
                # Reading the rest spares the server a connection reset in its log.
                with contextlib.suppress(OSError, http.client.HTTPException):
                    response.read(1 << 16)

    return BuiltInCheck(run)


def command_check(words: Sequence[str]) -> HealthCheck:
    """Passes if the program exits with 0. It is started without a shell, its output is dropped, and its process group is killed when its time is over."""
    if isinstance(words, (str, bytes)) or not words:
        raise ValueError("a command is a list of words, such as ['pg_isready', '-q']")
    command = list(words)

    def run(timeout: float) -> None:
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True) as process:
            try:
                status = process.wait(timeout)
            except subprocess.TimeoutExpired:
                os.killpg(process.pid, signal.SIGKILL)
                raise
        if status != 0:
            raise subprocess.CalledProcessError(status, command)

    return BuiltInCheck(run)


class CheckRun:
    """Runs a check once, in a thread, so that one that hangs holds up nothing else. A coroutine runs on `loop`."""

    def __init__(self, check: HealthCheck, timeout: float, loop: asyncio.AbstractEventLoop | None) -> None:
        self.done = Event()
        self.failure = "the health check has not passed in time"  # empty: it has passed
        threading.Thread(target=self._run, args=(check, timeout, loop), name="coterie-check", daemon=True).start()

    def _run(self, check: HealthCheck, timeout: float, loop: asyncio.AbstractEventLoop | None) -> None:
        try:
            if isinstance(check, BuiltInCheck):
                check.run(timeout)
                result: object = True
            else:
                result = check()
            if inspect.isawaitable(result):
                if loop is None:
                    raise TypeError("a coroutine as a health check needs coterie.asyncio")
                result = asyncio.run_coroutine_threadsafe(asyncio.wait_for(result, timeout), loop).result()
            self.failure = "" if result else f"the health check has returned {result!r}"
        except Exception as error:
            self.failure = repr(error)
        finally:
            self.done.set()
