"""Runs a load in a closed loop, with clients at all ports of a server."""

import asyncio
import contextlib
import itertools
import random
import statistics
import time
from collections.abc import AsyncIterator, Sequence
from typing import Any, NamedTuple

import redis.asyncio

CLIENTS = 30
Command = tuple[str | int, ...]


class WrongResult(Exception):
    pass


def require(holds: bool, complaint: str) -> None:
    if not holds:
        raise WrongResult(complaint)


class Client:
    """One connection. With `distance_s`, each exchange takes so much longer, as if the server were that far away."""

    def __init__(self, number: int, port: int, distance_s: float) -> None:
        self.number, self.distance_s = number, distance_s
        self.connection = redis.asyncio.Connection(host="127.0.0.1", port=port, decode_responses=True)

    async def pipeline(self, commands: Sequence[Command]) -> list[Any]:
        """Raises the first error, after it has read all replies."""
        await self.connection.send_packed_command(b"".join(self.connection.pack_commands(commands)))
        replies: list[Any] = []
        for _ in commands:
            try:
                replies.append(await self.connection.read_response())
            except redis.ResponseError as error:
                replies.append(error)
        if self.distance_s:
            await asyncio.sleep(self.distance_s)
        for reply in replies:
            if isinstance(reply, redis.ResponseError):
                raise reply
        return replies

    async def call(self, *words: str | int) -> Any:
        return (await self.pipeline([words]))[0]

    async def in_batches(self, commands: Sequence[Command]) -> list[Any]:
        return [reply for at in range(0, len(commands), 200) for reply in await self.pipeline(commands[at:at + 200])]


class Load:
    title = ""
    needs = "PING"  # a command without arguments that a server with this feature has

    def __init__(self) -> None:
        self.random = random.Random(1)
        self.errors: list[str] = []  # such a step may have taken effect in part, which the checks allow for

    async def prepare(self, client: Client) -> None:
        pass

    async def step(self, client: Client) -> None:
        raise NotImplementedError

    async def check(self, client: Client) -> None:
        raise NotImplementedError


class Zipf:
    """The numbers below `count`. The n-th is drawn 1/n as often as the first."""

    def __init__(self, count: int, source: random.Random) -> None:
        self.source, self.sums = source, list(itertools.accumulate(1 / rank for rank in range(1, count + 1)))

    def draw(self) -> int:
        return self.source.choices(range(len(self.sums)), cum_weights=self.sums)[0]


class Outcome(NamedTuple):
    per_s: float
    p99_ms: float
    generator_share: float  # of a core


@contextlib.asynccontextmanager
async def connected(ports: Sequence[int], count: int, distance_s: float = 0) -> AsyncIterator[list[Client]]:
    clients = [Client(number, ports[number % len(ports)], distance_s) for number in range(count)]
    try:
        await asyncio.gather(*(client.call("PING") for client in clients))
        yield clients
    finally:
        for client in clients:
            await client.connection.disconnect()


async def measure(load: Load, ports: Sequence[int], seconds: float, distance_s: float) -> Outcome:
    """Steps that have begun are finished, and their time counts. A step with an error is not counted."""
    times: list[float] = []

    async def work(client: Client) -> float:
        while (before := time.monotonic()) < began + seconds:
            try:
                await load.step(client)
                times.append(time.monotonic() - before)
            except redis.ResponseError as error:
                load.errors.append(str(error))
        return before

    async with connected(ports, CLIENTS, distance_s) as clients:
        began, busy_before = time.monotonic(), time.process_time()
        elapsed = max(await asyncio.gather(*map(work, clients))) - began
        share = (time.process_time() - busy_before) / elapsed
    require(len(times) > 1, f"hardly any step has succeeded: {load.errors[-1:]}")
    return Outcome(len(times) / elapsed, 1000 * statistics.quantiles(times, n=100, method="inclusive")[-1], share)
