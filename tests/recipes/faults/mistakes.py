"""The usual mistakes, as cells that must fail. Their actors are in python_actor.py; the scenes and the judges are those of the real recipes."""

import asyncio

import coterie.objects
import harness
import redis
from actors import now
from harness import Forwarder, RedisServer
from holder_cells import Lock
from queue_cells import Queue
from stage import Fault


class ListQueue(Queue):
    async def is_empty(self):
        """No job is in the list, and no living worker has one."""
        is_idle = await self.stage.client.llen(self.name) == 0
        started = {turn.job for turn in self.turns()}
        return is_idle and started == set(self.expected) and await self.done() == sum(not turn.actor.is_killed for turn in self.turns())

    async def done(self):
        return await self.stage.client.llen(f"{self.name}:effects")

    async def has_done_one(self):
        return await self.done() == 1


class RedisFailover(Fault):
    """A primary whose link to its replica has failed dies, and the replica is promoted, as Sentinel would do."""

    hits_victim = False

    def __init__(self, stage):
        super().__init__(stage)
        self.primary = self.replica = self.link = None

    def set_up(self):
        self.primary = RedisServer("--repl-diskless-sync-delay", "0")
        self.primary.wait_ready()
        redis.Redis(port=self.primary.port).execute_command("FUNCTION", "LOAD", coterie.objects.library("lock").source)
        self.link = Forwarder(self.primary.port)
        self.replica = RedisServer("--replicaof", "127.0.0.1", str(self.link.port))
        harness.wait_until(lambda: redis.Redis(port=self.replica.port).info("replication")["master_link_status"] == "up", "the replica to be in sync")
        self.link.hold()

    async def strike(self, cell):
        cell.struck = now()
        self.primary.close()
        await asyncio.to_thread(redis.Redis(port=self.replica.port).execute_command, "REPLICAOF", "NO", "ONE")

    async def end(self):
        for part in self.primary, self.replica, self.link:
            if part:
                part.close()


class LockOnRedis(Lock):
    waiter_roles = ("lock",)

    async def play(self):
        await asyncio.to_thread(self.fault.set_up)
        await super().play()

    def ports(self):
        return [self.fault.primary.port, self.fault.replica.port]

    async def look(self, library, kind):
        server = redis.Redis(port=self.ports()[self.struck is not None])
        return await asyncio.to_thread(server.execute_command, "FCALL_RO", "coterie_lock_v1_inspect", 1, f"coterie:lock:{{{self.name}}}")
