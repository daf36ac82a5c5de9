"""A machine in qemu, under software emulation and without a network.

Linux boots only once, with blank disks, and is saved before it mounts anything. Each run resumes that image in a new qemu, so
it knows nothing of earlier runs but what is on the disks.
"""

import contextlib
import json
import socket
import subprocess
import threading

import redis

import disks
import guest
from harness import wait_until
from link import RUN, Connection, Link, MachineOff

DEVICES = ["vda", "vdb", "vdc", "vdd"]
PATIENCE_S = 180
# While the machine computes, its clock counts instructions. So a slow host causes no elections, and no extra heartbeats to emulate.
PROCESSOR = ["-accel", "tcg", "-icount", "shift=1", "-cpu", "Westmere,+rdrand"]
# All but the first three only make emulation cheaper.
KERNEL_FLAGS = ("console=ttyS0 quiet panic=-1 mitigations=off norandmaps init_on_alloc=0 transparent_hugepage=madvise highres=off "
                "cryptomgr.notests tsc=reliable tsc_early_khz=1000000 no_timer_check")


class Process:
    """A shell command in the machine. Its output arrives as it is written, so it outlasts a cut."""

    def __init__(self, link, command):
        self.command, self.output, self.status = command, "", None
        self._reader = threading.Thread(target=self._read, args=(link.open(RUN, f"{command}; echo exit status $?"),), daemon=True)
        self._reader.start()

    def _read(self, stream):
        with stream, stream.makefile(errors="replace") as lines:
            for line in lines:
                if line.startswith("exit status ") and line.endswith("\n"):
                    self.status = int(line.split()[-1])
                else:
                    self.output += line

    def wait(self, patience_s=PATIENCE_S):
        self._reader.join(patience_s)
        assert not self._reader.is_alive(), f"`{self.command}` does not end"
        if self.status is None:
            raise MachineOff()
        return self.status


class Machine:
    """Runs until close(). `image` is the folder of save_image()."""

    def __init__(self, image, drives, resume=True):
        self.supply = disks.Supply()
        self.processes = []
        self.console = image / "console"
        self._clients = {}
        ours, theirs = zip(*(socket.socketpair() for _ in range(2 + len(drives))))
        serial, monitor, *cables = fds = [end.fileno() for end in theirs]
        command = ["qemu-system-x86_64", *PROCESSOR, "-m", "2048", "-nodefaults", "-nic", "none", "-display", "none",
                   "-no-reboot", "-kernel", guest.kernel(), "-initrd", "initrd", "-append", KERNEL_FLAGS, "-serial", "stdio",
                   "-chardev", f"socket,id=agent,fd={serial}", "-device", "virtio-serial-pci,max_ports=2", "-device", "virtserialport,chardev=agent",
                   "-chardev", f"socket,id=monitor,fd={monitor}", "-mon", "monitor,mode=control"]
        for name, fd in zip(DEVICES, cables):
            command += ["-blockdev", f"nbd,node-name={name},server.type=fd,server.str={fd}", "-device", f"virtio-blk-pci,drive={name},write-cache=on"]
        with contextlib.ExitStack() as inherited:
            for end in theirs:
                inherited.enter_context(end)
            if resume:
                fds.append(inherited.enter_context(open(image / "memory", "rb")).fileno())
                command += ["-incoming", f"fd:{fds[-1]}"]
            console = inherited.enter_context(open(self.console, "wb"))
            self._qemu = subprocess.Popen(command, cwd=image, pass_fds=fds, stdin=subprocess.DEVNULL, stdout=console, stderr=console)
        self._link, self._monitor = Link(ours[0]), ours[1]
        self._monitor.settimeout(PATIENCE_S)
        self._answers = self._monitor.makefile()
        self._servers = [threading.Thread(target=disks.serve, args=(disk, self.supply, end), daemon=True) for disk, end in zip(drives, ours[2:])]
        for server in self._servers:
            server.start()

    def _ask_qemu(self, command, **arguments):
        self._monitor.sendall(json.dumps({"execute": command, "arguments": arguments}).encode())
        for answer in map(json.loads, self._answers):
            assert "error" not in answer, answer
            if "return" in answer:
                return answer["return"]
        raise AssertionError(f"qemu has ended: {self.console.read_text()}")

    def wait_booted(self):
        wait_until(lambda: "agent: ready" in self.console.read_text() or self._qemu.poll() is not None, "Linux to boot", PATIENCE_S, 0.1)
        assert self._qemu.poll() is None, f"qemu has ended: {self.console.read_text()}"

    def save(self):
        self.wait_booted()
        self._ask_qemu("qmp_capabilities")
        self._ask_qemu("migrate-set-parameters", **{"max-bandwidth": 1 << 40})
        self._ask_qemu("migrate", uri="exec:cat >memory.tmp && mv memory.tmp memory")
        wait_until(self.console.with_name("memory").exists, "the machine to be saved", PATIENCE_S)

    def wake(self):
        self._ask_qemu("qmp_capabilities")
        self.wait_until(lambda: self._ask_qemu("query-status")["running"], "the machine to resume")
        self._link.wake()

    def start(self, command):
        process = Process(self._link, command)
        self.processes.append(process)
        return process

    def run(self, command):
        process = self.start(command)
        assert process.wait() == 0, f"`{command}` failed: {process.output}"
        return process.output

    def client(self, port):
        pool = redis.ConnectionPool(Connection, link=self._link, port=port, socket_timeout=PATIENCE_S, decode_responses=True)
        return self._clients.setdefault(port, redis.Redis(connection_pool=pool))

    def wait_until(self, condition, what):
        def while_on():
            if self._qemu.poll() is not None:
                raise MachineOff()
            return condition()

        return wait_until(while_on, what, PATIENCE_S, step_s=0.4)

    def close(self):
        self.supply.failed.set()
        self._qemu.kill()
        self._qemu.wait()
        self._answers.close()
        self._monitor.close()
        for server in self._servers:
            server.join()


def save_image(binary, folder):
    guest.write_ram_disk(binary, folder / "initrd")
    with contextlib.closing(disks.Disk(folder / "blank")) as blank, contextlib.closing(Machine(folder, [blank] * len(DEVICES), resume=False)) as machine:
        machine.save()
