"""A root disk on which the emulated machine boots the host's systemd. It has Coterie as its package installs it, Python, Redis and the tests."""

import contextlib
import importlib.util
import pathlib
import shutil
import sys
import sysconfig

import disks
import guest
from machine import Machine

SOURCE = guest.HERE.parents[1]
SYSTEMD = pathlib.Path("/lib/systemd/systemd")
SWITCH_ROOT = f"mount -t ext4 /dev/vda /vda && mount -t ext4 /dev/vdb /vda/var/lib && mount --move /dev /vda/dev && exec switch_root /vda {SYSTEMD}"
# Debian's own units would start much that no test needs.
UNITS = {
    "sysinit.target": "[Unit]\nDefaultDependencies=no\n",
    "basic.target": "[Unit]\nDefaultDependencies=no\n",
    "default.target": "[Unit]\nWants=agent.service\n",
    "agent.service": "[Service]\nExecStart=/bin/sh -c 'exec agent <>$$(echo /dev/vport*p1) 2>/dev/console'\n",
}
FILES = {
    "passwd": "root:x:0:0::/:/bin/sh\ncoterie:x:999:999::/var/lib/coterie:/bin/false\n",
    "group": "root:x:0:\ncoterie:x:999:\n",
    "hosts": "127.0.0.1 localhost\n",
    "machine-id": "1" * 32 + "\n",
    "os-release": "ID=debian\n",
    **{f"systemd/system/{name}": text for name, text in UNITS.items()},
}


def prepare():
    guest.prepare()
    for name in SYSTEMD, "systemctl", "redis-server":
        guest.program(name)


def _add_python(root):
    guest.add_program(root, sys.executable, "usr/bin/python3")
    library = pathlib.Path(sysconfig.get_path("stdlib"))
    packages = [pathlib.Path(spec.origin).parent for spec in map(importlib.util.find_spec, ("redis", "async_timeout", "packaging", "deprecated", "wrapt"))
                if spec]
    for folder in library, *packages:
        shutil.copytree(folder, root / folder.relative_to("/"), ignore=shutil.ignore_patterns("config-*", "test", "sitecustomize.py"))
    guest.add_libraries(root, *library.glob("lib-dynload/*.so"))


def _fill(root, binary):
    for name in "dev proc sys run tmp var/tmp var/lib var/log usr/bin usr/lib usr/lib64 usr/local/bin etc/coterie etc/systemd/system".split():
        (root / name).mkdir(parents=True)
    for name in "bin", "lib", "lib64":
        (root / name).symlink_to(f"usr/{name}")
    shutil.copy(guest.busybox(), root / "bin")
    for name in "sh", "chown":
        (root / "bin" / name).symlink_to("busybox")
    guest.compile_agent(root)
    for path in SYSTEMD, *SYSTEMD.parent.glob("systemd-executor"):
        guest.add_program(root, path, path.relative_to("/"))
    for name in "systemctl", "redis-server":
        guest.add_program(root, guest.program(name), f"usr/bin/{name}")
    for name in "coterie", "coterie-transfer", "coterie-tools":
        guest.add_program(root, pathlib.Path(binary).with_name(name), f"usr/local/bin/{name}")
    _add_python(root)
    for name, text in FILES.items():
        (root / "etc" / name).write_text(text)
    shutil.copy(SOURCE / "dist/coterie.service", root / "etc/systemd/system")
    shutil.copy(SOURCE / "dist/coterie.toml", root / "etc/coterie")
    for folder in SOURCE / "tests/e2e", guest.HERE / "inside":
        shutil.copytree(folder, root / "tests", dirs_exist_ok=True)
    guest.run("chmod", "-R", "a+rX", root)


@contextlib.contextmanager
def booted(binary, folder):
    """Gives the Machine, once systemd has started the agent."""
    _fill(folder / "root", binary)
    guest.write_ram_disk(None, folder / "initrd", SWITCH_ROOT)
    with contextlib.closing(disks.Disk(folder / "system")) as system, contextlib.closing(disks.Disk(folder / "data")) as data:
        guest.run(guest.program("mkfs.ext4"), "-q", "-d", folder / "root", system.path)
        guest.run(guest.program("mkfs.ext4"), "-q", "-m0", data.path)
        with contextlib.closing(Machine(folder, [system, data], resume=False)) as machine:
            machine.wait_booted()
            yield machine
