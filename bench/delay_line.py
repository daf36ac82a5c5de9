"""Puts a distance in front of a TCP port, for any kind of server. A process of its own passes the bytes on, half a round trip late in each direction."""

import asyncio
import collections
import multiprocessing
import selectors
import socket
from contextlib import ExitStack
from typing import cast


class End(asyncio.Protocol):
    """One socket of a forwarded connection. What it receives leaves through the other one."""

    def __init__(self, delay_s: float, other: "End | None" = None) -> None:
        self.delay_s, self.other = delay_s, other
        self.transport: asyncio.Transport | None = None
        self.waiting: collections.deque[tuple[float, bytes]] = collections.deque()  # when each is due; no bytes: the end

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        self.transport.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def data_received(self, data: bytes) -> None:
        loop = asyncio.get_running_loop()
        self.waiting.append((loop.time() + self.delay_s, data))
        if len(self.waiting) == 1:
            loop.call_at(self.waiting[0][0], self.pass_on)

    def connection_lost(self, exc: Exception | None) -> None:
        self.data_received(b"")

    def pass_on(self) -> None:
        loop = asyncio.get_running_loop()
        due = [self.waiting.popleft()[1]]
        while self.waiting and self.waiting[0][0] <= loop.time():
            due.append(self.waiting.popleft()[1])
        if self.waiting:
            loop.call_at(self.waiting[0][0], self.pass_on)
        if self.other and self.other.transport and not self.other.transport.is_closing():
            self.other.transport.write(b"".join(due))
            if not due[-1]:
                self.other.transport.close()


async def forward(listener: socket.socket, target_port: int, delay_s: float) -> None:
    loop = asyncio.get_running_loop()
    while True:
        accepted, _ = await loop.sock_accept(listener)
        try:
            onward = socket.create_connection(("127.0.0.1", target_port))
        except OSError:
            accepted.close()
            continue
        near = End(delay_s)
        far = near.other = End(delay_s, near)
        await asyncio.gather(loop.connect_accepted_socket(lambda: near, accepted), loop.create_connection(lambda: far, sock=onward))


def serve(listener: socket.socket, target_port: int, delay_s: float) -> None:
    listener.setblocking(False)
    # epoll would round each wait up to a whole millisecond.
    asyncio.SelectorEventLoop(selectors.SelectSelector()).run_until_complete(forward(listener, target_port, delay_s))


def distant_port(stack: ExitStack, target_port: int, round_trip_ms: float) -> int:
    """A port that leads to `target_port` until the stack is closed."""
    with socket.create_server(("127.0.0.1", 0), backlog=256) as listener:
        process = multiprocessing.get_context("spawn").Process(target=serve, args=(listener, target_port, round_trip_ms / 2000), daemon=True)
        process.start()
        stack.callback(process.join)
        stack.callback(process.kill)
        return int(listener.getsockname()[1])
