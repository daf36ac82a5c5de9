"""What the emulated machine boots: Debian's kernel, and a RAM disk with BusyBox, the agent and Coterie."""

import os
import pathlib
import platform
import re
import shutil
import subprocess
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "coterie/guest"
MODULES = ["virtio_pci", "virtio_blk", "virtio_console", "crc32c_generic", "ext4", "xfs"]
INIT = """#!/bin/busybox sh
/bin/busybox --install -s /bin
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
for module in /modules/*; do insmod $module; done
ip link set lo up
until [ -e /dev/vport*p1 ]; do :; done
"""
START_AGENT = "exec agent <>$(echo /dev/vport*p1)"


class Unavailable(Exception):
    """This host cannot run the machine."""


def run(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, check=False, **options)
    assert done.returncode == 0, f"{command[0]} failed: {done.stderr}"
    return done.stdout


def program(name):
    path = shutil.which(name) or shutil.which(name, path="/usr/sbin:/sbin")
    if not path:
        raise Unavailable(f"{name} is not installed")
    return path


def prepare():
    """Unpacks the kernel and BusyBox into the cache, unless they are there. Installing them would change how the host boots."""
    if platform.machine() != "x86_64":
        raise Unavailable("the machine runs the host's programs, which must be for x86-64")
    for name in "qemu-system-x86_64", "mkfs.ext4", "mkfs.xfs", "cc":
        program(name)
    if CACHE.exists():
        return
    CACHE.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=CACHE.parent) as folder:
        try:
            package = re.search(r": (linux-image-\d\S+)", run(program("apt-cache"), "depends", "linux-image-cloud-amd64"))
            assert package, "apt does not know it"
            run("apt-get", "download", package[1], "busybox-static", cwd=folder)
        except AssertionError as failure:
            raise Unavailable(f"Debian's kernel cannot be downloaded: {failure}") from None
        for archive in pathlib.Path(folder).glob("*.deb"):
            run("dpkg-deb", "--extract", archive, f"{folder}/unpacked")
        if not CACHE.exists():
            os.rename(f"{folder}/unpacked", CACHE)


def kernel():
    return next(CACHE.glob("boot/vmlinuz-*"))


def _with_dependencies(names, files):
    for name in names:
        if name in files:  # or else it is built into the kernel
            yield from _with_dependencies(re.search(rb"\0depends=([^\0]*)", files[name].read_bytes())[1].decode().split(","), files)
            yield files[name]


def busybox():
    return next(CACHE.glob("**/bin/busybox"))


def add_libraries(root, *programs):
    for library in set(re.findall(r"/(\S+) \(0x", run("ldd", *programs))):
        (root / library).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(f"/{library}", root / library)


def add_program(root, path, place):
    (root / place).parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(path, root / place)
    add_libraries(root, path)


def compile_agent(root):
    run("cc", "-O1", "-o", root / "bin/agent", HERE / "agent.c")


def write_ram_disk(binary, target, last_step=START_AGENT):
    """Without `binary` it has only BusyBox and the drivers, for a `last_step` that goes on from a disk."""
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(folder)
        for name in "bin", "dev", "proc", "sys", "tmp", "modules", "vda", "vdb", "vdc", "vdd":
            (root / name).mkdir()
        shutil.copy(busybox(), root / "bin")
        if binary:
            add_program(root, binary, "bin/coterie")
            add_program(root, pathlib.Path(binary).with_name("coterie-transfer"), "bin/coterie-transfer")
            compile_agent(root)
            run("cc", "-shared", "-fPIC", "-o", root / "no_sync.so", HERE / "no_sync.c")
        modules = {path.stem: path for path in CACHE.rglob("*.ko")}
        for place, path in enumerate(dict.fromkeys(_with_dependencies(MODULES, modules))):
            shutil.copy(path, root / f"modules/{place:02}-{path.name}")
        (root / "init").write_text(INIT + last_step)
        (root / "init").chmod(0o755)
        run(busybox(), "cpio", "-o", "-H", "newc", "-F", target, cwd=root, input=run("find", ".", cwd=root))
