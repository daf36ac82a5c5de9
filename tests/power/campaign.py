"""Cuts the power again and again on one set of disks. Each run of the machine checks the last cut, and carries the load for the next."""

import concurrent.futures
import contextlib
import random

import redis

import guest
from disks import WIDE_SECTOR_BYTES, Disk
from link import MachineOff
from machine import DEVICES, Machine
from nodes import Nodes

# Without these options, ext4 would initialize itself in the background, and flush the disk while it does.
FILE_SYSTEMS = {"ext4": ["-E", "lazy_itable_init=0,lazy_journal_init=0"], "xfs": ["-s", f"size={WIDE_SECTOR_BYTES}"]}


class Campaign:
    def __init__(self, image, folder, scenario, file_system, seed, syncs=True, sector_bytes=WIDE_SECTOR_BYTES):
        self.rng = random.Random(f"{seed} {scenario.__name__} {file_system}")
        self.scenario = scenario(self.rng)
        self.sectors_lost = 0
        self._image, self._file_system, self._syncs = image, file_system, syncs
        self._log = folder / "log"
        self._flushes = {}  # how many each step took when it last finished
        self._moment = None
        self._disks = [Disk(folder / name, sector_bytes) for name in DEVICES]
        for disk in self._disks[:scenario.disks]:
            guest.run(guest.program(f"mkfs.{file_system}"), "-q", *FILE_SYSTEMS[file_system], disk.path)

    def close(self):
        for disk in self._disks:
            disk.close()

    def cut(self, aim, survival=None):
        """`aim` is the "start" of the nodes, or the "middle" or the "end" of an operation. Returns when the cut really came."""
        self._run(lambda nodes, spawn: self._work(nodes, spawn, aim))
        for disk in self._disks:
            self.sectors_lost += disk.forget(self.rng, self.rng.choice([0, 0, 0.5, 0.9]) if survival is None else survival)
        return self._moment

    def check(self):
        """Checks the last cut."""
        self._run(lambda nodes, _: self._recover(nodes))

    def _run(self, work):
        """Runs the machine until the power fails, or any task ends."""
        machine = Machine(self._image, self._disks)
        nodes = Nodes(machine, self.rng.choice(["direct", "direct", "buffered"]) if self._syncs else "direct", self._syncs)
        tasks = []

        def until_cut(task, *arguments):
            try:
                task(*arguments)
            except (MachineOff, redis.ConnectionError):
                if not machine.supply.failed.is_set():
                    raise
            finally:
                machine.supply.failed.set()

        def spawn(*task):
            tasks.append(pool.submit(until_cut, *task))

        try:
            with concurrent.futures.ThreadPoolExecutor(max_workers=8) as pool:
                with contextlib.closing(machine):
                    machine.wake()
                    spawn(work, nodes, spawn)
                    machine.supply.failed.wait()
                    machine.run("true")  # lets replies leave the machine that were sent too early
                for task in tasks:
                    task.result()
            nodes.check_logs()
        finally:
            with open(self._log, "a") as log:
                log.writelines(f"$ {process.command}\n{process.output}" for process in machine.processes)
                log.write(f"{machine.console.read_text()}=== power off, {self._moment}\n")

    def _recover(self, nodes):
        nodes.machine.run(" && ".join(f"mount -t {self._file_system} /dev/{name} /{name}" for name in DEVICES[:self.scenario.disks]))
        self.scenario.start(nodes)
        self.scenario.check(nodes)

    def _work(self, nodes, spawn, aim):
        self._step(nodes, "start", self._recover, interrupt=aim == "start")
        if aim == "start":
            return
        if not self._syncs:
            nodes.machine.run("sync")  # such a server should fail for its lost writes, and not already for its lost files
        operation, entrances = self.scenario.plan(nodes)
        before = self.scenario.ledger.acknowledged
        for node in entrances:
            spawn(self._write, nodes, node)
        nodes.machine.wait_until(lambda: self.scenario.ledger.acknowledged >= before + len(entrances), "the first writes")
        self._step(nodes, operation.__name__, operation, interrupt=aim == "middle")

    def _step(self, nodes, name, step, interrupt):
        supply = nodes.machine.supply
        before, self._moment = supply.flushes, f"during {name}"
        if interrupt:
            supply.fail_after(self.rng.randint(0, self._flushes.get(name, 60)))
        step(nodes)
        self._flushes[name], self._moment = supply.flushes - before, f"after {name}"

    def _write(self, nodes, node):
        connection = nodes.client(node).connection_pool.get_connection("APPEND")
        # Snapshots yield to clients, and would take minutes in the emulator if the writes never ended.
        for count in [4, 1, 8] * 12:
            self.scenario.ledger.write(connection, count)
        nodes.machine.supply.failed.wait()
