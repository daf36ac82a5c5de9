"""Loads in which every message must arrive exactly once."""

import collections
import itertools

from production_loads.driver import Client, Load, require

PAYLOAD = "x" * 300


def require_each_once(sent: set[str], received: collections.Counter[str], errors: int) -> None:
    require(max(received.values(), default=1) == 1, f"{received.most_common(1)} came more than once")
    differing = sent ^ received.keys()
    require(len(differing) <= errors, f"{len(differing)} messages were lost or never sent")


class Jobs(Load):
    """A step adds a job to one of three lists, and takes the most urgent job."""

    title = "jobs with three priorities"
    QUEUES = ("critical", "default", "low")

    def __init__(self) -> None:
        super().__init__()
        self.numbers = itertools.count()
        self.added: set[str] = set()
        self.taken: collections.Counter[str] = collections.Counter()

    async def step(self, client: Client) -> None:
        job = str(next(self.numbers))
        await client.call("LPUSH", self.random.choices(self.QUEUES, (1, 6, 3))[0], f"{job} {PAYLOAD}")
        self.added.add(job)
        taken = await client.call("BRPOP", *self.QUEUES, 2)
        require(taken is not None or bool(self.errors), "a worker timed out although each has added a job")
        if taken:
            self.taken[taken[1].split()[0]] += 1

    async def check(self, client: Client) -> None:
        for queue in self.QUEUES:
            self.taken.update(job.split()[0] for job in await client.call("LRANGE", queue, 0, -1))
        require_each_once(self.added, self.taken, len(self.errors))


class Stream(Load):
    """A step adds an entry, reads up to four for one of two groups, and acknowledges them."""

    title = "a stream with two groups"
    GROUPS = ("mail", "audit")
    BATCH = 4

    def __init__(self) -> None:
        super().__init__()
        self.added: set[str] = set()
        self.delivered: dict[str, collections.Counter[str]] = {group: collections.Counter() for group in self.GROUPS}

    async def prepare(self, client: Client) -> None:
        await client.pipeline([("XGROUP", "CREATE", "events", group, "$", "MKSTREAM") for group in self.GROUPS])

    async def consume(self, client: Client, group: str) -> bool:
        reply = await client.call("XREADGROUP", "GROUP", group, client.number, "COUNT", self.BATCH, "BLOCK", 50, "STREAMS", "events", ">")
        if ids := [entry[0] for entry in reply[0][1]] if reply else []:
            self.delivered[group].update(ids)
            require(await client.call("XACK", "events", group, *ids) == len(ids), "an entry that was delivered was not pending")
        return bool(ids)

    async def step(self, client: Client) -> None:
        self.added.add(await client.call("XADD", "events", "MAXLEN", "~", 20_000, "*", "body", PAYLOAD))
        await self.consume(client, self.GROUPS[client.number % 2])

    async def check(self, client: Client) -> None:
        for group in self.GROUPS:
            while await self.consume(client, group):
                pass
            require_each_once(self.added, self.delivered[group], self.BATCH * len(self.errors))
            require((await client.call("XPENDING", "events", group))[0] <= self.BATCH * len(self.errors), "acknowledged entries are still pending")
