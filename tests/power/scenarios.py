"""What the cluster is doing when the power fails, and what it must remember afterwards.

A cut can end any method at any line. So a scenario records an intention before it acts, and a promise once it has the reply.
"""

import json
import re

from harness import EXIT_REMOVED
from ledger import Ledger, Violation
from nodes import FOUNDERS, disk_of, url


class Log:
    """Only the clients' writes. The other scenarios add to this one."""

    disks = 3

    def __init__(self, rng):
        self.rng = rng
        self.ledger = Ledger()
        self.members = list(FOUNDERS)
        self.replicas = {}

    def data(self, node):
        return f"{disk_of(node)}/coterie/{node}"

    def start(self, nodes, flags=""):
        for node in self.members:
            nodes.start(node, self.data(node), self.members, flags)

    def check(self, nodes):
        for node in self.members:
            replica = nodes.wait_voting(node)["replica"]
            if self.replicas.setdefault(self.data(node), replica) != replica:
                raise Violation(f"node {node} has come back as a new replica")
        for node in self.members:
            nodes.machine.wait_until(lambda: [self.ledger.check(nodes.client(node), f"node {node}")], f"node {node} to answer reads")

    def plan(self, nodes):
        """Returns the next operation, and the nodes through which clients write meanwhile."""
        return self.write, self.members

    def write(self, nodes):
        goal = self.ledger.acknowledged + 30
        nodes.machine.wait_until(lambda: self.ledger.acknowledged >= goal, "writes to be acknowledged")


class Snapshots(Log):
    """Large values fill the log's segments, so that snapshots have some to remove."""

    def __init__(self, rng):
        super().__init__(rng)
        self.saved = {}

    def check(self, nodes):
        super().check(nodes)
        for node, index in self.saved.items():
            if nodes.status(node)["snapshot"] < index:
                raise Violation(f"node {node} has lost its snapshot of index {index}")

    def plan(self, nodes):
        nodes.client(1).set("ballast", self.rng.randbytes(2 << 20))
        return self.save, self.members

    def save(self, nodes):
        for node in self.rng.sample(self.members, len(self.members)):
            applied = nodes.status(node)["applied"]
            nodes.client(node).save()
            self.saved[node] = applied


class Reuse(Log):
    """The log grows quickly until all nodes write into reused segment files."""

    def plan(self, nodes):
        def newest_are_reused():
            nodes.machine.run(f"coterie bench --url {url(1)} --command 'SET ballast {{value}}' --value-bytes 1000000 --clients 4 --requests 17 --timeout 60s")
            for node in self.members:
                nodes.client(node).save()
            versions = (f"for f in $(ls {self.data(node)}/*.log | tail -2); do od -An -tu4 -j8 -N4 $f; done" for node in self.members)
            return set(nodes.machine.run("; ".join(versions)).split()) == {"3"}

        if not any(newest_are_reused() for _ in range(12)):
            raise TimeoutError("this machine is too slow for segments to be reused")
        return super().plan(nodes)


class Tiering(Snapshots):
    """Every value is on the disk, and most keys never change, so most snapshots are increments. Before each, one more of those keys is deleted,
    and leaves a list that is stored in blocks. Some are those of an erasure."""

    def __init__(self, rng):
        super().__init__(rng)
        self.lasting = [rng.randbytes(2048).hex() for _ in range(1200)]
        self.deleted = 0  # the next one may be gone too

    def start(self, nodes):
        super().start(nodes, "--tiering yes --tiering-cache 0")

    def check(self, nodes):
        super().check(nodes)
        numbers = [*range(self.deleted), *range(self.deleted + 1, len(self.lasting), 200)]
        expected = [None if number < self.deleted else self.lasting[number] for number in numbers]
        for node in self.members if self.deleted else []:
            if nodes.client(node).lrange("queue", self.deleted - len(self.lasting) + 1, -1) != self.lasting[self.deleted + 1:]:
                raise Violation(f"node {node} has lost a part of a list")
            if nodes.client(node).mget([f"lasting:{number}" for number in numbers]) != expected:
                raise Violation(f"node {node} has a deleted key, or has lost an old one")

    def plan(self, nodes):
        if not self.deleted:
            nodes.client(1).mset({f"lasting:{number}": value for number, value in enumerate(self.lasting)})
            nodes.client(1).pipeline().delete("queue").rpush("queue", *self.lasting).execute()
        nodes.client(1).pipeline().delete(f"lasting:{self.deleted}").ltrim("queue", self.deleted + 1 - len(self.lasting), -1).execute()
        self.deleted += 1
        return self.rng.choice([self.save, self.erase]), self.members

    def erase(self, nodes):
        nodes.client(1).execute_command("COTERIE", "ERASE", "ASYNC")
        nodes.machine.wait_until(lambda: not nodes.client(1).info("persistence")["erase_in_progress"], "the erasure")


class Encryption(Log):
    """The key is rotated. Old keys are thrown away as soon as the nodes say that they no longer need them."""

    def __init__(self, rng):
        super().__init__(rng)
        self.keys = [rng.randbytes(32).hex()]

    def _write_keys(self, nodes):
        nodes.machine.run(f"umask 077; printf '%s\\n' {' '.join(self.keys)} >/tmp/keys")

    def _drop_old_keys(self, nodes, old_id=None):
        def done(node):
            info = nodes.client(node).info("persistence")
            return info["encryption_up_to_date"] and info["encryption_key_id"] != old_id

        nodes.machine.wait_until(lambda: all(map(done, self.members)), "all files to have the new key")
        del self.keys[1:]

    def start(self, nodes):
        self._write_keys(nodes)
        super().start(nodes, "--encryption-key-file /tmp/keys")

    def check(self, nodes):
        super().check(nodes)
        self._drop_old_keys(nodes)

    def plan(self, nodes):
        return self.rotate, self.members

    def rotate(self, nodes):
        old_id = nodes.client(1).info("persistence")["encryption_key_id"]
        self.keys.insert(0, self.rng.randbytes(32).hex())
        self._write_keys(nodes)
        nodes.signal("HUP", self.members)
        self._drop_old_keys(nodes, old_id)


class Members(Log):
    """In turns, a fourth node joins and the oldest is removed."""

    disks = 4

    def __init__(self, rng):
        super().__init__(rng)
        self.joining = self.leaving = None

    def start(self, nodes):
        super().start(nodes)
        if node := self.joining or self.leaving:
            nodes.start(node, self.data(node), self.members)

    def check(self, nodes):
        super().check(nodes)
        self._finish(nodes)

        def voters():
            return sorted(member["id"] for member in nodes.status(self.members[0])["members"] if member["voter"])

        nodes.machine.wait_until(lambda: voters() == self.members, f"the voters to be {self.members}")

    def _finish(self, nodes):
        if self.joining:
            self.replicas[self.data(self.joining)] = nodes.wait_voting(self.joining)["replica"]
            self.members, self.joining = [*self.members, self.joining], None
        if self.leaving:
            nodes.insist(self.members[0], "MEMBER", "REMOVE", self.leaving)
            if (status := nodes.processes[self.leaving].wait()) != EXIT_REMOVED:
                raise Violation(f"the removed node {self.leaving} has exited with {status}")
            self.leaving = None

    def plan(self, nodes):
        if len(self.members) > len(FOUNDERS):
            return self.remove, self.members[1:]
        nodes.machine.run(f"rm -rf {disk_of(self.members[-1] + 1)}/coterie")
        for node in self.members:
            nodes.client(node).save()
        return self.join, self.members

    def join(self, nodes):
        self.joining = self.members[-1] + 1
        nodes.start(self.joining, self.data(self.joining), self.members)
        self._finish(nodes)

    def remove(self, nodes):
        self.leaving, *self.members = self.members
        self._finish(nodes)


class Groups(Log):
    """The cluster is sharded, and then slots move between its two data groups. Some of the clients' transactions span both."""

    def __init__(self, rng):
        super().__init__(rng)
        self.version = 0

    def _settle(self, nodes):
        def settled():
            shards = json.loads(nodes.ask(1, "SHARD", "LIST"))
            if not shards["sharded"]:
                return not self.version and shards
            return shards["settled"] and shards["version"] >= self.version and shards

        shards = nodes.machine.wait_until(settled, f"the shard map to settle at version {self.version} or later")
        self.version = shards["version"] if shards["sharded"] else 0
        return shards

    def _change(self, nodes, *words):
        nodes.insist(1, "SHARD", *words)
        self.version += 1
        self._settle(nodes)

    def check(self, nodes):
        super().check(nodes)
        self._settle(nodes)

    def plan(self, nodes):
        return self.move if self.version else self.shard, self.members

    def shard(self, nodes):
        self._change(nodes, "ADD", "TOTAL", 2)

    def move(self, nodes):
        target, source = sorted(self._settle(nodes)["groups"], key=lambda group: group["slot_count"])
        ranges = [(int(first), int(last)) for first, last in re.findall(r"(\d+)-(\d+)", source["slots"])]
        first, last = max(ranges, key=lambda slots: slots[1] - slots[0])
        self._change(nodes, "MOVE", f"{first}-{min(last, first + 1023)}", target["id"])


class Journal(Groups):
    """Six data groups share their syncs, so that acknowledged writes are only in the journal when the power fails."""

    def plan(self, nodes):
        def all_have_one():
            nodes.machine.run(f"coterie bench --url {url(1)} --command 'SET ballast:{{key}} x' --clients 12 --requests 100 --timeout 60s")
            return all("shared.journal" in nodes.machine.run(f"ls {self.data(node)}").split() for node in self.members)

        if not self.version:
            self._change(nodes, "ADD", "TOTAL", 6)
        nodes.machine.wait_until(all_have_one, "all nodes to have a journal")
        return self.write, self.members


class Restore(Log):
    """In turns, the cluster is backed up to the fourth disk, and replaced by a cluster that is restored from there."""

    disks = 4

    def __init__(self, rng):
        super().__init__(rng)
        self.generation = 0
        self.backed_up = None  # the writes that a finished backup must have
        self.restoring = False

    def data(self, node):
        return f"{disk_of(node)}/coterie-{self.generation}/{node}"

    def start(self, nodes):
        if self.restoring:
            files = nodes.machine.run(f"ls {self.data(1)} 2>/dev/null || true").split()
            if not files or "restore-unfinished" in files:  # any other directory must be complete
                self.restore(nodes)
            self.restoring = False
        super().start(nodes)

    def plan(self, nodes):
        if self.backed_up is None:
            return self.backup, self.members
        nodes.signal("KILL", self.members)
        for node in self.members:
            nodes.processes.pop(node).wait()
        nodes.machine.run("rm -r " + " ".join(map(self.data, self.members)))
        self.generation += 1
        self.ledger.present, self.backed_up, self.restoring = self.backed_up, None, True
        return self.restore, []

    def backup(self, nodes):
        before = set(self.ledger.present)
        nodes.machine.run(f"coterie-transfer backup --url {url(1)} --to {disk_of(4)}/backups/{self.generation}")
        self.backed_up = before

    def restore(self, nodes):
        nodes.machine.run(f"coterie-transfer restore --from {disk_of(4)}/backups/{self.generation - 1} --data {self.data(1)}")
        self.restoring = False


SCENARIOS = {scenario.__name__.lower(): scenario for scenario in (Log, Snapshots, Reuse, Tiering, Encryption, Members, Groups, Journal, Restore)}
